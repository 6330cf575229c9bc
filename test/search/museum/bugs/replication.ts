/** Bugs in log replication and commitment. */

import type { SeededBug } from '../seeded-bug.ts';

export const replication: readonly SeededBug[] = [
  {
    number: 1,
    title: 'an entry of an older term is committed by counting replicas',
    note: 'An earlier leader of another term may still replace it. (Paper 5.4.2, Figure 8)',
    seen: 'https://github.com/logcabin/logcabin/issues/44',
    file: 'raft/commitment.ts',
    find: 'index <= state.commitIndex || termAt(state.log, index) !== state.currentTerm) return;',
    replace: 'index <= state.commitIndex) return;',
    caughtBy: {
      rules: 'commitment/older-entries-need-current-term-commit',
      specification: '30',
      exploration: 'figure-8',
    },
  },
  {
    number: 20,
    title: 'a follower truncates its log after prevIndex instead of at the first conflict',
    note: "An append that arrives after a later one deletes the later one's entries. (Paper 5.3)",
    seen: 'https://github.com/hashicorp/raft/pull/113',
    file: 'raft/follower.ts',
    find: `
  const conflictIndex = firstConflict(log, message.entries);
  if (conflictIndex !== null) truncate(state, conflictIndex);
`,
    replace: `
  const from = asLogIndex(Math.max(message.prevIndex, state.commitIndex) + 1);
  if (from <= lastIndex(log)) truncate(state, from);
`,
    caughtBy: { rules: 'replication/reordered-appends-delete-nothing', simulation: '20' },
  },
  {
    number: 21,
    title: 'a compacted prevIndex is treated as a conflict',
    note: 'Compacted entries were committed, so they always match. Rejecting the append stalls replication.',
    seen: 'https://github.com/databendlabs/openraft/pull/509',
    file: 'raft/follower.ts',
    find: 'message.prevIndex < log.baseIndex || termAt(',
    replace: 'termAt(',
    caughtBy: { rules: 'snapshots/compacted-prev-index-passes-consistency-check' },
  },
  {
    number: 22,
    title: "a heartbeat commits entries that are not known to match the leader's log",
    note: 'Such an entry may differ from the committed one.',
    seen: 'https://github.com/atomix/copycat/issues/265',
    file: 'raft/follower.ts',
    find: `  verifyTo(state, state.verifiedIndex, message.commitIndex);
  sendHeartbeatResponse(`,
    replace: `  commitTo(state, asLogIndex(Math.min(message.commitIndex, lastIndex(state.log))));
  sendHeartbeatResponse(`,
    caughtBy: { rules: 'replication/heartbeat-commits-only-verified-entries' },
  },
  {
    number: 23,
    title: 'the commit index moves back',
    note: 'An outdated commit index from the leader is accepted. An assertion in the core halts the node.',
    file: 'raft/commitment.ts',
    find: `  if (index <= state.commitIndex) return;
  assert(`,
    replace: `  if (index === state.commitIndex) return;
  assert(`,
    caughtBy: { rules: 'replication/commit-index-never-moves-back' },
  },
  {
    number: 24,
    title: 'the leader acts on a stale append rejection',
    note: 'The leader moves the next index back to a resolved conflict, and resends all later entries.',
    seen: 'https://github.com/KanishJebaMathewM/Truxify/pull/8670',
    file: 'raft/replication.ts',
    find: '} else if (isAwaited(progress, result.prevIndex, message.round)) {',
    replace: "} else if (progress.mode.kind !== 'snapshot') {",
    caughtBy: { rules: 'replication/stale-rejection-is-ignored' },
  },
  {
    number: 25,
    title: 'the leader counts an ack from an older term',
    note: 'The follower has had another leader since, which may have replaced the entries.',
    file: 'raft/dispatch.ts',
    find: "if (kind === 'preVoteResponse') return dispatch(state, message, kind);",
    replace: `if (kind === 'preVoteResponse' || kind === 'appendResponse') {
    return dispatch(state, message, kind);
  }`,
    caughtBy: { rules: 'replication/ack-of-an-older-term-is-ignored' },
  },
  {
    number: 26,
    title: "the quorum's match index is taken from an unsorted list",
    note: 'The result is the match index of the node in the middle of the list.',
    file: 'raft/quorum.ts',
    find: `
    for (; at > 0 && (values[at - 1] ?? 0) < value; at--) values[at] = values[at - 1] ?? 0;
`,
    replace: '\n',
    caughtBy: { rules: 'commitment/commits-highest-index-on-a-majority' },
  },
  {
    number: 38,
    title: 'the leader sends prevIndex 0 when the previous entry is compacted',
    note: 'The follower has no entry to run the consistency check on.',
    file: 'raft/replication.ts',
    find: `  const prevTerm = termAt(state.log, prevIndex);
  assert(prevTerm !== null, 'the log must know the term of the entry before nextIndex');
  const entries = nextEntries(state, progress);
  send(state, {
    kind: 'appendRequest',
    from: state.id,
    to: progress.peer,
    term: state.currentTerm,
    prevIndex,
    prevTerm,
`,
    replace: `  const prev = state.log.entries.find(({ index }) => index === prevIndex);
  const entries = nextEntries(state, progress);
  send(state, {
    kind: 'appendRequest',
    from: state.id,
    to: progress.peer,
    term: state.currentTerm,
    prevIndex: asLogIndex(prev?.index ?? 0),
    prevTerm: (prev?.term ?? 0) as typeof state.currentTerm,
`,
    caughtBy: { rules: 'snapshots/follower-behind-compaction-gets-a-snapshot' },
  },
  {
    number: 46,
    title: 'replication stalls permanently when a full in-flight window is lost',
    note: 'Nothing is sent while the window is full, and no reply can ever empty it.',
    seen: 'https://github.com/matrixarkai/TemporalStore/pull/114',
    file: 'raft/replication.ts',
    find: '    if (progress.ticksSinceAccept >= timeoutTicks) probeAfterSuspectedLoss(progress);\n',
    replace: '',
    caughtBy: { rules: 'replication/lost-window-is-sent-again', simulation: '40' },
  },
];
