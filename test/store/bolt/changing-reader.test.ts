/** Tests reading a bbolt file while another process commits to it. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { metaChecksum, metaFields } from '../../../src/store/bolt/format.ts';
import { BoltError, ChangingReader } from '../../../src/store/bolt/index.ts';
import { written } from './files.ts';

const entries = Array.from(
  { length: 5000 },
  (_, at) => [`${at}`.padStart(40, '0'), `${at}`] as const,
);

/** Three versions of a bbolt file. The first bucket's size differs, so the entries are on different pages in each. */
const files = [1, 9000, 30_000].map((bytes) =>
  written([
    ['before', [['key', 'x'.repeat(bytes)]]],
    ['key', entries],
  ]),
);

/** Creates a reader whose underlying file switches to another version after every `reads` reads. */
function changingAfter(reads: number): ChangingReader {
  let count = 0;
  const present = (): Buffer => {
    const commits = Math.floor(count / reads);
    const file = files[commits % files.length] ?? assert.fail();
    const meta = file.subarray(4096);
    meta.writeBigUInt64LE(BigInt(2 + commits), metaFields.transaction);
    meta.writeBigUInt64LE(metaChecksum(meta), metaFields.checksum);
    return file;
  };
  return new ChangingReader({
    get bytes() {
      return present().length;
    },
    read(offset, bytes) {
      count++;
      return Buffer.from(present().subarray(offset, offset + bytes));
    },
  });
}

test('ChangingReader returns each entry once while concurrent commits move the pages', () => {
  for (const reads of [Number.POSITIVE_INFINITY, 50, 23]) {
    const found = [...changingAfter(reads).entries('key')];
    assert.deepEqual(
      found.map(([key, value]) => [key, `${value}`]),
      entries,
    );
  }
});

test('ChangingReader gives up on a bbolt file that changes on every read, and reports corruption in an unchanging file', () => {
  assert.throws(() => changingAfter(1).buckets, /changes faster/);
  const damaged = written([['key', entries]]).fill(0, 5 * 4096, 6 * 4096);
  const read = (offset: number, bytes: number) => damaged.subarray(offset, offset + bytes);
  const reader = new ChangingReader({ bytes: damaged.length, read });
  assert.throws(() => [...reader.entries('key')], BoltError);
});
