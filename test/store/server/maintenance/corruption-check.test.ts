import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../../../src/lab/model/time/virtual-clock.ts';
import { realLoop } from '../../../../src/replica/event-loop.ts';
import { runSync } from '../../../../src/store/mvcc/steps.ts';
import { Roster } from '../../../../src/store/server/machine/roster.ts';
import {
  CorruptionCheck,
  type CorruptionCheckOptions,
  divergentMembers,
} from '../../../../src/store/server/maintenance/corruption-check.ts';
import type { Member } from '../../../../src/store/server/member/member.ts';
import { defaultThresholds } from '../../../../src/store/tuning/thresholds.ts';
import { deepTest } from '../../../support/tiers.ts';
import { keyspaceInMemory } from '../../mvcc/in-memory.ts';
import { Members, post } from '../members.ts';

const put = { lease: 0n, prevKv: false, ignoreValue: false, ignoreLease: false };

/** A frozen clock, so that hashing never pauses in real time while virtual time advances. */
const loop = { ...realLoop, now: () => 0 };

for (const setup of [
  { intervalMs: 1000, isFirst: false },
  { intervalMs: 0, isFirst: true },
]) {
  const when = setup.isFirst ? 'when members start' : 'after some time';
  test(`the corruption check detects a member with a divergent value ${when}`, () =>
    assertDetectsDivergence(setup));
}

async function assertDetectsDivergence(
  setup: Pick<CorruptionCheckOptions, 'intervalMs' | 'isFirst'>,
): Promise<void> {
  const clock = new VirtualClock();
  const names = ['a', 'b', 'c'];
  const corrupt: string[] = [];
  const all = new Map<string, CorruptionCheck>();
  for (const node of names) {
    const keyspace = keyspaceInMemory();
    for (let at = 0; at < 2000; at++) {
      const value = node === 'b' && at === 1234 ? 'rotten' : 'sound';
      runSync(keyspace.put({ ...put, key: `k${at}`, value }));
    }
    const status = () => ({ membership: { voters: names, learners: [] } });
    const member = {
      loop,
      node,
      replica: { leader: 'a', responseTimeoutMs: () => 140, status },
      machine: { keys: keyspace, roster: new Roster() },
      command: (_: number, name: Uint8Array) => corrupt.push(Buffer.from(name).toString()),
    } as unknown as Member;
    const sendToPeer = (to: string, bytes: Uint8Array): void => all.get(to)?.receive(node, bytes);
    all.set(node, new CorruptionCheck({ ...setup, member, clock, sendToPeer, log: () => {} }));
  }
  await clock.advance(1000);
  while (corrupt.length === 0) await new Promise((resolve) => setImmediate(resolve));
  assert.deepEqual([...new Set(corrupt)], ['b']);
}

test('a leader skips the corruption check if it is the only member, or is still computing its previous hash', async () => {
  for (const voters of [['a'], ['a', 'b', 'c']]) {
    const clock = new VirtualClock();
    let hashes = 0;
    const endless = { read: () => new Promise(() => void hashes++) };
    const view = () => ({
      revision: 1,
      compactRevision: 0,
      live: endless,
      thresholds: defaultThresholds,
    });
    const member = {
      loop,
      node: 'a',
      replica: {
        leader: 'a',
        responseTimeoutMs: () => 140,
        status: () => ({ membership: { voters, learners: [] } }),
      },
      machine: { keys: { revision: 1, view } },
    } as unknown as Member;
    new CorruptionCheck({
      member,
      clock,
      intervalMs: 1000,
      isFirst: false,
      sendToPeer() {},
      log() {},
    });
    await clock.advance(10_000);
    assert.equal(hashes, voters.length === 1 ? 0 : 1);
  }
});

test('a new corruption check does not start while a high-latency member may still send its hash for the previous one', async () => {
  const clock = new VirtualClock();
  const status = () => ({ membership: { voters: ['a', 'b'], learners: [] } });
  const member = {
    loop,
    node: 'a',
    replica: { leader: 'a', responseTimeoutMs: () => 2000, status },
    machine: { keys: keyspaceInMemory() },
  } as unknown as Member;
  const requestTimes: number[] = [];
  const sendToPeer = (): void => void requestTimes.push(clock.now());
  new CorruptionCheck({ member, clock, intervalMs: 100, isFirst: false, sendToPeer, log() {} });
  await clock.advance(3000);
  assert.deepEqual(requestTimes, [100, 2100]);
});

test('no member is marked corrupt unless a majority agrees on a hash', () => {
  const hashes = new Map([
    ['a', 1],
    ['b', 2],
  ]);
  assert.deepEqual(divergentMembers(hashes, ['a', 'b', 'c']), []);
  assert.deepEqual(divergentMembers(hashes.set('c', 2), ['a', 'b', 'c']), ['a']);
});

deepTest('continuous corruption checks under write load report no false positives', async () => {
  const members = await Members.start(3, ['--corrupt-check-time', '100ms']);
  for (let at = 0; at < 200; at++) {
    const key = Buffer.from(`k${at % 50}`).toString('base64');
    await post(members.ports[at % 3], 'kv/put', { key, value: 'eA==' });
  }
  for (const port of members.ports) {
    const { status, body } = await post(port, 'maintenance/alarm', {});
    assert.deepEqual([status, body['alarms']], [200, undefined]);
  }
});

test('the corruption check runs soon after startup and then once per interval, across leader changes', async () => {
  const clock = new VirtualClock();
  const hourMs = 3_600_000;
  const names = ['a', 'b'];
  const replica = {
    leader: 'a' as string | null,
    responseTimeoutMs: () => 140,
    status: () => ({ membership: { voters: names, learners: [] } }),
  };
  const requests: string[] = [];
  const all = new Map<string, CorruptionCheck>();
  for (const node of names) {
    const member = {
      node,
      replica,
      loop,
      machine: { keys: keyspaceInMemory() },
    } as unknown as Member;
    const sendToPeer = (to: string, bytes: Uint8Array): void => {
      if (node !== replica.leader) return;
      requests.push(`${node} at ${Math.floor(clock.now() / 60_000)}`);
      all.get(to)?.receive(node, bytes);
    };
    all.set(
      node,
      new CorruptionCheck({
        intervalMs: hourMs,
        isFirst: false,
        member,
        clock,
        sendToPeer,
        log: () => {},
      }),
    );
  }
  for (const leader of ['a', 'b', null, 'a']) {
    replica.leader = leader;
    await clock.advance((hourMs * 3) / 4);
  }
  assert.deepEqual(requests, ['a at 10', 'b at 70', 'a at 135']);
});

test('corrupt learners never cause a voter to be marked corrupt, in any order of responses', () => {
  const hashes = new Map([['learner', 2]]);
  assert.deepEqual(divergentMembers(hashes, ['voter']), []);
  assert.deepEqual(divergentMembers(hashes.set('voter', 1), ['voter']), ['learner']);
  hashes.set('its copy', 2);
  assert.deepEqual(divergentMembers(hashes, ['voter', 'b', 'c']), []);
  assert.deepEqual(divergentMembers(hashes.set('b', 1), ['voter', 'b', 'c']), [
    'learner',
    'its copy',
  ]);
});
