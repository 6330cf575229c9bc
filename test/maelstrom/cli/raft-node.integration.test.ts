/** `bin/raft-node` as a process: its state machines, its directories, and its output. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Child, longTimeoutFlags, newRun, repositoryFile, run } from '../../support/process.ts';
import { deepUnless } from '../../support/tiers.ts';
import { workloads } from '../workloads/all.ts';

const bin = repositoryFile('bin/raft-node');
const names = workloads.map(({ name }) => name);
const children: Child[] = [];

afterEach(() => {
  for (const child of children.splice(0)) child.process.kill('SIGKILL');
});

interface Body {
  readonly type: string;
  readonly [field: string]: unknown;
}

function send(child: Child, body: Body, src = 'c1'): void {
  child.write(`${JSON.stringify({ src, dest: 'n0', body })}\n`);
}

/** Starts a node, and returns its reply to `init`. */
async function start(
  args: readonly string[],
  nodeIds: readonly string[] = ['n0'],
): Promise<{ readonly child: Child; readonly reply: Body }> {
  const child = new Child(
    bin,
    [...longTimeoutFlags, ...args],
    args.includes('--data-dir') ? {} : newRun(),
  );
  children.push(child);
  const init = { type: 'init', msg_id: 1, node_id: 'n0', node_ids: nodeIds };
  send(child, init, 'c0');
  await child.until(({ lines }) => lines.length > 0);
  return { child, reply: bodyOf(child.lines[0]) };
}

function bodyOf(line: string | undefined): Body {
  return JSON.parse(line ?? '').body;
}

/** Sends requests to a single-node cluster one at a time, and returns the replies. */
async function ask(child: Child, ...bodies: readonly Body[]): Promise<Body[]> {
  const replies: Body[] = [];
  for (const body of bodies) {
    const before = child.lines.length;
    send(child, { msg_id: 100 + before, ...body });
    await child.until(({ lines }) => lines.length > before);
    const { in_reply_to: _, ...reply } = bodyOf(child.lines.at(-1));
    replies.push(reply as Body);
  }
  return replies;
}

async function kill(child: Child): Promise<void> {
  child.process.kill('SIGKILL');
  await child.ended;
}

function directory(t: TestContext): string {
  const path = mkdtempSync(join(tmpdir(), 'raftwright-node-'));
  t.after(() => rmSync(path, { recursive: true, force: true }));
  return path;
}

test('raft-node lists the valid state machines if --machine is wrong or missing', async () => {
  const all = `${[...names].sort().join(', ')}, or a .ts or .js file`;
  for (const [args, error] of [
    [[], `raft-node: --machine is required: one of ${all}\n`],
    [['--machine', 'redis'], `raft-node: --machine must be one of ${all}; not "redis"\n`],
    [['--machine', ''], `raft-node: --machine must be one of ${all}; not ""\n`],
    [['--machine', 'kafka', '--nonsense'], /Unknown option '--nonsense'/],
  ] as const) {
    const { status, stdout, stderr } = await run(bin, args);
    assert.deepEqual([status, stdout], [254, '']);
    if (typeof error === 'string') assert.equal(stderr, error);
    else assert.match(stderr, error);
  }
});

test('raft-node --help lists all workloads and flags; lin-kv has the same flags except --machine', async () => {
  const { stdout: help } = await run(bin, ['--help']);
  for (const name of names) assert.match(help, new RegExp(`[ ,]${name}[,\n]`));
  for (const line of help.split('\n')) assert.ok(line.length <= 104, line);
  const { stdout: linKvHelp } = await run(repositoryFile('bin/lin-kv'), ['--help']);
  const flagsOf = (text: string) => text.match(/^ +--[a-z-]+/gm) ?? [];
  assert.deepEqual(flagsOf(help).slice(2), flagsOf(linKvHelp));
  assert.match((await run(bin, ['--version'])).stdout, /^raft-node of raftwright \d/);
  const wrong = await run(repositoryFile('bin/lin-kv'), ['--machine', 'kafka']);
  assert.equal(wrong.status, 254);
  assert.match(wrong.stderr, /--machine is only supported by raft-node/);
});

for (const { name, requests } of workloads) {
  const register = deepUnless(['kafka', 'g-set'].includes(name));
  register(
    `raft-node --machine ${name} becomes ready, serves its page and counts requests by type`,
    async () => {
      const { child } = await start(['--machine', name, '--metrics-port', '0']);
      await child.until(
        ({ stderr }) => stderr.includes('live page') && stderr.includes('leader in term'),
      );
      const [metrics = '', page = ''] = child.stderr.match(/http:\S+/g) ?? [];
      const text = await (await fetch(metrics)).text();
      for (const type of Object.keys(requests)) {
        for (const code of ['ok', '0', '11', '12']) {
          const sample = `kv_requests_total{op="${type}",code="${code}"} 0`;
          assert.ok(text.includes(`\n${sample}\n`), sample);
        }
        const messages = `maelstrom_messages_received_total{type="${type}"} 0`;
        assert.ok(text.includes(`\n${messages}\n`), messages);
      }
      assert.equal(text.includes('\nkv_keys '), name === 'lin-kv');
      // A new leader is ready only after its first commit.
      while ((await fetch(new URL('/readyz', metrics), { method: 'HEAD' })).status !== 200)
        await sleep(50);
      assert.match(await (await fetch(page)).text(), /^<!doctype html>/);
      const status = (await (await fetch(new URL('/status', metrics))).json()) as { role: string };
      assert.equal(status.role, 'leader');
    },
  );
}

test('a killed raft-node recovers its state after a restart', async (t) => {
  const args = ['--machine', 'kafka', '--data-dir', directory(t)];
  const { child: first } = await start(args);
  const sendOne = { type: 'send', key: 'a', msg: { x: 1 } };
  const replies = await ask(first, sendOne, sendOne, { type: 'commit_offsets', offsets: { a: 1 } });
  assert.deepEqual(replies.at(-1), { type: 'commit_offsets_ok' });
  await kill(first);
  const { child: second } = await start(args);
  assert.deepEqual(
    await ask(
      second,
      sendOne,
      { type: 'poll', offsets: { a: 1 } },
      { type: 'list_committed_offsets', keys: ['a'] },
    ),
    [
      { type: 'send_ok', offset: 2 },
      {
        type: 'poll_ok',
        msgs: {
          a: [
            [1, { x: 1 }],
            [2, { x: 1 }],
          ],
        },
      },
      { type: 'list_committed_offsets_ok', offsets: { a: 1 } },
    ],
  );
});

test('with --snapshot-entries, a killed node recovers its full state from a snapshot', async (t) => {
  const dataDir = directory(t);
  const args = ['--machine', 'g-set', '--data-dir', dataDir, '--snapshot-entries', '20'];
  const elements = Array.from({ length: 50 }, (_, element) => element);
  const { child: first } = await start(args);
  await ask(first, ...elements.map((element) => ({ type: 'add', element })));
  await kill(first);
  const { child: second } = await start(args);
  assert.deepEqual(await ask(second, { type: 'read' }), [{ type: 'read_ok', value: elements }]);
  const snapshots = readdirSync(join(dataDir, 'n0')).filter((name) => name.endsWith('.snapshot'));
  assert.equal(snapshots.length, 1);
  for (const wrong of ['0', '-1', 'x', '1.5']) {
    const { status, stderr } = await run(bin, ['--machine', 'g-set', '--snapshot-entries', wrong]);
    assert.equal(status, 254, wrong);
    assert.match(stderr, /--snapshot-entries/);
  }
});

test('raft-node rejects a data directory created for another workload and leaves it unchanged', async (t) => {
  const dataDir = directory(t);
  const nodeOf = (machine: string) => start(['--machine', machine, '--data-dir', dataDir]);
  const { child: counter } = await nodeOf('pn-counter');
  await ask(counter, { type: 'add', delta: 7 });
  await kill(counter);
  // Another workload with the same state machine, a different machine, and lin-kv, whose name is implicit.
  for (const other of ['g-counter', 'kafka', 'lin-kv']) {
    const { child, reply } = await nodeOf(other);
    assert.deepEqual([reply.type, reply['code']], ['error', 13], other);
    const clusterName = other === 'lin-kv' ? 'n0' : `n0, machine ${other}`;
    assert.ok(
      String(reply['text']).includes(
        `directory belongs to node n0 of the cluster n0, machine pn-counter, but this is node n0 ` +
          `of the cluster ${clusterName}. Nothing was changed. Use a separate directory for each ` +
          'node and state machine.',
      ),
      String(reply['text']),
    );
    await kill(child);
  }
  const { child: again } = await nodeOf('pn-counter');
  assert.deepEqual(await ask(again, { type: 'read' }), [{ type: 'read_ok', value: 7 }]);
});

test('a lin-kv data directory records no workload name, and nodes of other workloads reject it', async (t) => {
  const dataDir = directory(t);
  const linKv = new Child(
    repositoryFile('bin/lin-kv'),
    [...longTimeoutFlags, '--data-dir', dataDir],
    {},
  );
  children.push(linKv);
  send(linKv, { type: 'init', msg_id: 1, node_id: 'n0', node_ids: ['n0'] }, 'c0');
  await linKv.until(({ lines }) => lines.length > 0);
  await ask(linKv, { type: 'write', key: 1, value: 2 });
  await kill(linKv);
  const { reply } = await start(['--machine', 'g-set', '--data-dir', dataDir]);
  assert.match(
    String(reply['text']),
    /cluster n0, but this is node n0 of the cluster n0, machine g-set/,
  );
  const { child } = await start(['--machine', 'lin-kv', '--data-dir', dataDir]);
  assert.deepEqual(await ask(child, { type: 'read', key: 1 }), [{ type: 'read_ok', value: 2 }]);
});

test('raftwright wal prints the log regardless of which state machine wrote it', async (t) => {
  const dataDir = directory(t);
  const { child } = await start(['--machine', 'txn-list-append', '--data-dir', dataDir]);
  await ask(child, { type: 'txn', txn: [['append', 'k', 5]] });
  await kill(child);
  const wal = (...args: readonly string[]): string => {
    const all = [repositoryFile('bin/raftwright'), 'wal', ...args];
    const { status, stdout } = spawnSync(process.execPath, all, { encoding: 'utf8' });
    assert.equal(status, 0, stdout);
    return stdout;
  };
  const shown = wal('inspect', join(dataDir, 'n0'), '--records');
  assert.match(shown, /n0 of the cluster n0, machine txn-list-append/);
  assert.match(shown, /"kind":"command"/);
  wal('verify', join(dataDir, 'n0'));
});

test('raft-node writes a readable trace for workloads other than lin-kv', async (t) => {
  const path = directory(t);
  const { child } = await start(['--machine', 'broadcast', '--trace', join(path, 't.jsonl')]);
  await ask(child, { type: 'broadcast', message: 'hello' });
  child.process.stdin.end();
  await child.ended;
  const { status, stdout, stderr } = await run(repositoryFile('bin/raftwright'), [
    'trace',
    'check',
    join(path, 't.n0.jsonl'),
  ]);
  assert.equal(status, 0, stdout + stderr);
});
