/**
 * The key browser. It lists keys as folders and files, and shows the selected key's history. Each page of keys, and
 * each history, takes one request.
 */

import { amount, count } from '../../words.ts';
import { element } from '../parts/data.ts';
import { draw, row, type Shape, shape } from '../parts/shapes.ts';
import { type Gateway, reasonOf } from './gateway.ts';
import { addressOf, type KeySelection, parseSelection } from './key-selection.ts';
import type { Excerpt, HistoryResponse, ListResponse, ListRow } from './responses.ts';
import { drawTable } from './table.ts';
import { idText, keyOf, keyText, shortKeyText, valueText } from './text.ts';

export class Keys {
  readonly #gateway: Gateway;
  /** Maps the URL fragment of each page of keys to that of the previous page. */
  readonly #before = new Map<string, string>();
  #latestRequestId = 0;

  constructor(gateway: Gateway) {
    this.#gateway = gateway;
    element('#search').addEventListener('submit', (event) => {
      event.preventDefault();
      const address = addressOf({ prefix: keyOf(element<HTMLInputElement>('#prefix').value) });
      if (location.hash === address) void this.show();
      else location.hash = address;
    });
    addEventListener('hashchange', async () => {
      await this.show();
      element('#browser').scrollIntoView();
    });
  }

  /** Shows the keys that the URL fragment selects. */
  async show(): Promise<void> {
    const requestId = ++this.#latestRequestId;
    const place = parseSelection(location.hash);
    const { prefix, from, key } = place;
    element('#browser').ariaBusy = 'true';
    const [list, history] = await Promise.allSettled([
      this.#gateway.call<ListResponse>('browse/list', {
        prefix: btoa(prefix),
        from: btoa(from),
      }),
      key === '' ? null : this.#gateway.call<HistoryResponse>('browse/history', { key: btoa(key) }),
    ]);
    if (requestId !== this.#latestRequestId) return; // The user has navigated away.
    element('#browser').ariaBusy = 'false';
    const failed = [list, history].find((result) => result.status === 'rejected');
    element('#refusal').textContent = failed === undefined ? '' : reasonOf(failed.reason);
    drawPath(prefix);
    drawHistory(key, history.status === 'fulfilled' ? history.value : null);
    const { rows = [], next = '' } = list.status === 'fulfilled' ? list.value : {};
    const head = ['key', 'value', 'size', 'version', 'revision'];
    drawTable(
      '#keys',
      head,
      rows.map((found) => keyRow(found, place)),
    );
    const none =
      rows.length === 0 && failed === undefined
        ? [shape('span', { class: 'soft' }, 'No keys.')]
        : [];
    const links = this.#pageLinks(place, atob(next));
    draw(element('#pages'), [...links, ...none]);
    draw(element('#pages-below'), links);
  }

  #pageLinks({ prefix, from }: KeySelection, next: string): Shape[] {
    const here = addressOf({ prefix, from });
    const after = addressOf({ prefix, from: next });
    if (next !== '') this.#before.set(after, here);
    if (from === '' && next === '') return [];
    const links = [
      ['first', from === '' ? undefined : addressOf({ prefix })],
      ['previous', this.#before.get(here)],
      ['next', next === '' ? undefined : after],
    ] as const;
    return links.map(([rel, href]) =>
      shape('a', href === undefined ? { class: 'soft' } : { rel, href }, `${rel} page`),
    );
  }
}

function drawPath(prefix: string): void {
  const folders = [...prefix.matchAll(/\/*[^/]*\//g)].map(({ index, 0: folder }) =>
    shape(
      'a',
      { href: addressOf({ prefix: prefix.slice(0, index) + folder }) },
      shortKeyText(folder),
    ),
  );
  draw(element('#path'), [shape('a', { href: addressOf({ prefix: '' }) }, 'all keys'), ...folders]);
  element<HTMLInputElement>('#prefix').value = keyText(prefix);
}

function keyRow({ name: encoded = '', newest, keys }: ListRow, place: KeySelection): Shape {
  const name = atob(encoded);
  const text = shortKeyText(name.slice(place.prefix.lastIndexOf('/') + 1)) || '(the folder itself)';
  const href = addressOf(newest === undefined ? { prefix: name } : { ...place, key: name });
  const link = shape('a', { class: 'name', href }, text);
  if (newest === undefined) {
    return row('td', [link, keys === '1' ? '1 key' : `${count(Number(keys))} keys`, '', '', '']);
  }
  const { version = '', mod_revision = '' } = newest;
  return row('td', [link, startOf(newest), sizeOf(newest), version, mod_revision]);
}

function drawHistory(key: string, history: HistoryResponse | null): void {
  element('#history').hidden = history === null;
  const { versions = [], more } = history ?? {};
  element('#name').textContent = shortKeyText(key);
  const rows = versions.map((found) => {
    const { mod_revision = '', version, lease } = found;
    if (version === undefined) return row('td', [mod_revision, 'deleted', '', '', '']);
    const value = shape('pre', {}, startOf(found));
    return row('td', [
      mod_revision,
      version,
      value,
      sizeOf(found),
      lease === undefined ? '' : idText(lease),
    ]);
  });
  drawTable('#versions', ['revision', 'version', 'value', 'size', 'lease'], rows);
  element('#more-versions').textContent =
    more === true
      ? `These are the last ${versions.length} versions.`
      : 'Compacted versions are not shown.';
}

const startOf = ({ value_start = '', value_bytes = '0' }: Excerpt): string =>
  valueText(atob(value_start), Number(value_bytes));

const sizeOf = ({ value_bytes = '0' }: Excerpt): string => amount(Number(value_bytes), 'bytes');
