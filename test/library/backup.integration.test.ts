/** Backups of running nodes, and clusters that start from them. */

import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { VirtualClock } from '../../src/lab/model/time/virtual-clock.ts';
import { Backups } from '../../src/library/backup/backups.ts';
import { withDefaults } from '../../src/library/formats.ts';
import { realHost } from '../../src/library/host.ts';
import {
  bytesFormat,
  LocalNetwork,
  type LoggedCommand,
  OperationError,
  type RaftNode,
  startNode,
} from '../../src/library/index.ts';
import type { Text } from '../../src/library/machine/text.ts';
import { type QueryRequest, TextMachine } from '../../src/library/machine/text-machine.ts';
import { MemoryStore } from '../../src/persistence/index.ts';
import type { LogStore } from '../../src/persistence/log-store.ts';
import { asLogIndex } from '../../src/raft/index.ts';
import type { Operation, Outcome } from '../../src/replica/index.ts';
import { leaderOf, Sum, type SumNode, type SumOptions, startSumCluster } from './cluster.ts';
import { DurableCluster } from './durable-cluster.ts';

function directoryFor(t: TestContext): string {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-backup-'));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

/** Advances virtual time until a promise settles, while also letting real file I/O complete. */
async function advanceUntilSettled<T>(clock: VirtualClock, promise: Promise<T>): Promise<T> {
  let isSettled = false;
  const settle = (): void => {
    isSettled = true;
  };
  promise.then(settle, settle);
  while (!isSettled) await clock.advance(1);
  return await promise;
}

/** A backup of a machine whose sum is 6. */
async function backupOfSix(t: TestContext, overrides: Partial<SumOptions> = {}): Promise<string> {
  const path = join(directoryFor(t), 'backup');
  const clock = new VirtualClock();
  const node = await startSingleNode({ clock, ...overrides });
  await advanceUntilSettled(clock, node.command(6));
  await advanceUntilSettled(clock, node.backup(path));
  await advanceUntilSettled(clock, node.stop());
  return path;
}

function startSingleNode(overrides: Partial<SumOptions>): Promise<SumNode> {
  return startNode({
    id: 'a',
    nodes: ['a'],
    machine: () => new Sum(),
    storage: 'memory',
    ...overrides,
  });
}

test('a new cluster starts from a backup that a follower has written', async (t) => {
  const directory = directoryFor(t);
  const path = join(directory, 'backup');
  writeFileSync(path, 'an older backup');
  const old = await startSumCluster();
  for (const node of old.nodes) await advanceUntilSettled(old.clock, node.command(2));
  const leader = leaderOf(old);
  const follower = old.nodes.find((node) => node !== leader);
  // The backup includes commands completed on other nodes, even if the follower had not received them yet.
  await advanceUntilSettled(old.clock, leader.command(10));
  await advanceUntilSettled(old.clock, follower?.backup(path) ?? Promise.reject());
  assert.deepEqual(readdirSync(directory), ['backup'], 'no temporary file remains');
  await advanceUntilSettled(old.clock, leader.command(100));

  const { clock, nodes, start } = await startSumCluster({ backup: path });
  const [a, b, c] = nodes;
  assert.equal(await advanceUntilSettled(clock, a?.query('sum') ?? Promise.reject()), 16);
  assert.equal(await advanceUntilSettled(clock, b?.command(1) ?? Promise.reject()), 17);
  assert.equal(await advanceUntilSettled(clock, c?.query('sum') ?? Promise.reject()), 17);
  // A node that joins has no backup, and gets the state from the others.
  const d = await start('d', { isJoining: true, backup: undefined as never });
  await advanceUntilSettled(clock, a?.changeMembership(['a', 'b', 'c', 'd']) ?? Promise.reject());
  assert.equal(await advanceUntilSettled(clock, d.query('sum')), 17);
});

test('a node restored into a directory restarts without the backup file', async (t) => {
  const backup = await backupOfSix(t);
  const storage = { directory: join(directoryFor(t), 'a') };
  // Use a long timeout, because file I/O takes real time while the virtual clock advances.
  const options = { storage, backup, timeoutMs: 60_000 };
  const first = await startSingleNode(options);
  assert.equal(await first.command(1), 7);
  await first.stop();
  rmSync(backup);
  const second = await startSingleNode(options);
  assert.equal(await second.command(1), 8);
  await second.stop();
  await assert.rejects(startSingleNode({ ...options, storage: 'memory' }), {
    message: new RegExp(`^the backup ${backup} cannot be read: ENOENT`),
  });
});

test('a node does not delete backups in its data directory, whatever their names', async (t) => {
  const directory = directoryFor(t);
  const options = { storage: { directory }, timeoutMs: 60_000 };
  const names = ['may.snapshot', 'june.tmp'];
  const first = await startSingleNode(options);
  for (const name of names) await first.backup(join(directory, name));
  await first.stop();
  const second = await startSingleNode(options);
  await second.stop();
  const remaining = readdirSync(directory);
  assert.deepEqual(
    names.filter((name) => !remaining.includes(name)),
    [],
  );
});

/** Wraps a log store so that write number `operation`, and every later write, fails. */
function failingFrom(
  operation: number,
  store: MemoryStore<LoggedCommand>,
): LogStore<LoggedCommand> {
  let count = 0;
  const injectFailure = (done: (failure: Error) => void): boolean => {
    if (++count < operation) return false;
    done(new Error('the process was killed'));
    return true;
  };
  return {
    load: () => store.load(),
    write: (write, done) => injectFailure(done) || store.write(write, done),
    saveSnapshot: (meta, data, done) => injectFailure(done) || store.saveSnapshot(meta, data, done),
    readSnapshot: (...read) => store.readSnapshot(...read),
    compact: (index) => store.compact(index),
  };
}

test('a restore from a backup can be retried after an interruption at any write', async (t) => {
  const backup = await backupOfSix(t);
  for (const operation of [1, 2, 3]) {
    const clock = new VirtualClock();
    const store = new MemoryStore<LoggedCommand>();
    const broken = { store: failingFrom(operation, store) };
    await assert.rejects(startSingleNode({ clock, storage: broken, backup }), /was killed/);
    if (operation === 2) {
      await assert.rejects(
        startSingleNode({ clock, storage: { store } }),
        /restoring a from a backup was interrupted: start it again with the option backup/,
      );
    }
    const node = await startSingleNode({ clock, storage: { store }, backup });
    assert.equal(await advanceUntilSettled(clock, node.command(1)), 7);
    await node.stop();
    const again = await startSingleNode({ clock, storage: { store }, backup });
    assert.equal(await advanceUntilSettled(clock, again.command(1)), 8);
    await again.stop();
  }
});

test('a node that already has data ignores the backup option', async (t) => {
  const backup = await backupOfSix(t);
  const clock = new VirtualClock();
  const storage = { store: new MemoryStore<LoggedCommand>() };
  const first = await startSingleNode({ clock, storage });
  await advanceUntilSettled(clock, first.query('sum'));
  await first.stop();
  const second = await startSingleNode({ clock, storage, backup });
  assert.equal(await advanceUntilSettled(clock, second.query('sum')), 0);
});

test('a truncated, corrupt or foreign backup file is rejected with the reason', async (t) => {
  const path = await backupOfSix(t);
  const whole = readFileSync(path);
  const assertRejected = async (content: Uint8Array, message: RegExp): Promise<void> => {
    writeFileSync(path, content);
    await assert.rejects(startSingleNode({ backup: path }), (error: Error) => {
      assert.match(error.message, message);
      assert.ok(error.message.startsWith(`the backup ${path} `), error.message);
      return true;
    });
  };
  for (let bytes = 0; bytes < whole.length; bytes++) {
    await assertRejected(whole.subarray(0, bytes), /is truncated\. Use another backup/);
  }
  for (let at = 0; at < whole.length; at++) {
    const corrupted = Buffer.from(whole);
    corrupted[at] = (corrupted[at] ?? 0) ^ 1;
    await assertRejected(corrupted, /is damaged|is truncated|is not a node backup|has format/);
  }
  await assertRejected(Buffer.from('#!/bin/sh\n'), /is not a node backup/);
  const newer = Buffer.from(whole.toString('latin1').replace('backup 1', 'backup 2'), 'latin1');
  await assertRejected(newer, /has format 2, but this version .* up to 1: upgrade raftwright/);
  writeFileSync(path, whole);
  const node = await startSingleNode({ backup: path });
  await node.stop();
});

test('a node rejects a backup from a newer state machine version, and accepts a backup from an older version', async (t) => {
  const backup = await backupOfSix(t, { machineVersion: 3 });
  await assert.rejects(
    startSingleNode({ backup, machineVersion: 2 }),
    /has machine version 3, but this node \(a\) runs version 2: upgrade it/,
  );
  await assert.rejects(startSingleNode({ backup }), /runs a machine without a version: upgrade it/);
  const clock = new VirtualClock();
  const node = await startSingleNode({ backup, machineVersion: 4, clock });
  assert.equal(await advanceUntilSettled(clock, node.query('sum')), 6);
});

test('invalid backup options and arguments are rejected up front', async () => {
  const joining = { nodes: ['b'], isJoining: true, network: new LocalNetwork() };
  const clock = new VirtualClock();
  await assert.rejects(
    startSingleNode({ ...joining, backup: 'x' }),
    /a is joining, and gets the state/,
  );
  await assert.rejects(startSingleNode({ backup: '' }), /backup must be a non-empty path/);
  const node = await startSingleNode({ clock });
  await assert.rejects(node.backup(''), {
    name: 'TypeError',
    message: /path must be a non-empty string/,
  });
  const missing = join(tmpdir(), 'raftwright-no-such-directory', 'backup');
  await assert.rejects(
    advanceUntilSettled(clock, node.backup(missing)),
    /cannot write the backup .*: ENOENT/,
  );
  await node.stop();
  await assert.rejects(node.backup('x'), { reason: 'stopped', mayHaveHappened: false });
});

test('backup fails without a leader, because the local state could be stale', async (t) => {
  const directory = directoryFor(t);
  const { clock, network, nodes } = await startSumCluster({ timeoutMs: 700 });
  await advanceUntilSettled(clock, nodes[0]?.command(1) ?? Promise.reject());
  network.isolate('a');
  await assert.rejects(
    advanceUntilSettled(clock, nodes[0]?.backup(join(directory, 'x')) ?? Promise.reject()),
    {
      name: 'OperationError',
      mayHaveHappened: false,
    },
  );
  assert.deepEqual(readdirSync(directory), []);
});

test('nodes restored from different backups never mix their states', async (t) => {
  const six = await backupOfSix(t);
  const path = join(directoryFor(t), 'other');
  const clock = new VirtualClock();
  const other = await startSingleNode({ clock });
  await advanceUntilSettled(clock, other.command(5));
  await advanceUntilSettled(clock, other.backup(path));
  const cluster = await startSumCluster({ timeoutMs: 3000 }, (id) => {
    if (id === 'a') return { backup: six };
    return id === 'b' ? { backup: path } : {};
  });
  // Depending on which node is elected first, a command may apply to either backup's state, or may fail.
  for (const node of cluster.nodes) {
    await advanceUntilSettled(cluster.clock, node.command(1)).catch((error: unknown) => {
      assert.ok(error instanceof OperationError);
    });
  }
  await cluster.clock.advance(5000);
  const [a, b] = cluster.nodes.map((node) => node.queryStale('sum'));
  assert.ok(a === 6 || b === 5, `${a} and ${b}`);
});

for (const origin of ['another backup', 'no backup']) {
  test(`without identity checks, a late node with a backup never leads a cluster that began with ${origin}`, async (t) => {
    const first = origin === 'no backup' ? {} : { backup: await backupOfSix(t) };
    const backup = join(directoryFor(t), 'newer');
    for (let commands = 1; commands <= 6; commands++) {
      const settings = { snapshotEntries: 2, trailingEntries: 0 };
      const cluster = new DurableCluster({ machine: () => new Sum(), settings });
      await cluster.start('ab', first);
      // The term of a restored backup depends on its contents, so try several.
      for (let sent = 0; sent < commands; sent++) await cluster.command('a');
      await advanceUntilSettled(cluster.clock, cluster.node('a').backup(backup));
      const sum = await cluster.command('a');
      // Let c campaign first, and while there is no leader.
      await cluster.start('ab', { settings: { electionTimeoutTicks: { min: 100, max: 200 } } });
      await cluster.start('c', { backup });
      for (let step = 0; step < 300; step++) {
        await cluster.clock.advance(10);
        assert.notEqual(cluster.node('c').status().role, 'leader');
      }
      assert.equal(await cluster.query('a'), sum);
    }
  });
}

/** A state machine with 1 MB snapshot parts, which reports when the second part is read. */
class StreamingMachine {
  static readonly bytes: number = 1024 * 1024;
  parts: Uint8Array[] = [];
  onSecondPart: () => void = () => {};

  apply(byte: number): number {
    return this.parts.push(new Uint8Array(StreamingMachine.bytes).fill(byte));
  }

  query(): number {
    return this.parts.reduce((sum, part) => sum + (part[0] ?? 0), 0);
  }

  snapshot(): Uint8Array {
    return Buffer.concat(this.parts);
  }

  *snapshotParts(): Iterable<Uint8Array> {
    for (const [position, part] of [...this.parts].entries()) {
      if (position === 1) this.onSecondPart();
      yield part;
    }
  }

  restore(snapshot: Uint8Array): void {
    this.parts = [];
    for (let at = 0; at < snapshot.length; at += StreamingMachine.bytes) {
      this.parts.push(snapshot.subarray(at, at + StreamingMachine.bytes));
    }
  }
}

async function startStreamingNode(overrides: object = {}): Promise<{
  readonly node: RaftNode<number, unknown, number>;
  readonly machine: StreamingMachine;
}> {
  const machines: StreamingMachine[] = [];
  const node = await startNode<number, unknown, number, Uint8Array>({
    id: 'a',
    nodes: ['a'],
    machine: () => {
      const machine = new StreamingMachine();
      machines.push(machine);
      return machine;
    },
    storage: 'memory',
    formats: { snapshot: bytesFormat },
    compareStates: false,
    ...overrides,
  });
  const [machine] = machines;
  assert.ok(machine !== undefined);
  return { node, machine };
}

test('commands are applied while a backup is written, and are not included in it', async (t) => {
  const path = join(directoryFor(t), 'backup');
  const clock = new VirtualClock();
  const { node, machine } = await startStreamingNode({ clock });
  for (const byte of [1, 2, 3, 4]) await advanceUntilSettled(clock, node.command(byte));
  let later: Promise<number> = Promise.reject(new Error('the second part was not read'));
  later.catch(() => {});
  let isWritten = false;
  machine.onSecondPart = () => {
    queueMicrotask(() => {
      later = node.command(5).finally(() => assert.equal(isWritten, false));
    });
  };
  await advanceUntilSettled(clock, node.backup(path));
  isWritten = true;
  assert.equal(await advanceUntilSettled(clock, later), 5);
  await node.stop();
  const next = await startStreamingNode({ clock, backup: path });
  assert.equal(await advanceUntilSettled(clock, next.node.query(null)), 10);
  await next.node.stop();
});

test('stopping a node during a backup leaves the previous backup file intact', async (t) => {
  const directory = directoryFor(t);
  const path = join(directory, 'backup');
  writeFileSync(path, 'an older backup');
  const clock = new VirtualClock();
  const { node, machine } = await startStreamingNode({ clock });
  for (const byte of [1, 2, 3, 4]) await advanceUntilSettled(clock, node.command(byte));
  machine.onSecondPart = () => queueMicrotask(() => void node.stop());
  const backup = assert.rejects(advanceUntilSettled(clock, node.backup(path)), {
    reason: 'stopped',
  });
  await node.stopped;
  assert.deepEqual(readdirSync(directory), ['backup'], 'the temporary file is removed on stop');
  assert.equal(readFileSync(path, 'utf8'), 'an older backup');
  await backup;
});

test('a backup in progress starts over when the node installs a snapshot from the leader', async (t) => {
  const path = join(directoryFor(t), 'backup');
  const parts = new StreamingMachine();
  for (const byte of [1, 2, 3]) parts.apply(byte);
  const formats = withDefaults<number, number, Uint8Array>({ snapshot: bytesFormat });
  const machine = new TextMachine<number, undefined, number, Uint8Array>({
    machine: parts,
    formats,
  });
  parts.onSecondPart = () => {
    parts.onSecondPart = () => {};
    queueMicrotask(() => machine.restore(new Uint8Array(StreamingMachine.bytes).fill(9)));
  };
  let queries = 0;
  const backups = new Backups<undefined>({
    host: realHost,
    operations: {
      async submit(operation: Operation<Text, QueryRequest<undefined>>): Promise<Outcome<Text>> {
        assert.ok(operation.kind === 'query');
        queries++;
        return { kind: 'done', result: machine.query(operation.query), index: asLogIndex(queries) };
      },
    },
    machineVersion: 0,
    cluster: 'a',
    localMachine: () => null,
    appliedIndex: () => 0,
  });
  assert.equal((await backups.write(path, { timeoutMs: 1000, limitMs: 1000 })).kind, 'done');
  assert.equal(queries, 2);
  const { node } = await startStreamingNode({ backup: path });
  assert.equal(await node.query(null), 9);
  await node.stop();
});
