/** Bugs in terms, votes, pre-votes and leadership. */

import type { SeededBug } from '../seeded-bug.ts';

export const elections: readonly SeededBug[] = [
  {
    number: 14,
    title: 'pre-vote missing: a returning node deposes the leader',
    note: 'A node that was isolated has increased its term meanwhile. (Dissertation 9.6)',
    file: 'raft/elections.ts',
    find: 'if (mayCampaign(state)) startPreVote(state);',
    replace: "if (mayCampaign(state)) startElection(state, 'electionTimeout');",
    caughtBy: { rules: 'prevote/rejoining-node-does-not-depose-the-leader', specification: '20' },
  },
  {
    number: 27,
    title: 'stepping down in the same term clears the vote',
    note: 'The node can vote twice in one term, so two leaders can be elected.',
    seen: 'https://github.com/etcd-io/etcd/pull/2461',
    file: 'raft/roles.ts',
    find: `
  changeRole(state, createFollower(leader), reason);
}`,
    replace: `
  if (previous.kind === 'leader' || previous.kind === 'candidate') state.votedFor = null;
  changeRole(state, createFollower(leader), reason);
}`,
    caughtBy: { rules: 'elections/same-term-step-down-keeps-the-vote' },
  },
  {
    number: 28,
    title: 'a late vote is counted in a later campaign',
    note:
      'The vote was given for an earlier term. Its voter may vote for another node in this ' +
      'one.',
    seen: 'https://github.com/andreev-io/little-raft/issues/44',
    file: 'raft/dispatch.ts',
    find: "if (kind === 'preVoteResponse') return dispatch(state, message, kind);",
    replace: `if (kind === 'preVoteResponse' || kind === 'voteResponse') {
    return dispatch(state, message, kind);
  }`,
    caughtBy: { rules: 'elections/vote-from-older-term-does-not-count', exploration: 'elections' },
  },
  {
    number: 31,
    title: 'the up-to-date check compares only the last index',
    note: 'A long log of old terms wins over a log that has a committed entry. (Paper 5.4.1)',
    seen: 'https://github.com/sile/noraft/pull/22',
    file: 'raft/log.ts',
    find: 'return otherTerm !== ownTerm ? otherTerm > ownTerm : otherIndex >= lastIndex(log);',
    replace: 'return otherIndex >= lastIndex(log);',
    caughtBy: { rules: 'elections/up-to-date-by-term-then-index', exploration: 'longer-log' },
  },
  {
    number: 32,
    title:
      'the up-to-date check requires both the last term and the last index to be at least as high',
    note: 'Neither a longer log nor one with a later last term can win. (Paper 5.4.1)',
    seen: 'https://github.com/hashicorp/raft/issues/94',
    file: 'raft/log.ts',
    find: 'return otherTerm !== ownTerm ? otherTerm > ownTerm : otherIndex >= lastIndex(log);',
    replace: 'return otherTerm >= ownTerm && otherIndex >= lastIndex(log);',
    caughtBy: { rules: 'elections/up-to-date-by-term-then-index' },
  },
  {
    number: 39,
    title: "a pre-vote rejection does not carry the voter's term",
    note: 'When one node has a later term but a shorter log than another, neither ever wins.',
    seen: 'https://github.com/etcd-io/etcd/issues/8243',
    file: 'raft/pre-vote.ts',
    find: `    term: state.currentTerm,
    round: message.round,
    granted,`,
    replace: `    term: granted ? state.currentTerm : asTerm(message.term - 1),
    round: message.round,
    granted,`,
    caughtBy: { rules: 'prevote/rejection-carries-the-term', specification: '20' },
  },
  {
    number: 40,
    title: 'a follower always rejects the pre-vote of its former leader',
    note:
      'The leader of the term cannot be elected again, although possibly no other node can ' +
      'be.',
    seen: 'https://github.com/hashicorp/raft/pull/605',
    file: 'raft/pre-vote.ts',
    find: `    message.term > state.currentTerm &&
    !protectsLeaderFrom(state, message.from) &&`,
    replace: `    message.term > state.currentTerm &&
    state.termLeader !== message.from &&
    !protectsLeaderFrom(state, message.from) &&`,
    caughtBy: { rules: 'prevote/former-leader-may-lead-again' },
  },
  {
    number: 41,
    title: 'a leader that has lost its quorum keeps sending heartbeats',
    note: 'Its followers elect no other leader, and its clients wait. (Dissertation 6.2)',
    seen: 'https://github.com/databendlabs/openraft/pull/2083',
    file: 'raft/leadership.ts',
    find: `  if (state.settings.checkQuorum !== false && !hasRecentQuorum(state, leader)) {
    becomeFollower(state, null, 'quorumLost');
    expireElectionTimer(state);
    return;
  }
`,
    replace: '',
    caughtBy: { rules: 'prevote/leader-without-a-quorum-stops-heartbeats' },
  },
  {
    number: 42,
    title: 'a leadership transfer never times out',
    note: 'A leader whose target is dead accepts no proposals any more. (Dissertation 3.10)',
    seen: 'https://github.com/databendlabs/openraft/issues/2088',
    file: 'raft/transfer.ts',
    find: 'if (isTargetRemoved || transfer.ticks >= limit) {',
    replace: 'if (isTargetRemoved) {',
    caughtBy: { rules: 'transfer/transfer-to-dead-target-times-out' },
  },
  {
    number: 43,
    title: 'TimeoutNow is sent before the transfer target has caught up',
    note: 'The target cannot win, and its campaign deposes the leader. (Dissertation 3.10)',
    seen: 'https://github.com/redpanda-data/redpanda/issues/2606',
    file: 'raft/transfer.ts',
    find: 'if (progress?.matchIndex === lastIndex(state.log)) sendTimeoutNow(state, leader, transfer);',
    replace: 'if (progress !== undefined) sendTimeoutNow(state, leader, transfer);',
    caughtBy: { rules: 'transfer/timeout-now-waits-for-target-to-catch-up', specification: '30' },
  },
  {
    number: 47,
    title: 'a vote from one node is counted twice',
    note: 'A duplicated reply elects a leader without a majority.',
    seen: 'https://github.com/xnnyygn/xraft/issues/27',
    file: 'raft/elections.ts',
    find: `  if (hasQuorum(membershipInEffect(state), (voter) => role.granted.includes(voter)))
    becomeLeader(state, role);
}

function addOnce(nodes: NodeId[], node: NodeId): void {
  if (!nodes.includes(node)) nodes.push(node);
}`,
    replace: `  const { voters, outgoing } = membershipInEffect(state);
  const majority = Math.floor(Math.max(voters.length, outgoing.length) / 2) + 1;
  if (role.granted.length >= majority) becomeLeader(state, role);
}

function addOnce(nodes: NodeId[], node: NodeId): void {
  nodes.push(node);
}`,
    caughtBy: { rules: 'elections/duplicate-vote-counts-once' },
  },
  {
    number: 48,
    title: 'a rejected vote request resets the election timer',
    note:
      'A node that cannot win keeps others from campaigning. (Paper, Figure 2, "granting ' +
      'vote")',
    seen: 'https://github.com/dotnet/dotNext/issues/89',
    file: 'raft/elections.ts',
    find: `  if (granted) {
    state.votedFor = message.from;
    resetElectionTimer(state);`,
    replace: `  resetElectionTimer(state);
  if (granted) {
    state.votedFor = message.from;`,
    caughtBy: { rules: 'elections/refused-vote-does-not-reset-the-timer' },
  },
  {
    number: 125,
    title: "a late response lengthens a candidate's election timeout without limit",
    note: 'When an isolated node responds to old messages, the next election starts seconds too late.',
    file: 'raft/timing/adaptive-timeout.ts',
    find: 'const targetTicks = Math.min(roundTripsPerTimeout * (state.timers.ticks - start), maxTicks);',
    replace: 'const targetTicks = roundTripsPerTimeout * (state.timers.ticks - start);',
    caughtBy: { rules: 'timers/late-pre-vote-answers-lengthen-the-wait' },
  },
  {
    number: 126,
    title: 'the slowest voter determines the election timeout',
    note: 'A voter answered late after a pause, and the next failover took seconds.',
    file: 'raft/timing/round-trips.ts',
    find: 'return Number.isFinite(minTicks) ? minTicks : null;',
    replace: `return leader.progress.reduce<number | null>(
    (slowest, { roundTrip }) => (roundTrip === null ? slowest : Math.max(slowest ?? 0, roundTrip)),
    Number.isFinite(minTicks) ? minTicks : null,
  );`,
    caughtBy: { rules: 'timers/timeout-follows-quorum-round-trip' },
  },
];
