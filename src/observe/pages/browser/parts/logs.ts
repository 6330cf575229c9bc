/** The logs of a cluster, as every page draws them: one below the other and aligned by index, as in the paper's Figure 7. */

import { formatCount, truncate } from '../../format.ts';
import { type Column, logColumns, sizeOf } from '../../log-columns.ts';
import { logMarginPx, logNameWidthPx, type ShownLog, termAt } from '../../shown-log.ts';
import { termStyle } from '../../timeline.ts';
import { draw, type Shape, shape } from './shapes.ts';

/** The approximate width of one character of a label. */
const charWidthPx = 7;

/** Draws logs of any length, in columns that fit the width of `root`. */
export function drawLogs(root: Element, logs: readonly ShownLog[]): void {
  const widthPx = Math.max(100, root.clientWidth - logNameWidthPx - logMarginPx);
  draw(root, [logsShape(logs, logColumns(logs, widthPx))]);
}

export function logsShape(logs: readonly ShownLog[], columns: readonly Column[]): Shape {
  const tracks = columns.map(({ width }) => (width === null ? 'var(--entry-width)' : `${width}px`));
  const table = {
    class: 'log-table',
    role: 'table',
    'aria-label': 'The log of each node',
    style: `--columns: ${tracks.join(' ') || 'auto'}`,
  };
  return shape('div', table, [
    shape('div', { class: 'log-row head', role: 'row' }, indexShapes(columns)),
    ...logs.flatMap((log) => [rowShape(log, columns), ...progressShapes(log, columns)]),
  ]);
}

/** The style that places an element in the columns of the entries from `first` to `last`; null if none is shown. */
function placeOf(columns: readonly Column[], first: number, last: number = first): string | null {
  const start = columns.findIndex(({ lastIndex }) => lastIndex >= first);
  const end = columns.findLastIndex(({ firstIndex }) => firstIndex <= last);
  return start < 0 || end < start ? null : `grid-column: ${start + 2} / ${end + 3}`;
}

/** The first of `texts` that fits into a column. */
function fitting(texts: readonly string[], { width }: Column): string | undefined {
  return texts.find(({ length }) => width === null || charWidthPx * length + 4 < width);
}

/** Labels each column with its indexes, skipping labels that would overlap. */
function indexShapes(columns: readonly Column[]): Shape[] {
  const shapes = [shape('span', { class: 'log-node', role: 'columnheader' }, 'index')];
  let remainingPx = columns.reduce((sum, { width }) => sum + (width ?? Infinity), logMarginPx);
  let overhangPx = 0;
  for (const column of columns) {
    const [first, last] = [formatCount(column.firstIndex), formatCount(column.lastIndex)];
    const text = first === last ? first : (fitting([`${first}–${last}`], column) ?? `${first}…`);
    const isShown = overhangPx <= 0 && charWidthPx * text.length <= remainingPx;
    if (isShown) overhangPx = charWidthPx * text.length + 4;
    shapes.push(shape('span', { role: 'columnheader' }, isShown ? text : ''));
    overhangPx -= column.width ?? Infinity;
    remainingPx -= column.width ?? 0;
  }
  return shapes;
}

function rowShape(log: ShownLog, columns: readonly Column[]): Shape {
  const { node, role, terms, isSelected } = log;
  const name = shape('span', { class: 'log-node', role: 'rowheader' }, [
    shape('i', { class: role }),
    shape('b', {}, truncate(node, 7)),
    shape('small', {}, role),
  ]);
  const classes = classesOf({ 'log-row': true, down: role === 'down', selected: isSelected });
  const row = { class: classes, role: 'row', 'data-node': node };
  if (terms === null)
    return shape('div', row, [name, shape('span', { class: 'soft', role: 'cell' }, 'unknown')]);
  const held = columns.filter(({ lastIndex }) => lastIndex <= log.lastIndex);
  const cells = held.flatMap((column, at) => {
    const term = termAt(terms, column.firstIndex);
    if (term !== undefined) return [entryShape(log, column, term, columns)];
    // Adjacent columns without a term share one box.
    if (at > 0 && termAt(terms, column.firstIndex - 1) === undefined) return [];
    const next = terms.find(([, first]) => first > column.firstIndex)?.[1] ?? log.lastIndex + 1;
    return [compactedShape(log, column.firstIndex, next - 1, columns)];
  });
  return shape('div', row, [name, ...cells, ...markShapes(log, columns)]);
}

function entryShape(
  log: ShownLog,
  column: Column,
  term: number,
  columns: readonly Column[],
): Shape {
  const { firstIndex, lastIndex } = column;
  const content = log.contents?.get(firstIndex);
  const isCommitted = lastIndex <= log.commitIndex;
  const isDurable = lastIndex <= (log.durableIndex ?? Infinity);
  const isApplied = lastIndex <= (log.appliedIndex ?? 0);
  const tip = [
    `${indicesText(firstIndex, lastIndex)}, term ${term}${content ? `: ${content.text}` : ''}`,
    ...(log.durableIndex === undefined ? [] : [isDurable ? 'on disk' : 'not on disk yet']),
    `${isCommitted ? '' : 'not '}known to be committed`,
    ...(isApplied ? ['applied'] : []),
  ];
  const attributes = {
    class: classesOf({
      [`cell ${content?.kind ?? ''} ${isCommitted ? 'committed' : 'uncommitted'}`]: true,
      'not-durable': !isDurable,
      applied: isApplied,
      marked: firstIndex === log.markedIndex,
    }),
    role: 'cell',
    style: `${placeOf(columns, firstIndex)}; ${termStyle(term)}`,
    'data-index': firstIndex,
    'data-key': `entry ${log.node} ${firstIndex}`,
    'data-tip': tip.join('\n'),
    ...(log.isSelected === true && { tabindex: 0 }),
  };
  const counted = sizeOf(column) > 1 ? [`t${term} × ${formatCount(sizeOf(column))}`] : [];
  const termText = fitting([...counted, `t${term}`, `${term}`], column) ?? '';
  const lines = content?.label
    ? [shape('b', {}, content.label), shape('small', {}, termText)]
    : [shape('b', {}, termText)];
  return shape('span', attributes, lines);
}

/** Draws entries that the node has compacted, or whose terms the page does not know. */
function compactedShape(
  { snapshotIndex = 0 }: ShownLog,
  first: number,
  last: number,
  columns: readonly Column[],
): Shape {
  const label = last <= snapshotIndex ? `snapshot up to ${formatCount(snapshotIndex)}` : '';
  const attributes = {
    class: 'cell compacted',
    role: 'cell',
    style: placeOf(columns, first, last) ?? '',
    'data-tip': `${indicesText(first, last)}: ${label || 'older terms, a snapshot, or unknown'}`,
  };
  return shape('span', attributes, [shape('b', {}, label)]);
}

/** Draws the bar at the commit index, and underlines the replaced entries. */
function markShapes({ commitIndex, replaced }: ShownLog, columns: readonly Column[]): Shape[] {
  const commitTip = `commit index ${formatCount(commitIndex)}`;
  const bar = markShape(
    'commit-index',
    placeOf(columns, commitIndex) ?? 'grid-column: 1',
    commitTip,
  );
  if (!replaced) return bar;
  const [term, first, last] = replaced;
  const tip = `${indicesText(first, last)}: replaced. The old log ended with an entry of term ${term}`;
  return [...bar, ...markShape('replaced', placeOf(columns, first, last), tip)];
}

/** Draws the leader's match index and next index below a follower's log. */
function progressShapes({ node, progress }: ShownLog, columns: readonly Column[]): Shape[] {
  if (progress === undefined) return [];
  const row = { class: 'log-row marks', 'aria-hidden': 'true' };
  if (progress === null) return [shape('div', row)];
  const { leader, matchIndex, nextIndex, mode } = progress;
  const matchTip = `${leader} knows that ${node} has entry ${formatCount(matchIndex)} on disk`;
  const nextTip = `${leader} sends entry ${formatCount(nextIndex)} to ${node} next (${mode})`;
  return [
    shape('div', row, [
      ...markShape('peer match', placeOf(columns, matchIndex), matchTip, 'match ▲'),
      ...markShape('peer next', placeOf(columns, nextIndex), nextTip, '△ next'),
    ]),
  ];
}

function markShape(classes: string, place: string | null, tip: string, text = ''): Shape[] {
  if (place === null) return [];
  const attributes = { class: classes, style: place, 'data-tip': tip, 'aria-hidden': 'true' };
  return [shape('span', attributes, text)];
}

function classesOf(classes: { readonly [name: string]: boolean | undefined }): string {
  return Object.keys(classes)
    .filter((name) => classes[name])
    .join(' ');
}

function indicesText(first: number, last: number): string {
  return first === last
    ? `entry ${formatCount(first)}`
    : `entries ${formatCount(first)} to ${formatCount(last)}`;
}
