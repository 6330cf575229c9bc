import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { RecentLines } from '../../../src/maelstrom/watching/recent-lines.ts';
import { SampleFile } from '../../../src/maelstrom/watching/sample-file.ts';

const folder = mkdtempSync(join(tmpdir(), 'raftwright-samples-'));
after(() => rmSync(folder, { recursive: true }));

/** Writes one line before the file is opened, and one after. Returns the node's warnings. */
function write(id: string, into = folder): string[] {
  const log: string[] = [];
  const file = new SampleFile();
  file.append('early\n');
  file.open(into, { id, log: (line) => void log.push(line) });
  file.append('late\n');
  file.discard();
  return log.filter((line) => line.includes('cannot'));
}

test('a restarted node appends to its metric sample file on a new line', () => {
  writeFileSync(join(folder, 'n0.jsonl'), 'torn');
  assert.deepEqual(write('n0'), []);
  assert.equal(readFileSync(join(folder, 'n0.jsonl'), 'utf8'), 'torn\nearly\nlate\n');
});

test('a failure to create the metric samples folder is logged once', () => {
  writeFileSync(join(folder, 'file'), '');
  assert.equal(write('n1', join(folder, 'file', 'below')).length, 1);
});

test('a full disk while writing metric samples is logged only once', {
  skip: process.platform !== 'linux' && 'needs Linux',
}, () => {
  symlinkSync('/dev/full', join(folder, 'n2.jsonl'));
  assert.match(write('n2').join('\n'), /^cannot write metric samples: ENOSPC.*$/);
});

test('RecentLines keeps only the newest lines', () => {
  const lines = new RecentLines(6);
  for (const ms of [1, 2, 3, 4]) lines.add(ms, `${ms}\n`);
  assert.deepEqual(
    [lines.after(0), lines.after(2), lines.after(0, 3)],
    ['2\n3\n4\n', '3\n4\n', '4\n'],
  );
});
