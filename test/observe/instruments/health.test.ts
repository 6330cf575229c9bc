/** Tests the health checks with mocked node states that are hard to produce in a real cluster. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nodeHealth } from '../../../src/observe/instruments/health.ts';
import type { HealthCheck } from '../../../src/observe/metrics/health.ts';
import type { RaftStatus } from '../../../src/raft/index.ts';

const follower = {
  id: 'n1',
  role: 'follower',
  leader: 'n0',
  haltReason: null,
  membership: { voters: ['n0', 'n1'], outgoing: ['n2'], learners: ['n7'] },
  commitIndex: 10,
  appliedIndex: 10,
  leaderCommit: 10,
} as unknown as RaftStatus;

type State = { readonly [K in keyof RaftStatus]?: unknown };

/** The failing checks and their reasons, for an otherwise healthy follower in this state. */
function failures(
  probe: 'livez' | 'readyz',
  state: State | null,
  hasCaughtUp = true,
  isStalled = false,
): { [name: string]: string } {
  const status = state === null ? undefined : ({ ...follower, ...state } as RaftStatus);
  const checks: readonly HealthCheck[] = nodeHealth(
    () => status,
    () => hasCaughtUp,
    () => isStalled,
  )[probe];
  return Object.fromEntries(
    checks.flatMap(({ name, check }) => {
      const result = check();
      return result.ok ? [] : [[name, result.reason]];
    }),
  );
}

test('a node is ready if it knows a leader and has applied all committed entries', () => {
  assert.deepEqual(failures('readyz', {}), {});
  assert.deepEqual(failures('livez', {}), {});
});

test('a node without a leader is alive but not ready', () => {
  const state = { leader: null, role: 'preCandidate' };
  assert.deepEqual(failures('readyz', state), { leader: 'no leader is known' });
  assert.deepEqual(failures('livez', state), {});
});

test('a follower that cannot follow its leader is alive but not ready', () => {
  assert.deepEqual(failures('readyz', {}, true, true), {
    leader: 'the node cannot reach the leader, or receives no entries from it',
  });
  assert.deepEqual(failures('livez', {}, true, true), {});
});

test("a node counts as caught up if it lags only slightly behind the leader's commit index", () => {
  const lag = (state: State): string | undefined => failures('readyz', state)['caught-up'];
  assert.equal(lag({ leaderCommit: 1010 }), undefined);
  assert.equal(lag({ leaderCommit: 1011 }), '1001 committed entries are not applied yet');
  assert.equal(lag({ commitIndex: 5000 }), '4990 committed entries are not applied yet');
  assert.equal(lag({ leaderCommit: 0 }), 'the commit index has not been received from n0 yet');
  assert.equal(lag({ leaderCommit: 0, role: 'leader', leader: 'n1' }), undefined);
});

test('a halted node fails liveness and readiness checks with a one-line reason', () => {
  const running = 'the node has stopped: Error: fsync';
  const state = { haltReason: 'Error: fsync\n    at FileStore' };
  assert.deepEqual(failures('livez', state), { running });
  assert.equal(failures('readyz', state)['running'], running);
});

test('a node outside the membership is not ready', () => {
  const membership = { voters: ['n0', 'n2'], outgoing: [], learners: [] };
  const member = 'n1 is not a member of the cluster (voters: n0, n2)';
  assert.deepEqual(failures('readyz', { membership }), { member });
  assert.deepEqual(failures('readyz', { id: 'n2' }), {}, 'an outgoing voter is still a member');
});

test('a node that is loading its store is alive but not ready', () => {
  assert.deepEqual(failures('livez', null), {});
  assert.equal(failures('readyz', null)['leader'], 'the node has not started yet');
});

test('a new leader that has not replayed its log is not ready', () => {
  const state = { role: 'leader', leader: 'n1', commitIndex: 0, appliedIndex: 0, leaderCommit: 0 };
  assert.deepEqual(failures('readyz', state, false), {
    'caught-up': 'the node has not yet applied all entries that were committed before it started',
  });
});
