/** Buggy Raft programs that the grader's cluster test must reject, and a helper that collects their failures. */

import { generatePlan } from '../../../../src/lab/teach/course/cluster/plan.ts';
import { runPlan } from '../../../../src/lab/teach/course/cluster/run.ts';
import type { Failure } from '../../../../src/lab/teach/course/stage.ts';
import { isDeep } from '../../../support/tiers.ts';
import { withSnapshots } from './extras.ts';
import { mistakes } from './mistakes/index.ts';
import { type Replacement, shortRaft } from './short-raft.ts';

type SeededMistake = readonly [rule: string, mistake: Replacement];

export const clusterMistakes: readonly SeededMistake[] = [
  ['no-second-vote', ['this.wire.save({ votedFor: this.votedFor });', '']],
  ['term-never-falls', ['currentTerm: this.currentTerm, votedFor', 'votedFor']],
  ['election-safety', ['count > (this.wire.peers.length + 1) / 2', 'count >= 2']],
  ['log-matching', ['this.log.push(entry);', 'this.log.push({ ...entry, command: null });']],
  ['committed-on-a-majority', ['set(peer, result.matchIndex)', 'set(peer, this.log.length)']],
  ['leader-completeness', [' || !(isLater || isAsLong)', '']],
  ['answer-fits-request', ['client?.term === term', 'client']],
  ['linearizability', ['store.set(key, command.to);', '']],
  ['progress', ['return this.onForwardedAnswer(message);', 'return;']],
  ['followers-catch-up', ['nextIndex > matchIndex + 1', 'nextIndex > this.commitIndex + 1']],
  ['no-message-storm', ['if (result.success &&', 'this.broadcast(); if (result.success &&']],
  ['keep-running', ['this.log.length = index - 1;', 'this.log.length = index - 2;']],
];

const withSnapshotData = (pairs: string): Replacement => [
  'data: [...this.store] }',
  `data: ${pairs} }`,
];

/** Seeded snapshot bugs, as source patches that are applied on top of `withSnapshots`. */
export const snapshotMistakes: { readonly [name: string]: SeededMistake } = {
  'the vote check ignores compacted entries': [
    'leader-completeness',
    ['lastLogIndex >= this.log.length', 'lastLogIndex >= this.log.entries.length'],
  ],
  'lastIncludedTerm is the current term': [
    'take-snapshot',
    ['lastIncludedTerm: term,', 'lastIncludedTerm: this.currentTerm,'],
  ],
  'a second compaction truncates by absolute index': [
    'log-matching',
    ['}, this.log.slice(index));', '}, this.log.entries.slice(index));'],
  ],
  'the keys 1 and "1" merge': [
    'linearizability',
    withSnapshotData(`[...this.store].map(([key, value]) => [key.replaceAll('"', ''), value])`),
  ],
  'a snapshot omits null values': [
    'linearizability',
    withSnapshotData('[...this.store].filter(([, value]) => value !== null)'),
  ],
  'a restart loses the key-value map': [
    'linearizability',
    ['this.restore(); // restarted', 'this.restore(); this.store.clear();'],
  ],
  'a follower sends its snapshot': [
    'election-safety',
    ['compact() {', 'compact() { for (const peer of this.wire.peers) this.sendSnapshot(peer);'],
  ],
};

/**
 * Collects the buggy programs' failures in 3-node and 5-node clusters. The runs are not minimized, so that their traces
 * are as long as possible.
 */
export async function clusterFailures(): Promise<Failure[]> {
  const programs = [
    ...clusterMistakes.map(([, mistake]) => [mistake]),
    ...Object.values(snapshotMistakes).map(([, mistake]) => [...withSnapshots, mistake]),
    ...(isDeep ? mistakes.map(({ replacements }) => replacements) : []),
  ];
  const failures: Failure[] = [];
  for (const replacements of programs) {
    const program = shortRaft(replacements);
    const compacts = withSnapshots.every((it) => replacements.includes(it));
    for (const seed of [3, 4, 5]) {
      const { failure } = await runPlan(program, generatePlan(seed, compacts));
      if (failure !== null) failures.push({ ...failure, situation: `Seed ${seed}.` });
    }
  }
  return failures;
}
