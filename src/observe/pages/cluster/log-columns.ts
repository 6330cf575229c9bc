/**
 * Lays out the logs of all nodes in common columns. A minority differs by a few entries while the
 * majority adds thousands, so a linear scale would hide them. Instead, a column holds entries that
 * no node treats differently, and a few entries get a column each.
 */

import type { NodeAtMoment } from './moment.ts';

export interface Column {
  readonly firstIndex: number;
  readonly lastIndex: number;
  readonly x: number;
  readonly width: number;
}

/** Up to this many similar entries are drawn one by one, if there is room. */
const singlesMax = 8;

/** Column widths. Below the minimum, columns are indistinguishable; above the maximum, an entry looks like a group. */
const unitPx = { least: 5, readable: 16, most: 26 };

/**
 * The oldest entries are left out if they do not fit.
 *
 * @param markedIndex an entry that gets a column of its own
 */
export function logColumns(
  nodes: readonly NodeAtMoment[],
  widthPx: number,
  markedIndex = 0,
): Column[] {
  const groups = groupsOf(nodes, markedIndex);
  const singles = groups.flatMap((group) => (sizeOf(group) <= singlesMax ? split(group) : [group]));
  const ranges = unitsOf(singles) * unitPx.readable <= widthPx ? singles : groups;
  while (unitsOf(ranges) * unitPx.least > widthPx) ranges.shift();
  const unit = Math.min(unitPx.most, widthPx / unitsOf(ranges));
  return ranges.map((range, position) => ({
    ...range,
    x: unit * unitsOf(ranges.slice(0, position)),
    width: unit * unitsOf([range]),
  }));
}

type Range = Pick<Column, 'firstIndex' | 'lastIndex'>;

function groupsOf(nodes: readonly NodeAtMoment[], markedIndex: number): Range[] {
  const edges = nodes.flatMap(({ state, replaced }) => {
    if (state === null) return [];
    const runs = replaced === null ? state.log : [...state.log, replaced];
    return [
      state.commitIndex,
      state.lastIndex,
      ...runs.flatMap(([, first, last]) => [first - 1, last]),
    ];
  });
  const ends = [...new Set([...edges, markedIndex - 1, markedIndex])]
    .filter((index) => index > 0)
    .sort((a, b) => a - b);
  return ends.map((lastIndex, position) => ({
    firstIndex: (ends[position - 1] ?? 0) + 1,
    lastIndex,
  }));
}

export function sizeOf({ firstIndex, lastIndex }: Range): number {
  return lastIndex - firstIndex + 1;
}

function split(range: Range): Range[] {
  return Array.from({ length: sizeOf(range) }, (_, offset) => ({
    firstIndex: range.firstIndex + offset,
    lastIndex: range.firstIndex + offset,
  }));
}

function unitsOf(ranges: readonly Range[]): number {
  return ranges.reduce((sum, range) => sum + 1 + 2 * Math.log10(sizeOf(range)), 0);
}
