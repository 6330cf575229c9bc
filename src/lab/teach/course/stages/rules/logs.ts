/** The grader's rules for log replication and commitment: stages 5 to 8. */

import type { StageRule } from './rule.ts';

export const consistencyCheck: StageRule = {
  name: 'consistency-check',
  stage: 5,
  text: 'A follower refuses AppendEntries unless it has an entry with the term `prevLogTerm` at `prevLogIndex`.',
  harm: "The leader wrongly believes that the follower's log matches its own. The nodes apply different commands, and clients see writes appear and disappear.",
  paper: '§5.3',
  guide: 'guide/03-the-log.md#the-consistency-check',
  hints: [
    'There are two reasons to refuse AppendEntries: the entry at `prevLogIndex` is missing, or it has a different term. Both apply to heartbeats, too.',
    'Log indexes begin at 1. If your array is indexed from 0, the entry at `prevLogIndex` is at position `prevLogIndex` - 1.',
  ],
};

export const storeEntries: StageRule = {
  name: 'store-entries',
  stage: 5,
  text: 'A follower accepts a request that matches its log, and stores the entries after `prevLogIndex`.',
  harm: 'The leader either counts a follower that has not stored the entry, or cannot replicate the entry at all. The write is then lost, or its client gets no answer.',
  paper: '§5.3',
  guide: 'guide/03-the-log.md#the-consistency-check',
  hints: [
    "Store all of `entries`, each with its own term, which may be earlier than the request's.",
    'Indexes begin at 1. `prevLogIndex` may name any entry of your log, not only the last.',
  ],
};

export const storeOnce: StageRule = {
  name: 'store-once',
  stage: 5,
  text: 'A follower does not append an entry that it already has.',
  harm: 'The node stores the command at two indexes and applies it twice, so its state diverges from that of the other nodes.',
  paper: '§5.3',
  guide: 'guide/03-the-log.md#any-message-may-come-twice-late-or-never',
  hints: [
    'A request may arrive twice, or overlap an earlier one.',
    "An entry's index is determined by `prevLogIndex`, not by the length of your log.",
  ],
};

export const replicateCommands: StageRule = {
  name: 'replicate-commands',
  stage: 5,
  text: 'A leader appends each command as an entry of its term, and sends it to every follower.',
  harm: 'The command never reaches a majority, and its client gets no answer.',
  paper: '§5.3',
  guide: 'guide/01-why-consensus.md#one-command-from-beginning-to-end',
  hints: [
    "An entry is `{term, command}`, with your current term and the body of the client's request.",
    'Send each follower the entries starting at its `nextIndex`, and advance `nextIndex` when it reports success.',
  ],
};

export const describeOwnLog: StageRule = {
  name: 'describe-own-log',
  stage: 5,
  text: "`prevLogIndex` and `prevLogTerm` identify the leader's entry just before `entries`.",
  harm: 'Followers refuse every AppendEntries, or store commands at the wrong indexes. Clients then get no answer, or see different data on different nodes.',
  paper: '§5.3',
  guide: 'guide/03-the-log.md#the-consistency-check',
  hints: [
    "Compute `prevLogIndex` from this follower's `nextIndex`. `prevLogTerm` is the term of the entry at that index, not your current term.",
    'Indexes begin at 1. `nextIndex` stays between 1 and your last index + 1, and is reinitialized when you become leader.',
  ],
};

export const leaderAppendOnly: StageRule = {
  name: 'leader-append-only',
  stage: 6,
  text: 'A leader never changes or deletes an entry of its log, and sends each entry to its followers unchanged.',
  harm: 'Two entries have the same index and term but different commands. The consistency check cannot detect this, so the nodes diverge.',
  paper: '§5.3',
  guide: 'guide/03-the-log.md#the-log-matching-property',
  hints: [
    "An old entry keeps its term forever, on a follower and in a later leader's messages.",
    'Is the entry that you sent the same one that you stored at this index as a follower? Check the bounds of your slices.',
  ],
};

export const resendLostEntries: StageRule = {
  name: 'resend-lost-entries',
  stage: 5,
  text: 'A leader sends entries again until the follower has acknowledged them.',
  harm: 'One lost message leaves a follower behind permanently. After a few losses, no write can be committed.',
  paper: '§5.3',
  guide: 'guide/03-the-log.md#any-message-may-come-twice-late-or-never',
  hints: [
    'What do you send this follower at the next heartbeat, if no response has come?',
    'Advance `nextIndex` past the entries of the successful request, not to the end of your log. If you advance it when sending, a refusal must move it back.',
  ],
};

export const moveBehindRequest: StageRule = {
  name: 'move-behind-request',
  stage: 5,
  text: "After a successful response, the leader sets `nextIndex` to the index after the request's last entry, even if those entries are acknowledged more than once.",
  harm: 'The leader skips entries that the follower lacks. If it counts them as replicated, it acknowledges a write that can get lost.',
  paper: '§5.3',
  guide: 'guide/03-the-log.md#any-message-may-come-twice-late-or-never',
  hints: [
    'Two requests may carry the same entries, and both may succeed. What is the value of `nextIndex` after both responses?',
    'Do not add the number of entries to `nextIndex`. Set it from `prevLogIndex` and the entries of the request that has succeeded.',
  ],
};

export const restWhenIdle: StageRule = {
  name: 'rest-when-idle',
  stage: 5,
  text: 'A leader sends only heartbeats to a follower that has its whole log.',
  harm: 'An idle cluster sends needless messages. If each response causes another request, the requests pile up until clients time out.',
  paper: '§5.3',
  guide: 'guide/03-the-log.md#any-message-may-come-twice-late-or-never',
  hints: [
    'What does your leader send when a response arrives?',
    'After a successful response, send again at once only if this follower still lacks entries.',
  ],
};

export const advertiseLastEntry: StageRule = {
  name: 'advertise-last-entry',
  stage: 5,
  text: "RequestVote carries the index and the term of the candidate's last entry.",
  harm: 'Voters use the wrong index or term when they compare logs. Either no candidate wins, or a candidate that lacks an acknowledged write wins and erases that write.',
  paper: '§5.4.1',
  guide: 'guide/02-terms-and-elections.md#who-may-win',
  hints: [
    '`lastLogTerm` is the term of an entry, and not your current term.',
    'Indexes begin at 1, so `lastLogIndex` is the length of the log as it is now, committed or not.',
  ],
};

export const deleteConflicts: StageRule = {
  name: 'delete-conflicts',
  stage: 6,
  text: 'When an existing entry conflicts with a new entry, a follower deletes the existing entry and all entries after it.',
  harm: 'Commands of a deposed leader stay in the log and are applied. Clients see writes that were never committed.',
  paper: '§5.3',
  guide: 'guide/03-the-log.md#the-consistency-check',
  hints: [
    'Compare the term of each entry in the request with the term of your entry at the same index. If the terms differ, the entries conflict, even if their commands are equal.',
    'Truncate the log at the first conflict. Overwriting is not enough: old entries after the new ones must be deleted too.',
  ],
};

export const deleteOnlyConflicts: StageRule = {
  name: 'delete-only-conflicts',
  stage: 6,
  text: 'A follower deletes entries only if one of them conflicts with an entry in the request.',
  harm: 'The leader has already counted the deleted entries as replicated. An acknowledged write is then no longer stored on a majority, and can be lost.',
  paper: '§5.3',
  guide: 'guide/03-the-log.md#any-message-may-come-twice-late-or-never',
  hints: [
    'A short request or a heartbeat may arrive after a longer one.',
    'Do not truncate the log at `prevLogIndex`, or at the end of the request. Truncate only where two terms differ, and not when you step down.',
  ],
};

export const honestMatchIndex: StageRule = {
  name: 'honest-match-index',
  stage: 6,
  text: 'If a response includes `matchIndex`, it equals `prevLogIndex` plus the number of entries in the request.',
  harm: 'If `matchIndex` is too high, the leader counts entries that the follower does not have, and a write can be lost. If it is too low, commits are delayed, and clients wait.',
  paper: '§5.3',
  guide: 'guide/03-the-log.md#the-consistency-check',
  hints: [
    'Your log may have further entries from a deposed leader.',
    'An accepted AppendEntries proves that the logs match only up to the last entry of that request.',
  ],
};

export const backUp: StageRule = {
  name: 'back-up',
  stage: 6,
  text: 'When a follower refuses, the leader tries an earlier index, until the logs agree and the follower has all entries.',
  harm: 'The follower never catches up. If this happens to several followers, no write can be committed.',
  paper: '§5.3',
  guide: 'guide/03-the-log.md#where-to-begin',
  hints: [
    'A refusal in your own term means that the logs do not match. What changes in your next request to this follower?',
    'Each follower has its own `nextIndex`. It must be able to reach 1, and go no lower.',
    'If you bound `nextIndex` by `matchIndex`, reset `matchIndex` to 0 whenever you win, and raise it only on success.',
  ],
};

export const surviveLateResults: StageRule = {
  name: 'survive-late-results',
  stage: 6,
  text: 'A leader brings every follower up to date, even if responses come twice, late or out of order.',
  harm: 'The leader loses track of a follower, which never catches up. If this happens to several followers, no write is committed.',
  paper: '§5.3',
  guide: 'guide/03-the-log.md#any-message-may-come-twice-late-or-never',
  hints: [
    'What does your handler do if it gets the same response twice?',
    'On success, compute `nextIndex` from the matching request instead of incrementing it. Never decrease it below 1.',
  ],
};

export const ignoreOldResults: StageRule = {
  name: 'ignore-old-results',
  stage: 6,
  text: 'A node ignores a response to a request from an earlier term, even if the response carries the current term.',
  harm: 'The node crashes, or acts on outdated information about a log or an election. Clients then get no answer, or their writes are lost.',
  paper: '§5.1',
  guide: 'guide/03-the-log.md#3-an-answer-from-another-term',
  hints: [
    'A peer refuses an old request with its own term, which may be your current one. So the term of the response is not enough.',
    'Store the term of each request under its `msg_id`. Ignore a response if its request was sent in an earlier term, if you do not know the request, or if your role has changed.',
    'The optional fields of a stale response may be missing, or name an index that your log no longer has.',
  ],
};

export const electionRestriction: StageRule = {
  name: 'election-restriction',
  stage: 7,
  text: 'A node refuses its vote to a candidate whose log is less up to date than its own.',
  harm: 'A candidate that lacks a committed entry wins the election, and then erases that acknowledged write from all nodes.',
  paper: '§5.4.1',
  guide: 'guide/02-terms-and-elections.md#who-may-win',
  hints: [
    'Compare the terms of the last entries first. The lengths count only if these terms are equal.',
    'Use the last entry that your log has now, committed or not.',
  ],
};

export const voteForUpToDate: StageRule = {
  name: 'vote-for-up-to-date',
  stage: 7,
  text: 'A node that has not voted yet grants its vote to a candidate whose log is at least as up to date as its own.',
  harm: 'Even the candidates with up-to-date logs get no votes, so no leader is elected and no client is served.',
  paper: '§5.4.1',
  guide: 'guide/02-terms-and-elections.md#who-may-win',
  hints: [
    'A shorter log is more up to date if its last term is later. A candidate whose log equals yours also gets the vote.',
    'Compare `lastLogTerm` with the term of your last entry, and not with `currentTerm`. Compare numbers, not strings.',
  ],
};

export const refusalKeepsVote: StageRule = {
  name: 'refusal-keeps-vote',
  stage: 7,
  text: 'A node that refuses a candidate can still vote for another in that term.',
  harm: 'A candidate that cannot win uses up the votes that another candidate needs, and clients must wait for another election.',
  paper: '§5.2',
  guide: 'guide/02-terms-and-elections.md#who-may-win',
  hints: [
    'When do you set `votedFor`?',
    'Set `votedFor` only when you grant the vote, after the log check.',
  ],
};

export const commitByMajority: StageRule = {
  name: 'commit-by-majority',
  stage: 8,
  text: 'A leader commits an entry only when more than half of all nodes have acknowledged it.',
  harm: 'A node that lacks the entry can become leader, and erase a write that was already acknowledged to a client.',
  paper: '§5.3',
  guide: 'guide/04-commitment.md#the-rule',
  hints: [
    "Count yourself, and every follower whose `matchIndex` is at least the entry's index. In a cluster of 4 or 5 nodes, a majority is 3.",
    '`matchIndex` begins at 0, and only a successful response raises it. If you count responses instead, a duplicated response is counted twice.',
    'If you sort the indexes, sort them as numbers: as strings, 10 comes before 9.',
  ],
};

export const matchWhatWasSent: StageRule = {
  name: 'match-what-was-sent',
  stage: 8,
  text: 'A successful response acknowledges the entries of the request that it answers, and no later ones.',
  harm: 'The leader counts a follower that does not have the entry, and acknowledges a write that can still be lost.',
  paper: '§5.3',
  guide: 'guide/03-the-log.md#any-message-may-come-twice-late-or-never',
  hints: [
    'Your log and `nextIndex` may have changed since you sent that request.',
    'Use `prevLogIndex` plus the number of entries of that particular request, or the `matchIndex` of the response.',
    'Two requests may carry the same entries. If you add the number of entries to `nextIndex` or `matchIndex` for each response, you count those entries twice.',
  ],
};

export const countCurrentResults: StageRule = {
  name: 'count-current-results',
  stage: 8,
  text: 'A leader counts only what followers have acknowledged in its current term.',
  harm: 'Another leader may have replaced entries that were acknowledged in an earlier term. The leader then counts replicas that do not exist, and a write can get lost.',
  paper: '§5.3',
  guide: 'guide/03-the-log.md#3-an-answer-from-another-term',
  hints: [
    'Which state from your previous leadership remains when you win again?',
    'Set every `matchIndex` to 0 when you win, and ignore responses from earlier terms.',
  ],
};

export const commitOwnTerm: StageRule = {
  name: 'commit-own-term',
  stage: 8,
  text: 'A leader counts replicas only to commit entries from its own term. Earlier entries are committed indirectly.',
  harm: 'An entry from an earlier term can still be overwritten after clients have seen its effect, because a node whose last entry has a later term can be elected.',
  paper: '§5.4.2',
  guide: 'guide/04-commitment.md#figure-8-acted-out',
  hints: [
    'In Figure 8 (c), entry 2 is on a majority. Why can S5 still win?',
    'Look at the term of the entry at the index that you are about to commit, not at that of your last entry.',
  ],
};

export const advanceCommit: StageRule = {
  name: 'advance-commit',
  stage: 8,
  text: 'A leader commits an entry of its term once a majority has it, tells the followers, and answers the client.',
  harm: 'Clients wait for an answer forever, or for as long as any single node is down.',
  paper: '§5.3',
  guide: 'guide/04-commitment.md#the-rule',
  hints: [
    'Count yourself, and do not wait for all followers. When you search for an index to commit, skip over entries from earlier terms.',
    'After each successful response, look for the highest index that you can commit. Apply all entries up to that index, and send it as `leaderCommit`.',
    'When an entry is committed, look up its waiting client by log index, because different clients may use the same `msg_id`.',
    'If commits fail only from index 10 on, your code compares or sorts indexes as strings.',
  ],
};

export const commitNeverFalls: StageRule = {
  name: 'commit-never-falls',
  stage: 8,
  text: '`commitIndex` never decreases while a process runs.',
  harm: 'The node treats committed entries as uncommitted. It applies them again, or lets a delayed snapshot undo them.',
  paper: '§5.3',
  guide: 'guide/03-the-log.md#any-message-may-come-twice-late-or-never',
  hints: [
    'A delayed request or response may carry a lower index than your current one.',
    'Look at each place that sets `commitIndex` or `matchIndex`. Can it set a lower value?',
  ],
};

export const followerCommit: StageRule = {
  name: 'follower-commit',
  stage: 8,
  text: 'A follower applies the committed entries, and no others: up to `leaderCommit`, but not beyond the last entry covered by the accepted request.',
  harm: 'If a follower applies the wrong entries, clients see wrong data once it becomes leader. If it applies too few, clients must wait for it to catch up when it becomes leader.',
  paper: '§5.3',
  guide: 'guide/03-the-log.md#2-believe-the-heartbeat',
  hints: [
    "`leaderCommit` says that the leader's entry at an index is committed. Does your log have the same entry at that index?",
    'The upper bound for `commitIndex` is `prevLogIndex` plus the number of entries, not the length of your log. A request that you refuse commits nothing.',
    'A delayed request may yield a lower index. Never decrease `commitIndex` or `lastApplied`.',
  ],
};
