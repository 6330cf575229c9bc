/**
 * Lays out the logs of all nodes in shared columns. In a partition, the minority's logs diverge by a few entries while
 * the majority appends thousands, so a linear scale would hide the divergence. Instead, each column covers an index
 * range in which no node's entry term or status changes. Short ranges get one column per entry.
 */

import type { ShownLog } from './shown-log.ts';

export interface Column {
  readonly firstIndex: number;
  readonly lastIndex: number;
  /** In pixels; null to leave the width to the page's stylesheet. */
  readonly width: number | null;
}

/** An index range with at most this many log entries gets one column per entry, if there is room. */
const singlesMax = 8;

/** Limits on the width of one log entry in pixels. Narrower is illegible, and wider looks like a range of entries. */
const unitPx = { min: 5, readable: 16, max: 32 };

/** Computes the columns in which the nodes' logs are drawn. The oldest entries are omitted if they do not fit. */
export function logColumns(logs: readonly ShownLog[], widthPx: number): Column[] {
  const groups = groupsOf(logs);
  const singles = groups.flatMap((group) => (sizeOf(group) <= singlesMax ? split(group) : [group]));
  const ranges = unitsOf(singles) * unitPx.readable <= widthPx ? singles : groups;
  while (unitsOf(ranges) * unitPx.min > widthPx) ranges.shift();
  const unit = Math.min(unitPx.max, widthPx / unitsOf(ranges));
  return ranges.map((range) => ({ ...range, width: unit * unitsOf([range]) }));
}

type Range = Pick<Column, 'firstIndex' | 'lastIndex'>;

function groupsOf(logs: readonly ShownLog[]): Range[] {
  const edges = logs.flatMap((log) => {
    const runs = [...(log.terms ?? []), ...(log.replaced ? [log.replaced] : [])];
    const singles = [log.markedIndex ?? 0, log.progress?.nextIndex ?? 0];
    return [
      ...[log.lastIndex, log.commitIndex, log.durableIndex ?? 0, log.appliedIndex ?? 0],
      ...runs.flatMap(([, first, last]) => [first - 1, last]),
      ...singles.flatMap((index) => [index - 1, index]),
    ];
  });
  const ends = [...new Set(edges)].filter((index) => index > 0).sort((a, b) => a - b);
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
