/** Tests reading a bbolt file while another process commits to it. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { metaChecksum, metaFields } from '../../../src/store/bolt/format.ts';
import { BoltError, ChangingReader } from '../../../src/store/bolt/index.ts';
import { encodeBoltFile } from './files.ts';

const entries = Array.from(
  { length: 5000 },
  (_, at) => [`${at}`.padStart(40, '0'), `${at}`] as const,
);

/** Three versions of a bbolt file. The first bucket's size differs, so the entries are on different pages in each. */
const files = [1, 9000, 30_000].map((bytes) =>
  encodeBoltFile([
    ['before', [['key', 'x'.repeat(bytes)]]],
    ['key', entries],
  ]),
);

/** Creates a reader whose underlying file switches to another version after every `reads` reads. */
function readerChangingAfter(reads: number): ChangingReader {
  let count = 0;
  const currentFile = (): Buffer => {
    const commits = Math.floor(count / reads);
    const file = files[commits % files.length] ?? assert.fail();
    const meta = file.subarray(4096);
    meta.writeBigUInt64LE(BigInt(2 + commits), metaFields.transaction);
    meta.writeBigUInt64LE(metaChecksum(meta), metaFields.checksum);
    return file;
  };
  return new ChangingReader({
    get bytes() {
      return currentFile().length;
    },
    read(offset, bytes) {
      count++;
      return Buffer.from(currentFile().subarray(offset, offset + bytes));
    },
  });
}

test('ChangingReader returns each entry once while concurrent commits move the pages', () => {
  for (const reads of [Number.POSITIVE_INFINITY, 50, 23]) {
    const found = [...readerChangingAfter(reads).entries('key')];
    assert.deepEqual(
      found.map(([key, value]) => [key, `${value}`]),
      entries,
    );
  }
});

test('ChangingReader gives up on a bbolt file that changes on every read, and reports corruption in an unchanging file', () => {
  assert.throws(() => readerChangingAfter(1).buckets, /changes faster/);
  const corrupt = encodeBoltFile([['key', entries]]).fill(0, 5 * 4096, 6 * 4096);
  const read = (offset: number, bytes: number) => corrupt.subarray(offset, offset + bytes);
  const reader = new ChangingReader({ bytes: corrupt.length, read });
  assert.throws(() => [...reader.entries('key')], BoltError);
});
