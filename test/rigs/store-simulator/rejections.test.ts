/** An exemption covers only the calls that its cause can affect. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type FailedCall, RejectionRules } from './rejections.ts';

/** The exemption of a call that fails at the follower n2, or the rule that it breaks. */
function verdictOf(
  check: 'checkUnavailable' | 'checkOverloaded',
  call: Pick<FailedCall, 'isRead'>,
  {
    omitting = '',
    lowOnSpace = '',
    lagging = '',
    waitedMs = 10,
    stalled = '',
    mode = 'replicate',
    faulty = '',
    durableIndex = 9,
    otherWriteBytes = 0,
  },
): string {
  let verdict = '';
  const machines = ['n1', 'n2', 'n3'].map((name) => ({
    name,
    process: {
      name,
      isFaulty: () => false,
      thresholds: { logBytes: 500 },
      member: {
        node: name,
        outage: name === stalled ? 'stalled' : null,
        replica: {
          machineLoad: { delayMs: name === lagging ? 1000 : 999 },
          status: () => ({
            lastIndex: 9,
            durableIndex,
            peers: ['n2', 'n3'].map((peer) => ({ peer, mode })),
          }),
        },
      },
      reachedMs: new Map(name === omitting ? [['a result is omitted', 5]] : []),
    },
  }));
  const world = {
    clock: { now: () => waitedMs, every: (_: number, poll: () => void) => poll() },
    recordExemption: (name: string) => (verdict = name),
    fail: (rule: string) => (verdict = rule),
  };
  const cluster = {
    machines,
    leader: machines[0],
    activeFaults: { has: (name: string) => name === faulty },
    elections: { wasLeaderless: () => false },
    isMinority: () => true,
  };
  const space = { isLowOnSpace: ({ name }: { name: string }) => name === lowOnSpace };
  const pool = { heldBytes: 0, limitBytes: 1e9 };
  const pools = { calls: pool, requests: pool, answers: pool };
  const connection = { isOpen: true, process: machines[1]?.process, pools };
  const rest = { method: 'KV/Txn', requestBytes: 1, startMs: 0, timeoutMs: 1e5, error: {} };
  const rules = new RejectionRules(
    world as never,
    cluster as never,
    space as never,
    () => otherWriteBytes,
  );
  rules[check]({ connection, ...rest, ...call } as never);
  return verdict;
}

test('an omitted result excuses only a write, and only if its member or the leader has omitted one', () => {
  const rule = 'UNAVAILABLE is returned only for a cause';
  for (const omitting of ['n1', 'n2']) {
    assert.equal(verdictOf('checkUnavailable', { isRead: false }, { omitting }), 'omittedResult');
    assert.equal(verdictOf('checkUnavailable', { isRead: true }, { omitting }), rule);
  }
  assert.equal(verdictOf('checkUnavailable', { isRead: false }, { omitting: 'n3' }), rule);
});

test('a leader that is low on space excuses no read-only transaction', () => {
  const leader = { lowOnSpace: 'n1' };
  assert.equal(verdictOf('checkOverloaded', { isRead: false }, leader), 'fullDiskOnPath');
  assert.match(verdictOf('checkOverloaded', { isRead: true }, leader), /only under overload/);
});

test('an apply backlog excuses only a call that waits for it, and only after half of its timeout', () => {
  const verdict = (isRead: boolean, lagging: string, waitedMs: number): string =>
    verdictOf('checkUnavailable', { isRead }, { lagging, waitedMs });
  assert.equal(verdict(false, 'n1', 3500), 'slowApply');
  assert.equal(verdict(true, 'n2', 3500), 'slowApply');
  assert.match(verdict(false, 'n1', 3400), /only for a cause/);
  assert.match(verdict(true, 'n1', 7000), /only for a cause/);
  assert.match(verdict(false, 'n3', 7000), /only for a cause/);
});

test('a member that is out of service without a fault is excused only while it receives a snapshot', () => {
  const verdict = (stalled: string, mode: string): string =>
    verdictOf('checkUnavailable', { isRead: true }, { stalled, mode });
  assert.equal(verdict('n2', 'snapshot'), 'slowApply');
  assert.match(verdict('n2', 'replicate'), /only for a cause/);
  assert.match(verdict('n3', 'snapshot'), /only for a cause/);
  assert.match(verdict('', 'snapshot'), /only for a cause/);
});

test('a fault of the leader excuses a rejected write only while its log is not durable', () => {
  const verdict = (isRead: boolean, faulty: string, durableIndex: number): string =>
    verdictOf('checkOverloaded', { isRead }, { faulty, durableIndex });
  assert.equal(verdict(false, 'n1', 8), 'faultOnPath');
  assert.match(verdict(false, 'n1', 9), /only under overload/);
  assert.match(verdict(false, 'n3', 8), /only under overload/);
  assert.match(verdict(true, 'n1', 8), /only under overload/);
});

test("open writes excuse only the prompt rejection of a write, and only if they reach the leader's log limit", () => {
  for (const check of ['checkUnavailable', 'checkOverloaded'] as const) {
    assert.equal(verdictOf(check, { isRead: false }, { otherWriteBytes: 1000 }), 'memoryLimit');
    assert.match(verdictOf(check, { isRead: false }, { otherWriteBytes: 999 }), /only/);
    assert.match(verdictOf(check, { isRead: true }, { otherWriteBytes: 1000 }), /only/);
    const late = { otherWriteBytes: 1000, waitedMs: 3500 };
    assert.match(verdictOf(check, { isRead: false }, late), /only/);
  }
});
