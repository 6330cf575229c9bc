/** The grader's rules for snapshots and pre-vote: optional stages 13 and 14. */

import { snapshotRule } from '../../../../check/wire/rules.ts';
import type { StageRule } from './rule.ts';

export const takeSnapshot: StageRule = { ...snapshotRule, stage: 13 };

export const copyTheMap: StageRule = {
  name: 'copy-the-map',
  stage: 13,
  text: 'A snapshot holds the key-value map as of its last included index. Applying later entries must not change the snapshot.',
  harm: "A node that restores the snapshot applies some entries twice. A `cas` that failed the first time can succeed the second time, so the nodes' key-value maps diverge.",
  paper: '§7',
  guide: 'guide/06-snapshots.md#taking-a-snapshot',
  hints: [
    'Are the map in your snapshot and the map to which you apply entries the same object?',
    'Copy the map in three places: when you take a snapshot, when you install one, and after a restart.',
  ],
};

export const keepKeysAndValues: StageRule = {
  name: 'keep-keys-and-values',
  stage: 13,
  text: 'A snapshot preserves every key and value of the map exactly.',
  harm: "After a restart or an InstallSnapshot, a client reads another key's value, or none.",
  paper: '§7',
  guide: 'guide/06-snapshots.md#taking-a-snapshot',
  hints: [
    'JSON object keys are always strings. What happens to the keys 7 and "7" when you serialize the map?',
    'Use the JSON encoding of each key as the property name, or store a list of pairs. Preserve 0, "", false and null.',
  ],
};

export const sendSnapshot: StageRule = {
  name: 'send-snapshot',
  stage: 13,
  text: 'A leader sends InstallSnapshot to a follower that needs a compacted entry, and retries until it gets a response. Then it sends the entries after the snapshot.',
  harm: 'The follower never catches up, so one more failure stops the cluster.',
  paper: '§7',
  guide: 'guide/06-snapshots.md#sending-a-snapshot',
  hints: [
    'Compare `nextIndex` with the index of your snapshot before each request.',
    'What do `matchIndex` and `nextIndex` become when the response arrives?',
  ],
};

export const installSnapshot: StageRule = {
  name: 'install-snapshot',
  stage: 13,
  text: "A follower replaces its key-value map and its log with the current leader's snapshot, and sends a response.",
  harm: 'The follower lacks writes, or has some that were never committed. Clients see the wrong data when it becomes leader.',
  paper: '§7',
  guide: 'guide/06-snapshots.md#what-the-receiver-keeps',
  hints: [
    'Set the map, `commitIndex` and `lastApplied`, and send an InstallSnapshotResult.',
    'The next AppendEntries has the index and term of the snapshot as `prevLogIndex` and `prevLogTerm`.',
  ],
};

export const keepChunksApart: StageRule = {
  name: 'keep-chunks-apart',
  stage: 13,
  text: 'A follower installs a snapshot only when it has every chunk. It ignores duplicates, and never mixes chunks of different snapshots.',
  harm: 'The follower crashes, or its key-value map is corrupted. When it becomes leader, clients read stale or missing values.',
  paper: '§7',
  guide: 'guide/06-snapshots.md#sending-a-snapshot',
  hints: [
    'A snapshot chunk may be lost, delayed or duplicated. Do you check that each chunk continues the ones that you already have?',
    'Remember `term` and `lastIncludedIndex` with the chunks that you collect. Compare both, and the `offset`, with each new chunk.',
    'A leader that compacts during a transfer must either finish sending the old snapshot, or restart at `offset` 0.',
  ],
};

export const refuseStaleSnapshot: StageRule = {
  name: 'refuse-stale-snapshot',
  stage: 13,
  text: 'If an InstallSnapshot is from an earlier term, the node replies with its current term, and changes nothing.',
  harm: 'A deposed leader deletes entries that the current leader has counted towards a majority.',
  paper: '§7',
  guide: 'guide/06-snapshots.md#what-the-receiver-keeps',
  hints: ['Check the term exactly as you do for AppendEntries.'],
};

export const snapshotHasTerm: StageRule = {
  name: 'snapshot-has-term',
  stage: 13,
  text: 'InstallSnapshot requests and responses affect the term, the role and the election timer in the same way as AppendEntries requests and responses.',
  harm: 'A follower that is catching up deposes its leader, or a deposed leader fails to step down.',
  paper: '§7',
  guide: 'guide/06-snapshots.md#what-the-receiver-keeps',
  hints: [
    'Do InstallSnapshot and InstallSnapshotResult reach the code that adopts a later term?',
    'Become a follower and reset the election timer before you check `lastIncludedIndex`: even an outdated snapshot shows that the leader is alive.',
  ],
};

export const deleteConflictingLog: StageRule = {
  name: 'delete-conflicting-log',
  stage: 13,
  text: "When it installs a snapshot, a follower discards its whole log unless the log contains the snapshot's last index with the same term.",
  harm: 'Entries from a deposed leader remain in the log, at indexes beyond the snapshot. If the node becomes leader, it commits those entries.',
  paper: '§7',
  guide: 'guide/06-snapshots.md#what-the-receiver-keeps',
  hints: [
    "Your log may be longer than the snapshot, and still conflict with it. What happens to the entries after the snapshot's last index?",
    'Compare `lastIncludedTerm` with the term of your entry at `lastIncludedIndex`, before you change either.',
  ],
};

export const ignoreLateSnapshot: StageRule = {
  name: 'ignore-late-snapshot',
  stage: 13,
  text: 'A node ignores a snapshot whose last index it has already committed.',
  harm: 'The key-value map reverts to an older state, and lacks writes that clients have seen.',
  paper: '§7',
  guide: 'guide/06-snapshots.md#what-the-receiver-keeps',
  hints: [
    'An incoming snapshot may be newer than your own snapshot, but older than your applied state.',
    'Compare `lastIncludedIndex` with `commitIndex` before you install a snapshot.',
    "After a restart, and when you install a snapshot, set `commitIndex` to the snapshot's last index.",
  ],
};

export const keepLaterEntries: StageRule = {
  name: 'keep-later-entries',
  stage: 13,
  text: "If a follower has a snapshot's last entry, it keeps the entries after it. A delayed message never removes entries.",
  harm: 'An acknowledged write is stored on fewer nodes than the leader has counted, so it can be lost.',
  paper: '§7',
  guide: 'guide/06-snapshots.md#what-the-receiver-keeps',
  hints: [
    'Your log may extend beyond an incoming snapshot, and a delayed AppendEntries may start inside your own snapshot.',
    'Compare `lastIncludedIndex` with `commitIndex`, and then with your log. Skip the entries that your snapshot covers.',
  ],
};

export const indexesGoOn: StageRule = {
  name: 'indexes-go-on',
  stage: 13,
  text: "Compaction does not change log indexes. The snapshot's index and term are used in place of the last deleted entry.",
  harm: 'A node with an outdated log wins an election, or entries are stored at the wrong indexes. In both cases, writes are lost.',
  paper: '§7',
  guide: 'guide/06-snapshots.md#a-state-instead-of-a-history',
  hints: [
    'Find every use of the length of the log, and of a position in it.',
    'The log may be empty now, although its last index and term are not 0.',
    'From the second `compact` on, the position of an entry in your list is its index minus the last index of the previous snapshot.',
    '`compact` changes only the log and the snapshot. It does not change `nextIndex`, `matchIndex`, or the indexes for which clients are waiting.',
  ],
};

export const saveSnapshot: StageRule = {
  name: 'save-snapshot',
  stage: 13,
  text: 'A node saves its snapshot together with the compacted log before it responds, and restores both after a restart.',
  harm: 'The writes in the snapshot are lost in a crash.',
  paper: '§7',
  guide: 'guide/06-snapshots.md#taking-a-snapshot',
  hints: [
    'Put the snapshot (the map, and its last index and term) and the log into one `save`.',
    'After a restart, initialize the map, `commitIndex` and `lastApplied` from the snapshot.',
  ],
};

export const askBeforeCampaigning: StageRule = {
  name: 'ask-before-campaigning',
  stage: 14,
  text: 'When its timer expires, a node keeps its term and its vote, and sends every peer a PreVote for the term of its next election.',
  harm: 'A node that was cut off deposes a healthy leader, and clients wait for an election. A node that clears its vote can vote twice in a term, so two leaders can be elected.',
  paper: null,
  guide: 'guide/02-terms-and-elections.md#three-rules-against-disruption',
  hints: [
    'Send PreVote wherever you used to start an election, including after an election times out.',
    'PreVote has the fields of RequestVote, with the term in which you would campaign, such as `currentTerm` + 1.',
  ],
};

export const countPreVotes: StageRule = {
  name: 'count-pre-votes',
  stage: 14,
  text: 'A node campaigns once a majority has granted its pre-vote, unless it has heard from a leader since it sent PreVote. A pre-vote does not count as a vote.',
  harm: 'A minority deposes a healthy leader, or no leader is elected.',
  paper: null,
  guide: 'guide/02-terms-and-elections.md#three-rules-against-disruption',
  hints: [
    'Track granted pre-votes in a separate set from votes.',
    'Clear the granted pre-votes when you hear from a leader, or when your term changes.',
    'During the pre-vote you are not a candidate. Ignore delayed votes from your previous election.',
    'Reset the election timer when you send PreVote, and count granted pre-votes until the timer expires.',
  ],
};

export const countCurrentPreVotes: StageRule = {
  name: 'count-current-pre-votes',
  stage: 14,
  text: 'A node counts only pre-votes for the term that it currently proposes.',
  harm: 'Stale pre-votes let a node raise its term, and depose a healthy leader.',
  paper: null,
  guide: 'guide/02-terms-and-elections.md#three-rules-against-disruption',
  hints: [
    'A granted pre-vote may arrive late, after your term has changed and you have started another pre-vote.',
    'Compare the term of a granted PreVoteResult with the term of your latest PreVote.',
  ],
};

export const learnTermFromRefusal: StageRule = {
  name: 'learn-term-from-refusal',
  stage: 14,
  text: 'A node adopts the term of a response that refuses its PreVote, if that term is later than its own.',
  harm: 'The only node that could win keeps proposing a stale term, and no leader is ever elected.',
  paper: null,
  guide: 'guide/02-terms-and-elections.md#three-rules-against-disruption',
  hints: [
    'A granted PreVoteResult echoes the proposed term, which you must not adopt. A refusal carries the current term of its sender.',
    'Adopting the new term clears `votedFor`, even during a pre-vote.',
  ],
};

export const grantPreVote: StageRule = {
  name: 'grant-pre-vote',
  stage: 14,
  text: 'A node without a leader grants a pre-vote if and only if the request has a later term and an up-to-date log. A granted PreVoteResult carries the term of the request.',
  harm: 'No leader is elected, or a node that cannot win raises the term.',
  paper: null,
  guide: 'guide/02-terms-and-elections.md#three-rules-against-disruption',
  hints: [
    'Compare the logs as in stage 7.',
    '`votedFor` does not matter here: several nodes may get a pre-vote.',
  ],
};

export const protectTheLeader: StageRule = {
  name: 'protect-the-leader',
  stage: 14,
  text: 'A node refuses a pre-vote while it leads, or has just heard from a leader.',
  harm: 'One node with a bad link deposes a healthy leader again and again.',
  paper: null,
  guide: 'guide/02-terms-and-elections.md#three-rules-against-disruption',
  hints: [
    'Remember when you last heard from a leader.',
    'A leader receives no heartbeats, so check for the leader role separately.',
  ],
};

export const preVoteChangesNothing: StageRule = {
  name: 'pre-vote-changes-nothing',
  stage: 14,
  text: 'A PreVote changes neither the term, nor the vote, nor the timer of its receiver.',
  harm: 'A mere PreVote request can depose a leader, or delay an election.',
  paper: null,
  guide: 'guide/02-terms-and-elections.md#three-rules-against-disruption',
  hints: [
    'Look at the code that adopts a higher term from every message.',
    'Do not reuse the part of your RequestVote handler that records the vote.',
  ],
};
