/** Text files in various encodings give the same text, or a clear error. */

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { deflateRawSync, gzipSync } from 'node:zlib';
import { readTextChunks, readTextFile, TextFileError } from '../../src/common/text-file.ts';

const scratch = mkdtempSync(join(tmpdir(), 'raftwright-text-'));
after(() => rmSync(scratch, { recursive: true }));

function fileOf(bytes: Buffer | string): string {
  const path = join(scratch, 'file');
  writeFileSync(path, bytes);
  return path;
}

const text = '{:value "é"}\n{:value 2}\n';
const bigEndian = (of: string): Buffer => Buffer.from(of, 'utf16le').swap16();

const encodings: readonly (readonly [how: string, bytes: Buffer])[] = [
  ['plain UTF-8', Buffer.from(text)],
  ['with a byte order mark', Buffer.from(`\uFEFF${text}`)],
  ['with CRLF line endings', Buffer.from(text.replaceAll('\n', '\r\n'))],
  ['with CR line endings', Buffer.from(text.replaceAll('\n', '\r'))],
  ['in UTF-16 with a BOM', Buffer.from(`\uFEFF${text}`, 'utf16le')],
  ['in UTF-16 without a BOM', Buffer.from(text, 'utf16le')],
  ['in big-endian UTF-16 with a BOM', bigEndian(`\uFEFF${text}`)],
  ['in big-endian UTF-16 without a BOM', bigEndian(text)],
  ['gzipped', gzipSync(text)],
  ['in UTF-16, gzipped', gzipSync(Buffer.from(`\uFEFF${text}`, 'utf16le'))],
];

test('readTextFile returns the same text for every encoding, line ending and compression', () => {
  for (const [how, bytes] of encodings) assert.equal(readTextFile(fileOf(bytes)), text, how);
  assert.equal(readTextFile(fileOf('')), '');
});

test('readTextChunks returns the same text as readTextFile, except for line endings', () => {
  const long = 'é\n'.repeat(300_000);
  assert.equal([...readTextChunks(fileOf(`\uFEFF${long}`))].join(''), long);
  for (const [how, bytes] of encodings) {
    const read = [...readTextChunks(fileOf(bytes))].join('');
    assert.equal(read.replaceAll(/\r\n?/g, '\n'), text, how);
  }
});

test('readTextFile rejects binary files and says what to do instead', () => {
  const latin1 = Buffer.from('{:value 1}\n{:value "é"}\n', 'latin1');
  const cases: readonly (readonly [bytes: Buffer | string, message: RegExp])[] = [
    [latin1, /file:2: not in UTF-8; save the file as UTF-8/],
    ['PK\x03\x04 and so on', /file is a zip archive: unpack it first/],
    ['BZh91AY', /file is compressed with bzip2/],
    ['JEPSEN\0\0\0\x01', /file is in Jepsen's binary format: use the history\.edn beside it/],
    [Buffer.concat([Buffer.alloc(257, 'a'), Buffer.from('ustar\0')]), /is a tar archive/],
    [gzipSync('half').subarray(0, 12), /is a corrupt gzip file/],
    [deflateRawSync(Buffer.alloc(500)), /is not/],
    ['text, and then \0', /is not a text file/],
  ];
  for (const [bytes, message] of cases) {
    const path = fileOf(bytes);
    assert.throws(
      () => readTextFile(path),
      (error) => error instanceof TextFileError && message.test(error.message),
      `${message}`,
    );
  }
  assert.throws(() => readTextFile(scratch), /cannot be read: it is a directory/);
  assert.throws(() => readTextFile(join(scratch, 'none')), /none cannot be read: ENOENT/);
});
