/** The memory budget of a member, and the thresholds that follow from it. */

import { getHeapStatistics } from 'node:v8';
import { memoryLimit, ownMemoryLimit } from '../../../common/memory-limit.ts';
import { type Thresholds, thresholdsFor } from '../../tuning/thresholds.ts';
import type { ValueFlagName } from './flag-table.ts';
import { parseSize } from './flag-values.ts';
import type { RawFlags } from './raw-flags.ts';

const mebibyte = 2 ** 20;

/** The smallest allowed memory budget. Node.js itself needs half of it. */
const minMemoryBytes = 128 * mebibyte;

/** @param requestedBytes the value of `--memory-bytes` */
function budgetBytes(requestedBytes: number | undefined): number {
  const limit = memoryLimit();
  // V8 derives its heap size from the process's own memory limit, and ignores the limit of a parent cgroup. If the
  // parent's limit is lower, apply V8's formula to that limit.
  const defaultBytes = limit < ownMemoryLimit() ? Math.max(256 * mebibyte, limit / 2) : limit;
  return Math.min(requestedBytes ?? defaultBytes, limit, getHeapStatistics().heap_size_limit);
}

/** @throws FlagError */
export function thresholdsOf(rawFlags: RawFlags): Thresholds {
  const sizeFlag = (name: ValueFlagName, min: number, max: number): number | undefined =>
    rawFlags.has(name) ? parseSize(name, rawFlags.text(name), min, max) : undefined;
  const limits = thresholdsFor(budgetBytes(sizeFlag('memory-bytes', minMemoryBytes, 2 ** 50)));
  const cacheBytes = sizeFlag('keys-in-memory-bytes', 0, 2 ** 40) ?? limits.cacheBytes;
  const memtableBytes = sizeFlag('memtable-bytes', 1024, 2 ** 30);
  const tables = memtableBytes && { memtableBytes, tableBytes: memtableBytes / 2 };
  return { ...limits, cacheBytes, ...tables };
}
