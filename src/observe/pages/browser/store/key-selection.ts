/** Encodes the key browser's selection in the URL fragment, so that it can be shared as a link. */

import { utf8Of } from './text.ts';

/** The selected prefix, page and key, as byte strings. */
export interface KeySelection {
  readonly prefix: string;
  /** The first key of the page; empty for the first page. */
  readonly from: string;
  /** The key whose history is shown; empty for none. */
  readonly key: string;
}

export function fragmentOf(selection: Partial<KeySelection>): string {
  const entries = Object.entries(selection).filter(
    ([name, bytes]) => bytes !== '' || name === 'prefix',
  );
  return `#${new URLSearchParams(entries)}`;
}

export function parseSelection(fragment: string): KeySelection {
  const parameters = new URLSearchParams(fragment.slice(1));
  // A typed URL may contain characters above U+00FF. Encode them as UTF-8.
  const read = (name: string): string | undefined =>
    parameters.get(name)?.replace(/[\u0100-\u{10ffff}]/gu, utf8Of);
  const key = read('key') ?? '';
  const prefix = read('prefix') ?? key.slice(0, key.lastIndexOf('/') + 1);
  return { prefix, from: read('from') ?? '', key };
}
