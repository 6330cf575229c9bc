import type { Effect, Entry } from '../raft/index.ts';

/** Follows the log indices of the commands that a machine applies. Only effects contain them. */
export class LogPosition {
  /** The entries that are applied next, as the core has handed them out. */
  readonly #batches: (readonly Entry<unknown>[])[] = [];
  /** The position in the first batch. */
  #next = 0;
  #index = 0;

  /** The index of the command that was applied last; 0 before the first one. */
  get index(): number {
    return this.#index;
  }

  /** Sees effects before they are carried out. */
  expect(effects: readonly Effect<unknown>[]): void {
    for (const effect of effects) {
      if (effect.kind === 'apply') this.#batches.push(effect.entries);
    }
  }

  /** The machine applies the next command. Returns its index. */
  advance(): number {
    for (let [batch] = this.#batches; batch !== undefined; [batch] = this.#batches) {
      const entry = batch[this.#next++];
      if (this.#next >= batch.length) {
        this.#batches.shift();
        this.#next = 0;
      }
      if (entry?.kind !== 'command') continue;
      this.#index = entry.index;
      break;
    }
    return this.#index;
  }
}
