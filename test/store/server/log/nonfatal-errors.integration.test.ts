/** Member processes keep running when their log output, files or timers fail. */

import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, openSync, readFileSync, rmdirSync, rmSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { freePorts } from '../../../support/free-ports.ts';
import { Child } from '../../../support/process.ts';
import { Members, post, program } from '../members.ts';

const put = async (port: number | undefined): Promise<number> =>
  (await post(port, 'kv/put', { key: 'YQ==' }).catch(() => ({ status: 0 }))).status;

test('a member keeps serving if its log output is full or has no reader, or its terminal hangs up', async () => {
  const members = await Members.start(1);
  const [port] = members.ports;
  await members.kill(0);
  const flags = ['--name', 'n0', '--data-dir', members.dataOf(0)];
  flags.push(
    '--listen-client-urls',
    `http://127.0.0.1:${port}`,
    '--listen-peer-urls',
    members.peerUrlOf(0),
  );
  for (const stderr of [
    'pipe' as const,
    ...(existsSync('/dev/full') ? [openSync('/dev/full', 'w')] : []),
  ]) {
    const child = spawn(program, ['serve', ...flags], { stdio: ['ignore', 'ignore', stderr] });
    const exit = once(child, 'exit');
    child.stderr?.destroy();
    while (child.exitCode === null && (await put(port)) !== 200) await setTimeout(20);
    child.kill('SIGHUP');
    const status = await put(port);
    child.kill('SIGTERM');
    assert.deepEqual([status, await exit], [200, [null, 'SIGTERM']]);
  }
});

test('a stalled log reader does not block logging, and later gets the number of lost lines', async () => {
  const logger = new URL('../../../../src/store/server/log/logger.ts', import.meta.url);
  const script = `
    const { createLog } = await import('${logger}');
    const { openLogOutputs } = await import('${new URL('log-outputs.ts', logger)}');
    const log = createLog('info', await openLogOutputs({ logOutputs: ['stderr'], logFormat: 'json' }));
    for (let at = 0; at < 20000; at++) log('info', 'x'.repeat(200));
    console.log('done');
    process.stdin.resume();`;
  const child = new Child(process.execPath, ['--input-type=module', '-e', script]);
  child.process.stderr.pause();
  await child.until(({ stdout }) => stdout !== '');
  child.process.stderr.resume();
  await child.until(({ stderr }) => /"lost".*\n/.test(stderr));
  child.process.stdin.end();
  const lines = (await child.ended).stderr
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line));
  assert.equal(lines.length - 1 + lines.at(-1).lost, 20_000);
});

test('stderr redirected to a file still gets log lines while the thread pool is exhausted', async (t) => {
  const cwd = mkdtempSync(join(tmpdir(), 'raftwright-stderr-'));
  t.after(() => rmSync(cwd, { recursive: true }));
  execFileSync('mkfifo', ['pipe'], { cwd });
  const outputs = new URL('../../../../src/store/server/log/log-outputs.ts', import.meta.url);
  const script = `
    import { open } from 'node:fs/promises';
    import { openLogOutputs } from '${outputs}';
    const output = await openLogOutputs({ logOutputs: ['stderr'], logFormat: 'json' });
    for (let at = 0; at < 4; at++) open('pipe');
    output.write('the disk is slow');`;
  const file = join(cwd, 'stderr');
  const child = spawn(process.execPath, ['--input-type=module', '-e', script], {
    cwd,
    stdio: ['ignore', 'ignore', openSync(file, 'w')],
  });
  while (readFileSync(file, 'utf8') === '') await setTimeout(20);
  child.kill('SIGKILL');
  assert.equal(readFileSync(file, 'utf8'), 'the disk is slow\n');
});

test('a member survives an uncaught system call error, but exits on any other uncaught error', async () => {
  const members = await Members.startWithProbe(1);
  await members.probe(0, 'throw EMFILE');
  await members.probe(0, 'reject ENOSPC');
  await members.untilLogged(0, /throw EMFILE.*open files.*reject ENOSPC.*enlarge the file system/s);
  assert.equal(await put(members.ports[0]), 200);
  members.probe(0, 'throw -').catch(() => {});
  assert.match(await members.untilEnded(0), /"fatal".*asked to throw -/);
});

test('a member that cannot save peer addresses keeps running, and saves them later', async () => {
  const members = await Members.start(1);
  const [port] = members.ports;
  while (!members.hasPublished(0)) await setTimeout(20);
  const file = join(members.dataOf(0), 'members.json');
  // The name is taken while the member is writing the file.
  while (
    !(await mkdir(`${file}.tmp`).then(
      () => true,
      () => false,
    ))
  )
    await setTimeout(20);
  const [url = ''] = (await freePorts(1)).map((free) => `127.0.0.1:${free}`);
  await post(port, 'cluster/member/add', { peerURLs: [`http://${url}`], isLearner: true });
  await members.untilLogged(0, /cannot save the member addresses/);
  assert.equal(await put(port), 200);
  rmdirSync(`${file}.tmp`);
  await members.untilLogged(0, /a problem has ended.*the member addresses/);
  assert.ok(readFileSync(file, 'utf8').includes(url));
});
