/** The memory budget of a member, and the thresholds that follow from it. */

import { getHeapStatistics } from 'node:v8';
import { memoryLimit, ownMemoryLimit } from '../../../common/memory-limit.ts';
import { type Thresholds, thresholdsFor } from '../../tuning/thresholds.ts';
import type { ValueName } from './flag-table.ts';
import { size } from './flag-values.ts';
import type { RawFlags } from './raw-flags.ts';

const mebibyte = 2 ** 20;

/** The smallest allowed memory budget. Node.js itself needs half of it. */
const minMemoryBytes = 128 * mebibyte;

/** @param wantedBytes the value of `--memory-bytes` */
function budgetBytes(wantedBytes: number | undefined): number {
  const limit = memoryLimit();
  // V8 sizes its heap by this formula, but does not see the limit of a parent cgroup.
  const heapPart = limit < ownMemoryLimit() ? Math.max(256 * mebibyte, limit / 2) : limit;
  return Math.min(wantedBytes ?? heapPart, limit, getHeapStatistics().heap_size_limit);
}

/** @throws FlagFault */
export function thresholdsOf(given: RawFlags): Thresholds {
  const flag = (name: ValueName, min: number, max: number): number | undefined =>
    given.has(name) ? size(name, given.text(name), min, max) : undefined;
  const limits = thresholdsFor(budgetBytes(flag('memory-bytes', minMemoryBytes, 2 ** 50)));
  const cacheBytes = flag('keys-in-memory-bytes', 0, 2 ** 40) ?? limits.cacheBytes;
  const memtableBytes = flag('memtable-bytes', 1024, 2 ** 30);
  const tables = memtableBytes && { memtableBytes, tableBytes: memtableBytes / 2 };
  return { ...limits, cacheBytes, ...tables };
}
