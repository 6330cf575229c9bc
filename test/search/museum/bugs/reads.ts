/** Bugs in linearizable reads. */

import type { SeededBug } from '../seeded-bug.ts';

export const reads: readonly SeededBug[] = [
  {
    number: 2,
    title: 'a leader serves a read before it has committed an entry of its term',
    note: 'A new leader does not know yet what its predecessor has committed. (Dissertation 6.4)',
    seen: 'https://github.com/etcd-io/etcd/issues/7331',
    file: 'raft/reads.ts',
    find: 'index: hasCommittedInTerm(state, leader) ? state.commitIndex : null,',
    replace: 'index: state.commitIndex,',
    caughtBy: { rules: 'reads/no-read-before-current-term-commit', simulation: '20' },
  },
  {
    number: 3,
    title: 'a read is confirmed by a heartbeat round that began before it',
    note: 'The voters that acknowledged that round may have elected another leader before the read arrived.',
    file: 'raft/reads.ts',
    find: 'round: leader.round + 1,',
    replace: 'round: leader.round,',
    caughtBy: { rules: 'reads/read-needs-round-started-after-arrival', specification: '30' },
  },
  {
    number: 4,
    title: 'a lease read is served during a leadership transfer',
    note: 'The target campaigns without waiting for the lease to end. (Dissertation 6.4.1)',
    file: 'raft/reads.ts',
    find: 'const isLeaseAllowed = leaseReads && !leader.isLeaseVoid && leader.transfer === null;',
    replace: 'const isLeaseAllowed = leaseReads;',
    caughtBy: { rules: 'reads/timeout-now-invalidates-the-lease' },
  },
  {
    number: 5,
    title: 'a lease read checks only that the node is leader',
    note: 'The node may have been replaced as leader without knowing it.',
    seen: 'https://aphyr.com/posts/316-call-me-maybe-etcd-and-consul',
    file: 'raft/reads.ts',
    find: "if (consistency === 'linearizableByLease' && hasLease(state, leader)) {",
    replace: "if (consistency === 'linearizableByLease' && state.settings.leaseReads) {",
    caughtBy: { rules: 'reads/lease-needs-a-quorum' },
  },
  {
    number: 6,
    title: 'the read quorum is one less than a majority',
    note: 'The leader counts itself a second time.',
    file: 'raft/reads.ts',
    find: `  return quorumValue(membershipInEffect(state), (voter) =>
    voter === state.id || voter === requester
      ? leader.round + 1
      : (progressOf(leader, voter)?.ackedRound ?? 0),
  );`,
    replace: `  const { voters } = membershipInEffect(state);
  const next = leader.round + 1;
  const rounds = voters
    .map((voter) => leader.progress.find(({ peer }) => peer === voter)?.ackedRound ?? next)
    .sort((a, b) => b - a);
  return rounds[Math.floor(voters.length / 2) - 1] ?? next;`,
    caughtBy: { rules: 'reads/read-needs-responses-from-a-quorum', specification: '30' },
  },
  {
    number: 120,
    title: 'a node that asks for a read index is counted as one more voter',
    note: 'It may be a learner, or a voter of only the old or the new membership.',
    file: 'raft/reads.ts',
    find: `  return quorumValue(membershipInEffect(state), (voter) =>
    voter === state.id || voter === requester
      ? leader.round + 1
      : (progressOf(leader, voter)?.ackedRound ?? 0),
  );`,
    replace: `  const { voters } = membershipInEffect(state);
  const next = leader.round + 1;
  const rounds = voters
    .map((voter) => leader.progress.find(({ peer }) => peer === voter)?.ackedRound ?? next)
    .concat(requester === null ? [] : [next])
    .sort((a, b) => b - a);
  return rounds[Math.floor(voters.length / 2)] ?? next;`,
    caughtBy: { rules: 'reads/learner-request-does-not-count-towards-quorum', specification: '30' },
  },
  {
    number: 121,
    title: 'a pending read index request also covers later reads',
    note: "It confirms the sender's term when it was sent, not when the later reads arrived.",
    file: 'raft/reads.ts',
    find: `  state.readSequence++;
`,
    replace: `  if (reads[0]?.sequence === null) state.readSequence++;
`,
    caughtBy: { rules: 'reads/read-index-does-not-cover-later-reads' },
  },
  {
    number: 122,
    title: 'a read index request from an older term is accepted',
    note: 'Its sender may have voted for another leader since, so the request does not confirm this leader.',
    file: 'raft/dispatch.ts',
    find: "if (kind === 'preVoteResponse') return dispatch(state, message, kind);",
    replace: `if (kind === 'preVoteResponse' || kind === 'readIndexRequest') {
    return dispatch(state, message, kind);
  }`,
    caughtBy: { rules: 'reads/read-index-request-from-older-term-is-dropped' },
  },
  {
    number: 123,
    title: 'a leader that was paused serves lease reads as if no time had passed',
    note:
      'Its process was stopped, or was collecting garbage, and the others have elected a new ' +
      'leader.',
    file: 'replica/ticks.ts',
    find: 'const hasLease = holdsLease(core);',
    replace: 'const hasLease = false;',
    caughtBy: {
      stories: 'replica/ticks.test: a leader with a lease replays missed ticks before a read',
    },
  },
  {
    number: 174,
    title: 'a follower counts its own stall towards the election timeout',
    note: 'It campaigns against a healthy leader, whose messages are waiting in its input buffer.',
    file: 'replica/ticks.ts',
    find: 'Math.min(this.#currentTick, this.#dueTick - 1)',
    replace: 'this.#currentTick',
    caughtBy: {
      stories:
        'replica/ticks.test: ' +
        'after a process stall, a follower handles queued inputs before the tick for which its timer was set',
    },
  },
  {
    number: 124,
    title: 'a message that was duplicated while it was relayed is delivered twice',
    note: 'One copy of a forwarded command may be rejected while the other takes effect.',
    file: 'replica/relaying/router.ts',
    find: 'if (peer.seen.add(number)) this.#deliver(peer, payload);',
    replace: 'this.#deliver(peer, payload);',
    caughtBy: {
      stories: 'replica/relaying.test: a duplicated relay packet is delivered once',
    },
  },
];
