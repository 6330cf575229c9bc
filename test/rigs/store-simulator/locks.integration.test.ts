/** Each check for response headers, locks and elections must detect an injected bug. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LeaseTimes } from '../../../src/store/server/leases/lease-times.ts';
import { Locks } from '../../../src/store/server/locks/locks.ts';
import { type Watch, WatchHub } from '../../../src/store/server/watches/watch-hub.ts';
import { firstViolation, repeat } from './directed-plans.ts';
import type { StepKind } from './plan.ts';

/** Simulates three members with only these kinds of steps, and returns the first violation. */
const firstViolationWith = (...kinds: readonly StepKind[]): Promise<string> =>
  firstViolation({ steps: repeat(40, ...kinds) });

const lockViolationPattern = (method: string): RegExp =>
  RegExp(`^locks and elections .* v3\\w+pb.\\w+/${method} `);

for (const [write, kind, method] of [
  ['delete', 'lock', 'Unlock'],
  ['proclaim', 'lead', '(Proclaim|Campaign)'],
  ['resign', 'lead', 'Resign'],
] as const) {
  test(`the store simulator detects a stale revision returned by Locks.${write}`, async (t) => {
    const real = Locks.prototype[write] as (...all: unknown[]) => Promise<number>;
    t.mock.method(Locks.prototype, write, async function (this: Locks, ...all: unknown[]) {
      return (await real.apply(this, all)) - 1;
    });
    assert.match(await firstViolationWith(kind), lockViolationPattern(method));
  });
}

test('the store simulator detects a Resign that reaches its deadline although there is a leader', async (t) => {
  t.mock.method(Locks.prototype, 'resign', () => new Promise(() => {}));
  assert.match(await firstViolationWith('lead'), /\/Resign .* context deadline exceeded/);
});

test('the store simulator detects an election leader that is returned with a wrong revision', async (t) => {
  const { first } = Locks.prototype;
  t.mock.method(Locks.prototype, 'first', async function (this: Locks, name: string) {
    const { kv, revision } = await first.call(this, name);
    return { kv, revision: kv ? kv.modRevision - 1 : revision };
  });
  assert.match(
    await firstViolationWith('lead', 'askLeader'),
    /^(locks|each response header).*Election\/Leader /,
  );
  assert.match(await firstViolationWith('lead', 'observe'), /^locks and elections.* Observe /);
});

test('the store simulator detects a lock that two clients hold', async (t) => {
  const { acquire } = Locks.prototype;
  const acquireWithoutWaiting: typeof acquire = async function (
    this: Locks,
    name,
    lease,
    value,
    signal,
  ) {
    const owner = (await this.first(name)).kv;
    if (owner === undefined || lease === 0n) return acquire.call(this, name, lease, value, signal);
    const revision = owner.modRevision;
    return {
      key: owner.key,
      lease,
      revision,
      enteredAt: revision,
      wonAt: (await this.first(name)).revision,
    };
  };
  t.mock.method(Locks.prototype, 'acquire', acquireWithoutWaiting);
  assert.match(await firstViolationWith('lock'), lockViolationPattern('Lock'));
});

test('the store simulator detects a lock that is granted after its key was deleted', async (t) => {
  const { acquire } = Locks.prototype;
  const acquireIgnoringExpiry: typeof acquire = async function (
    this: Locks,
    name,
    lease,
    value,
    signal,
  ) {
    try {
      return await acquire.call(this, name, lease, value, signal);
    } catch (error) {
      if (!/session is expired/.test(`${error}`)) throw error;
      // Nobody else holds the lock, so only the missing key makes the answer wrong.
      const { kv, revision } = await this.first(name);
      if (kv !== undefined) throw error;
      const key = `${name}/${BigInt.asUintN(64, lease).toString(16)}`;
      return { key, lease, revision, enteredAt: revision, wonAt: revision };
    }
  };
  t.mock.method(Locks.prototype, 'acquire', acquireIgnoringExpiry);
  assert.match(
    await firstViolationWith('grant', 'lock', 'lock', 'delete'),
    lockViolationPattern('Lock'),
  );
});

test('the store simulator detects a lock waiter that is never woken', async (t) => {
  const { add } = WatchHub.prototype;
  t.mock.method(WatchHub.prototype, 'add', function (this: WatchHub, watch: Watch) {
    if (!watch.from.includes('/lock/')) add.call(this, watch);
  });
  assert.match(
    await firstViolationWith('lock'),
    /^the cluster recovers after the faults: no response to .*Lock\/Lock/,
  );
});

test('the store simulator detects a lease TTL response with a stale revision', async (t) => {
  const { ask } = LeaseTimes.prototype;
  const withStaleRevision: typeof ask = function (this: LeaseTimes, isRenewal, id, answer, fail) {
    ask.call(this, isRenewal, id, (time) => answer({ ...time, revision: time.revision - 1 }), fail);
  };
  t.mock.method(LeaseTimes.prototype, 'ask', withStaleRevision);
  assert.match(
    await firstViolationWith('inspect'),
    /^(leases match|each response header has the correct revision).* Lease\//,
  );
});
