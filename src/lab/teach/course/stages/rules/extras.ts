/** The rules of snapshots and pre-vote: extras 13 and 14. */

import { snapshotRule } from '../../../../check/wire/rules.ts';
import type { StageRule } from './rule.ts';

export const takeSnapshot: StageRule = { ...snapshotRule, stage: 13 };

export const copyTheMap: StageRule = {
  name: 'copy-the-map',
  stage: 13,
  text: 'A snapshot is the map as it was at its index. Entries that are applied later do not change it.',
  harm: 'A node that starts from the snapshot applies entries twice. A cas that has failed then succeeds, and the maps differ.',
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
  text: 'A snapshot has every key and every value exactly as the map has it.',
  harm: "After a restart or an InstallSnapshot, a client reads another key's value, or none.",
  paper: '§7',
  guide: 'guide/06-snapshots.md#taking-a-snapshot',
  hints: [
    'The names in a JSON object are strings. What becomes of the keys 7 and "7" there?',
    'Use the JSON text of each key as its name, or a list of pairs. Keep 0, "", false and null.',
  ],
};

export const sendSnapshot: StageRule = {
  name: 'send-snapshot',
  stage: 13,
  text: 'A leader sends InstallSnapshot to a follower that needs a deleted entry, until a result comes. Then it sends the entries behind it.',
  harm: 'The follower never catches up, so one more failure stops the cluster.',
  paper: '§7',
  guide: 'guide/06-snapshots.md#sending-a-snapshot',
  hints: [
    'Compare `nextIndex` with the index of your snapshot before each request.',
    'What do `matchIndex` and `nextIndex` become when the result arrives?',
  ],
};

export const installSnapshot: StageRule = {
  name: 'install-snapshot',
  stage: 13,
  text: "A follower replaces its map and its log by the current leader's snapshot, and answers.",
  harm: 'The follower lacks writes, or has some that were never committed. Clients see that when it leads.',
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
  text: 'A follower installs a snapshot only from all of its chunks, each once, and from no chunk of another snapshot.',
  harm: 'The follower crashes, or has a map that no log explains. When it leads, clients read old values, or none.',
  paper: '§7',
  guide: 'guide/06-snapshots.md#sending-a-snapshot',
  hints: [
    'A chunk may be lost, late or duplicated. Does this one fit those that you have?',
    'Remember `term` and `lastIncludedIndex` with the chunks that you collect. Compare both, and the `offset`, with each new chunk.',
    'A leader that compacts during a transfer goes on with the old data, or begins again at `offset` 0.',
  ],
};

export const refuseStaleSnapshot: StageRule = {
  name: 'refuse-stale-snapshot',
  stage: 13,
  text: 'A node answers an InstallSnapshot of an earlier term with its own term, and changes nothing.',
  harm: 'A deposed leader deletes entries that the current leader has counted.',
  paper: '§7',
  guide: 'guide/06-snapshots.md#what-the-receiver-keeps',
  hints: ['Treat the term as that of an AppendEntries.'],
};

export const snapshotHasTerm: StageRule = {
  name: 'snapshot-has-term',
  stage: 13,
  text: 'InstallSnapshot and its result change terms, roles and the election timer as AppendEntries and its result do.',
  harm: 'A follower that catches up deposes its leader, or a deposed leader goes on.',
  paper: '§7',
  guide: 'guide/06-snapshots.md#what-the-receiver-keeps',
  hints: [
    'Do these two messages pass the code that adopts a later term?',
    'Become a follower and restart the timer before you look at the index: a late copy comes from the leader, too.',
  ],
};

export const deleteConflictingLog: StageRule = {
  name: 'delete-conflicting-log',
  stage: 13,
  text: "A follower deletes its whole log, unless that has the snapshot's last entry, with the same term.",
  harm: 'Entries of a deposed leader stay behind the snapshot. When the node leads, it commits them.',
  paper: '§7',
  guide: 'guide/06-snapshots.md#what-the-receiver-keeps',
  hints: [
    'Your log may be longer than the snapshot, and still conflict with it. What becomes of the entries behind it?',
    'Compare `lastIncludedTerm` with the term of your entry at `lastIncludedIndex`, before you change either.',
  ],
};

export const ignoreLateSnapshot: StageRule = {
  name: 'ignore-late-snapshot',
  stage: 13,
  text: 'A snapshot whose last index a node has committed already changes nothing.',
  harm: 'The map goes back in time, and lacks writes that clients have seen.',
  paper: '§7',
  guide: 'guide/06-snapshots.md#what-the-receiver-keeps',
  hints: [
    'A snapshot may be later than your own, and still earlier than your map.',
    'Compare `lastIncludedIndex` with `commitIndex` before you install it.',
    'After a restart, and when you install a snapshot, `commitIndex` begins at its index.',
  ],
};

export const keepLaterEntries: StageRule = {
  name: 'keep-later-entries',
  stage: 13,
  text: 'A follower keeps the entries behind a snapshot whose last entry it has, and a late message takes nothing back.',
  harm: 'An acknowledged write is on fewer nodes than the leader has counted, and gets lost.',
  paper: '§7',
  guide: 'guide/06-snapshots.md#what-the-receiver-keeps',
  hints: [
    'Your log may reach beyond a snapshot that arrives, and a late AppendEntries may begin inside your own.',
    'Compare `lastIncludedIndex` with `commitIndex`, and then with your log. Skip the entries that your snapshot covers.',
  ],
};

export const indexesGoOn: StageRule = {
  name: 'indexes-go-on',
  stage: 13,
  text: 'Indexes go on counting behind a snapshot. Its index and term stand in for the last deleted entry.',
  harm: 'A node with an old log wins an election, or entries land at a wrong index. Writes get lost.',
  paper: '§7',
  guide: 'guide/06-snapshots.md#a-state-instead-of-a-history',
  hints: [
    'Find every use of the length of the log, and of a position in it.',
    'The log may be empty now, although its last index and term are not 0.',
    'From the second `compact` on, the position of an entry is its index minus that of the old snapshot.',
    '`compact` changes only the log and the snapshot. Waiting clients, `nextIndex` and `matchIndex` keep their indexes.',
  ],
};

export const saveSnapshot: StageRule = {
  name: 'save-snapshot',
  stage: 13,
  text: 'A node saves a snapshot with the shortened log before it answers, and begins there after a restart.',
  harm: 'The writes in the snapshot are lost in a crash.',
  paper: '§7',
  guide: 'guide/06-snapshots.md#taking-a-snapshot',
  hints: [
    'Put the map, its index and term, and the log into one `save`.',
    'After a restart, the map, `commitIndex` and `lastApplied` begin at the snapshot.',
  ],
};

export const askBeforeCampaigning: StageRule = {
  name: 'ask-before-campaigning',
  stage: 14,
  text: 'When its timer runs out, a node keeps its term and its vote, and sends every peer a PreVote for the term of its next election.',
  harm: 'A node that was cut off deposes a healthy leader, and clients wait for an election. A node that gives up its vote can elect a second leader.',
  paper: null,
  guide: 'guide/02-terms-and-elections.md#three-rules-against-disruption',
  hints: [
    'Send PreVote where you began an election, also when an election times out.',
    'It has the fields of RequestVote, with the term in which you would campaign, such as `currentTerm` + 1.',
  ],
};

export const countPreVotes: StageRule = {
  name: 'count-pre-votes',
  stage: 14,
  text: 'A node campaigns when a majority has granted its pre-vote, unless it has heard a leader since. A pre-vote is no vote.',
  harm: 'A minority deposes a healthy leader, or no leader is elected.',
  paper: null,
  guide: 'guide/02-terms-and-elections.md#three-rules-against-disruption',
  hints: [
    'Keep a set of the nodes that have granted, apart from your votes.',
    'Forget the set when you hear a leader, or when your term changes.',
    'While you ask, you are no candidate. A late vote of your last election counts for nothing.',
    'Restart the timer when you ask, and keep counting until it runs out.',
  ],
};

export const countCurrentPreVotes: StageRule = {
  name: 'count-current-pre-votes',
  stage: 14,
  text: 'A node counts only the grants for the term that it asks for now.',
  harm: 'Old grants let a node raise its term, and depose a healthy leader.',
  paper: null,
  guide: 'guide/02-terms-and-elections.md#three-rules-against-disruption',
  hints: [
    'A grant may arrive after your term has changed, and you have asked again.',
    'Compare the term of a grant with the term of your latest PreVote.',
  ],
};

export const learnTermFromRefusal: StageRule = {
  name: 'learn-term-from-refusal',
  stage: 14,
  text: 'A node adopts a later term from a refused pre-vote.',
  harm: 'The only node that could win asks for a term that is over, and clients wait for ever.',
  paper: null,
  guide: 'guide/02-terms-and-elections.md#three-rules-against-disruption',
  hints: [
    'Only a result that grants has a term that nobody adopts.',
    'Your vote in the new term is free, also while you ask for pre-votes.',
  ],
};

export const grantPreVote: StageRule = {
  name: 'grant-pre-vote',
  stage: 14,
  text: 'A node without a leader grants every pre-vote for a later term and an up-to-date log, and no other. A grant has the term of the request.',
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
  text: 'A node refuses a pre-vote while it leads, or has just heard a leader.',
  harm: 'One node with a bad link deposes a healthy leader again and again.',
  paper: null,
  guide: 'guide/02-terms-and-elections.md#three-rules-against-disruption',
  hints: [
    'Remember when you last heard a leader.',
    'A leader hears no leader, so it needs a condition of its own.',
  ],
};

export const preVoteChangesNothing: StageRule = {
  name: 'pre-vote-changes-nothing',
  stage: 14,
  text: 'A PreVote changes neither the term, nor the vote, nor the timer of its receiver.',
  harm: 'The question alone deposes a leader, or delays an election.',
  paper: null,
  guide: 'guide/02-terms-and-elections.md#three-rules-against-disruption',
  hints: [
    'Look at the code that adopts a higher term from every message.',
    'Do not share the part of RequestVote that gives the vote.',
  ],
};
