/**
 * Watches on members that apply one log at different speeds, are restored from snapshots, and
 * compact. Their clients move from one member to another, and read slowly.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createRandom, nextInteger, type Random } from '../../../../src/raft/index.ts';
import { realLoop } from '../../../../src/replica/event-loop.ts';
import { compactionRequest, deleteRangeRequest, putRequest } from '../../../../src/store/api/kv.ts';
import { type KeyEvent, readHistory } from '../../../../src/store/mvcc/history.ts';
import { runSync } from '../../../../src/store/mvcc/steps.ts';
import { commandKinds, commandOf } from '../../../../src/store/server/machine/commands.ts';
import { StoreMachine } from '../../../../src/store/server/machine/store-machine.ts';
import { MemberState } from '../../../../src/store/server/state/member-state.ts';
import type { Watch } from '../../../../src/store/server/watches/watch-hub.ts';
import { MemoryDisk } from '../../../persistence/memory-disk.ts';
import { isDeep } from '../../../support/tiers.ts';
import { keyspaceInMemory } from '../../mvcc/in-memory.ts';
import { MachineInMemory } from '../machine-in-memory.ts';
import { createHub, notifyHub, turn, WatchingClient } from '../watching-client.ts';

class Member {
  readonly machine: MachineInMemory = new MachineInMemory((event) =>
    notifyHub(this.hub, this.machine, event),
  );
  readonly hub = createHub(this.machine);
  applied = 0;

  apply(log: readonly Uint8Array[], count: number): void {
    for (const command of log.slice(this.applied, this.applied + count)) {
      this.machine.apply(command);
      this.applied++;
    }
  }
}

function randomCommand(random: Random, revision: number): Uint8Array {
  const key = `${'ab'[nextInteger(random, 0, 2)]}${nextInteger(random, 0, 4)}`;
  if (nextInteger(random, 0, 40) === 0) {
    const request = { revision: nextInteger(random, 1, revision + 1) };
    return commandOf(commandKinds.compact, compactionRequest.encode(request));
  }
  if (nextInteger(random, 0, 4) === 0) {
    return commandOf(commandKinds.delete, deleteRangeRequest.encode({ key, rangeEnd: 'b2' }));
  }
  return commandOf(commandKinds.put, putRequest.encode({ key, value: String(revision) }));
}

async function run(seed: number): Promise<void> {
  const random = createRandom(seed);
  const log: Uint8Array[] = [];
  const leader = new Member();
  /** The reference state machine. It never compacts, so it has the whole history. */
  const reference = new StoreMachine(keyspaceInMemory);
  const members = [leader, new Member(), new Member()];
  const ranges = [
    ['a1', 'a1\0'],
    ['a', 'b'],
    ['b2', 'b2\0'],
    ['a3', 'b1'],
    ['a2', null],
  ] as const;
  const clients = [...ranges, ...ranges].map(([from, to]) => new WatchingClient(from, to));
  const anyMember = (): Member => members[nextInteger(random, 0, members.length)] ?? leader;
  const checkProgress = (client: WatchingClient): void => {
    const { hub, watch } = client;
    if (hub === null || watch === null || client.missedUntil > 0) return;
    const { revision } = hub;
    if (!hub.isCurrent(watch)) return;
    const expected = eventsFor(client, reference).filter(({ kv }) => kv.modRevision <= revision);
    assert.equal(client.seen.length, expected.length, `seed ${seed}: events up to ${revision}`);
  };
  for (let step = 0; step < 300; step++) {
    const command = randomCommand(random, leader.machine.keyspace.revision);
    log.push(command);
    if (command[0] !== commandKinds.compact) reference.apply(command);
    leader.apply(log, 1);
    const member = anyMember();
    if (nextInteger(random, 0, 3) === 0) member.apply(log, nextInteger(random, 0, 40));
    const client = clients[nextInteger(random, 0, clients.length)];
    if (client !== undefined) {
      client.isSlow = nextInteger(random, 0, 3) === 0;
      if (nextInteger(random, 0, 4) === 0) client.moveTo(anyMember().hub);
      checkProgress(client);
    }
    if (nextInteger(random, 0, 50) === 0 && member !== leader) {
      member.machine.install(leader.machine);
      member.applied = log.length;
    }
    if (nextInteger(random, 0, 3) === 0) await turn();
  }
  for (const member of members) member.apply(log, log.length);
  for (const client of clients) {
    client.isSlow = false;
    client.moveTo(anyMember().hub);
  }
  for (let turns = 0; turns < 20; turns++) await turn();
  for (const client of clients) {
    if (client.watch === null) client.moveTo(leader.hub);
  }
  for (let turns = 0; turns < 20; turns++) await turn();
  for (const client of clients) {
    const expectedEvents = eventsFor(client, reference);
    const isGapless = client.missedUntil === 0;
    const seen = client.seen.map(({ isDeletion, kv }) => ({ isDeletion, kv }));
    const expected = expectedEvents.map(({ isDeletion, kv }) => ({ isDeletion, kv }));
    if (isGapless) assert.deepEqual(seen, expected, `seed ${seed}`);
    else {
      const last = (events: typeof seen) =>
        events.filter(({ kv }) => kv.modRevision >= client.missedUntil);
      assert.deepEqual(last(seen), last(expected), `seed ${seed}, from ${client.missedUntil}`);
    }
  }
}

function eventsFor(client: WatchingClient, { keyspace }: StoreMachine): KeyEvent[] {
  const { revisions, next } = runSync(readHistory(keyspace.view(), 2));
  assert.equal(next, null);
  return revisions.flatMap(({ events }) => events).filter((event) => client.wants(event));
}

test('a watch sees every event of its keys once and in order, on whichever member it resumes', async () => {
  for (let seed = 1; seed <= (isDeep ? 400 : 15); seed++) await run(seed);
});

test('a slow watcher does not delay others, and receives all its events later', async () => {
  const member = new Member();
  const slow = new WatchingClient('a', 'b');
  const quick = new WatchingClient('a', 'b');
  slow.isSlow = true;
  for (const client of [slow, quick]) client.moveTo(member.hub);
  const log = Array.from({ length: 3000 }, (_, at) =>
    commandOf(commandKinds.put, putRequest.encode({ key: 'a', value: String(at) })),
  );
  for (let at = 0; at < 30; at++) {
    member.apply(log, 100);
    await turn();
  }
  assert.deepEqual([quick.seen.length, slow.seen.length, member.hub.behindCount], [3000, 0, 1]);
  slow.isSlow = false;
  while (slow.seen.length < 3000) await turn();
  assert.deepEqual(slow.seen, quick.seen);
  assert.equal(member.hub.behindCount, 0);
});

test('thousands of watches that fail over from another member share their history reads', async () => {
  const member = new Member();
  const keys = Array.from({ length: 5000 }, (_, at) => `key${at}`);
  const log = keys
    .slice(0, 100)
    .map((key) => commandOf(commandKinds.put, putRequest.encode({ key, value: 'x' })));
  member.apply(log, log.length);
  const { keyspace } = member.machine;
  const view = keyspace.view.bind(keyspace);
  let reads = 0;
  keyspace.view = () => {
    reads++;
    return view();
  };
  const clients = keys.map((key) => new WatchingClient(key, `${key}\0`));
  for (const client of clients) client.moveTo(member.hub);
  while (member.hub.behindCount > 0) await turn();
  assert.equal(clients.filter(({ seen }) => seen.length === 1).length, 100);
  assert.equal(reads, 1);
});

test('a watch with no missed events stops counting as lagging after a burst of writes or a snapshot install', async () => {
  const put = commandOf(commandKinds.put, putRequest.encode({ key: 'a' }));
  const many = Array.from({ length: 1500 }, () => put);
  for (const next of [2, 5000]) {
    const member = new Member();
    const revisions: number[] = [];
    const watch: Watch = {
      from: 'a',
      to: 'b',
      next,
      isWanted: () => true,
      isFull: () => false,
      compacted() {},
      deliver: (_, events) => void revisions.push(...events.map(({ kv }) => kv.modRevision)),
    };
    member.hub.add(watch);
    if (next > 2) member.apply(many, many.length);
    await turn();
    member.machine.install(member.machine);
    for (let turns = 0; turns < 5; turns++) await turn();
    assert.equal(member.hub.behindCount, 0);
    while (member.machine.keyspace.revision <= next) member.machine.apply(put);
    for (let turns = 0; turns < 20; turns++) await turn();
    assert.deepEqual(revisions, [next, next + 1]);
  }
});

test('restoring a member from a snapshot cancels the watches that have missed events', async () => {
  const [ahead, behind] = [new Member(), new Member()];
  const client = new WatchingClient('a', 'b');
  client.moveTo(behind.hub);
  const puts = Array.from({ length: 10 }, () =>
    commandOf(commandKinds.put, putRequest.encode({ key: 'a' })),
  );
  const compaction = commandOf(commandKinds.compact, compactionRequest.encode({ revision: 8 }));
  ahead.apply([...puts, compaction], 11);
  for (let turns = 0; turns < 5; turns++) await turn();
  behind.machine.install(ahead.machine);
  for (let turns = 0; turns < 5; turns++) await turn();
  assert.deepEqual([client.missedUntil, client.seen], [8, []]);
});

test('a watch that is cancelled on its first event is removed, even while it is catching up', async () => {
  const member = new Member();
  const puts = ['1', '2'].map((value) =>
    commandOf(commandKinds.put, putRequest.encode({ key: 'a', value })),
  );
  member.apply(puts, 2);
  let events = 0;
  const watch: Watch = {
    from: 'a',
    to: 'b',
    next: 2,
    isWanted: () => true,
    isFull: () => false,
    compacted() {},
    deliver() {
      events++;
      member.hub.delete(watch);
    },
  };
  member.hub.add(watch);
  for (let turns = 0; turns < 5; turns++) await turn();
  assert.deepEqual([events, member.hub.watchCount], [1, 0]);
});

test('a watch continues after a disk read error clears, and the error and recovery are each logged once', async () => {
  const machine: StoreMachine = new MachineInMemory((event) => notifyHub(hub, machine, event));
  const messages: string[] = [];
  const hub = createHub(machine, (level, message) => messages.push(`${level}: ${message}`));
  const puts = Array.from({ length: 10 }, () =>
    commandOf(commandKinds.put, putRequest.encode({ key: 'a' })),
  );
  for (const put of puts) machine.apply(put);
  const { keyspace } = machine;
  const readable = keyspace.view.bind(keyspace);
  let failures = 0;
  const watch = async (count: number): Promise<void> => {
    const until = failures + count;
    keyspace.view = () => {
      const changes = readable().changes;
      const read = () => Promise.reject(new Error('EIO'));
      if (failures === until) return readable();
      failures++;
      return { ...readable(), changes: { ...changes, read } };
    };
    const client = new WatchingClient('a', 'b');
    client.moveTo(hub);
    while (client.seen.length < 10) await turn();
    await turn();
  };
  await watch(1);
  assert.deepEqual(messages, []);
  await watch(5);
  assert.equal(failures, 6);
  assert.deepEqual(messages, [
    'error: watches are paused, because the disk cannot be read',
    'info: the disk can be read again, so watches continue',
  ]);
});

test('many megabytes of watch events are delivered in several steps, not all at once', async () => {
  const state: MemberState = new MemberState(new MemoryDisk(), {
    announce: (event) => notifyHub(hub, machine, event),
  });
  const { machine } = state;
  const hub = createHub(machine);
  await state.open(null);
  const apply = async (commands: readonly Uint8Array[]): Promise<void> => {
    await machine.prepare();
    for (const command of commands) machine.apply(command);
  };
  await apply([commandOf(commandKinds.put, putRequest.encode({ key: 'other' }))]);
  const client = new WatchingClient('a', 'b');
  client.moveTo(hub);
  const put = putRequest.encode({ key: 'a', value: 'v'.repeat(500_000) });
  await apply(Array.from({ length: 20 }, () => commandOf(commandKinds.put, put)));
  hub.advance();
  assert.ok(client.seen.length < 10, `${client.seen.length} events in one step`);
  while (client.seen.length < 20) await turn();
  await state.close();
});

test('a compaction does not cancel a watch that lags only because its member is slow', async () => {
  const { machine, hub } = new Member();
  const [idle, busy] = [new WatchingClient('config', 'config\0'), new WatchingClient('j', 'k')];
  const put = (key: string): void =>
    void machine.apply(commandOf(commandKinds.put, putRequest.encode({ key })));
  for (const client of [idle, busy]) client.moveTo(hub);
  for (let at = 0; at < 11_000; at++) put(`job ${at}`);
  const deletion = deleteRangeRequest.encode({ key: 'j', rangeEnd: 'k' });
  machine.apply(commandOf(commandKinds.delete, deletion));
  for (let count = 0; count < 20; count++) {
    put('other');
    const { revision } = machine.keyspace;
    machine.apply(commandOf(commandKinds.compact, compactionRequest.encode({ revision })));
    while (runSync(machine.keyspace.collect()));
  }
  assert.equal(hub.behindCount, 2);
  const late = new WatchingClient('j', 'k');
  late.moveTo(hub);
  put('config');
  while (hub.behindCount > 0) await turn();
  assert.deepEqual([idle.missedUntil, idle.seen.length], [0, 1]);
  assert.deepEqual([busy.missedUntil, busy.seen.length], [0, 22_000]);
  assert.deepEqual([late.missedUntil, late.seen.length], [machine.keyspace.compactRevision, 0]);
});

test('up-to-date watches look up previous values only if they requested them', async (t) => {
  const { machine, hub } = new Member();
  const put = (key: string): void =>
    void machine.apply(
      commandOf(commandKinds.put, putRequest.encode({ key, value: key.repeat(2000) })),
    );
  for (const key of ['a', 'b']) put(key);
  const seen: KeyEvent[] = [];
  const client = new WatchingClient('a', 'b');
  client.moveTo(hub);
  while (hub.behindCount > 0) await turn();
  Object.assign(client.watch as Watch, {
    wants: () => 'previous',
    deliver: (_: number, events: readonly KeyEvent[]) => seen.push(...events),
  });
  const views = machine.keyspace.versions.view();
  t.mock.method(machine.keyspace.versions, 'view', () => views);
  const lookups = [views.live, views.old, views.values].map(
    (map) => t.mock.method(map, 'get').mock,
  );
  for (const key of ['a', 'b']) put(key);
  hub.advance();
  assert.deepEqual(
    lookups.map((mock) => mock.callCount()),
    [0, 0, 1],
  );
  const value = 'a'.repeat(2000);
  assert.deepEqual(
    seen.map(({ kv, prevKv }) => [kv.value, prevKv?.value]),
    [[value, value]],
  );
});

test('a previous value that cannot be read synchronously neither crashes the process nor ends the watch', async (t) => {
  const { machine, hub } = new Member();
  const put = putRequest.encode({ key: 'a', value: 'v'.repeat(2000) });
  const client = new WatchingClient('a', 'b');
  client.moveTo(hub);
  Object.assign(client.watch as Watch, { wants: () => 'previous' });
  for (const command of [commandOf(commandKinds.put, put), commandOf(commandKinds.put, put)])
    machine.apply(command);
  const views = machine.keyspace.versions.view();
  const values = { ...views.values, get: () => Promise.reject(new Error('EIO')) };
  t.mock.method(machine.keyspace.versions, 'view', () => ({ ...views, values }), { times: 1 });
  hub.advance();
  assert.deepEqual([hub.behindCount, client.seen.length], [1, 1]);
  while (hub.behindCount > 0) await turn();
  assert.equal(client.seen[1]?.prevKv?.value.length, 2000);
});

test("delivering one key's events to thousands of watches is batched, and does not delay watches on other keys", async (t) => {
  const { machine, hub } = new Member();
  const watchers = Array.from({ length: 2000 }, () => new WatchingClient('s', 't'));
  const other = new WatchingClient('o', 'p');
  for (const client of [...watchers, other]) client.moveTo(hub);
  while (hub.behindCount > 0) await turn();
  const deliver = t.mock.method(watchers[0]?.watch as Watch, 'deliver').mock;
  // Mock the clock so that sending an event takes 10 µs.
  t.mock.method(realLoop, 'now', () => hub.sentEvents / 100);
  for (const key of [...'s'.repeat(20), 'o'])
    machine.apply(commandOf(commandKinds.put, putRequest.encode({ key })));
  hub.advance();
  assert.deepEqual([hub.sentEvents, other.seen.length], [1, 1]);
  while (hub.behindCount > 0) {
    const { sentEvents } = hub;
    await turn();
    assert.ok(hub.sentEvents - sentEvents <= 2000, `${hub.sentEvents - sentEvents} in one turn`);
  }
  assert.deepEqual(new Set(watchers.map(({ seen }) => seen.length)), new Set([20]));
  assert.equal(deliver.callCount(), 1);
});
