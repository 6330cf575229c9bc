/** A tooltip that follows the pointer. */

export class Tip {
  readonly #box = document.createElement('div');

  constructor() {
    this.#box.className = 'tip';
    this.#box.setAttribute('role', 'status');
    this.#box.hidden = true;
    document.body.append(this.#box);
  }

  /** Shows the tooltip near the pointer position (`x`, `y`), in viewport coordinates. An empty text hides it. */
  show(text: string, x: number, y: number): void {
    if (text === '') return this.hide();
    const box = this.#box;
    if (box.textContent !== text) box.textContent = text;
    box.hidden = false;
    const { width, height } = box.getBoundingClientRect();
    const left = x + 14 + width > innerWidth ? x - 14 - width : x + 14;
    const top = y + 14 + height > innerHeight ? y - 14 - height : y + 14;
    box.style.left = `${Math.max(4, left)}px`;
    box.style.top = `${Math.max(4, top)}px`;
  }

  hide(): void {
    this.#box.hidden = true;
  }
}

/** Shows the `data-tip` of the element under the pointer, unless it is inside one that matches the selector `except`. */
export function showTips(tip: Tip = new Tip(), except: string | null = null): void {
  addEventListener('pointermove', ({ target, clientX, clientY }) => {
    if (!(target instanceof Element) || (except !== null && target.closest(except) !== null))
      return;
    const text = target.closest('[data-tip]')?.getAttribute('data-tip') ?? '';
    tip.show(text, clientX, clientY);
  });
}
