/** Helpers that create and update DOM elements. */

import { draw, type Shape } from '../../../observe/pages/browser/parts/shapes.ts';

type Attributes = { readonly [name: string]: string | number | boolean | null };
export type Child = Node | string | null | readonly Child[];

function fill<E extends Element>(
  element: E,
  attributes: Attributes,
  children: readonly Child[],
): E {
  for (const [name, value] of Object.entries(attributes)) {
    if (value === null || value === false) continue;
    element.setAttribute(name, value === true ? '' : String(value));
  }
  append(element, children);
  return element;
}

function append(element: Element, children: readonly Child[]): void {
  for (const child of children) {
    if (child === null) continue;
    if (typeof child === 'string' || child instanceof Node) element.append(child);
    else append(element, child);
  }
}

/** Creates an HTML element. Attributes that are null or false are left out. */
export function html<K extends keyof HTMLElementTagNameMap>(
  name: K,
  attributes: Attributes = {},
  ...children: readonly Child[]
): HTMLElementTagNameMap[K] {
  return fill(document.createElement(name), attributes, children);
}

/** Creates an SVG element. */
export function svg<K extends keyof SVGElementTagNameMap>(
  name: K,
  attributes: Attributes = {},
  ...children: readonly Child[]
): SVGElementTagNameMap[K] {
  const element = document.createElementNS('http://www.w3.org/2000/svg', name);
  return fill(element, attributes, children);
}

/** Creates an SVG group from the shapes that all pages share. */
export function group(shapes: readonly Shape[], attributes: Attributes = {}): SVGGElement {
  const element = svg('g', attributes);
  draw(element, shapes);
  return element;
}

/** Creates a button with a click handler. */
export function button(
  label: string,
  onClick: () => void,
  attributes: Attributes = {},
): HTMLButtonElement {
  const element = html('button', { type: 'button', ...attributes }, label);
  element.addEventListener('click', onClick);
  return element;
}

/** Replaces the content of an element. The focus, and what the user has typed, stay with the same `data-key`. */
export function replace(element: Element, ...children: readonly Child[]): void {
  const focused = document.activeElement;
  const key = element.contains(focused) ? focused?.getAttribute('data-key') : null;
  element.replaceChildren();
  append(element, children);
  if (!key) return;
  const next = element.querySelector<HTMLElement | SVGElement>(`[data-key="${CSS.escape(key)}"]`);
  next?.focus();
  if (!(focused instanceof HTMLInputElement && next instanceof HTMLInputElement)) return;
  if (focused.value !== focused.defaultValue) next.value = focused.value;
  next.setSelectionRange(focused.selectionStart, focused.selectionEnd);
}
