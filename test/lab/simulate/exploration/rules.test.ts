/** Tests that each invariant check of the model checker detects a state that violates it. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { NodeSummary } from '../../../../src/lab/simulate/exploration/automaton.ts';
import type { Disk } from '../../../../src/lab/simulate/exploration/disk.ts';
import {
  checkSentMessage,
  ViolationError,
} from '../../../../src/lab/simulate/exploration/durability-checks.ts';
import type { EntryKey } from '../../../../src/lab/simulate/exploration/entry-key.ts';
import {
  advanceHistory,
  type Change,
  emptyHistory,
  type History,
} from '../../../../src/lab/simulate/exploration/rules.ts';
import { asNodeId, type RaftView } from '../../../../src/raft/index.ts';
import { membershipOf, message, type VoteResponse } from './builders.ts';

const [a, b, c] = ['a', 'b', 'c'].map(asNodeId);
const firstMembership = membershipOf(['a', 'b', 'c']);

/** A node whose in-memory state is fully persisted. */
function node(
  id: string,
  terms: readonly number[],
  overrides: Partial<NodeSummary> = {},
): NodeSummary {
  const keys = terms.map((term): EntryKey => [term, 0]);
  const log = { base: 0, keys, codes: keys.map((key) => JSON.stringify(key)) };
  const term = overrides.term ?? Math.max(0, ...terms);
  return {
    id: asNodeId(id),
    role: 'follower',
    term,
    votedFor: null,
    commitIndex: 0,
    log,
    membership: firstMembership,
    disk: log,
    diskEnd: terms.length,
    diskTerm: term,
    diskVote: null,
    snapshotIndex: 0,
    writesInFlight: 0,
    isTransferring: false,
    isTakingSnapshot: false,
    number: 0,
    ...overrides,
  };
}

function change(nodes: readonly NodeSummary[], overrides: Partial<Change> = {}): Change {
  const [changed] = nodes;
  assert.ok(changed !== undefined);
  const defaults = { events: [], readRequest: null, hasCrashed: false };
  return {
    nodes,
    changed,
    before: changed,
    initialMembership: firstMembership,
    ...defaults,
    ...overrides,
  };
}

function assertViolation(rule: string, history: Partial<History>, broken: Change): void {
  assert.throws(
    () => advanceHistory({ ...emptyHistory, ...history }, broken),
    (error) => error instanceof ViolationError && error.rule === rule,
    rule,
  );
}

const committedEntry = { entry: [1, 0] as const, inTerm: 1 };

test('the model checker reports two leaders in one term as an election safety violation', () => {
  const leader = node('a', [1], { role: 'leader', diskVote: a ?? null });
  const history = { leaders: [{ term: 1, leader: asNodeId('b') }] };
  assertViolation('election safety', history, change([leader, node('b', [1])]));
});

test('the model checker rejects a leader without the votes of a majority', () => {
  const leader = node('a', [1], { role: 'leader', diskVote: a ?? null });
  const voter = node('b', [], { term: 1, diskVote: a ?? null });
  assertViolation(
    'a leader has the votes of a majority',
    {},
    change([leader, node('b', []), node('c', [])]),
  );
  assert.equal(
    advanceHistory(emptyHistory, change([leader, voter, node('c', [])])).leaders.length,
    1,
  );
});

test('the model checker rejects logs that have the same term at an index but differ before it', () => {
  assertViolation('log matching', {}, change([node('a', [1, 2, 3]), node('b', [1, 1, 3])]));
});

test('the model checker rejects a committed entry that is not on the disks of a majority', () => {
  const leader = node('a', [1], { commitIndex: 1 });
  assertViolation('committed entries are durable on a quorum', {}, change([leader, node('b', [])]));
  const { committed } = advanceHistory(emptyHistory, change([leader, node('b', [1])]));
  assert.deepEqual(committed, [committedEntry]);
});

test('the model checker rejects two different committed entries at one index', () => {
  const other = node('a', [2], { commitIndex: 1 });
  assertViolation('state-machine safety', { committed: [committedEntry] }, change([other]));
});

test('a leader of a later term that lacks a committed entry breaks leader completeness', () => {
  const leader = node('a', [2], { role: 'leader', term: 2 });
  const history = {
    committed: [committedEntry],
    leaders: [{ term: 2, leader: asNodeId('a') }],
  };
  assertViolation('leader completeness', history, change([leader]));
});

test('the model checker rejects an active membership that is not the last one in the log', () => {
  const wrongMembership = node('a', [1], { membership: membershipOf(['a']) });
  assertViolation('the membership in effect is the last in the log', {}, change([wrongMembership]));
});

test('the model checker rejects a read index that is stale or not committed', () => {
  const reads = [{ request: 101, node: asNodeId('a'), floor: 1 }];
  const history = { committed: [committedEntry], reads };
  const answered = (index: number): Change =>
    change([node('a', [1])], { events: [{ kind: 'readReady', request: 101, index }] });
  assertViolation('reads are linearizable', history, answered(0));
  assertViolation('reads are linearizable', history, answered(2));
  assert.deepEqual(advanceHistory({ ...emptyHistory, ...history }, answered(1)).reads, []);
});

test('the model checker reports the commit of a proposal that was definitely rejected', () => {
  const leader = node('a', [1], { commitIndex: 1 });
  const key: EntryKey = [1, 7];
  const log = { base: 0, keys: [key], codes: [JSON.stringify(key)] };
  const nodes = [
    { ...leader, log, disk: log },
    { ...node('b', [1]), log, disk: log },
  ];
  assertViolation('a rejected proposal is never committed', { refused: [7] }, change(nodes));
});

test('the model checker rejects a vote that is not persisted, and a second vote in one term', () => {
  const granted = message<VoteResponse>({
    kind: 'voteResponse',
    from: 'a',
    to: 'b',
    term: 2,
    granted: true,
    lastLogIndex: 0,
    lastLogTerm: 0,
  });
  const disk = (currentTerm: number, votedFor: string | null): Disk =>
    ({ hardState: { currentTerm, votedFor }, snapshot: null, entries: [] }) as unknown as Disk;
  const view = { currentTerm: 2 } as RaftView;
  assert.throws(() => checkSentMessage(granted, view, disk(1, null), null), /is durable before/);
  assert.throws(() => checkSentMessage(granted, view, disk(2, 'c'), null), /is durable before/);
  const earlier = { term: 2, candidate: String(c) };
  assert.throws(() => checkSentMessage(granted, view, disk(2, 'b'), earlier), /one vote per term/);
  assert.deepEqual(checkSentMessage(granted, view, disk(2, 'b'), null), { term: 2, candidate: b });
});
