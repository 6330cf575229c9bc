import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { type Target, writeTarget } from '../../../src/maelstrom/watching/metrics-targets.ts';

function tempDirectory(t: TestContext): string {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-targets-'));
  t.after(() => rmSync(directory, { recursive: true }));
  return directory;
}

const n0: Target = { node: 'n0', host: '127.0.0.1', port: 9500, labels: { node: 'n0' } };
const failOnLog = (line: string): void => assert.fail(line);

test('a Prometheus target file is written atomically and replaced after a restart', (t) => {
  const directory = join(tempDirectory(t), 'not', 'there', 'yet');
  writeTarget(directory, n0, failOnLog);
  writeTarget(directory, { ...n0, node: 'n1', port: 9501 }, failOnLog);
  writeTarget(directory, { ...n0, port: 40_000 }, failOnLog);
  assert.deepEqual(readdirSync(directory).sort(), ['raftwright-n0.json', 'raftwright-n1.json']);
  const text = readFileSync(join(directory, 'raftwright-n0.json'), 'utf8');
  assert.deepEqual(JSON.parse(text), [{ targets: ['127.0.0.1:40000'], labels: { node: 'n0' } }]);
});

test('an exiting node removes only its own Prometheus target file', (t) => {
  const directory = tempDirectory(t);
  const remove = writeTarget(directory, n0, failOnLog);
  remove();
  assert.deepEqual(readdirSync(directory), []);
  const removeOld = writeTarget(directory, n0, failOnLog);
  writeTarget(directory, { ...n0, port: 9600 }, failOnLog);
  removeOld();
  assert.deepEqual(readdirSync(directory), ['raftwright-n0.json']);
  rmSync(join(directory, 'raftwright-n0.json'));
  removeOld(); // the file is already gone
});

test('node IDs map to distinct Prometheus target files and cannot escape the directory', (t) => {
  const directory = tempDirectory(t);
  const names = ['.', '..', '../x', '/etc/x', 'a b', 'a%20b', 'a/b', 'a%2Fb', 'ä\u0000'];
  for (const node of names) writeTarget(directory, { ...n0, node }, failOnLog);
  assert.equal(readdirSync(directory).length, names.length);
});

test('an unwritable --metrics-targets directory is logged instead of throwing', (t) => {
  const directory = tempDirectory(t);
  const file = join(directory, 'file');
  writeFileSync(file, '');
  const logged: string[] = [];
  // Use a path under /proc, where Node.js's recursive mkdir would loop forever.
  for (const unwritable of [file, join(file, 'below'), '/proc/none/targets']) {
    const remove = writeTarget(unwritable, n0, (line) => logged.push(line));
    remove();
    assert.match(
      logged.pop() ?? '',
      /^metrics: cannot write the Prometheus target file in .*(EEXIST|ENOTDIR|ENOENT|EACCES)/,
    );
  }
  assert.deepEqual(logged, []);
});
