/**
 * The key browser. It lists keys as folders and files, and shows the selected key's history. Each page of keys, and
 * each history, takes one request.
 */

import { formatAmount, formatCount } from '../../format.ts';
import { element } from '../parts/data.ts';
import { draw, row, type Shape, shape } from '../parts/shapes.ts';
import { type Gateway, reasonOf } from './gateway.ts';
import { fragmentOf, type KeySelection, parseSelection } from './key-selection.ts';
import type { Excerpt, HistoryResponse, ListResponse, ListRow } from './responses.ts';
import { drawTable } from './table.ts';
import { idText, keyOf, keyText, shortKeyText, valueText } from './text.ts';

export class Keys {
  readonly #gateway: Gateway;
  /** Maps the URL fragment of each page of keys to that of the previous page. */
  readonly #previousPages = new Map<string, string>();
  #latestRequestId = 0;

  constructor(gateway: Gateway) {
    this.#gateway = gateway;
    element('#search').addEventListener('submit', (event) => {
      event.preventDefault();
      const fragment = fragmentOf({ prefix: keyOf(element<HTMLInputElement>('#prefix').value) });
      if (location.hash === fragment) void this.show();
      else location.hash = fragment;
    });
    addEventListener('hashchange', async () => {
      await this.show();
      element('#browser').scrollIntoView();
    });
  }

  /** Shows the keys that the URL fragment selects. */
  async show(): Promise<void> {
    const requestId = ++this.#latestRequestId;
    const selection = parseSelection(location.hash);
    const { prefix, from, key } = selection;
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
      rows.map((found) => keyRow(found, selection)),
    );
    const none =
      rows.length === 0 && failed === undefined
        ? [shape('span', { class: 'soft' }, 'No keys.')]
        : [];
    const links = this.#pageLinks(selection, atob(next));
    draw(element('#pages'), [...links, ...none]);
    draw(element('#pages-below'), links);
  }

  #pageLinks({ prefix, from }: KeySelection, next: string): Shape[] {
    const here = fragmentOf({ prefix, from });
    const after = fragmentOf({ prefix, from: next });
    if (next !== '') this.#previousPages.set(after, here);
    if (from === '' && next === '') return [];
    const links = [
      ['first', from === '' ? undefined : fragmentOf({ prefix })],
      ['previous', this.#previousPages.get(here)],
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
      { href: fragmentOf({ prefix: prefix.slice(0, index) + folder }) },
      shortKeyText(folder),
    ),
  );
  draw(element('#path'), [
    shape('a', { href: fragmentOf({ prefix: '' }) }, 'all keys'),
    ...folders,
  ]);
  element<HTMLInputElement>('#prefix').value = keyText(prefix);
}

function keyRow({ name: encoded = '', newest, keys }: ListRow, selection: KeySelection): Shape {
  const name = atob(encoded);
  const text =
    shortKeyText(name.slice(selection.prefix.lastIndexOf('/') + 1)) || '(the folder itself)';
  const href = fragmentOf(newest === undefined ? { prefix: name } : { ...selection, key: name });
  const link = shape('a', { class: 'name', href }, text);
  if (newest === undefined) {
    return row('td', [
      link,
      keys === '1' ? '1 key' : `${formatCount(Number(keys))} keys`,
      '',
      '',
      '',
    ]);
  }
  const { version = '', mod_revision = '' } = newest;
  return row('td', [link, valuePreviewOf(newest), sizeOf(newest), version, mod_revision]);
}

function drawHistory(key: string, history: HistoryResponse | null): void {
  element('#history').hidden = history === null;
  const { versions = [], more } = history ?? {};
  element('#name').textContent = shortKeyText(key);
  const rows = versions.map((found) => {
    const { mod_revision = '', version, lease } = found;
    if (version === undefined) return row('td', [mod_revision, 'deleted', '', '', '']);
    const value = shape('pre', {}, valuePreviewOf(found));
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

const valuePreviewOf = ({ value_start = '', value_bytes = '0' }: Excerpt): string =>
  valueText(atob(value_start), Number(value_bytes));

const sizeOf = ({ value_bytes = '0' }: Excerpt): string =>
  formatAmount(Number(value_bytes), 'bytes');
