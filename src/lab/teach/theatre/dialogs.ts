/**
 * The dialogs for choosing a scenario, editing the script, partitioning the network, and creating
 * a cluster.
 */

import { type Catalog, guides } from './catalog.ts';
import { partition } from './commands.ts';
import { button, html, replace } from './dom.ts';
import type { ViewModel } from './view-model.ts';

/** Opens a modal dialog that can be closed with its button, with Escape, or by clicking outside it. */
function openDialog(dialog: HTMLDialogElement): void {
  dialog.showModal();
  dialog.addEventListener('click', ({ target }) => {
    if (target === dialog) dialog.close();
  });
}

function dialogHeader(dialog: HTMLDialogElement, title: string): HTMLElement {
  return html(
    'header',
    {},
    html('h2', {}, title),
    button('Close', () => dialog.close(), { class: 'quiet' }),
  );
}

export function showCatalog(
  dialog: HTMLDialogElement,
  catalog: Catalog,
  current: string | null,
  open: (path: string) => void,
): void {
  const choose = (path: string) => {
    dialog.close();
    open(path);
  };
  const search = html('input', {
    type: 'search',
    placeholder: 'lease, split, snapshot …',
    'aria-label': 'Search scenarios',
  });
  const found = html('div', { class: 'collection' });
  const topics = [...catalog.topics].filter(([topic]) => topic !== 'guided');
  const list = () => {
    const words = search.value.toLowerCase().split(/\s+/).filter(Boolean);
    const sections = topics.flatMap(([topic, scenarios]) => {
      const hits = scenarios.filter(({ path, rule }) =>
        words.every((word) => `${path} ${rule}`.toLowerCase().includes(word)),
      );
      if (hits.length === 0) return [];
      return html(
        'details',
        { open: words.length > 0 },
        html('summary', {}, `${topic} `, html('span', { class: 'soft' }, `${hits.length}`)),
        hits.map(({ path, rule }) =>
          button(rule, () => choose(path), { class: 'rule', title: path }),
        ),
      );
    });
    replace(
      found,
      sections.length > 0 ? sections : html('p', { class: 'soft' }, 'No matching scenario.'),
    );
  };
  search.addEventListener('input', list);
  list();
  const count = topics.reduce((sum, [, scenarios]) => sum + scenarios.length, 0);
  replace(
    dialog,
    dialogHeader(dialog, 'Scenarios'),
    html(
      'div',
      { class: 'guides' },
      guides
        .filter(({ path }) => catalog.has(path))
        .map(({ path, title }) => {
          const card = button(title, () => choose(path), {
            class: 'guide',
            'aria-current': path === current ? 'true' : null,
          });
          card.append(html('small', {}, catalog.info(path)?.rule ?? ''));
          return card;
        }),
    ),
    html('h3', {}, `All ${count} test scenarios, each covering one rule`),
    search,
    found,
  );
  openDialog(dialog);
}

export function showScript(
  dialog: HTMLDialogElement,
  script: string,
  link: string,
  play: (text: string) => string | null,
): void {
  const area = html('textarea', { rows: 14, spellcheck: 'false', 'aria-label': 'The script' });
  area.value = script;
  const note = html('p', { class: 'note', role: 'status' });
  const copy = async (text: string, what: string) => {
    try {
      await navigator.clipboard.writeText(text);
      note.className = 'note';
      note.textContent = `${what} was copied to the clipboard.`;
    } catch {
      area.value = text;
      area.select();
      note.textContent =
        'The browser denied clipboard access. The text is selected, so you can copy it manually.';
    }
  };
  const start = () => {
    const error = play(area.value);
    if (error === null) return dialog.close();
    note.className = 'note problem';
    note.textContent = error;
  };
  replace(
    dialog,
    dialogHeader(dialog, 'Session script'),
    html(
      'p',
      { class: 'soft' },
      'Save it as a file, and ',
      html('code', {}, 'raftwright scenario FILE'),
      ' plays it and prints the same trace. Or paste another script here. ',
      html('a', { href: '../../../test/scenarios/README.md' }, 'Script language reference'),
    ),
    area,
    note,
    html(
      'div',
      { class: 'buttons' },
      button('Play this script', start, { class: 'first', 'data-key': 'play-script' }),
      button('Copy script', () => copy(area.value, 'The script')),
      button('Copy link', () => copy(link, 'A link to the current state')),
    ),
  );
  openDialog(dialog);
}

export function showSplit(
  dialog: HTMLDialogElement,
  { nodes }: ViewModel,
  act: (line: string) => void,
): void {
  const rows = nodes.map(({ id }, at) => {
    const box = html('select', { 'aria-label': `side of ${id}` });
    for (const side of ['A', 'B', 'C']) {
      const isHere = side === (at < nodes.length / 2 ? 'A' : 'B');
      box.append(html('option', { selected: isHere }, side));
    }
    return { id, box };
  });
  const note = html('p', { class: 'note', role: 'status' });
  const split = () => {
    const groups = ['A', 'B', 'C']
      .map((side) => rows.filter(({ box }) => box.value === side).map(({ id }) => id))
      .filter((group) => group.length > 0);
    if (groups.length < 2) {
      note.className = 'note problem';
      note.textContent = 'Assign the nodes to at least two sides.';
      return;
    }
    dialog.close();
    act(partition(groups));
  };
  replace(
    dialog,
    dialogHeader(dialog, 'Split the network'),
    html(
      'div',
      { class: 'members' },
      rows.map(({ id, box }) => html('label', {}, html('b', {}, id), box)),
    ),
    note,
    html('div', { class: 'buttons' }, button('Split', split, { class: 'first' })),
  );
  openDialog(dialog);
}

export function showNewCluster(dialog: HTMLDialogElement, start: (line: string) => void): void {
  const choice = (label: string, values: readonly string[], value: string) => {
    const box = html('select', { 'aria-label': label });
    for (const each of values) box.append(html('option', { selected: each === value }, each));
    return { row: html('label', {}, html('span', {}, label), box), box };
  };
  const voters = choice('voters', ['1', '2', '3', '4', '5', '6', '7'], '5');
  const outside = choice('nodes that are not members yet', ['0', '1', '2'], '0');
  const seed = choice('random seed', ['0', '2', '12', '14', '20', '26', '42'], '14');
  const leases = html('input', { type: 'checkbox' });
  const begin = () => {
    const count = Number(voters.box.value);
    const ids = Array.from({ length: count + Number(outside.box.value) }, (_, at) => `n${at + 1}`);
    const words = ['cluster', ...ids.slice(0, count)];
    if (ids.length > count) words.push('outside', ...ids.slice(count));
    if (seed.box.value !== '0') words.push(`seed=${seed.box.value}`);
    if (leases.checked) words.push('leaseReads=true');
    dialog.close();
    start(words.join(' '));
  };
  replace(
    dialog,
    dialogHeader(dialog, 'New cluster'),
    html(
      'div',
      { class: 'rows' },
      voters.row,
      outside.row,
      seed.row,
      html('label', {}, html('span', {}, 'lease reads'), leases),
    ),
    html(
      'div',
      { class: 'buttons' },
      button('Begin', begin, { class: 'first', 'data-key': 'begin-cluster' }),
    ),
  );
  openDialog(dialog);
}
