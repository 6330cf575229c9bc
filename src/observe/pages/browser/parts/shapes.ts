/** Updates the DOM to match a description. Elements that already match are not touched. */

/** Describes an HTML or SVG element with either text or children. Text is never parsed as markup. */
export interface Shape {
  readonly tag: string;
  readonly attributes: { readonly [name: string]: string | number };
  readonly text?: string;
  readonly children?: readonly Shape[];
}

export function shape(
  tag: string,
  attributes: Shape['attributes'] = {},
  content: string | readonly Shape[] = [],
): Shape {
  if (typeof content === 'string') return { tag, attributes, text: content };
  return { tag, attributes, children: content };
}

/** A row of a table. */
export function row(tag: 'th' | 'td', cells: readonly (string | Shape)[]): Shape {
  const shapes = cells.map((cell) => shape(tag, {}, typeof cell === 'string' ? cell : [cell]));
  return shape('tr', {}, shapes);
}

/** A legend item: a colour swatch with the given attributes, followed by its label. */
export function legendKey(mark: Shape['attributes'], meaning: string): Shape {
  return shape('span', {}, [shape('i', mark), shape('span', {}, meaning)]);
}

const svg = 'http://www.w3.org/2000/svg';

/** Updates the children of `parent` to match `shapes`, leaving unchanged elements untouched. */
export function draw(parent: Element, shapes: readonly Shape[]): void {
  for (const [position, target] of shapes.entries()) {
    const existing = parent.children[position];
    if (existing?.localName === target.tag) {
      update(existing, target);
      continue;
    }
    const isSvg = target.tag === 'svg' || parent.namespaceURI === svg;
    const created = isSvg
      ? document.createElementNS(svg, target.tag)
      : document.createElement(target.tag);
    update(created, target);
    if (existing === undefined) parent.append(created);
    else existing.replaceWith(created);
  }
  while (parent.children.length > shapes.length) parent.lastElementChild?.remove();
}

/** Draws an SVG at one unit per pixel, so that its text has the same size as the page's. */
export function drawSvg(
  picture: Element,
  height: number,
  shapesOf: (width: number) => readonly Shape[],
): void {
  const width = Math.max(200, Math.round(picture.getBoundingClientRect().width));
  const box = `0 0 ${width} ${height}`;
  if (picture.getAttribute('viewBox') !== box) picture.setAttribute('viewBox', box);
  draw(picture, shapesOf(width));
}

function update(element: Element, { attributes, text, children }: Shape): void {
  for (const name of element.getAttributeNames()) {
    if (!(name in attributes)) element.removeAttribute(name);
  }
  for (const [name, value] of Object.entries(attributes)) {
    const serialized = String(value);
    if (element.getAttribute(name) !== serialized) element.setAttribute(name, serialized);
  }
  if (children !== undefined) {
    // Remove text left by the previous shape, because `draw` handles only child elements.
    if (element.childElementCount === 0) element.replaceChildren();
    draw(element, children);
  } else if (element.textContent !== text) element.textContent = text ?? '';
}
