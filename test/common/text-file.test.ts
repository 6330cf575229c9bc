/** UTF-8 files give the same text however they were saved, and other files a clear error. */

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { readTextChunks, readTextFile, TextFileError } from '../../src/common/text-file.ts';

const scratch = mkdtempSync(join(tmpdir(), 'raftwright-text-'));
after(() => rmSync(scratch, { recursive: true }));

function fileOf(bytes: Buffer | string, name = 'file'): string {
  const path = join(scratch, name);
  writeFileSync(path, bytes);
  return path;
}

const text = '{:value "é"}\n{:value 2}\n';

const variants: readonly (readonly [name: string, contents: Buffer | string])[] = [
  ['plain', text],
  ['byte-order-mark', `\uFEFF${text}`],
  ['crlf', text.replaceAll('\n', '\r\n')],
  ['cr', text.replaceAll('\n', '\r')],
  ['compressed.gz', gzipSync(`\uFEFF${text}`)],
  ['COMPRESSED.GZ', gzipSync(text)],
];

test('readTextFile returns the same text with a byte order mark, any line ending, or gzip', () => {
  for (const [name, contents] of variants)
    assert.equal(readTextFile(fileOf(contents, name)), text, name);
  assert.equal(readTextFile(fileOf('')), '');
});

test('characters and line endings that span two chunks are read whole', () => {
  const long = 'é\r\n€'.repeat(300_000);
  assert.equal([...readTextChunks(fileOf(`\uFEFF${long}`))].join(''), long);
  assert.equal(readTextFile(fileOf(long)), long.replaceAll('\r', ''));
});

test('readTextChunks drops an incomplete last character, and readTextFile rejects it', () => {
  const path = fileOf(Buffer.from('a€').subarray(0, -1));
  assert.equal([...readTextChunks(path)].join(''), 'a');
  assert.throws(() => readTextFile(path), /is not UTF-8 text/);
});

test('a file in another encoding, or a binary file, is rejected with one message', () => {
  const message = /file is not UTF-8 text: unpack it, or save it as UTF-8$/;
  for (const contents of [
    Buffer.from(text, 'latin1'),
    Buffer.from(`\uFEFF${text}`, 'utf16le'),
    Buffer.from('ASCII', 'utf16le'),
    gzipSync(text),
    'text, and then \0',
  ]) {
    const path = fileOf(contents);
    assert.throws(() => readTextFile(path), { name: TextFileError.name, message });
    assert.throws(() => [...readTextChunks(path)], { name: TextFileError.name, message });
  }
});

test('the error for an unreadable file names the file and the cause', () => {
  const truncated = fileOf(gzipSync('half').subarray(0, 12), 'half.gz');
  assert.throws(() => readTextFile(truncated), /half\.gz cannot be read: unexpected end of file/);
  assert.throws(() => readTextFile(scratch), /cannot be read: EISDIR/);
  assert.throws(() => readTextFile(join(scratch, 'none')), /none cannot be read: ENOENT/);
});
