/** Batching of writes into log commands. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { realLoop } from '../../../../src/replica/event-loop.ts';
import {
  deleteRangeRequest,
  deleteRangeResponse,
  type PutRequest,
  putRequest,
  putResponse,
  requestOp,
  txnRequest,
} from '../../../../src/store/api/kv.ts';
import { leaseGrantRequest, leaseRequest } from '../../../../src/store/api/lease.ts';
import { runSync } from '../../../../src/store/mvcc/steps.ts';
import { Locks, type LocksOptions } from '../../../../src/store/server/locks/locks.ts';
import {
  BatchResult,
  batchOf,
  commandsIn,
  resultsIn,
} from '../../../../src/store/server/machine/batch.ts';
import { checkCommand } from '../../../../src/store/server/machine/check-command.ts';
import {
  type CommandKind,
  commandKinds,
  commandOf,
} from '../../../../src/store/server/machine/commands.ts';
import { decodeResult } from '../../../../src/store/server/machine/results.ts';
import { StoreMachine } from '../../../../src/store/server/machine/store-machine.ts';
import {
  Member,
  type RequestContext,
  requestTimeoutMs,
} from '../../../../src/store/server/member/member.ts';
import { MemberState } from '../../../../src/store/server/state/member-state.ts';
import { defaultThresholds } from '../../../../src/store/tuning/thresholds.ts';
import { MemoryDisk } from '../../../persistence/memory-disk.ts';
import { repositoryFile } from '../../../support/process.ts';
import { integrationTest } from '../../../support/tiers.ts';
import { keyspaceInMemory } from '../../mvcc/in-memory.ts';
import { countIn, operationOf, putOf } from '../../mvcc/requests.ts';
import { StoreClient } from '../backups.ts';
import { Members } from '../members.ts';
import { admitClient, clientsOf } from '../net/fake-clients.ts';

const timedOut = 'etcdserver: request timed out';

interface SubmittedBatch {
  readonly writes: number;
  readonly timeoutMs: number;
  readonly bytes: number;
  /** Applies the submitted command to the state machine, and completes it with the result. */
  commit(): void;
  /** Completes the command with an unknown outcome. */
  lose(): void;
}

/** A member whose commands stay in flight until the test completes them. */
function setUp({ applyDelayMs = 0 } = {}) {
  const machine = new StoreMachine(keyspaceInMemory);
  const log: SubmittedBatch[] = [];
  const replica = {
    status: () => ({ currentTerm: 1 }),
    responseTimeoutMs: () => 0,
    slowUntilMs: 0,
    machineLoad: { delayMs: applyDelayMs, ownBytesPerMs: 0 },
    submit: ({ command }: { command: Uint8Array }, timeoutMs: number, bytes: number) =>
      new Promise((resolve) => {
        checkCommand(command);
        log.push({
          writes: commandsIn(command).length,
          timeoutMs,
          bytes,
          commit: () => resolve({ kind: 'done', index: 1, result: machine.apply(command) }),
          lose: () => resolve({ kind: 'unknown', reason: 'timedOut' }),
        });
      }),
  } as unknown as Member['replica'];
  const time = { ms: 0 };
  const clock = { now: () => time.ms, after: () => () => {} };
  const loop = { ...realLoop, afterRequests: queueMicrotask };
  const member = new Member({ node: 'a', cluster: 'x', replica, machine, clock, loop });
  /** Sends a write. Resolves to its revision, or to the error message. */
  const write = (kind: CommandKind, request: Uint8Array, from: Partial<RequestContext> = {}) =>
    new Promise<unknown>((resolve) => {
      const call: RequestContext = {
        timeoutMs: 5000,
        fail: ({ message }) => resolve(message),
        ...from,
      };
      member.command(kind, request, call, (_, revision) => resolve(revision));
      // The request buffer is only valid during the call.
      request.fill(0);
    });
  const put = (fields: Partial<PutRequest>, from?: Partial<RequestContext>) =>
    write(commandKinds.put, putRequest.encode(fields), from);
  /** The number of writes in each batch that has been submitted so far. */
  const sizes = async (): Promise<number[]> => {
    await setImmediate();
    return log.map(({ writes }) => writes);
  };
  let committed = 0;
  const commitAll = async (): Promise<void> => {
    while ((await sizes()).length > committed) log[committed++]?.commit();
  };
  return { member, machine, log, time, write, put, sizes, commitAll };
}

test('writes of all kinds are batched into one log command, and each gets its own result', async () => {
  const { machine, write, put, sizes, commitAll } = setUp();
  const success = [operationOf({ requestPut: putOf('c', '3') })];
  const responses = Promise.all([
    put({ key: 'a', value: '1' }),
    put({ key: 'b', lease: 7n }),
    write(commandKinds.leaseGrant, leaseGrantRequest.encode({ ID: 7n, TTL: 60 })),
    put({ key: 'b', lease: 7n }),
    write(commandKinds.txn, txnRequest.encode({ success } as never)),
    write(commandKinds.delete, deleteRangeRequest.encode({ key: 'a' })),
    write(commandKinds.leaseRevoke, leaseRequest.encode({ ID: 7n })),
  ]);
  await commitAll();
  assert.deepEqual(await responses, [2, 'etcdserver: requested lease not found', 2, 3, 4, 5, 6]);
  assert.deepEqual(await sizes(), [7]);
  assert.equal(countIn(machine.keyspace, 'live'), 1);
});

test('each write in a batch is authorized for its own user', async () => {
  const { machine, put, sizes, commitAll } = setUp();
  const { access } = machine;
  for (const user of ['root', 'anna']) access.addUser(user, '');
  access.addRole('root');
  access.grantRole('root', 'root');
  access.enable();
  const as = (user: string) => ({ identity: { user, since: null } });
  const responses = Promise.all([
    put({ key: 'a' }, as('root')),
    put({ key: 'b' }, as('anna')),
    put({ key: 'c' }),
    put({ key: 'd' }, as('root')),
  ]);
  await commitAll();
  const refused = ['etcdserver: permission denied', 'etcdserver: user name is empty'];
  assert.deepEqual(await responses, [2, ...refused, 3]);
  assert.deepEqual(await sizes(), [4]);
});

test('writes that arrive while a batch is in flight form the next batch', async () => {
  const { log, put, sizes } = setUp();
  for (const key of 'abc') {
    void put({ key });
    assert.deepEqual(await sizes(), [1]);
  }
  log[0]?.commit();
  assert.deepEqual(await sizes(), [1, 2]);
  log[1]?.lose();
  assert.deepEqual(await sizes(), [1, 2]);
  void put({ key: 'd' });
  assert.deepEqual(await sizes(), [1, 2, 1]);
});

test('a full write batch is sent immediately, and does not block other writes', async () => {
  const { put, sizes } = setUp();
  void put({ key: 'large', value: 'x'.repeat(defaultThresholds.batchBytes) });
  assert.deepEqual(await sizes(), [1]);
  void put({ key: 'small' });
  assert.deepEqual(await sizes(), [1, 1]);
  for (const key of 'abc') void put({ key, value: 'x'.repeat(0.4 * defaultThresholds.batchBytes) });
  assert.deepEqual(await sizes(), [1, 1, 1, 1]);
});

test('a write is not proposed if it was cancelled, or its deadline passed before the server read the request', async () => {
  const { put, sizes } = setUp();
  void put({ key: 'cancelled' }, { isOver: true });
  const expired = put({ key: 'expired' }, { timeoutMs: 100, elapsedMs: 100 });
  void put({ key: 'wanted' });
  assert.deepEqual([await expired, await sizes()], [timedOut, [1]]);
});

test('while applying the log falls behind, new writes are queued instead of proposed', async () => {
  const { log, time, put, sizes } = setUp({ applyDelayMs: 400 });
  const from = { timeoutMs: 2000, account: admitClient(clientsOf()) };
  for (let count = 0; count < 1000; count++) void put({ key: 'a' }, from);
  for (let committed = 0; committed < 6; committed++) {
    await sizes();
    time.ms += 150;
    log[committed]?.commit();
  }
  const logged = await sizes();
  assert.ok((logged.at(-1) as number) < 20 && logged.length <= 8, logged.join());
});

/** Submits a command behind more puts than the log can take before their deadline, and returns its outcome. */
async function underOverload(
  kind: CommandKind,
  request: Uint8Array,
  timeoutMs: number,
): Promise<unknown> {
  const { member, log, time, put, sizes } = setUp({ applyDelayMs: 400 });
  const from = { timeoutMs, account: admitClient(clientsOf()) };
  for (let count = 0; count < 2000; count++) void put({ key: 'a' }, from);
  let outcome: unknown = null;
  const fail: RequestContext['fail'] = ({ message }) => {
    outcome = message;
  };
  member.command(kind, request, { ...from, fail }, () => {
    outcome = 'done';
  });
  for (let committed = 0; outcome === null; committed++) {
    await sizes();
    time.ms += 150;
    log[committed]?.commit();
  }
  return outcome;
}

test("an excess write is rejected, or gets etcd's timeout error if its client would wait longer than the member", async () => {
  const request = putRequest.encode({ key: 'b' });
  assert.equal(
    await underOverload(commandKinds.put, request, 2000),
    'etcdserver: too many requests',
  );
  assert.equal(await underOverload(commandKinds.put, request, Number.POSITIVE_INFINITY), timedOut);
});

test('deletions and lease revocations are never shed', async () => {
  const requestDeleteRange = deleteRangeRequest.create({ key: 'lock' });
  const resign = txnRequest.encode({ success: [requestOp.create({ requestDeleteRange })] });
  const outcomes = [
    await underOverload(commandKinds.delete, deleteRangeRequest.encode(requestDeleteRange), 2000),
    await underOverload(commandKinds.txn, resign, 2000),
    await underOverload(commandKinds.leaseRevoke, leaseRequest.encode({ ID: 7n }), 2000),
  ];
  assert.deepEqual(outcomes, ['done', 'done', 'etcdserver: requested lease not found']);
});

test('a small write does not overtake a medium one that was sent just before it', async () => {
  const { put, commitAll } = setUp();
  const responses = Promise.all([put({ key: 'a', value: 'x'.repeat(50_000) }), put({ key: 'a' })]);
  await commitAll();
  assert.deepEqual(await responses, [2, 3]);
});

test('a failed Lock call deletes its key without waiting for other queued writes from the same connection', async (t) => {
  const { member, machine, log, put, sizes } = setUp();
  machine.apply(commandOf(commandKinds.leaseGrant, leaseGrantRequest.encode({ ID: 7n, TTL: 60 })));
  t.mock.method(member, 'query', (_: unknown, call: RequestContext) =>
    call.fail({ code: 14, message: timedOut }),
  );
  const from = { account: admitClient(clientsOf()) };
  const locks = new Locks({ member } as LocksOptions).as(from);
  const failing = assert.rejects(locks.acquire('lock', 7n, '', new AbortController().signal));
  await sizes();
  for (let count = 0; count < 5000; count++) void put({ key: 'a' }, from);
  const lockKeys = (): number => machine.leases.get(7n)?.keys.size ?? 0;
  log[0]?.commit();
  assert.equal(lockKeys(), 1);
  await failing;
  for (let at = 1; at <= 3; at++) {
    await sizes();
    log[at]?.commit();
  }
  assert.equal(lockKeys(), 0);
});

test('write batches stay within the size limit for any number of writes', async () => {
  for (const value of ['', 'x'.repeat(2000)]) {
    const { log, put, commitAll } = setUp();
    const revisions = Array.from({ length: 200 }, (_, at) => 2 + at);
    const responses = Promise.all(revisions.map((revision) => put({ key: `${revision}`, value })));
    await commitAll();
    assert.deepEqual(await responses, revisions);
    assert.ok(log.length < 40 && log.every(({ bytes }) => bytes <= defaultThresholds.batchBytes));
  }
});

integrationTest(
  'excess pending writes of one connection are rejected without affecting other connections',
  async () => {
    for (const [value, limit] of [
      ['', 10_000],
      ['x'.repeat(2 ** 20), 128],
    ] as const) {
      const { put, commitAll } = setUp();
      const clients = clientsOf();
      const [heavyClient, lightClient] = [
        { account: admitClient(clients) },
        { account: admitClient(clients) },
      ];
      for (let left = limit; left > 0; left--) void put({ key: 'a', value }, heavyClient);
      assert.equal(await put({ key: 'b', value }, heavyClient), 'etcdserver: too many requests');
      const [first] = await Promise.all([put({ key: 'b', value }, lightClient), commitAll()]);
      const [second] = await Promise.all([put({ key: 'b', value }, heavyClient), commitAll()]);
      assert.ok(
        Number(first) < limit / 2,
        "the second connection must not wait for all of the first connection's writes",
      );
      assert.ok(Number(second) > limit);
      assert.equal(heavyClient.account.requests.pool.heldBytes, 0);
    }
  },
);

test('if the outcome of a write batch is unknown, every write in it reports an unknown outcome', async () => {
  const { log, put, sizes } = setUp();
  const responses = Promise.all([put({ key: 'a' }), put({ key: 'b' })]);
  assert.deepEqual(await sizes(), [2]);
  log[0]?.lose();
  assert.deepEqual(await responses, [timedOut, timedOut]);
});

test('a write batch uses the latest deadline of its writes, and omits expired writes', async () => {
  const { log, time, put, sizes } = setUp();
  void put({ key: 'a' });
  await sizes();
  const late = put({ key: 'b' }, { timeoutMs: 100 });
  for (const timeoutMs of [300, 2000, 400]) void put({ key: 'c' }, { timeoutMs });
  time.ms = 200;
  log[0]?.commit();
  assert.equal(await late, timedOut);
  assert.deepEqual([await sizes(), log[1]?.timeoutMs], [[1, 3], 1800]);
});

test('a write that was queued for long does not shorten the timeout of a new write in its batch', async () => {
  const { log, time, put, sizes } = setUp();
  for (const key of 'abc') {
    time.ms += 3000;
    void put({ key }, { timeoutMs: Number.POSITIVE_INFINITY });
    await sizes();
  }
  log[0]?.lose();
  assert.deepEqual([await sizes(), log[1]?.timeoutMs], [[1, 2], requestTimeoutMs]);
});

test('a malformed batch result leaves the outcome of its writes unknown', async () => {
  const { machine, put, commitAll } = setUp();
  machine.apply = () => Uint8Array.of(9, 0);
  const responses = Promise.all([put({ key: 'a' }), put({ key: 'b' })]);
  await commitAll();
  assert.deepEqual(await responses, [timedOut, timedOut]);
});

/** Opens a state machine that defers range deletions of more than four keys. */
async function openMachine(loop = realLoop) {
  const state = new MemberState(new MemoryDisk(), { loop, shortKeys: 4 });
  const { machine } = state;
  await state.open(null);
  const apply = async (commands: readonly Uint8Array[]) => {
    const batch = batchOf(commands);
    await machine.prepare();
    const result = machine.applyInSteps(batch);
    const results = resultsIn(await result, commands.length);
    const responses = results.map((each) => decodeResult(each as Uint8Array));
    return { isAtOnce: !(result instanceof Promise), answers: responses };
  };
  return { state, machine, apply };
}

const putCommand = (fields: Partial<PutRequest>): Uint8Array =>
  commandOf(commandKinds.put, putRequest.encode(fields));

const deletionOf = (key: string): Uint8Array =>
  commandOf(commandKinds.delete, deleteRangeRequest.encode({ key, rangeEnd: `${key}9` }));

test('once the range deletions in a write batch together exceed the key limit, further small deletions are deferred', async () => {
  const { state, machine, apply } = await openMachine();
  const keys = [...'abcde'].flatMap((prefix) => [`${prefix}1`, `${prefix}2`]);
  await apply(keys.map((key) => putCommand({ key })));
  const { answers: responses } = await apply([...'abcde'].map(deletionOf));
  assert.deepEqual(
    responses.map(({ revision, body }) => [revision, deleteRangeResponse.decode(body).deleted]),
    [12, 13, 14, 15, 16].map((revision) => [revision, 2]),
  );
  assert.deepEqual(
    machine.keyspace.deferred.remaining.map(({ revision }) => revision),
    [14, 15, 16],
  );
  await state.close();
});

test('a write batch is applied synchronously, but yields to the event loop if it takes long', async () => {
  let [nowMs, stepMs] = [0, 0];
  const { state, apply } = await openMachine({ ...realLoop, now: () => (nowMs += stepMs) });
  const keys = [...'abcdefgh'];
  assert.equal((await apply(keys.map((key) => putCommand({ key, value: key })))).isAtOnce, true);
  stepMs = 2;
  const { isAtOnce, answers: responses } = await apply(
    keys.map((key) => putCommand({ key, prevKv: true })),
  );
  assert.equal(isAtOnce, false);
  assert.deepEqual(
    responses.map(({ body }) => putResponse.decode(body).prevKv?.value),
    keys,
  );
  await state.close();
});

test('a write batch omits results that exceed the size limit, but always includes its first result', () => {
  const results = new BatchResult(Uint8Array.of(commandKinds.batch), {
    ...defaultThresholds,
    resultBytes: 3,
  });
  for (const text of ['long', 'a']) results.add(Buffer.from(text));
  assert.deepEqual(resultsIn(runSync(results.encode()), 2), [Buffer.from('long'), null]);
});

test('the encodings of a write batch and its result are stable', () => {
  const batch = Buffer.from(batchOf([putCommand({ key: 'a' }), putCommand({ key: 'b' })]));
  assert.equal(batch.toString('hex'), '1304010a016104010a0162');
  const result = Buffer.from(new StoreMachine(keyspaceInMemory).apply(batch));
  assert.equal(result.toString('hex'), '0900400000000000000009004008000000000000');
  assert.throws(() => checkCommand(batchOf([batch, batch])), /unknown command kind 19/);
});

test('the legacy multi-put command returns the result of its last put, or is rejected as a whole', (context) => {
  const puts = Buffer.from('100a030a01610a030a0162', 'hex');
  const machine = new StoreMachine(keyspaceInMemory);
  assert.equal(Buffer.from(machine.apply(puts)).toString('hex'), '004008000000000000');
  context.mock.getter(machine.access, 'isEnabled', () => true);
  assert.equal(decodeResult(machine.apply(puts)).refusal, 'userEmpty');
  assert.equal(machine.keyspace.revision, 3);
});

integrationTest(
  'the revisions that each member returns for batched puts are unchanged after a crash',
  async () => {
    const members = await Members.start(3);
    const all = [0, 1, 2];
    const returnedRevisions = new Map<string, number | undefined>();
    const write = async (at: number): Promise<void> => {
      const client = await StoreClient.of(members, at);
      const put = async (key: string): Promise<void> => {
        returnedRevisions.set(key, putResponse.decode(await client.put(key, key)).header?.revision);
      };
      for (let round = 0; round < 20; round++) {
        await Promise.all(
          Array.from({ length: 25 }, (_, number) => put(`${at}/${round}/${number}`)),
        );
      }
      client.close();
    };
    await Promise.all(all.map(write));
    await Promise.all(all.map((at) => members.kill(at)));
    await Promise.all(all.map((at) => members.restart(at)));
    const client = await StoreClient.of(members);
    const { kvs } = await client.all();
    client.close();
    assert.deepEqual(
      new Map(kvs.map(({ value, modRevision }) => [value, modRevision])),
      returnedRevisions,
    );
  },
);

integrationTest(
  'a member can start from a log that contains the legacy multi-put command',
  async () => {
    const members = await Members.startOnCopy(
      repositoryFile('test/store/server/member-of-level-2'),
    );
    const client = await StoreClient.of(members);
    const { kvs, revision } = await client.all();
    client.close();
    assert.equal(revision, 6);
    assert.deepEqual(
      kvs.map(({ key, value, modRevision, version }) => [key, value, modRevision, version]),
      [
        ['key 0', 'value 3', 5, 2],
        ['key 1', 'value 4', 6, 2],
        ['key 2', 'value 2', 4, 1],
      ],
    );
  },
);
