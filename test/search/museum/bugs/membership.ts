/** Bugs in membership changes, in the log and in snapshots. */

import type { SeededBug } from '../seeded-bug.ts';

export const membership: readonly SeededBug[] = [
  {
    number: 7,
    title: 'a leader changes the membership before it has committed an entry of its term',
    note: 'Two concurrent changes can produce quorums that do not overlap. (Ongaro, raft-dev, July 2015)',
    seen: 'https://groups.google.com/g/raft-dev/c/t4xj6dJTP6E',
    file: 'raft/membership-change.ts',
    find: `  if (!hasCommittedInTerm(state, leader)) {
    return refuse(state, requestId, { kind: 'termNotCommitted', definite: true });
  }
`,
    replace: '',
    caughtBy: { rules: 'membership/no-change-before-current-term-commit' },
  },
  {
    number: 8,
    title: 'the joint configuration is left before its entry is committed',
    note: 'The new voters decide alone while a majority of the old ones does not know of them.',
    seen: 'https://github.com/camunda/camunda/issues/60086',
    file: 'raft/membership-change.ts',
    find: 'isJoint(membership) && index <= state.commitIndex && hasCommittedInTerm(state, leader)) {',
    replace: 'isJoint(membership) && hasCommittedInTerm(state, leader)) {',
    caughtBy: { rules: 'membership/leader-leaves-joint-config-once-committed' },
  },
  {
    number: 9,
    title: 'a configuration takes effect when it is committed, not when it is appended',
    note: 'The old voters commit the change by themselves. (Dissertation 4.1)',
    file: 'raft/membership.ts',
    find: 'return latestMembership(state).membership;',
    replace: 'return membershipAt(state, state.commitIndex).membership;',
    caughtBy: { rules: 'membership/effective-when-appended', simulation: '20' },
  },
  {
    number: 10,
    title: 'the configuration is not rolled back when its entry is truncated',
    note: 'The node uses a membership that was never committed.',
    seen: 'https://github.com/canonical/raft/issues/250',
    file: 'raft/durability.ts',
    find: '  rollBackMemberships(state, from);\n',
    replace: '',
    caughtBy: { rules: 'membership/rolled-back-when-truncated' },
  },
  {
    number: 11,
    title: 'a voter rejects candidates that are not in its own configuration',
    note: 'The voter itself may have an outdated configuration. (Dissertation 4.2.2)',
    file: 'raft/elections.ts',
    find: '(state.votedFor === null || state.votedFor === message.from) &&',
    replace: `(state.votedFor === null || state.votedFor === message.from) &&
    allVoters(membershipInEffect(state)).includes(message.from) &&`,
    caughtBy: { rules: 'membership/votes-for-non-member-candidate' },
  },
  {
    number: 12,
    title: 'a removed leader does not transfer leadership',
    note: 'The remaining members needlessly wait for an election timeout. (Dissertation 4.2.2)',
    seen: 'https://github.com/redpanda-data/redpanda/pull/19966',
    file: 'raft/leadership.ts',
    find: '  if (successor !== null) {',
    replace: '  if (successor !== null && isVoter(membership, state.id)) {',
    caughtBy: { rules: 'membership/self-removed-leader-transfers-leadership' },
  },
  {
    number: 13,
    title: 'a removed leader does not step down',
    note: 'It leads a cluster that it is not a member of, and counts its own vote.',
    seen: 'https://github.com/etcd-io/etcd/issues/11038',
    file: 'raft/leadership.ts',
    find: `  if (!isRemoved) return;
  const successor = readySuccessor(state, leader);
  if (successor !== null) {
    send(state, { kind: 'timeoutNow', from: state.id, to: successor, term: state.currentTerm });
  }
  becomeFollower(state, null, 'removed');
`,
    replace: '',
    caughtBy: { rules: 'membership/leader-leads-until-its-removal-is-committed' },
  },
  {
    number: 15,
    title: 'installing a snapshot keeps the old membership',
    note: 'A node that is brought up to date by a snapshot uses an outdated membership.',
    seen: 'https://github.com/async-raft/async-raft/issues/133',
    file: 'raft/durability.ts',
    find: '  state.memberships.splice(0, Number.POSITIVE_INFINITY, membership);\n',
    replace: '',
    caughtBy: { rules: 'snapshots/installed-snapshot-sets-the-membership' },
  },
  {
    number: 16,
    title: 'a snapshot records an outdated membership',
    note:
      'The snapshot has the membership at the beginning of the log instead of the one at its ' +
      'end.',
    seen: 'https://github.com/moby/swarmkit/pull/238',
    file: 'raft/snapshots.ts',
    find: 'membership: membershipAt(state, applyingIndex) };',
    replace: 'membership: state.memberships[0] ?? membershipAt(state, applyingIndex) };',
    caughtBy: {
      rules: 'snapshots/membership-survives-two-compactions',
      exploration: 'membership-snapshots',
    },
  },
  {
    number: 17,
    title: 'the membership is lost at the second compaction',
    note: 'The entry that set it is gone, so the first membership is used instead.',
    seen: 'https://github.com/async-raft/async-raft/issues/134',
    file: 'raft/membership.ts',
    find: 'if (first > 0) state.memberships.splice(0, first);',
    replace: 'if (first > 0) state.memberships.splice(1, first);',
    caughtBy: { rules: 'snapshots/membership-survives-two-compactions' },
  },
];
