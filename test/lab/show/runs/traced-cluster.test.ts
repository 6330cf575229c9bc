import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TracedCluster } from '../../../../src/lab/show/runs/traced-cluster.ts';
import type { Body } from '../../../../src/maelstrom/message.ts';
import { termAt } from '../../../../src/observe/pages/shown-log.ts';
import { integrationTest, isDeep } from '../../../support/tiers.ts';
import { snapshotVariants, withPreVote, withSnapshots } from '../../teach/course/extras.ts';
import { shortRaft } from '../../teach/course/short-raft.ts';
import { variants } from '../../teach/course/variants.ts';
import { tutorial } from './dialects.ts';
import { bugs, deliver, nodes, texts, VirtualRun } from './virtual-run.ts';

const heartbeat = (leaderId: string, term: number): Body => ({
  type: 'AppendEntries',
  term,
  leaderId,
  prevLogIndex: 0,
  prevLogTerm: 0,
  entries: [],
  leaderCommit: 0,
});

test('terms and logs inferred from messages match the persisted ones through failover and log repair', async () => {
  const run = new VirtualRun(shortRaft(), 1);
  const assertMatchesDisks = (): void => {
    for (const [position, state] of run.latestStates.entries()) {
      const { currentTerm, log } = run.disks.get(nodes[position] ?? '') as {
        currentTerm: number;
        log: { term: number }[];
      };
      assert.ok(state);
      assert.equal(state.term, currentTerm);
      assert.deepEqual(
        Array.from({ length: state.lastIndex }, (_, at) => termAt(state.log, at + 1)),
        log.map(({ term }) => term),
      );
    }
  };
  // Stop 190 ms after the last writes were sent, by which time they have been replicated.
  await run.advance(2190);
  run.minority = nodes.filter((_, position) => run.latestStates[position]?.role === 'leader');
  await run.advance(2000);
  assert.equal(run.latestStates.filter((state) => state?.role === 'leader').length, 2);
  assertMatchesDisks();

  const [deposed] = run.minority;
  run.minority = [];
  await run.advance(2000);
  assertMatchesDisks();
  assert.match(
    texts(run.traced.history.story),
    new RegExp(`uncommitted entries of ${deposed} were replaced`),
  );
  const { coverage: _, ...invariants } = run.traced.invariants ?? {};
  assert.deepEqual(invariants, { violations: [], warnings: [], format: 'course' });
});

test('the role and log of a restarted node are unknown until it sends a message', async () => {
  const run = new VirtualRun(shortRaft(), 1);
  await run.advance(1500);
  run.kill('n1');
  await run.advance(0);
  const [state] = run.latestStates;
  assert.deepEqual([state?.role, state?.isLogUnknown], ['unknown', true]);
});

test('a Raft implementation that loses its state on restart causes a warning, but no invariant violation', async () => {
  const run = new VirtualRun(shortRaft(), 1);
  await run.advance(1500);
  for (const node of nodes) run.kill(node);
  run.disks.clear();
  await run.advance(1500);
  assert.deepEqual(run.traced.invariants?.violations, []);
  assert.match(
    String(run.traced.invariants?.warnings),
    /without persistent state.*not checked after/,
  );
});

for (const [name, dialect] of Object.entries({ course: undefined, tutorial: tutorial() })) {
  test(`a follower that restarts without its log causes a warning, in the ${name}’s format`, async () => {
    const run = new VirtualRun(shortRaft(), 1, dialect);
    await run.advance(1500);
    const follower = nodes[run.latestStates.findIndex((state) => state?.role === 'follower')] ?? '';
    run.kill(follower);
    run.disks.delete(follower);
    await run.advance(300);
    assert.match(
      String(run.traced.invariants?.warnings),
      RegExp(`^${follower} restarted, apparently without`),
    );
  });

  test(`a durable Raft that restarts before its first entry gets no warning, in the ${name}’s format`, async () => {
    const run = new VirtualRun(shortRaft(), 1, dialect);
    for (let at = 0; at < 25; at++) {
      await run.advance(100);
      run.kill(nodes[at % nodes.length] ?? '');
    }
    await run.advance(2000);
    assert.deepEqual(run.traced.invariants?.warnings, []);
  });
}

test('a violation after a restart is reported once any node has shown that it keeps its log', async () => {
  const run = new VirtualRun(shortRaft(), 1);
  await run.advance(100);
  for (const node of nodes) run.kill(node);
  await run.advance(1500);
  run.kill('n1');
  await run.advance(1500);
  deliver(run.traced, 'n2', 'n3', heartbeat('n2', 99), 4000);
  assert.match(texts(run.traced.invariants?.violations), /election-safety/);
});

test('two leaders in one term are reported once, with the messages of both', () => {
  const traced = new TracedCluster(nodes);
  for (const [timeMs, leader] of ['n1', 'n2', 'n2'].entries()) {
    deliver(traced, leader, 'n3', heartbeat(leader, 1), timeMs);
  }
  const reports = traced.invariants?.violations.filter(({ text }) =>
    text.includes('both n1 and n2'),
  );
  assert.equal(reports?.length, 1);
  assert.match(String(reports[0]?.evidence), /n1 → n3 .*n2 → n3 /);
});

test('in the course’s format, a malformed AppendEntries ends the checks with a warning, and other messages are ignored', () => {
  const traced = new TracedCluster(nodes);
  deliver(traced, 'n1', 'n2', { ...heartbeat('n1', 1), entries: [{ term: 1, command: null }] });
  deliver(traced, 'n1', 'n2', { type: 'forward', request: {} });
  assert.deepEqual(traced.invariants?.warnings, []);
  deliver(traced, 'n1', 'n2', { ...heartbeat('n1', 1), entries: null });
  assert.match(String(traced.invariants?.warnings), /n1 sent an invalid message .*entries/);
});

test("the trace analysis detects a node that forwards a request with the client's ID as its src", () => {
  const traced = new TracedCluster(nodes);
  traced.record({
    timeMs: 0,
    kind: 'invoke',
    operation: 1,
    client: 'c1',
    node: 'n1',
    f: 'read',
    key: 0,
    value: null,
  });
  deliver(traced, 'c1', 'n1', { type: 'read', key: 0 });
  assert.equal(traced.forwardsAsClient, false);
  deliver(traced, 'c1', 'n2', { type: 'read', key: 0 });
  assert.equal(traced.forwardsAsClient, true);
});

for (const [rule, bug] of Object.entries(bugs)) {
  integrationTest(
    `a violation of ${rule} is reported from the messages of a broken Raft`,
    async () => {
      for (let seed = 1; seed <= 30; seed++) {
        const run = new VirtualRun(shortRaft([bug]), seed);
        // A node may throw after it has lost committed entries.
        await run.partitionRandomly().catch((error) => assert.match(String(error), /keep-running/));
        if (texts(run.traced.invariants?.violations).includes(rule)) return;
      }
      assert.fail('no seed caused the violation');
    },
  );
}

const correctDesigns = [
  ...Object.entries({ ...variants, 'pre-vote': withPreVote }),
  ...Object.entries(snapshotVariants).map(
    ([name, it]) => [name, [...withSnapshots, ...it]] as const,
  ),
];

for (const [position, [name, replacements]] of correctDesigns.entries()) {
  integrationTest(
    `partitions and restarts cause no invariant report for a correct Raft: ${name}`,
    async () => {
      for (let round = 0; round < (isDeep ? 6 : 2); round++) {
        const losesState = round % 2 === 1;
        const run = new VirtualRun(shortRaft(replacements), 100 * position + round);
        await run.partitionAndRestart(losesState);
        assert.deepEqual(run.traced.invariants?.violations, [], `round ${round}`);
        if (!losesState) assert.deepEqual(run.traced.invariants?.warnings, []);
      }
    },
  );
}

test('a rule counts as tested only once the messages could have violated it', async () => {
  const run = new VirtualRun(shortRaft(), 1);
  const reasons = () => run.traced.invariants?.coverage.untested.map(({ reason }) => reason);
  await run.advance(1500);
  assert.deepEqual(reasons(), [
    'no change of leader',
    'no change of leader',
    'no restart',
    'no snapshot was sent',
  ]);
  run.kill(nodes[run.latestStates.findIndex((state) => state?.role === 'follower')] ?? '');
  run.minority = nodes.filter((_, position) => run.latestStates[position]?.role === 'leader');
  await run.advance(2000);
  assert.deepEqual(reasons(), ['no snapshot was sent']);
  assert.match(String(run.traced.electionsNote), /held \d+ elections, of which 2 had a winner/);
});

test('a run without a leader tests no rule on logs, and says that no election had a winner', () => {
  const traced = new TracedCluster(nodes);
  for (const term of [1, 2]) {
    const body = { type: 'RequestVote', term, candidateId: 'n1', lastLogIndex: 0, lastLogTerm: 0 };
    deliver(traced, 'n1', 'n2', body);
  }
  assert.deepEqual(traced.invariants?.coverage.tested, []);
  assert.equal(traced.electionsNote, 'No leader was elected, in 2 elections.');
});
