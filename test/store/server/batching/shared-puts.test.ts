/** Puts that share a command. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mediumBytes } from '../../../../src/replica/turns.ts';
import type { UnaryCall } from '../../../../src/rpc/grpc/server.ts';
import { type PutRequest, putRequest, putResponse } from '../../../../src/store/api/kv.ts';
import { SharedPuts } from '../../../../src/store/server/batching/shared-puts.ts';
import { checkCommand } from '../../../../src/store/server/machine/commands.ts';
import {
  isPlainPut,
  joinPuts,
  leastPutBytes,
} from '../../../../src/store/server/machine/plain-puts.ts';
import { decodeResult } from '../../../../src/store/server/machine/results.ts';
import {
  commandKinds,
  commandOf,
  StoreMachine,
} from '../../../../src/store/server/machine/store-machine.ts';
import { Member } from '../../../../src/store/server/member.ts';
import { repositoryFile } from '../../../process.ts';
import { allAreNew } from '../all-are-new.ts';
import { StoreClient } from '../backups.ts';
import { Members } from '../members.ts';

const { put: single, puts: shared } = commandKinds;

/** The only member of a store. */
function setUp({ isNew = true, isLost = false } = {}) {
  const machine = new StoreMachine();
  if (isNew) machine.apply(allAreNew);
  const log: { readonly kind: number | undefined; readonly bytes: number }[] = [];
  const replica = {
    status: () => ({ currentTerm: 1 }),
    async submit({ command }: { command: Uint8Array }, _timeoutMs: number, bytes: number) {
      checkCommand(command);
      log.push({ kind: command[0], bytes });
      if (isLost) return { kind: 'unknown', reason: 'timedOut' };
      return { kind: 'done', index: log.length, result: machine.apply(command) };
    },
  } as unknown as Member['replica'];
  const member = new Member({ node: 'a', cluster: 'x', replica, machine });
  const puts = new SharedPuts(member, { add: (_, go) => go() });
  /** Resolves to the revision, or to the text of the error. */
  const put = (fields: Partial<PutRequest>, timeoutMs = 5000): Promise<unknown> =>
    new Promise((resolve) => {
      const call: Pick<UnaryCall, 'timeoutMs' | 'reply' | 'fail'> = {
        timeoutMs,
        reply: (...parts) => resolve(putResponse.decode(Buffer.concat(parts)).header?.revision),
        fail: ({ message }) => resolve(message),
      };
      const bytes = putRequest.encode(fields);
      puts.add(bytes, call as UnaryCall);
      // The bytes of a request are only lent.
      bytes.fill(0);
    });
  return { machine, log, put, kinds: () => log.map(({ kind }) => kind) };
}

test('the puts of a turn are one command, and each has its own revision', async () => {
  const { machine, log, put } = setUp();
  const puts = [{ key: 'a', value: '1' }, { key: 'b' }, { key: 'a', value: '\xff\0' }];
  assert.deepEqual(await Promise.all(puts.map((each) => put(each))), [2, 3, 4]);
  assert.deepEqual(log, [{ kind: shared, bytes: 3 * leastPutBytes }]);
  const plain = new StoreMachine();
  plain.apply(allAreNew);
  for (const each of puts) plain.apply(commandOf(single, putRequest.encode(each)));
  assert.deepEqual(machine.snapshot(), plain.snapshot());
  assert.equal(machine.counts.puts, 3);
});

test('a put has its own command if it has options, is long, or has another timeout', async () => {
  const { put, kinds } = setUp();
  const answers = await Promise.all([
    put({ key: 'a' }),
    put({ key: 'b', lease: 7n }),
    put({ key: 'c', ignoreValue: true }),
    put({ key: 'd', ignoreLease: true }),
    put({ key: 'e', prevKv: true }),
    put({ key: 'f', value: 'x'.repeat(3000) }),
    put({ key: 'g' }, 100),
    put({ key: 'h' }),
  ]);
  const [noLease, noKey] = ['etcdserver: requested lease not found', 'etcdserver: key not found'];
  assert.deepEqual(answers, [4, noLease, noKey, noKey, 2, 3, 6, 5]);
  assert.deepEqual(kinds(), [single, single, single, single, single, shared, single]);
});

test('a put is plain if it is a key that is not empty, and perhaps a value', () => {
  const isPlain = (hex: string): boolean => isPlainPut(Buffer.from(hex, 'hex'));
  for (const hex of ['0a0161', '0a01611200', '0a0161120162']) assert.ok(isPlain(hex), hex);
  // The last has a second key, which counts, and is empty.
  const others = ['', '0a00', '120162', '0a01611807', '0a01611201622001', '0a01611201620a00'];
  for (const hex of others) assert.ok(!isPlain(hex), hex);
  for (const hex of ['0a', '0a0261', '0a01611202']) assert.throws(() => isPlain(hex), /cut off/);
});

test('puts share nothing while a member is older', async () => {
  const { put, kinds } = setUp({ isNew: false });
  assert.deepEqual(await Promise.all([put({ key: 'a' }), put({ key: 'b' })]), [2, 3]);
  assert.deepEqual(kinds(), [single, single]);
});

test('any number of puts make commands that pass large ones', async () => {
  for (const value of ['', 'x'.repeat(2000)]) {
    const { log, put } = setUp();
    const revisions = Array.from({ length: 200 }, (_, at) => 2 + at);
    const answers = revisions.map((revision) => put({ key: `${revision}`, value }));
    assert.deepEqual(await Promise.all(answers), revisions);
    assert.ok(log.length < 40 && log.every(({ bytes }) => bytes <= mediumBytes));
  }
});

test('if the outcome of a command is unknown, so is that of all its puts', async () => {
  const { put } = setUp({ isLost: true });
  const answers = await Promise.all([put({ key: 'a' }), put({ key: 'b' })]);
  assert.deepEqual(answers, Array(2).fill('etcdserver: request timed out'));
});

test('puts that were sent before users were checked are all refused', (context) => {
  const { machine } = setUp();
  context.mock.getter(machine.access, 'isEnabled', () => true);
  const bytes = putRequest.encode({ key: 'a' });
  const result = machine.apply(commandOf(shared, joinPuts([{ bytes }, { bytes }])));
  assert.equal(decodeResult(result).refusal, 'userEmpty');
  assert.equal(machine.store.revision, 1);
});

test('each member tells its clients the revisions that their puts keep after a crash', async () => {
  const members = await Members.start(3);
  const all = [0, 1, 2];
  const told = new Map<string, number | undefined>();
  const write = async (at: number): Promise<void> => {
    const client = await StoreClient.of(members, at);
    const put = async (key: string): Promise<void> => {
      told.set(key, putResponse.decode(await client.put(key, key)).header?.revision);
    };
    for (let round = 0; round < 20; round++) {
      await Promise.all(Array.from({ length: 25 }, (_, number) => put(`${at}/${round}/${number}`)));
    }
    client.close();
  };
  await Promise.all(all.map(write));
  await Promise.all(all.map((at) => members.kill(at)));
  await Promise.all(all.map((at) => members.restart(at)));
  const client = await StoreClient.of(members);
  const { kvs } = await client.all();
  client.close();
  assert.deepEqual(new Map(kvs.map(({ value, modRevision }) => [value, modRevision])), told);
});

test('a log with shared puts, as their first version wrote it, opens', async () => {
  const members = await Members.continued(repositoryFile('test/store/server/member-of-level-2'));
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
});
