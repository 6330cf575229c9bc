/** Tests that, by default, a node recovers its data after a kill and never loads data from another test run. */

import assert from 'node:assert/strict';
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
import { Child, longTimeoutFlags, repositoryFile } from '../support/process.ts';

const linKv = [process.execPath, repositoryFile('bin/lin-kv'), ...longTimeoutFlags];
const wrapperScript = ['/bin/sh', '-c', '"$@"; true', 'wrapper', ...linKv];
const pipingScript = ['/bin/sh', '-c', '/bin/cat | "$@"; true', 'script', ...linKv];
const fakeJvm = fileURLToPath(new URL('fake-jvm.js', import.meta.url));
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
  assert.equal(
    existsSync(await jvm.dataDirectory()),
    false,
    'the data of the first test is removed',
  );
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
  const run = dirname(dirname(await earlier.dataDirectory()));
  renameSync(run, run.replace(/\d+(?=(@\d+)?$)/, `${later.child.process.pid}`));
  await later.start();
  assert.equal(await later.valueAfterKill(), 'error 20');
});

test('cleanup of old test data spares a run in another container', async (t) => {
  const tmp = tempDirectory();
  const foreign = join(rootIn(tmp), '4194999@1');
  mkdirSync(foreign, { recursive: true, mode: 0o700 });
  await withValue(t, 1, { TMPDIR: tmp });
  assert.ok(existsSync(foreign));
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

test('a restarted node recovers its data when neither ps nor /proc is available', async (t) => {
  const tmp = tempDirectory();
  const jvm = await withValue(t, 7, { ...withoutProc(tmp), PATH: tmp });
  assert.equal(await jvm.valueAfterKill(), 7);
  await jvm.kill();
  assert.match(String((await jvm.start())['text']), /cannot tell a restart from a new test/);
  assert.equal(await jvm.valueAfterKill(), 7);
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
  const auction = [process.execPath, repositoryFile('dist/examples/auction-node.js')];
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

/** Starts a node as a child of this process, and returns the text of the error with which it answers `init` from c0. */
async function initError(
  [program = '', ...args]: readonly string[],
  env: Record<string, string>,
): Promise<string> {
  const node = new Child(program, args, env);
  node.process.stdin.end(
    `${JSON.stringify({ src: 'c0', dest: 'n0', body: { ...init, msg_id: 1 } })}\n`,
  );
  const { body } = JSON.parse((await node.ended).stdout);
  assert.equal(body.code, 13);
  return body.text;
}

const ambiguousStart =
  /cannot tell a restart from a new test.*RAFTWRIGHT_RUN.*--data-dir.*--in-memory/;

for (const [system, envOf] of Object.entries(systems)) {
  test(`${system}, a node fed by a shell script's pipe starts with no data, whichever client sends init`, async () => {
    const env = envOf(tempDirectory());
    for (const src of ['c0', 'c2', 'c1', 'c2', 'c2', 'me']) {
      assert.equal(await readInNewProcess(pipingScript, env, src, 'endOfInput'), 'error 20', src);
    }
  });

  test(`${system}, a custom harness without RAFTWRIGHT_RUN loses no write when it kills a node`, async () => {
    const env = envOf(tempDirectory());
    assert.equal(await readInNewProcess(linKv, env, 'c0', 'kill'), 'error 20');
    assert.equal(await readInNewProcess(linKv, env, 'c9', 'kill'), 7);
    assert.match(await initError(linKv, env), ambiguousStart);
    assert.equal(await readInNewProcess(linKv, env, 'c9', 'kill'), 7, 'the refusal keeps the data');
  });

  test(`${system}, RAFTWRIGHT_RUN decides between a restart and a new test`, async () => {
    const env = envOf(tempDirectory());
    const readIn = (run: string) =>
      readInNewProcess(linKv, { ...env, RAFTWRIGHT_RUN: run }, 'c0', 'kill');
    assert.equal(await readIn('first'), 'error 20');
    assert.equal(await readIn('first'), 7);
    assert.equal(await readIn('second'), 'error 20');
  });
}

test('a node starts empty after its predecessor reached the end of its input, but not after a later kill', async () => {
  const env = { TMPDIR: tempDirectory() };
  assert.equal(await readInNewProcess(linKv, env, 'c0', 'endOfInput'), 'error 20');
  assert.equal(await readInNewProcess(linKv, env, 'c0', 'endOfInput'), 'error 20');
  assert.equal(await readInNewProcess(linKv, env, 'c9', 'kill'), 7);
  assert.match(await initError(linKv, env), ambiguousStart);
});

test('a node whose first init looks like a restart keeps its data across a kill', async () => {
  const env = { TMPDIR: tempDirectory() };
  assert.equal(await readInNewProcess(linKv, env, 'c8', 'kill'), 'error 20');
  assert.equal(await readInNewProcess(linKv, env, 'c9', 'kill'), 7);
});

test('a node finds its data behind a wrapper that is not a shell script', {
  skip: existsSync('/proc/self/fd') ? false : 'needs /proc to see the input of another process',
}, async () => {
  const spawn =
    "child_process.spawnSync(process.argv[1], process.argv.slice(2), { stdio: 'inherit' })";
  const wrapped = [process.execPath, '-e', spawn, ...linKv];
  const env = { TMPDIR: tempDirectory(), RAFTWRIGHT_RUN: 'test' };
  await readInNewProcess(wrapped, env, 'c0', 'endOfInput');
  assert.equal(await readInNewProcess(wrapped, env, 'c0', 'endOfInput'), 7);
});

test('under a custom harness, a node refuses init if the temporary directory is unusable', async () => {
  const env = { TMPDIR: join(scratch, 'missing') };
  assert.match(await initError(linKv, env), /cannot store data.*--data-dir or --in-memory/);
});

for (const [how, command, end] of [
  ["closes a node's input", linKv, 'endOfInput'],
  ["closes the input of a node's wrapper script", wrapperScript, 'endOfInput'],
  ['kills the script that pipes lines into a node', pipingScript, 'kill'],
] as const) {
  test(`a custom harness without RAFTWRIGHT_RUN loses no write when it ${how}`, async () => {
    const env = { TMPDIR: tempDirectory() };
    await readInNewProcess(command, env, 'c0', end);
    assert.equal(await readInNewProcess(command, env, 'c9', end), 7);
  });
}

test('a node ignores data left by a different workload, even if its init message suggests a restart', async () => {
  const env = { TMPDIR: tempDirectory() };
  await readInNewProcess(linKv, env, 'c0', 'kill');
  const node = new Child(
    repositoryFile('bin/raft-node'),
    ['--machine', 'echo', ...longTimeoutFlags],
    env,
  );
  node.process.stdin.end(
    `${JSON.stringify({ src: 'c9', dest: 'n0', body: { ...init, msg_id: 1 } })}\n`,
  );
  assert.match((await node.ended).stdout, /init_ok/);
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
