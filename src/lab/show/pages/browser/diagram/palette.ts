/** The colours of the page in the reader's colour scheme. */

export class Palette {
  #style = getComputedStyle(document.documentElement);
  readonly #cache = new Map<string, string>();

  /** Returns the colour that a CSS variable, such as `--ink`, currently has. */
  of(name: string): string {
    const known = this.#cache.get(name);
    if (known !== undefined) return known;
    const colour = this.#style.getPropertyValue(name).trim() || '#888888';
    this.#cache.set(name, colour);
    return colour;
  }

  /** Reloads the colours after the colour scheme has changed. */
  reload(): void {
    this.#cache.clear();
    this.#style = getComputedStyle(document.documentElement);
  }

  fault(kind: string): string {
    return this.of(faultVariables[kind] ?? '--other-fault');
  }

  outcome(outcome: string): string {
    return this.of(outcomeVariables[outcome] ?? '--soft');
  }
}

const faultVariables: { readonly [kind: string]: string } = {
  partition: '--partition',
  kill: '--kill',
  crash: '--kill',
  pause: '--pause',
};

const outcomeVariables: { readonly [outcome: string]: string } = {
  ok: '--ok',
  no: '--ok',
  fail: '--fail',
  info: '--info',
  open: '--info',
};
