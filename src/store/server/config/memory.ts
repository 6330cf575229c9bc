/** The memory budget of a member, and the thresholds that follow from it. */

import { totalmem } from 'node:os';
import { getHeapStatistics } from 'node:v8';
import { type Thresholds, thresholdsFor } from '../../tuning/thresholds.ts';
import type { ValueName } from './flag-table.ts';
import { size } from './flag-values.ts';
import type { Given } from './given.ts';

const mebibyte = 2 ** 20;

/** Node.js itself needs half of this. */
const leastMemoryBytes = 128 * mebibyte;

/** The least of the machine's memory, the limit of the control group, and the limit of the heap. In bytes. */
function availableMemoryBytes(): number {
  const constrained = process.constrainedMemory() || Number.POSITIVE_INFINITY;
  return Math.min(totalmem(), constrained, getHeapStatistics().heap_size_limit);
}

/** @throws FlagFault */
export function thresholdsOf(given: Given): Thresholds {
  const flag = (name: ValueName, least: number, most: number): number | undefined =>
    given.has(name) ? size(name, given.text(name), least, most) : undefined;
  const wanted = flag('memory-bytes', leastMemoryBytes, 2 ** 50) ?? Number.POSITIVE_INFINITY;
  const limits = thresholdsFor(Math.min(wanted, availableMemoryBytes()));
  const keysBytes = flag('keys-in-memory-bytes', 0, 2 ** 40) ?? limits.keysBytes;
  const memtableBytes = flag('memtable-bytes', 1024, 2 ** 30);
  const tables = memtableBytes && { memtableBytes, tableBytes: memtableBytes / 2 };
  return { ...limits, keysBytes, ...tables };
}
