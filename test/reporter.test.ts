/** The summary at the end of `make test`. */

import assert from 'node:assert/strict';
import { mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { run } from './process.ts';

const reporter = new URL('reporter.js', import.meta.url).href;

async function reportOf(
  t: TestContext,
  tests: string,
  maySkip = true,
): Promise<{ status: number; end: string[] }> {
  const directory = realpathSync(mkdtempSync(join(tmpdir(), 'raftwright-reporter-')));
  t.after(() => rmSync(directory, { recursive: true }));
  const file = join(directory, 'some.test.mjs');
  writeFileSync(file, `import { describe, test } from 'node:test';\n${tests}`);
  const wrapper = join(directory, 'reporter.mjs');
  writeFileSync(
    wrapper,
    `import { report } from '${reporter}';
export default async function* (events) { yield* report(events, ${maySkip}); }`,
  );
  // With this variable Node.js takes the new process for a part of this test.
  const node = ['-u', 'NODE_TEST_CONTEXT', process.execPath];
  const ended = await run('env', [...node, '--test', `--test-reporter=${wrapper}`, file]);
  const lines = ended.stdout.replaceAll(directory, '').trimEnd().split('\n');
  return { status: ended.status ?? -1, end: lines.slice(-3) };
}

test('the last lines name the tests that failed, and not the suites around them', async (t) => {
  const { status, end } = await reportOf(
    t,
    `test('right', () => {});
test('wrong', () => { throw new Error('x\\n'.repeat(1000)); });
describe('all', () => { test('also wrong', () => Promise.reject(new Error())); });`,
  );
  assert.equal(status, 1);
  assert.equal(end[0], '2 failed:');
  assert.match(end[1] ?? '', /^ {2}.*some\.test\.mjs:3: wrong$/);
  assert.match(end[2] ?? '', /^ {2}.*some\.test\.mjs:4: also wrong$/);
});

test('nothing is added when all is well', async (t) => {
  const { status, end } = await reportOf(t, `test('right', () => {});`);
  assert.equal(status, 0);
  assert.doesNotMatch(end.join('\n'), /failed/);
});

const skipping = `for (const name of ['a', 'b']) test(name, { skip: 'etcd is not installed' }, () => {});`;

test('skipped tests are counted by their reason', async (t) => {
  const { status, end } = await reportOf(t, skipping);
  assert.equal(status, 0);
  assert.equal(end.at(-1), '2 skipped: etcd is not installed');
});

test('where no test may be skipped, a skipped test fails the run', async (t) => {
  const { status, end } = await reportOf(t, skipping, false);
  assert.equal(status, 1);
  assert.deepEqual(end, [
    '2 failed:',
    '  a: must not be skipped, but etcd is not installed',
    '  b: must not be skipped, but etcd is not installed',
  ]);
});
