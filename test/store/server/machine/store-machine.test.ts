/** The store's state machine: asynchronous reads, compactions, and commands from newer versions. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { ClusterReplica } from '../../../../src/cluster/replica/cluster-replica.ts';
import { VirtualClock } from '../../../../src/lab/model/time/virtual-clock.ts';
import { SessionMachine } from '../../../../src/machine/sessions.ts';
import { MemoryStore } from '../../../../src/persistence/memory.ts';
import { createRandom, nextInteger, type Random } from '../../../../src/raft/index.ts';
import { realLoop } from '../../../../src/replica/event-loop.ts';
import { asNodeId, membershipOf, realClock } from '../../../../src/replica/index.ts';
import {
  compactionRequest,
  deleteRangeRequest,
  putRequest,
  txnRequest,
  txnResponse,
} from '../../../../src/store/api/kv.ts';
import { leaseGrantRequest, leaseRequest } from '../../../../src/store/api/lease.ts';
import { Keyspace } from '../../../../src/store/mvcc/keyspace.ts';
import { batchOf } from '../../../../src/store/server/machine/batch.ts';
import { checkCommand } from '../../../../src/store/server/machine/check-command.ts';
import { commandKinds, commandOf } from '../../../../src/store/server/machine/commands.ts';
import { decodeResult } from '../../../../src/store/server/machine/results.ts';
import {
  StoreMachine,
  type StoreQuery,
} from '../../../../src/store/server/machine/store-machine.ts';
import { GarbageCollection } from '../../../../src/store/server/state/garbage-collection.ts';
import { copyVersions } from '../../mvcc/copy-versions.ts';
import { delayedVersions } from '../../mvcc/delayed-versions.ts';
import { keyspaceInMemory } from '../../mvcc/in-memory.ts';
import { compareOf, countIn, operationOf, putOf, rangeOf, txnOf } from '../../mvcc/requests.ts';
import { visibleState } from '../store-commands.ts';

test('the state machine awaits each asynchronous storage read while applying commands', async () => {
  const machine = new StoreMachine(() => new Keyspace(delayedVersions()));
  const format = { encode: (bytes: Uint8Array) => bytes, decode: (bytes: Uint8Array) => bytes };
  const id = asNodeId('n1');
  const replica = await ClusterReplica.start<Uint8Array, StoreQuery, Uint8Array>({
    id,
    membership: membershipOf([id]),
    seed: 1,
    machine: new SessionMachine(machine, { sizeOf: ({ length }) => length, results: format }),
    sizeOf: ({ length }) => length,
    store: new MemoryStore(),
    transport: { send: () => {} },
    clock: realClock,
  });
  const submit = async (command: Uint8Array) => {
    const outcome = await replica.submit({ kind: 'command', command }, 1e9);
    assert.ok(outcome.kind === 'done');
    return decodeResult(outcome.result);
  };
  const puts = ['a', 'b', 'c'].map((key) =>
    submit(commandOf(commandKinds.put, putRequest.encode(putOf(key, key)))),
  );
  const revisions = (await Promise.all(puts)).map(({ revision }) => revision);
  assert.deepEqual(revisions, [2, 3, 4]);
  const request = txnOf({
    compare: [compareOf('b', { target: 3, value: 'b' })],
    success: [operationOf({ requestRange: rangeOf('a', 'z') })],
  });
  const { body } = await submit(commandOf(commandKinds.txn, txnRequest.encode(request as never)));
  const { succeeded, responses } = txnResponse.decode(body);
  assert.ok(succeeded);
  assert.equal(responses[0]?.responseRange?.count, 3);
  replica.stop();
});

test('an unknown command kind stops the node', () => {
  const machine = new StoreMachine(keyspaceInMemory);
  assert.throws(() => machine.apply(Uint8Array.of(99)), /written by a newer version/);
});

/**
 * Asserts that `checkCommand` rejects exactly the commands on which `apply` throws, and that both outcomes are common.
 */
function assertSameRejections(commands: readonly Uint8Array[]): void {
  const succeeds = (action: () => unknown): boolean => {
    try {
      action();
      return true;
    } catch {
      return false;
    }
  };
  const seen = { accepted: 0, refused: 0 };
  for (const command of commands) {
    const isAccepted = succeeds(() => checkCommand(command));
    const isApplied = succeeds(() => new StoreMachine(keyspaceInMemory).apply(command));
    assert.equal(isAccepted, isApplied, `${command}`);
    seen[isAccepted ? 'accepted' : 'refused']++;
  }
  assert.ok(Math.min(seen.accepted, seen.refused) > 1000, JSON.stringify(seen));
}

test('a forwarded command is rejected if and only if applying it would stop the node', () => {
  const random = createRandom(1);
  const commands = Array.from({ length: 20_000 }, () =>
    Uint8Array.from({ length: nextInteger(random, 1, 8) }, () => nextInteger(random, 0, 20)),
  );
  // Skip commands that carry a user, because their outcome also depends on that user's permissions.
  assertSameRejections(commands.filter(([kind]) => kind !== commandKinds.asUser));
});

const put = commandOf(commandKinds.put, putRequest.encode({ key: 'a', value: 'bc' }));

for (const [name, valid] of Object.entries({
  'a batch': batchOf([put, put]),
  'a legacy multi-put command': Buffer.from(`10${'0a070a016112026263'.repeat(2)}`, 'hex'),
})) {
  test(`${name} with a corrupted byte fails validation if and only if applying it would stop the node`, () => {
    const changedAt = (at: number): Uint8Array[] =>
      Array.from({ length: 256 }, (_, byte) => Uint8Array.from(valid).fill(byte, at, at + 1));
    assertSameRejections([...valid.keys()].slice(1).flatMap(changedAt));
  });
}

function randomCommand(random: Random, at: number): Uint8Array {
  const key = `k${nextInteger(random, 0, 6)}`;
  const ID = BigInt(nextInteger(random, 1, 5));
  switch (nextInteger(random, 0, 10)) {
    case 0:
      return commandOf(commandKinds.delete, deleteRangeRequest.encode({ key, rangeEnd: 'k4' }));
    case 1:
      return commandOf(commandKinds.leaseGrant, leaseGrantRequest.encode({ ID, TTL: 9 }));
    case 2:
      return commandOf(commandKinds.leaseRevoke, leaseRequest.encode({ ID }));
    case 3:
      return commandOf(commandKinds.compact, compactionRequest.encode({ revision: at >> 1 }));
    default: {
      const lease = nextInteger(random, 0, 2) === 0 ? ID : 0n;
      const value = `${at}`;
      return commandOf(commandKinds.put, putRequest.encode({ key, value, lease }));
    }
  }
}

test('a member that crashes while it applies commands recovers the same revisions and keys', async () => {
  for (let seed = 1; seed <= 50; seed++) {
    const random = createRandom(seed);
    const log = Array.from({ length: 100 }, (_, at) => randomCommand(random, at));
    const machine = new StoreMachine(keyspaceInMemory);
    const taken = nextInteger(random, 1, log.length);
    for (const command of log.slice(0, taken)) machine.apply(command);
    // The state machine keeps applying commands while its snapshot is written, and crashes when that is done.
    const parts: Uint8Array[] = [];
    const tables = copyVersions(machine.keyspace.versions);
    let applied = taken;
    for (const part of machine.snapshotParts()) {
      parts.push(part.slice());
      for (const command of log.slice(applied, applied + 3)) machine.apply(command);
      applied += 3;
    }
    for (const command of log.slice(applied)) machine.apply(command);
    const restarted = new StoreMachine(() => new Keyspace(tables));
    restarted.restore(Buffer.concat(parts));
    for (const command of log.slice(taken)) restarted.apply(command);
    assert.equal(restarted.keyspace.revision, machine.keyspace.revision, `seed ${seed}`);
    assert.deepEqual(restarted.snapshot(), machine.snapshot(), `seed ${seed}`);
    assert.deepEqual(await visibleState(restarted), await visibleState(machine), `seed ${seed}`);
  }
});

const compactionAt = (revision: number): Uint8Array =>
  commandOf(commandKinds.compact, compactionRequest.encode({ revision }));

/** A state machine with automatic garbage collection. */
function withGarbageCollection(createKeyspace: () => Keyspace) {
  const machine: StoreMachine = new StoreMachine(createKeyspace, null, ({ kind }) => {
    if (kind === 'garbage') garbage.start();
  });
  const garbage = new GarbageCollection({ machine, clock: new VirtualClock(), loop: realLoop });
  return { machine, garbage };
}

/** A state machine with automatic garbage collection, and 2,000 versions of one key. */
function withVersions() {
  const { machine, garbage } = withGarbageCollection(keyspaceInMemory);
  for (let at = 0; at < 2000; at++) {
    machine.apply(commandOf(commandKinds.put, putRequest.encode({ key: 'a', value: `${at}` })));
  }
  return { machine, garbage };
}

const oldVersions = ({ keyspace }: StoreMachine): number => countIn(keyspace, 'old');

test('a compaction frees its space even if it arrives during the last garbage collection step of the previous one', async () => {
  const { machine, garbage } = withVersions();
  const { keyspace } = machine;
  const collect = keyspace.collect.bind(keyspace);
  keyspace.collect = function* () {
    const hasMore = yield* collect();
    if (!hasMore && keyspace.compactRevision === 1000)
      machine.apply(compactionAt(keyspace.revision));
    return hasMore;
  };
  machine.apply(compactionAt(1000));
  await garbage.collect();
  assert.equal(oldVersions(machine), 0);
});

test('a member resumes a compaction that was unfinished when its snapshot was taken', async () => {
  const { machine } = withVersions();
  machine.apply(compactionAt(machine.keyspace.revision));
  const { machine: other } = withGarbageCollection(() => new Keyspace(machine.keyspace.versions));
  other.restore(machine.snapshot());
  assert.equal(oldVersions(other), 1999);
  for (let turns = 0; turns < 100; turns++) await setImmediate();
  assert.equal(oldVersions(other), 0);
});

test('commands kept in the Raft log do not pin the memory of response buffers', () => {
  const requests = Array.from({ length: 1000 }, (_, at) => Buffer.alloc(100, at));
  const commands = requests.map((request) => {
    for (let answer = 0; answer < 20; answer++) Buffer.allocUnsafe(400);
    return batchOf([commandOf(commandKinds.put, request)]);
  });
  assert.deepEqual(
    commands.map((command) => command.subarray(1)),
    requests,
  );
  const kept = [...new Set(commands.map(({ buffer }) => buffer))];
  assert.ok(kept.reduce((sum, { byteLength }) => sum + byteLength, 0) < 200_000);
});
