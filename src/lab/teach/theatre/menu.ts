/** A pop-up menu that opens next to a clicked message, link or log entry. */

import { button, html, replace } from './dom.ts';

export interface MenuItem {
  readonly label: string;
  readonly onSelect: () => void;
}

export class Menu {
  readonly #box = html('div', {
    class: 'menu',
    role: 'dialog',
    tabindex: -1,
    'aria-label': 'Actions',
    hidden: true,
  });
  #opener: string | null = null;

  constructor() {
    document.body.append(this.#box);
    addEventListener('pointerdown', ({ target }) => {
      if (!this.#box.hidden && target instanceof Node && !this.#box.contains(target)) this.close();
    });
    addEventListener('keydown', (event) => {
      if (event.key !== 'Escape' || this.#box.hidden) return;
      event.stopPropagation();
      this.close();
    });
  }

  get isOpen(): boolean {
    return !this.#box.hidden;
  }

  /** Opens the menu at window coordinates `x` and `y`. On close, focus returns to the element with this `data-key`. */
  open(text: string, items: readonly MenuItem[], x: number, y: number, key: string | null): void {
    this.#opener = key;
    const [title = '', ...rest] = text.split('\n');
    replace(
      this.#box,
      html('b', {}, title),
      html('p', {}, rest.join('\n').trim()),
      html(
        'div',
        { class: 'buttons' },
        items.map(({ label, onSelect }) =>
          button(label, () => {
            this.close();
            onSelect();
          }),
        ),
      ),
    );
    this.#box.hidden = false;
    const { width, height } = this.#box.getBoundingClientRect();
    this.#box.style.left = `${Math.max(6, Math.min(x + 8, innerWidth - width - 6))}px`;
    this.#box.style.top = `${Math.max(6, Math.min(y + 8, innerHeight - height - 6))}px`;
    (this.#box.querySelector('button') ?? this.#box).focus();
  }

  close(): void {
    if (this.#box.hidden) return;
    this.#box.hidden = true;
    if (this.#opener === null) return;
    const key = CSS.escape(this.#opener);
    document.querySelector<SVGElement>(`[data-key="${key}"]`)?.focus();
  }
}
