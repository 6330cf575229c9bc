/** A correct Raft is never accused, in whatever order it prints its messages. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TracedCluster } from '../../../../src/lab/show/runs/traced-cluster.ts';
import type { Body } from '../../../../src/maelstrom/message.ts';
import { integrationTest, isDeep } from '../../../support/tiers.ts';
import { withPreVote, withSnapshots } from '../../teach/course/extras.ts';
import { shortRaft } from '../../teach/course/short-raft.ts';
import { clearDialects, type Dialect } from './dialects.ts';
import { deliver, nodes, texts, VirtualRun } from './virtual-run.ts';

const seeds = Array.from({ length: isDeep ? 100 : 4 }, (_, at) => at + 1);

const programs: { readonly [name: string]: [ReturnType<typeof shortRaft>, Dialect?] } = {
  'the course’s solution': [shortRaft()],
  'a solution with pre-vote': [shortRaft(withPreVote)],
  'a solution with snapshots': [shortRaft(withSnapshots)],
  ...Object.fromEntries(
    Object.entries(clearDialects).map(([name, dialect]) => [name, [shortRaft(), dialect]]),
  ),
};

for (const [name, [program, dialect]] of Object.entries(programs)) {
  integrationTest(`late output causes no report, for ${name}`, async () => {
    const tested = new Set<string>();
    for (const seed of seeds) {
      const run = new VirtualRun(program, seed, dialect);
      run.maxOutputDelayMs = 1500;
      await (seed % 3 === 0 ? run.partitionAndRestart(false) : run.partitionRandomly());
      assert.equal(texts(run.traced.invariants?.violations), '', `seed ${seed}`);
      for (const rule of run.traced.invariants?.coverage.tested ?? []) tested.add(rule);
    }
    assert.ok(tested.has('state-machine-safety'));
  });
}

/** The leader's first entry, at index 1. */
const append = (leaderId: string, term: number, id: number, leaderCommit = 0): Body => ({
  type: 'AppendEntries',
  msg_id: id,
  term,
  leaderId,
  prevLogIndex: 0,
  prevLogTerm: 0,
  entries: [{ term, command: null }],
  leaderCommit,
});

const accept = (term: number, id: number): Body => ({
  type: 'AppendEntriesResult',
  in_reply_to: id,
  term,
  success: true,
  matchIndex: 1,
});

for (const isProvable of [false, true]) {
  const when = isProvable ? 'after' : 'before';
  test(`accepting an old leader’s entry that arrived ${when} a commit is ${isProvable ? 'a' : 'no'} violation`, () => {
    const traced = new TracedCluster(nodes);
    if (!isProvable) deliver(traced, 'n1', 'n3', append('n1', 1, 1));
    deliver(traced, 'n2', 'n3', append('n2', 2, 2, 1));
    deliver(traced, 'n3', 'n2', accept(2, 2));
    if (isProvable) deliver(traced, 'n1', 'n3', append('n1', 1, 1));
    deliver(traced, 'n3', 'n1', accept(1, 1));
    assert.equal(/state-machine-safety/.test(texts(traced.invariants?.violations)), isProvable);
  });
}

test('a late response without an ID is not taken for the answer to a request that arrived after a commit', async () => {
  const run = new VirtualRun(shortRaft(), 5, clearDialects['no message IDs']);
  run.maxOutputDelayMs = 1500;
  await run.partitionRandomly();
  assert.equal(texts(run.traced.invariants?.violations), '');
});
