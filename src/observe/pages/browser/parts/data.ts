/** The data that the page was rendered with. */

/** Parses the JSON that `renderPage` embedded as `data`. The type is not validated. */
export function readData<Data>(): Data {
  return JSON.parse(document.getElementById('data')?.textContent ?? 'null') as Data;
}

/** Returns the element that matches `selector`, or throws if there is none. */
export function element<E extends Element = HTMLElement>(selector: string): E {
  const found = document.querySelector<E>(selector);
  if (found === null) throw new Error(`element ${selector} not found`);
  return found;
}
