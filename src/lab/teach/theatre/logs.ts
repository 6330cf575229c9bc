/** Draws the logs one below the other, aligned by index, as in the paper's Figure 7. */

import { type Child, html, replace, termStyle } from './dom.ts';
import { roleNames } from './labels.ts';
import {
  type EntryViewModel,
  maxShownEntries,
  type NodeViewModel,
  type ViewModel,
} from './view-model.ts';

export function renderLogs(root: HTMLElement, { nodes }: ViewModel, selected: string | null): void {
  const leader = nodes
    .filter(({ role }) => role === 'leader')
    .reduce<NodeViewModel | null>((a, b) => (a === null || b.term > a.term ? b : a), null);
  const ends = nodes.flatMap(({ log, snapshotIndex }) => [log.at(-1)?.index ?? 0, snapshotIndex]);
  const nexts = (leader?.peers ?? []).map(({ nextIndex }) => nextIndex);
  const last = Math.max(1, ...ends, ...nexts);
  const first = Math.max(1, last - maxShownEntries + 1);
  const indices = Array.from({ length: last - first + 1 }, (_, at) => first + at);
  const table = html(
    'div',
    {
      class: 'log-table',
      role: 'table',
      'aria-label': 'The logs of all nodes',
      style: `--columns: ${indices.length}`,
    },
    html(
      'div',
      { class: 'log-row head', role: 'row' },
      html('span', { role: 'columnheader', class: 'log-node' }, 'index'),
      indices.map((index) => html('span', { role: 'columnheader' }, String(index))),
    ),
    nodes.map((node) => [
      logRow(node, first, last, node.id === selected),
      peerRow(node, leader, first, last),
    ]),
  );
  replace(
    root,
    nodes.length === 0 ? html('p', { class: 'soft' }, 'There is no cluster yet.') : table,
  );
}

function column(index: number, first: number): string {
  return `grid-column: ${index - first + 2}`;
}

function logRow(node: NodeViewModel, first: number, last: number, isSelected: boolean): Child {
  const { id, role, log, snapshotIndex, firstIndex: start } = node;
  const cells: Child[] = log
    .filter(({ index }) => index >= first)
    .map((cell) => logCell(cell, node, first, isSelected));
  if (start > first && snapshotIndex >= first) {
    cells.unshift(
      html(
        'span',
        {
          class: 'cell snapshot',
          role: 'cell',
          style: `grid-column: 2 / span ${Math.min(start, last + 1) - first}`,
          'data-tip': `a snapshot covers the entries up to index ${snapshotIndex}`,
        },
        html('b', {}, `snapshot up to ${snapshotIndex}`),
      ),
    );
  }
  return html(
    'div',
    { class: `log-row ${role}${isSelected ? ' selected' : ''}`, role: 'row', 'data-log': id },
    html(
      'span',
      { role: 'rowheader', class: 'log-node' },
      html('i', { class: `dot ${role}` }),
      html('b', {}, id),
      html('small', {}, roleNames[role]),
    ),
    cells,
  );
}

/** Draws one log entry. Only the selected node's entries are focusable, to limit the number of tab stops. */
function logCell(
  cell: EntryViewModel,
  { id, role }: NodeViewModel,
  first: number,
  isSelected: boolean,
): Child {
  const { index, term, kind, text, isDurable, isCommitted, isApplied } = cell;
  const state = [
    isDurable ? 'on disk' : 'not on disk yet',
    ...(role === 'down'
      ? []
      : [isCommitted ? `${id} knows that it is committed` : 'not committed']),
    ...(isApplied && role !== 'down' ? ['applied'] : []),
  ];
  const classes = [
    'cell',
    kind,
    ...(isDurable ? [] : ['not-durable']),
    ...(isCommitted ? ['committed'] : []),
    ...(isApplied ? ['applied'] : []),
  ];
  return html(
    'span',
    {
      class: classes.join(' '),
      role: 'cell',
      'data-index': index,
      'data-key': `entry ${id} ${index}`,
      tabindex: isSelected ? 0 : null,
      style: `${column(index, first)}; ${termStyle(term)}`,
      'data-tip': `index ${index}, term ${term}: ${text || 'a command'}\n${state.join('\n')}`,
    },
    html('b', {}, labelOf(cell)),
    text === '' ? null : html('small', {}, `t${term}`),
  );
}

function labelOf({ kind, text, term }: EntryViewModel): string {
  if (kind === 'membership') {
    return text.includes('>') ? 'joint' : text.includes('+') ? 'learner' : 'members';
  }
  return text === '' ? `t${term}` : text;
}

/** Draws the markers for the leader's match index and next index below a follower's log. */
function peerRow(
  node: NodeViewModel,
  leader: NodeViewModel | null,
  first: number,
  last: number,
): Child {
  const peer = leader?.peers.find((it) => it.peer === node.id);
  // Render an empty row if there are no markers, so that the layout does not shift when the leader changes.
  if (leader === null || peer === undefined)
    return html('div', { class: 'log-row marks', 'aria-hidden': 'true' });
  const { matchIndex, nextIndex, mode } = peer;
  const mark = (kind: string, sign: string, index: number, what: string): Child =>
    index < first || index > last
      ? null
      : html(
          'span',
          { class: `peer ${kind}`, style: column(index, first), 'data-tip': what },
          sign,
        );
  return html(
    'div',
    {
      class: 'log-row marks',
      'aria-hidden': 'true',
    },
    mark(
      'match',
      '▲ match',
      matchIndex,
      `${leader.id} knows that ${node.id} has this entry on disk`,
    ),
    mark('next', '△ next', nextIndex, `${leader.id} sends this entry to ${node.id} next (${mode})`),
  );
}
