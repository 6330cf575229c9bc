/** Opens a menu for the clicked item in the cluster view or in the logs. */

import { messageCommand } from './commands.ts';
import { describe } from './labels.ts';
import { Menu } from './menu.ts';
import type { Session } from './session.ts';
import type { ViewModel } from './view-model.ts';

/** The part of the theatre that click handlers use. */
export interface ClickContext {
  readonly session: Session;
  readonly viewModel: ViewModel;
  act(...lines: readonly string[]): void;
  select(id: string): void;
}

export class ClickHandler {
  readonly #theatre: ClickContext;
  readonly #menu = new Menu();

  constructor(theatre: ClickContext, view: SVGSVGElement, logs: HTMLElement) {
    this.#theatre = theatre;
    this.#listenTo(view);
    logs.addEventListener('click', ({ target, clientX, clientY }) => {
      const cell = target instanceof Element ? target.closest('[data-index]') : null;
      if (cell !== null) this.#openCell(cell, clientX, clientY);
    });
    onPress(logs, (target, x, y) => this.#openCell(target, x, y));
  }

  get isOpen(): boolean {
    return this.#menu.isOpen;
  }

  close(): void {
    this.#menu.close();
  }

  #listenTo(root: SVGSVGElement): void {
    root.addEventListener('click', ({ target, clientX, clientY }) => {
      if (target instanceof Element) this.#handleClick(target, clientX, clientY);
    });
    onPress(root, (target, x, y) => this.#handleClick(target, x, y));
  }

  #handleClick(target: Element, x: number, y: number): void {
    const dataAttribute = (name: string) =>
      target.closest(`[data-${name}]`)?.getAttribute(`data-${name}`);
    const [number, id, link] = [
      dataAttribute('message'),
      dataAttribute('node'),
      dataAttribute('link'),
    ];
    if (number) this.#openMessage(Number(number), x, y);
    else if (id) this.#theatre.select(id);
    else if (link) this.#openLink(link, x, y);
  }

  #openMessage(number: number, x: number, y: number): void {
    const { messages } = this.#theatre.viewModel;
    const message = messages.find((it) => it.number === number);
    if (message === undefined) return;
    const menuItem = (label: string, verb: 'deliver' | 'drop' | 'duplicate') => ({
      label,
      onSelect: () => this.#theatre.act(messageCommand(verb, message, messages)),
    });
    const items = [
      menuItem('Deliver', 'deliver'),
      menuItem('Duplicate', 'duplicate'),
      menuItem('Drop', 'drop'),
    ];
    this.#menu.open(describe(message), items, x, y, `message ${number}`);
  }

  /** Opens a pop-up for a clicked log entry, with the node's explanation of the entry's commit status. */
  #openCell(cell: Element, x: number, y: number): void {
    const id = cell.closest('[data-node]')?.getAttribute('data-node') ?? '';
    const explanation = this.#theatre.session.explain(id, Number(cell.getAttribute('data-index')));
    const tooltip = cell.getAttribute('data-tip') ?? '';
    const key = cell.getAttribute('data-key');
    this.#menu.open([`${id}, ${tooltip}`, '', ...explanation].join('\n'), [], x, y, key);
  }

  #openLink(link: string, x: number, y: number): void {
    const [a = '', b = ''] = link.split(' ');
    const { cuts } = this.#theatre.viewModel;
    const isCut = cuts.includes(`${a}>${b}`) || cuts.includes(`${b}>${a}`);
    const menuItem = (label: string, line: string) => ({
      label,
      onSelect: () => this.#theatre.act(line),
    });
    const items = isCut
      ? [menuItem('Heal', `heal ${a} ${b}`)]
      : [
          menuItem('Cut', `cut ${a} ${b}`),
          menuItem(`Cut ${a} → ${b}`, `cut from ${a} to ${b}`),
          menuItem(`Cut ${b} → ${a}`, `cut from ${b} to ${a}`),
        ];
    const title = `The link between ${a} and ${b}\nA cut link drops all messages.`;
    this.#menu.open(title, items, x, y, null);
  }
}

/** Calls `act` when Enter or the space bar is pressed on a descendant of `root`. */
function onPress(root: Element, act: (target: Element, x: number, y: number) => void): void {
  root.addEventListener('keydown', (event) => {
    const { key, target } = event as KeyboardEvent;
    if ((key !== 'Enter' && key !== ' ') || !(target instanceof Element) || target === root) return;
    event.preventDefault();
    event.stopPropagation();
    const { left, bottom } = target.getBoundingClientRect();
    act(target, left, bottom);
  });
}
