/** The memory budget of a member, and the limits that follow from it. */

import { totalmem } from 'node:os';
import { getHeapStatistics } from 'node:v8';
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

/** All in bytes. Few of them are full at the same time. The rest of the budget is for Node.js and for garbage. */
export interface MemoryLimits {
  readonly budgetBytes: number;
  /** Keys are in memory up to this size. A larger state is on disk, and has memtables and a cache instead. */
  readonly keysBytes: number;
  readonly memtableBytes: number;
  /** The size of the engine's tables. Each needs a file descriptor. */
  readonly tableBytes: number;
  readonly cacheBytes: number;
  /** The log behind the last snapshot. Twice as much may be uncommitted, unapplied, or kept for followers. */
  readonly logBytes: number;
  /** Messages that wait for one other member. */
  readonly peerBytes: number;
  /** The most that `--max-request-bytes` can allow. */
  readonly longestRequestBytes: number;
  readonly connectionsBytes: number;
  /** Open calls and watches. */
  readonly callsBytes: number;
  /** Requests that are arriving, or wait for Raft. */
  readonly requestsBytes: number;
  /** Answers and events that are being built, or that clients have not read. */
  readonly answersBytes: number;
  /** The events of one revision, while they are read for watches. */
  readonly revisionBytes: number;
  /** Leases, and the names of their keys. */
  readonly leasesBytes: number;
}

export function memoryLimits(budgetBytes: number): MemoryLimits {
  const part = (divisor: number, mostMebibytes = Number.POSITIVE_INFINITY): number =>
    Math.floor(Math.min(budgetBytes / divisor, mostMebibytes * mebibyte));
  return {
    budgetBytes,
    keysBytes: part(16, 256),
    memtableBytes: part(64, 16),
    tableBytes: 8 * mebibyte,
    cacheBytes: part(32, 64),
    // A start applies this log again, which takes seconds if it has many small keys.
    logBytes: part(64, 32),
    peerBytes: Math.max(part(16, 64), 16 * mebibyte),
    // A member holds several copies of a request on its way.
    longestRequestBytes: Math.max(part(16, 128), 10 * mebibyte),
    connectionsBytes: part(8),
    callsBytes: part(16),
    requestsBytes: part(16),
    answersBytes: part(12),
    revisionBytes: part(12),
    leasesBytes: part(6),
  };
}

/** @throws FlagFault */
export function memoryOf(given: Given): MemoryLimits {
  const flag = (name: ValueName, least: number, most: number): number | undefined =>
    given.has(name) ? size(name, given.text(name), least, most) : undefined;
  const wanted = flag('memory-bytes', leastMemoryBytes, 2 ** 50) ?? Number.POSITIVE_INFINITY;
  const limits = memoryLimits(Math.min(wanted, availableMemoryBytes()));
  const keysBytes = flag('keys-in-memory-bytes', 0, 2 ** 40) ?? limits.keysBytes;
  const memtableBytes = flag('memtable-bytes', 1024, 2 ** 30);
  const tables = memtableBytes && { memtableBytes, tableBytes: memtableBytes / 2 };
  return { ...limits, keysBytes, ...tables };
}
