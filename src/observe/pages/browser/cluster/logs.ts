/** Draws the logs of all nodes, one below the other. */

import type { TermRun } from '../../../samples/sample.ts';
import type { ShownState } from '../../cluster/history.ts';
import { type Column, logColumns, sizeOf } from '../../cluster/log-columns.ts';
import { type EntryId, type NodeAtMoment, termAt } from '../../cluster/moment.ts';
import { formatCount, truncate } from '../../format.ts';
import { seriesColour } from '../../timeline.ts';
import { type Shape, shape } from '../parts/shapes.ts';

const left = 52;
const top = 20;
const rowHeight = 27;
const cellHeight = 19;
/** The approximate width of one character of a label. */
const charWidthPx = 6.5;

export function logsHeight(nodes: number): number {
  return top + nodes * rowHeight;
}

/** Draws each node's Raft log as a row. The entry `marked` is outlined in every log that contains it. */
export function logsShapes(
  nodes: readonly NodeAtMoment[],
  width: number,
  marked: EntryId | null,
): Shape[] {
  const columns = logColumns(nodes, width - left - 4, marked?.index);
  return [
    shape('g', { transform: `translate(${left} 12)` }, indexShapes(columns, width - left)),
    ...nodes.map(({ node, state, replaced }, row) =>
      shape('g', { transform: `translate(${left} ${top + row * rowHeight})`, 'data-node': node }, [
        shape('text', { class: 'start', x: -left, y: 14 }, truncate(node, 7)),
        ...(state === null || state.isLogUnknown
          ? [shape('text', { class: 'soft start', y: 14 }, 'unknown')]
          : logShapes(state, columns)),
        ...(state === null || marked === null ? [] : markShapes(state, marked, columns)),
        ...(replaced === null ? [] : replacedShapes(replaced, columns)),
      ]),
    ),
  ];
}

/** Labels each column with its first log index, skipping labels that would overlap. */
function indexShapes(columns: readonly Column[], width: number): Shape[] {
  const shapes = [shape('text', { class: 'soft start', x: -left }, 'index')];
  let freeX = 0;
  for (const { firstIndex, x } of columns) {
    const text = formatCount(firstIndex);
    const endX = x + charWidthPx * text.length + 6;
    if (x < freeX || endX > width) continue;
    shapes.push(shape('text', { class: 'soft start small', x: x + 1 }, text));
    freeX = endX;
  }
  return shapes;
}

function logShapes(state: ShownState, columns: readonly Column[]): Shape[] {
  const { lastIndex, commitIndex } = state;
  const committed = columns.findLast((column) => column.lastIndex <= commitIndex);
  return [
    ...columns.filter((it) => it.lastIndex <= lastIndex).map((it) => cellShape(state, it)),
    shape('rect', {
      x: (committed === undefined ? 0 : committed.x + committed.width) - 1.5,
      y: -3,
      width: 3,
      height: cellHeight + 6,
      fill: 'var(--ink)',
      'data-tip': `commit index ${formatCount(commitIndex)}`,
    }),
  ];
}

function cellShape(state: ShownState, column: Column): Shape {
  const { firstIndex, lastIndex, x, width } = column;
  const box = { x: x + 1, width: width - 2, height: cellHeight, rx: 2 };
  const indices = indicesText(firstIndex, lastIndex);
  const term = termAt(state, firstIndex);
  if (term === undefined) {
    const tip = `${indices}: older terms, a snapshot, or unknown`;
    return shape('rect', { ...box, fill: 'var(--line)', 'data-tip': tip });
  }
  const colour = `var(--${seriesColour(term)})`;
  const isCommitted = lastIndex <= state.commitIndex;
  const uncommittedStyle = {
    'fill-opacity': 0.2,
    stroke: colour,
    'stroke-width': 1.5,
    'stroke-dasharray': '3 2',
  };
  const texts = [
    ...(sizeOf(column) > 1 ? [`${term} × ${formatCount(sizeOf(column))}`] : []),
    `${term}`,
  ];
  const text = texts.find(({ length }) => charWidthPx * length + 2 < width) ?? '';
  const tip = `${indices}: term ${term}, ${isCommitted ? '' : 'not known to be '}committed`;
  return shape('g', { class: isCommitted ? 'committed' : 'uncommitted', 'data-tip': tip }, [
    shape('rect', { ...box, fill: colour, ...(isCommitted ? {} : uncommittedStyle) }),
    shape('text', { class: isCommitted ? 'on' : '', x: x + width / 2, y: 14 }, text),
  ]);
}

function markShapes(
  state: ShownState,
  { index, term }: EntryId,
  columns: readonly Column[],
): Shape[] {
  const outline = {
    y: -2,
    height: cellHeight + 4,
    rx: 5,
    fill: 'none',
    stroke: 'var(--pre-candidate)',
    'stroke-width': 3,
  };
  return columns
    .filter(({ firstIndex }) => firstIndex === index && termAt(state, index) === term)
    .map(({ x, width }) => shape('rect', { class: 'marked', x, width, ...outline }));
}

function replacedShapes([term, first, last]: TermRun, columns: readonly Column[]): Shape[] {
  const tip = `${indicesText(first, last)}: replaced. The old log ended with an entry of term ${term}`;
  const bar = {
    class: 'replaced',
    y: cellHeight + 1,
    height: 4,
    fill: 'var(--down)',
    'data-tip': tip,
  };
  return columns
    .filter(({ firstIndex }) => first <= firstIndex && firstIndex <= last)
    .map(({ x, width }) => shape('rect', { x, width, ...bar }));
}

function indicesText(first: number, last: number): string {
  return first === last
    ? `entry ${formatCount(first)}`
    : `entries ${formatCount(first)} to ${formatCount(last)}`;
}
