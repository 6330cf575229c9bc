/** Tests the summary, the exit status and the timeout of the test runner. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { run } from '../process.ts';

const runner = new URL('run-files.ts', import.meta.url).href;
const tiers = new URL('../tiers.ts', import.meta.url).href;

/** @param sizes the number of copies of the test file in each batch */
async function reportOf(t: TestContext, tests: string, limitSeconds = 1000, env = {}, sizes = [1]) {
  const directory = realpathSync(mkdtempSync(join(tmpdir(), 'raftwright-runner-')));
  t.after(() => rmSync(directory, { recursive: true }));
  const [file, main] = [join(directory, 'some.test.mjs'), join(directory, 'main.mjs')];
  writeFileSync(file, `import { describe, test } from 'node:test';\n${tests}`);
  writeFileSync(
    main,
    `import { runFiles } from '${runner}';
// With this variable Node.js treats this process as part of the outer test.
delete process.env.NODE_TEST_CONTEXT;
const maySkip = (reason) => reason === 'it needs root';
await runFiles(${JSON.stringify(sizes.map((size) => Array(size).fill(file)))}, { limitSeconds: ${limitSeconds}, maySkip });`,
  );
  const { status, stdout, stderr } = await run(process.execPath, [main], env);
  return { status, stdout, stderr, end: stdout.trimEnd().split('\n').slice(-3) };
}

test('the test runner ends its report with the failed tests, without their enclosing suites', async (t) => {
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

test('the test runner prints no failure summary when all tests pass', async (t) => {
  const { status, end } = await reportOf(t, `test('right', () => {});`);
  assert.equal(status, 0);
  assert.doesNotMatch(end.join('\n'), /failed/);
});

test('the test runner prints no MaxListenersExceededWarning when it runs more than ten files', async (t) => {
  const { status, stderr } = await reportOf(t, `test('right', () => {});`, 1000, {}, [11]);
  assert.deepEqual({ status, stderr }, { status: 0, stderr: '' });
});

test('the test runner starts a batch after the previous one has ended, and reports the failures of both', async (t) => {
  const tests = `import { setTimeout as sleep } from 'node:timers/promises';
import { closeSync, openSync, rmSync } from 'node:fs';
const lock = import.meta.filename + '.lock';
test('alone', async () => { closeSync(openSync(lock, 'wx')); await sleep(200); rmSync(lock); });
test('wrong', () => { throw new Error(); });`;
  const { stdout, end } = await reportOf(t, tests, 1000, {}, [1, 1]);
  assert.equal(stdout.match(/✔ alone/g)?.length, 2);
  assert.equal(end[0], '2 failed:');
});

const skipping = (reason: string): string =>
  `for (const name of ['a', 'b']) test(name, { skip: '${reason}' }, () => {});`;

test("the test runner's summary counts skipped tests by skip reason", async (t) => {
  const { status, end } = await reportOf(t, skipping('it needs root'));
  assert.equal(status, 0);
  assert.equal(end.at(-1), '2 skipped: it needs root');
});

test('a test that is skipped for a reason that is not allowed fails the run', async (t) => {
  const { status, end } = await reportOf(t, skipping('etcd is not installed'));
  assert.equal(status, 1);
  assert.deepEqual(end, [
    '2 failed:',
    '  a: must not be skipped, but etcd is not installed',
    '  b: must not be skipped, but etcd is not installed',
  ]);
});

for (const [how, tests] of [
  ['in an endless loop', `test('loop', () => { for (;;); });`],
  ['after its last test', `test('leak', () => void setInterval(() => {}, 1000));`],
] as const) {
  test(`a test file that hangs ${how} times out, and is named in the report`, async (t) => {
    const { status, end } = await reportOf(t, tests, 0.3);
    assert.equal(status, 1);
    assert.match(end.at(-1) ?? '', /some\.test\.mjs hangs: it has not ended after 0.3 s$/);
  });
}

test('a test file that times out leaves no child process running, even a detached one', async (t) => {
  // The child holds a connection while it lives. It exits if the connection closes, so a failure leaks nothing.
  const exits: Promise<unknown>[] = [];
  const server = createServer((socket) => {
    exits.push(new Promise((resolve) => socket.resume().on('close', resolve)));
  }).listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const child = `process.on('SIGTERM', () => {}); net.connect(${port}, '127.0.0.1').resume();`;
  const tests = `import { spawn } from 'node:child_process';
spawn(process.execPath, ['-e', "${child}"], { detached: true, stdio: 'ignore' });`;
  // On a slow machine, the timeout may expire before the child has connected.
  for (let limitSeconds = 0.5; exits.length === 0; limitSeconds *= 2) {
    assert.equal((await reportOf(t, tests, limitSeconds)).status, 1);
  }
  await Promise.all(exits);
});

test('a test tier neither runs nor lists the tests of a higher tier', async (t) => {
  const tests = `import { deepTest, integrationTest } from '${tiers}';
test('tier 1', () => {});
integrationTest('tier 2', () => {});
deepTest('tier 3', () => {});`;
  for (const [env, expected] of [
    [{ QUICK: '1', DEEP: '0' }, ['tier 1']],
    [{ QUICK: '0', DEEP: '0' }, ['tier 1', 'tier 2']],
    [{ QUICK: '0', DEEP: '1' }, ['tier 1', 'tier 2', 'tier 3']],
  ] as const) {
    const { stdout } = await reportOf(t, tests, 1000, env);
    assert.deepEqual(stdout.match(/tier \d/g), expected);
  }
});
