/** Written bbolt files can be read back, by this reader and by bbolt, and corruption is detected. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { BoltError, BoltWriter, Planner } from '../../../src/store/bolt/index.ts';
import { type Buckets, contentsOf, encodeBoltFile } from './files.ts';

const numberedEntries = (count: number, bytes: (at: number) => number) =>
  Array.from({ length: count }, (_, at): [string, string] => [
    `key ${String(at).padStart(8, '0')}`,
    'x'.repeat(bytes(at)),
  ]);

const examples: { readonly [name: string]: Buckets } = {
  'no bucket': [],
  'an empty bucket': [['key', []]],
  'one entry': [['key', [['a', 'b']]]],
  'empty values': [['key', numberedEntries(1000, () => 0)]],
  'values longer than a page, and short ones': [
    ['a', numberedEntries(300, (at) => (at % 7 === 0 ? 20_000 : at))],
    ['b', []],
    ['c', numberedEntries(5, () => 4096)],
  ],
  'three levels of branches': [['key', numberedEntries(30_000, () => 900)]],
  'long keys': [
    ['key', numberedEntries(100, () => 10).map(([key, value]) => [key.padEnd(9000, '~'), value])],
  ],
  'a page that is exactly full': [['key', [['a', 'x'.repeat(4096 - 16 - 16 - 1)]]]],
};

test('BoltReader reads back the buckets that BoltWriter wrote', () => {
  for (const [name, buckets] of Object.entries(examples)) {
    assert.deepEqual(contentsOf(encodeBoltFile(buckets)), buckets, name);
  }
});

const hasBbolt = spawnSync('bbolt', ['version']).status === 0;

test('the bbolt tool finds no errors in files written by BoltWriter', {
  skip: hasBbolt ? false : 'bbolt is not installed: make integration',
}, () => {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-bolt-'));
  const path = join(directory, 'file');
  for (const [name, buckets] of Object.entries(examples)) {
    writeFileSync(path, encodeBoltFile(buckets));
    const { status, stdout, stderr } = spawnSync('bbolt', ['check', path], { encoding: 'utf8' });
    assert.equal(status, 0, `${name}: ${stdout}${stderr}`);
  }
  rmSync(directory, { recursive: true });
});

test('a corrupt bbolt file is rejected, unless the corruption is in a value or in unused bytes', () => {
  const buckets: Buckets = [
    ['a', numberedEntries(80, () => 100)],
    ['b', [['one', 'two']]],
  ];
  const file = encodeBoltFile(buckets);
  let detected = 0;
  for (let at = 0; at < file.length; at += 7) {
    const corrupt = Buffer.from(file);
    corrupt[at] = (corrupt[at] ?? 0) ^ 0x55;
    try {
      contentsOf(corrupt);
    } catch (error) {
      assert.ok(error instanceof BoltError, `byte ${at}: ${error}`);
      detected++;
    }
  }
  assert.ok(detected > 100);
});

test('BoltReader rejects a truncated or non-bbolt file, and gives the reason', () => {
  const file = encodeBoltFile([['a', numberedEntries(400, () => 100)]]);
  assert.throws(() => contentsOf(Buffer.alloc(0)), /it is empty/);
  assert.throws(() => contentsOf(Buffer.from('hello')), /not a bbolt file/);
  assert.throws(() => contentsOf(Buffer.alloc(100_000, 1)), /not a bbolt file/);
  assert.throws(() => contentsOf(file.subarray(0, 8192)), /truncated: it has 8192 of \d+ bytes/);
  assert.throws(() => contentsOf(file.subarray(0, file.length - 1)), /truncated/);
});

test('a bbolt file is readable with only one valid meta page', () => {
  const buckets: Buckets = [['a', [['b', 'c']]]];
  for (const at of [20, 4096 + 20]) {
    const file = encodeBoltFile(buckets);
    file[at] = 77;
    assert.deepEqual(contentsOf(file), buckets);
  }
});

test('BoltWriter throws if the written entries do not match the precomputed page layout', () => {
  const planner = new Planner();
  planner.bucket('a');
  planner.entry('b', 1);
  const writer = new BoltWriter(planner.finish());
  writer.headerPages();
  writer.bucket('a');
  writer.entry({ key: 'b', value: Buffer.alloc(5000) });
  assert.throws(() => writer.finish(), /differ from its precomputed page layout/);
});
