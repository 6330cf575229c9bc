/** Tests concurrent backup requests, and clients that stop reading their backup stream. */

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import promises from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { ClusterReplica } from '../../../../src/cluster/replica/cluster-replica.ts';
import { VirtualClock } from '../../../../src/lab/model/time/virtual-clock.ts';
import { MemoryStore } from '../../../../src/persistence/index.ts';
import { asNodeId, membershipOf, realClock } from '../../../../src/replica/index.ts';
import { runSync } from '../../../../src/store/mvcc/steps.ts';
import type { StreamCall } from '../../../../src/store/rpc/grpc/server.ts';
import { availableOnDisk } from '../../../../src/store/server/backup/free-space.ts';
import { snapshotService } from '../../../../src/store/server/backup/snapshot-service.ts';
import { asyncTempFile, TempFileError } from '../../../../src/store/server/backup/temp-file.ts';
import { withSessions } from '../../../../src/store/server/machine/sessions.ts';
import {
  StoreMachine,
  type StoreQuery,
} from '../../../../src/store/server/machine/store-machine.ts';
import { Member } from '../../../../src/store/server/member/member.ts';
import { keyspaceInMemory } from '../../mvcc/in-memory.ts';
import { putOf } from '../../mvcc/requests.ts';

class FakeBackupClient {
  readonly timeoutMs = Number.POSITIVE_INFINITY;
  isReading: boolean;
  waitingBytes = 0;
  sentBytes = 0;
  outcome: string | null = null;

  constructor(isReading: boolean) {
    this.isReading = isReading;
  }

  get isOver(): boolean {
    return this.outcome !== null;
  }

  send({ length }: Uint8Array): void {
    this.sentBytes += length;
    if (!this.isReading) this.waitingBytes += length;
  }

  end(): void {
    this.outcome ??= 'complete';
  }

  fail({ message }: Error): void {
    this.outcome ??= message;
  }
}

/** A member with 2 MB of values, which sends one backup at a time. */
async function setUp() {
  const machine = new StoreMachine(keyspaceInMemory);
  for (let at = 0; at < 20; at++)
    runSync(machine.keyspace.put(putOf(`${at}`, 'x'.repeat(100_000))));
  const node = asNodeId('a');
  const replica = await ClusterReplica.start<Uint8Array, StoreQuery, Uint8Array>({
    id: node,
    membership: membershipOf([node]),
    seed: 1,
    clock: realClock,
    machine: withSessions(machine),
    sizeOf: ({ length }: Uint8Array) => length,
    store: new MemoryStore<never>(),
    transport: { send: () => {} },
  });
  after(() => replica.stop());
  const member = new Member({ node, cluster: 'x', replica, machine });
  member.hasCaughtUp = true;
  const clock = new VirtualClock();
  const problemKeys: string[] = [];
  const problems = { note: (key: string) => void problemKeys.push(key) };
  const [method] = Object.values(
    snapshotService(member, {
      clock,
      problems,
      dataDir: '',
      availableSpace: availableOnDisk,
      budgetBytes: 2 ** 28,
    }),
  );
  assert.ok(method?.kind === 'stream');
  const requestBackup = async (isReading: boolean, messages = 1): Promise<FakeBackupClient> => {
    const client = new FakeBackupClient(isReading);
    const receiver = method.handle(client as unknown as StreamCall);
    for (let at = 0; at < messages; at++) receiver.onMessage(Buffer.alloc(0));
    await replica.submit({ kind: 'query', query: () => {} }, 1e9);
    return client;
  };
  /** Advances virtual time while letting the event loop run. */
  const until = async (condition: () => boolean): Promise<void> => {
    while (!condition()) {
      await nextTurn();
      clock.runNext(clock.now() + 100);
    }
  };
  return { clock, noted: problemKeys, ask: requestBackup, until };
}

test('a backup pauses if its client stops reading, and is aborted in favour of a queued backup request', async () => {
  const { clock, noted: problemKeys, ask: requestBackup, until } = await setUp();
  const stalled = await requestBackup(false);
  await until(() => clock.now() > 60_000);
  assert.equal(stalled.outcome, null);
  assert.ok(stalled.sentBytes < 300_000);
  const reading = await requestBackup(true);
  await until(() => reading.isOver);
  assert.equal(reading.outcome, 'complete');
  assert.match(`${stalled.outcome}`, /has read nothing for \d+ seconds/);
  assert.deepEqual(problemKeys, ['backup-unread']);
});

test('a backup is aborted after its client reads nothing for five minutes', async () => {
  const { ask: requestBackup, until } = await setUp();
  const stalled = await requestBackup(false);
  await until(() => stalled.isOver);
  assert.match(`${stalled.outcome}`, /has read nothing for 300 seconds/);
});

test('a backup is not aborted while its client keeps reading slowly', async () => {
  const { clock, ask: requestBackup, until } = await setUp();
  const slow = await requestBackup(false);
  const waiting = await requestBackup(true);
  clock.every(5000, () => {
    slow.waitingBytes = Math.max(0, slow.waitingBytes - 100_000);
  });
  await until(() => slow.isOver && waiting.isOver);
  assert.deepEqual([slow.outcome, waiting.outcome], ['complete', 'complete']);
});

test('up to eight backup requests are queued, further requests are rejected, and cancelled requests leave the queue', async () => {
  const { ask: requestBackup, until } = await setUp();
  const clients = [await requestBackup(false)];
  for (let at = 0; at < 9; at++) clients.push(await requestBackup(true));
  const refused = clients.pop();
  assert.equal(refused?.outcome, 'etcdserver: too many requests');
  assert.ok(clients.slice(1).every(({ sentBytes, isOver }) => sentBytes === 0 && !isOver));
  for (const client of clients.splice(0, 8).reverse()) client.fail(new Error('gone'));
  clients.push(await requestBackup(true, 3));
  await until(() => clients.every(({ isOver }) => isOver));
  assert.deepEqual(
    clients.map(({ outcome }) => outcome),
    ['complete', 'complete'],
  );
  assert.equal(
    clients[1]?.sentBytes,
    clients[0]?.sentBytes,
    'three requests on one stream must yield only one backup',
  );
});

test('a backup does not use up the disk space that the WAL needs', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-scratch-'));
  let bavail = 256_000;
  t.mock.method(promises, 'statfs', async () => ({ bavail, blocks: 2_560_000, frsize: 4096 }));
  syncBuiltinESMExports();
  const scratch = asyncTempFile(directory, availableOnDisk);
  await scratch.write(Buffer.from('abc'), 0);
  assert.equal(`${await scratch.read(1, 2)}`, 'bc');
  bavail = 25_600;
  await assert.rejects(async () => scratch.write(Buffer.from('abc'), 1e7), TempFileError);
  await scratch.close();
  t.mock.restoreAll();
  syncBuiltinESMExports();
  rmSync(directory, { recursive: true });
});
