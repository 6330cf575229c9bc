/** The memory budget. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { getHeapStatistics } from 'node:v8';
import { parseMemberFlags } from '../../../../src/store/server/config/flags.ts';
import { thresholdsFor } from '../../../../src/store/tuning/thresholds.ts';

const memoryOf = (...args: string[]) => parseMemberFlags(args, {}).thresholds;

test('size flags accept case-insensitive units, which are powers of 1,024', () => {
  for (const text of ['268435456', '256M', '256Mi', '256MiB', '256mb', '0.25G', '256 MiB']) {
    assert.equal(memoryOf('--memory-bytes', text).budgetBytes, 2 ** 28, text);
  }
  for (const text of ['', 'M', '256', '256X', '-1G', 'much']) {
    assert.throws(() => memoryOf('--memory-bytes', text), /must be a size from 134217728 to/, text);
  }
});

test('the memory budget never exceeds the container limit or the heap limit', (t) => {
  assert.ok(memoryOf('--memory-bytes', '1T').budgetBytes <= getHeapStatistics().heap_size_limit);
  t.mock.method(process, 'constrainedMemory', () => 2 ** 28);
  const { budgetBytes, cacheBytes, memtableBytes } = memoryOf();
  assert.deepEqual([budgetBytes, cacheBytes, memtableBytes], [2 ** 28, 2 ** 24, 2.5 * 2 ** 20]);
});

test('the memtables and the log share only the memory that Node.js leaves', () => {
  const mebibytesOf = (budgetMebibytes: number): readonly number[] => {
    const { memtableBytes, logBytes } = thresholdsFor(budgetMebibytes * 2 ** 20);
    return [memtableBytes / 2 ** 20, logBytes / 2 ** 20];
  };
  assert.deepEqual([128, 256, 512, 4096].map(mebibytesOf), [
    [2, 2],
    [2.5, 2.5],
    [6.5, 6.5],
    [16, 32],
  ]);
});

test('flags for individual memory limits override the values derived from --memory-bytes', () => {
  const flags = ['--memory-bytes=256M', '--keys-in-memory-bytes=0', '--memtable-bytes=2K'];
  const { cacheBytes, memtableBytes, tableBytes } = memoryOf(...flags);
  assert.deepEqual([cacheBytes, memtableBytes, tableBytes], [0, 2048, 1024]);
});
