/**
 * Tests where a node keeps its data by default, when it refuses `init`, and when data is removed.
 * restarts.integration.test.ts covers the combinations of launchers and wrappers.
 */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { after, type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import type { Body } from '../../src/maelstrom/message.ts';
import { directoryOfProcess } from '../../src/maelstrom/quirks/run-data.ts';
import { Child, longTimeoutFlags, repositoryFile } from '../support/process.ts';

const linKv = [process.execPath, repositoryFile('bin/lin-kv'), ...longTimeoutFlags];
const wrapperScript = ['/bin/sh', '-c', '"$@"; true', 'wrapper', ...linKv];
const memoryNode = [process.execPath, repositoryFile('test/lab/nodes/local-reads.ts')];
const fakeJvm = fileURLToPath(new URL('fake-jvm.ts', import.meta.url));
const init = { type: 'init', node_id: 'n0', node_ids: ['n0'] };
const write = (value: number) => ({ type: 'write', key: 1, value });
const read = { type: 'read', key: 1 };

// Removed after all tests, because a node that still runs would create files meanwhile.
const scratch = mkdtempSync(join(tmpdir(), 'raftwright-run-'));
after(() => rmSync(scratch, { recursive: true, force: true }));

const tempDirectory = (): string => mkdtempSync(join(scratch, 'tmp-'));

const rootIn = (tmp: string): string => join(tmp, `raftwright-${process.geteuid?.()}`);

/** A fake Maelstrom process that runs a single-node cluster. */
class Jvm {
  readonly child: Child;
  readonly #command: readonly string[];
  #msgId = 0;

  constructor(t: TestContext, env: Record<string, string>, command: readonly string[] = linKv) {
    this.child = new Child(process.execPath, [fakeJvm], env);
    this.#command = command;
    t.after(() => this.end());
  }

  /** Starts the node as at the beginning of a Maelstrom test. */
  start(): Promise<Body> {
    return this.#launch('c0');
  }

  restart(): Promise<Body> {
    return this.#launch('c4');
  }

  #launch(client: string): Promise<Body> {
    this.child.write(`${JSON.stringify(this.#command)}\n`);
    return this.ask(init, client);
  }

  send(body: object, src = 'c2'): number {
    const message = { id: this.#msgId, src, dest: 'n0', body: { ...body, msg_id: ++this.#msgId } };
    this.child.write(`${JSON.stringify(message)}\n`);
    return this.#msgId;
  }

  async ask(body: object, src = 'c2'): Promise<Body> {
    const mark = `"in_reply_to":${this.send(body, src)},`;
    const find = () => this.child.lines.find((line) => line.includes(mark));
    await this.child.until(() => find() !== undefined);
    return JSON.parse(find() ?? '').body;
  }

  async kill(): Promise<void> {
    const ends = () => this.child.lines.filter((line) => line === 'ended').length;
    const before = ends();
    this.child.write('kill\n');
    await this.child.until(() => ends() > before);
  }

  /** The value of the key after a kill and a restart, or the code of the error. */
  async valueAfterKill(): Promise<unknown> {
    await this.kill();
    await this.restart();
    const { value, code } = await this.ask(read);
    return value ?? `error ${code}`;
  }

  async waitForLog(line: RegExp): Promise<string> {
    await this.child.until(({ stderr }) => line.test(stderr));
    return line.exec(this.child.stderr)?.[1] ?? '';
  }

  /** The node's data directory in the first Maelstrom test. */
  dataDirectory(): Promise<string> {
    return this.waitForLog(/data in (\/.*)\n/);
  }

  async end(): Promise<string> {
    this.child.process.stdin.end();
    return (await this.child.ended).stderr;
  }
}

async function withValue(
  t: TestContext,
  value: number,
  env: Record<string, string>,
  command?: readonly string[],
): Promise<Jvm> {
  const jvm = new Jvm(t, env, command);
  await jvm.start();
  assert.equal((await jvm.ask(write(value))).type, 'write_ok');
  return jvm;
}

test('a restarted node recovers its data, but the next Maelstrom test starts empty', async (t) => {
  // If Maelstrom inherits RAFTWRIGHT_RUN, all its tests see the same value, so the node must ignore it.
  const jvm = await withValue(t, 7, { TMPDIR: tempDirectory(), RAFTWRIGHT_RUN: 'inherited' });
  assert.equal(await jvm.valueAfterKill(), 7);
  assert.equal(await jvm.valueAfterKill(), 7);
  await jvm.kill(); // The node is down when the test ends.
  await jvm.start();
  assert.equal(await jvm.valueAfterKill(), 'error 20');
  const run = dirname(await jvm.dataDirectory());
  assert.deepEqual(readdirSync(dirname(run)), [basename(run)], 'no data of the first test is left');
  assert.deepEqual(readdirSync(run), ['n0']);
});

test('concurrent runs have separate data, and only the data of finished runs is removed', async (t) => {
  const env = { TMPDIR: tempDirectory() };
  const [ended, paused] = await Promise.all([withValue(t, 1, env), withValue(t, 2, env)]);
  assert.equal(await ended.valueAfterKill(), 1);
  await ended.kill();
  await ended.end();
  await paused.kill();
  paused.child.process.kill('SIGSTOP');
  await withValue(t, 3, env).finally(() => paused.child.process.kill('SIGCONT'));
  assert.equal(existsSync(await ended.dataDirectory()), false);
  await paused.restart();
  assert.equal((await paused.ask(read))['value'], 2);
  assert.equal(statSync(rootIn(env.TMPDIR)).mode & 0o777, 0o700);
});

test('a Maelstrom run that reuses an earlier process ID starts with empty data', async (t) => {
  const env = { TMPDIR: tempDirectory() };
  const earlier = await withValue(t, 1, env);
  await earlier.kill();
  await earlier.end();
  const later = new Jvm(t, env);
  const run = dirname(await earlier.dataDirectory());
  renameSync(run, run.replace(/\d+(?=(@\d+)?-maelstrom$)/, `${later.child.process.pid}`));
  await later.start();
  assert.equal(await later.valueAfterKill(), 'error 20');
});

test('cleanup removes only the directories of processes that have exited in this container', async (t) => {
  const tmp = tempDirectory();
  const exited = spawnSync(process.execPath, ['-e', '']).pid;
  const ofProcess = (pid: number) => directoryOfProcess(pid, 'label');
  // Version 0.8.0 added no label to the directory of an unnamed run.
  const unlabelled = ofProcess(process.pid).replace('-label', '');
  const kept = ['4194999@1', ofProcess(process.pid), unlabelled, `named/${exited}`, 'unnamed/1'];
  const exists = (name: string): boolean => existsSync(join(rootIn(tmp), name));
  for (const name of [...kept, ofProcess(exited)])
    mkdirSync(join(rootIn(tmp), name), { recursive: true, mode: 0o700 });
  await withValue(t, 1, { TMPDIR: tmp });
  assert.deepEqual([...kept, ofProcess(exited)].filter(exists), kept);
});

/** The environment of a node on a system without /proc, such as macOS. */
function withoutProc(tmp: string): Record<string, string> {
  const noProc = join(tmp, 'no-proc.cjs');
  writeFileSync(
    noProc,
    `const fs = require('node:fs');
    for (const name of ['existsSync', 'readFileSync', 'readdirSync', 'readlinkSync']) {
      const real = fs[name];
      fs[name] = (path, ...rest) => real(/^\\/proc/.test(path) ? '/no/proc' : path, ...rest);
    }
    require('node:module').syncBuiltinESMExports();`,
  );
  return { TMPDIR: tmp, NODE_OPTIONS: `-r "${noProc}"` };
}

test('without ps and /proc, a node cannot recognize Maelstrom, and refuses to restart', async (t) => {
  const tmp = tempDirectory();
  const jvm = await withValue(t, 7, { ...withoutProc(tmp), PATH: tmp });
  await jvm.kill();
  assert.match(String((await jvm.restart())['text']), ambiguousStart);
});

test('a node recovers its data when it is started by a wrapper script that does not use exec', {
  skip: existsSync('/bin/ps') ? false : 'needs /bin/ps to find the parent of another process',
}, async (t) => {
  for (const env of [{ TMPDIR: tempDirectory() }, withoutProc(tempDirectory())]) {
    const jvm = await withValue(t, 7, env, wrapperScript);
    assert.equal(await jvm.valueAfterKill(), 7);
  }
});

test('a node with a custom state machine recovers its data after a kill', async (t) => {
  const auction = [process.execPath, repositoryFile('examples/auction-node.ts')];
  const jvm = new Jvm(t, { TMPDIR: tempDirectory() }, auction);
  // The node's time limit is short, and a bid is safe to retry.
  const requestWithRetry = async (body: object): Promise<Body> => {
    const answer = await jvm.ask(body);
    return answer.type === 'error' ? await requestWithRetry(body) : answer;
  };
  await jvm.start();
  await requestWithRetry({ type: 'bid', bidder: 'Ada', amount: 5 });
  await jvm.kill();
  await jvm.restart();
  assert.equal((await requestWithRetry({ type: 'highest' }))['bidder'], 'Ada');
});

test('unique-ids repeats no ID when it is killed during writes and snapshots', async (t) => {
  const flags = [
    '--machine',
    'unique-ids',
    '--snapshot-entries',
    '5',
    '--seed',
    '1',
    ...longTimeoutFlags,
  ];
  const command = [repositoryFile('bin/raft-node'), ...flags];
  const jvm = new Jvm(t, { TMPDIR: tempDirectory() }, command);
  await jvm.start();
  for (let incarnation = 0; incarnation < 8; incarnation++) {
    for (let request = 0; request < 30 * incarnation; request++) jvm.send({ type: 'generate' });
    assert.equal((await jvm.ask({ type: 'generate' })).type, 'generate_ok');
    for (let request = 0; request < 500; request++) jvm.send({ type: 'generate' });
    await jvm.kill();
    assert.equal((await jvm.restart()).type, 'init_ok');
  }
  const ids = jvm.child.stdout.match(/"id":\d+\}/g) ?? [];
  assert.ok(ids.length > 800);
  assert.equal(new Set(ids).size, ids.length);
});

test('a restarted node that has lost its data refuses to join the cluster and logs why', async (t) => {
  const jvm = await withValue(t, 7, { TMPDIR: tempDirectory() });
  await jvm.kill();
  const data = await jvm.dataDirectory();
  for (const name of readdirSync(data)) rmSync(join(data, name));
  assert.equal((await jvm.restart())['code'], 13);
  assert.equal((await jvm.ask(write(8)))['code'], 11);
  await jvm.waitForLog(/restarted, and cannot rejoin the cluster/);
});

const unusable: { readonly [what: string]: (tmp: string) => void } = {
  'is missing': (tmp) => rmSync(tmp, { recursive: true }),
  'has a symlink in place of the data root': (tmp) => symlinkSync(tempDirectory(), rootIn(tmp)),
  'has a data root that other users can modify': (tmp) => {
    mkdirSync(rootIn(tmp));
    if (process.geteuid?.() === 0) chownSync(rootIn(tmp), 1, 1);
    else chmodSync(rootIn(tmp), 0o777);
  },
};

for (const [what, makeUnusable] of Object.entries(unusable)) {
  test(`if the temporary directory ${what}, a node warns and serves from memory until it is killed`, async (t) => {
    const tmp = tempDirectory();
    makeUnusable(tmp);
    const jvm = await withValue(t, 7, { TMPDIR: tmp });
    await jvm.waitForLog(/WARNING: data in memory only.*raftwright-run-/);
    assert.equal(await jvm.valueAfterKill(), 'error 11');
    assert.deepEqual(existsSync(tmp) ? readdirSync(rootIn(tmp)) : [], []);
  });
}

test('with --in-memory, a node writes nothing, and warns after a restart', async (t) => {
  const tmp = tempDirectory();
  const jvm = await withValue(t, 7, { TMPDIR: tmp }, [...linKv, '--in-memory']);
  assert.equal(await jvm.valueAfterKill(), 'error 20');
  await jvm.waitForLog(/WARNING: restarted with an in-memory store/);
  assert.deepEqual(readdirSync(tmp), []);
});

test('under Maelstrom, a node with a MemoryStore refuses to restart, but starts in the next test', async (t) => {
  const jvm = new Jvm(t, { TMPDIR: tempDirectory() }, memoryNode);
  assert.equal((await jvm.start()).type, 'init_ok');
  await jvm.kill();
  assert.match(String((await jvm.restart())['text']), /MemoryStore. Omit createStore/);
  await jvm.kill();
  assert.equal((await jvm.start()).type, 'init_ok');
});

const systems: { readonly [name: string]: (tmp: string) => Record<string, string> } = {
  'on this system': (tmp) => ({ TMPDIR: tmp }),
  'without /proc': withoutProc,
  'without /proc and ps': (tmp) => ({ ...withoutProc(tmp), PATH: tmp }),
};

/** Starts a node as a child of this process, reads and then writes the key, and stops it. Returns what it has read. */
async function readInNewProcess(
  [program = '', ...args]: readonly string[],
  env: Record<string, string>,
  src: string,
  end: 'kill' | 'endOfInput',
): Promise<unknown> {
  const node = new Child(program, args, env);
  for (const [msg_id, body] of [init, read, write(7)].entries()) {
    node.write(`${JSON.stringify({ src, dest: 'n0', body: { ...body, msg_id } })}\n`);
    await node.until(({ lines }) => lines.length > msg_id);
  }
  if (end === 'kill') node.process.kill('SIGKILL');
  else node.process.stdin.end();
  assert.match((await node.ended).stdout, /init_ok.*write_ok/s);
  const { value, code } = JSON.parse(node.lines[1] ?? '').body;
  return value ?? `error ${code}`;
}

const lineOf = (body: object, src = 'c0'): string =>
  `${JSON.stringify({ src, dest: 'n0', body: { msg_id: 1, ...body } })}\n`;

/** Starts a node as a child of this process, and kills it after `init`. Returns the error's text, or `init_ok`. */
async function initOutcome(
  [program = '', ...args]: readonly string[],
  env: Record<string, string>,
  input = lineOf(init),
): Promise<string> {
  const node = new Child(program, args, env);
  node.write(input);
  const find = () => node.lines.find((line) => line.includes('"in_reply_to":1,'));
  await node.until(() => find() !== undefined);
  node.process.kill('SIGKILL');
  await node.ended;
  const { type, code, text } = JSON.parse(find() ?? '').body;
  return code === 13 ? text : type;
}

const ambiguousStart =
  /cannot tell a restart from a new test.*RAFTWRIGHT_RUN.*--data-dir.*--in-memory.*remove (.*)/;

for (const [system, envOf] of Object.entries(systems)) {
  test(`${system}, an unnamed node refuses init until the directory that it names is removed`, async () => {
    const env = envOf(tempDirectory());
    assert.equal(await readInNewProcess(linKv, env, 'c0', 'kill'), 'error 20');
    assert.match(await initOutcome(linKv, env, lineOf(init, 'c9')), ambiguousStart);
    const [, directory = ''] = ambiguousStart.exec(await initOutcome(linKv, env)) ?? [];
    assert.match(readFileSync(join(directory, 'n0', 'journal'), 'utf8'), /"value":7/);
    rmSync(directory, { recursive: true });
    assert.equal(await readInNewProcess(linKv, env, 'c8', 'kill'), 'error 20');
  });

  test(`${system}, RAFTWRIGHT_RUN decides between a restart and a new test`, async () => {
    const env = envOf(tempDirectory());
    const readIn = (run: string) =>
      readInNewProcess(linKv, { ...env, RAFTWRIGHT_RUN: run }, 'c0', 'kill');
    assert.equal(await readIn('first'), 'error 20');
    assert.equal(await readIn('second'), 'error 20');
    assert.equal(await readIn('first'), 7);
  });
}

test('an unnamed node continues with data that contains no write', async () => {
  const env = { TMPDIR: tempDirectory() };
  assert.equal(await initOutcome(linKv, env), 'init_ok');
  assert.equal(await readInNewProcess(linKv, env, 'c0', 'kill'), 'error 20');
});

test('an unnamed node refuses init if its writes are only in a snapshot', async () => {
  const [command, env] = [[...linKv, '--snapshot-entries', '1'], { TMPDIR: tempDirectory() }];
  await readInNewProcess(command, env, 'c0', 'endOfInput');
  assert.match(await initOutcome(command, env), ambiguousStart);
});

test('in a named run, a node without data refuses an init that indicates a restart', async () => {
  const env = { TMPDIR: tempDirectory(), RAFTWRIGHT_RUN: 'test' };
  assert.match(await initOutcome(linKv, env, lineOf(init, 'c9')), /restarted.*send init from c0/);
});

test('a node with a MemoryStore refuses its second start in a run, named or not', async () => {
  for (const name of ['test', '']) {
    const env = { TMPDIR: tempDirectory(), RAFTWRIGHT_RUN: name };
    assert.equal(await initOutcome(memoryNode, env), 'init_ok');
    assert.match(await initOutcome(memoryNode, env), /MemoryStore. Omit createStore/);
  }
});

test('under a custom harness, a node refuses init if the temporary directory is unusable', async () => {
  for (const name of ['test', '']) {
    const env = { TMPDIR: join(scratch, 'missing'), RAFTWRIGHT_RUN: name };
    assert.match(await initOutcome(linKv, env), /cannot store data.*--data-dir or --in-memory/);
  }
});

const requests = [init, read, write(8)].map((body) => lineOf(body)).join('');

/** Runs a shell command in which `"$@"` is the node, and the file `$0` contains the requests. */
function inShell(script: string, env: Record<string, string>): Child {
  const file = join(tempDirectory(), 'requests');
  writeFileSync(file, requests);
  return new Child('/bin/sh', ['-c', script, file, ...linKv], { REQUESTS: requests, ...env });
}

async function assertStartsEmpty(node: Child): Promise<void> {
  assert.match((await node.ended).stdout, /init_ok.*"code":20.*write_ok/s);
}

const pipelines: { readonly [name: string]: (env: Record<string, string>) => Child } = {
  'printf and a pipe': (env) => inShell('printf %s "$REQUESTS" | "$@"', env),
  'a file': (env) => inShell('"$@" < "$0"', env),
  'a program that closes the input at once': (env) => {
    const node = inShell('exec "$@"', env);
    node.process.stdin.end(requests);
    return node;
  },
};

for (const [name, start] of Object.entries(pipelines)) {
  test(`a node that is fed by ${name} starts empty, and does not touch the data of a killed node`, async () => {
    const env = { TMPDIR: tempDirectory() };
    const files = (): unknown[] =>
      readdirSync(env.TMPDIR, { recursive: true, encoding: 'utf8' }).map((file) => [
        file,
        statSync(join(env.TMPDIR, file)).mtimeMs,
      ]);
    await assertStartsEmpty(start(env));
    await Promise.all([start(env), start(env)].map(assertStartsEmpty));
    assert.equal(await readInNewProcess(linKv, env, 'c0', 'kill'), 'error 20');
    const before = files();
    await assertStartsEmpty(start(env));
    assert.deepEqual(files(), before);
    await assertStartsEmpty(start({ TMPDIR: join(scratch, 'missing') }));
  });
}

/** Runs a pipeline that stays open until the node has answered the write. */
async function runLingeringPipeline(env: Record<string, string>, stop: 'kill' | 'endOfInput') {
  const node = inShell('{ printf %s "$REQUESTS"; cat; } | "$@"; true', env);
  await node.until(({ stdout }) => /write_ok|"code":13/.test(stdout));
  if (stop === 'kill') node.process.kill('SIGKILL');
  else node.process.stdin.end();
  await assertStartsEmpty(node);
}

test('a pipeline that ends after the replies leaves no data, unless its shell was killed', async () => {
  const env = { TMPDIR: tempDirectory() };
  await runLingeringPipeline(env, 'endOfInput');
  await runLingeringPipeline(env, 'kill');
  assert.match(await initOutcome(linKv, env), ambiguousStart);
});

test('a pipeline that pauses after init leaves no data if its replies go to a device, such as a terminal', async () => {
  const env = { TMPDIR: tempDirectory() };
  const node = inShell('cat | "$@" > /dev/null', env);
  node.write(lineOf(init));
  await node.until(({ stderr }) => stderr.includes('leader in term'));
  node.process.stdin.end(lineOf(write(8)));
  await node.ended;
  assert.equal(await readInNewProcess(linKv, env, 'c0', 'kill'), 'error 20');
});

test('a Node.js program that sends requests together with init is not taken for a pipeline', async () => {
  const env = { TMPDIR: tempDirectory() };
  const node = inShell('exec "$@"', env);
  node.write(requests);
  await node.until(({ stdout }) => stdout.includes('write_ok'));
  node.process.stdin.end();
  await node.ended;
  assert.match(await initOutcome(linKv, env), ambiguousStart);
});

test('a node that has run before does not vote from an empty state, even if its input ends at once', async () => {
  const env = { TMPDIR: tempDirectory() };
  const initOfTwo = lineOf({ ...init, node_ids: ['n0', 'n1'] });
  await initOutcome(linKv, env, initOfTwo);
  const node = inShell('exec "$@"', env);
  node.process.stdin.end(initOfTwo + lineOf({ type: 'voteRequest' }, 'n1'));
  assert.match((await node.ended).stderr, /data in \/.*unnamed/);
});

test('a node ignores data left by a different workload, even if its init message suggests a restart', async () => {
  const env = { TMPDIR: tempDirectory() };
  await readInNewProcess(linKv, env, 'c0', 'kill');
  const echo = [repositoryFile('bin/raft-node'), '--machine', 'echo'];
  assert.equal(await initOutcome(echo, env, lineOf(init, 'c9')), 'init_ok');
});

test('without /proc, each Maelstrom test still gets its own --data-dir and --trace data', async (t) => {
  const tmp = tempDirectory();
  const command = [...linKv, '--data-dir', join(tmp, 'data'), '--trace', join(tmp, 'trace.jsonl')];
  const earlier = await withValue(t, 7, withoutProc(tmp), command);
  assert.equal(await earlier.valueAfterKill(), 7);
  await earlier.kill();
  const run = basename(dirname(await earlier.dataDirectory()));
  assert.match(run, /^maelstrom-\d+-\d+$/);
  assert.ok(readFileSync(join(tmp, 'trace.n0.jsonl'), 'utf8').includes(run));
  const later = new Jvm(t, withoutProc(tmp), command);
  await later.start();
  assert.equal(await later.valueAfterKill(), 'error 20');
  await later.kill();
});

test('a node refuses to start a Maelstrom test on the --data-dir data of an earlier test', async (t) => {
  const env = { RAFTWRIGHT_RUN: 'inherited' };
  const jvm = await withValue(t, 7, env, [...linKv, '--data-dir', tempDirectory()]);
  await jvm.kill();
  assert.match(String((await jvm.start())['text']), /contains data from an earlier test/);
});

test('a restarted node whose --data-dir is gone refuses to join the cluster', async (t) => {
  const jvm = await withValue(t, 7, {}, [...linKv, '--data-dir', tempDirectory()]);
  await jvm.kill();
  rmSync(await jvm.dataDirectory(), { recursive: true });
  assert.equal((await jvm.restart())['code'], 13);
});

test('without /proc, /metrics has the number of open files and their limit', async (t) => {
  const jvm = await withValue(t, 7, withoutProc(tempDirectory()), [
    ...linKv,
    '--metrics-port',
    '0',
  ]);
  const metrics = await (await fetch(await jvm.waitForLog(/metrics on (\S+) /))).text();
  await jvm.kill();
  assert.match(metrics, /^process_open_fds [1-9]/m);
  assert.match(metrics, /^process_max_fds [1-9]/m);
});
