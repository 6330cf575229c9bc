/** The grader's rules for persistence and crash recovery: stage 11. */

import type { StageRule } from './rule.ts';

export const saveTerm: StageRule = {
  name: 'save-term',
  stage: 11,
  text: 'A node saves its term whenever it changes, and restores it after a restart.',
  harm: 'The node accepts a deposed leader, which overwrites acknowledged writes.',
  paper: '§5.1',
  guide: 'guide/08-durability.md#three-promises',
  hints: [
    'Find every place that changes `currentTerm`: requests, responses, and your own elections.',
    'Read the term from `saved` at `init`, after you have set the defaults.',
  ],
};

export const saveVote: StageRule = {
  name: 'save-vote',
  stage: 11,
  text: 'A node saves its vote, including a vote for itself, and restores it after a restart.',
  harm: "The node votes twice in a term. Two leaders then overwrite each other's writes.",
  paper: '§5.2',
  guide: 'guide/08-durability.md#a-vote',
  hints: [
    'The vote can change while the term stays the same.',
    'Save `votedFor` in the handler of RequestVote and when you campaign. Do not clear it at a restart.',
  ],
};

export const saveLog: StageRule = {
  name: 'save-log',
  stage: 11,
  text: 'A node saves every change to its log, as follower and as leader, and restores the log after a restart.',
  harm: 'An acknowledged write is stored on fewer nodes than the leader has counted, so it can be lost.',
  paper: '§5.3',
  guide: 'guide/08-durability.md#three-promises',
  hints: [
    'Find every place that appends or deletes entries. A log can change without getting longer, and it can get shorter. A no-op is an entry, too.',
    'A leader counts itself towards the majority, so it must save an entry before committing it. This also applies to a single-node cluster.',
  ],
};

export const saveBeforeSending: StageRule = {
  name: 'save-before-sending',
  stage: 11,
  text: 'A node saves a change before it sends a message that depends on it.',
  harm: 'If the node crashes after sending the message but before saving the change, it can vote twice, or lose an acknowledged write.',
  paper: '§5.2',
  guide: 'guide/08-durability.md#the-messages-are-inside-the-write',
  hints: [
    'The grader may kill the process after any output line. Do you write the `save` or the message first?',
    'If you save at the end of a handler, hold its messages back until then.',
  ],
};

export const saveTogether: StageRule = {
  name: 'save-together',
  stage: 11,
  text: 'Every `save` leaves a consistent state on disk, from which the node can safely restart.',
  harm: 'A crash between two saves makes the node vote twice, or lose an acknowledged write.',
  paper: '§5.2',
  guide: 'guide/08-durability.md#the-messages-are-inside-the-write',
  hints: [
    'The grader has killed the process between two of your saves. What is on disk then?',
    'Put the term and the vote into one `save`, and save the log only after you have finished changing it.',
    'A field that `save` leaves out keeps its old value. Write `votedFor` even when it is null.',
  ],
};

export const restartAsFollower: StageRule = {
  name: 'restart-as-follower',
  stage: 11,
  text: 'A restarted node begins as a follower, with a full election timeout.',
  harm: 'Each restart deposes a healthy leader, or the node resumes leading after losing entries that it had already sent.',
  paper: '§5.2',
  guide: 'guide/08-durability.md#what-need-not-wait',
  hints: [
    'Save neither your role nor your election deadline. `now` begins at 0 again after a restart.',
    'Start the election timer at `init`, even when `saved` is not empty.',
  ],
};

export const rebuildState: StageRule = {
  name: 'rebuild-state',
  stage: 11,
  text: 'After a restart, a node applies its committed entries again, starting with the first.',
  harm: "The node's key-value map lacks committed writes, or contains uncommitted ones. Clients see the wrong data when the node becomes leader.",
  paper: '§5.3',
  guide: 'guide/08-durability.md#what-need-not-wait',
  hints: [
    'The map is empty after a restart. What must `lastApplied` be then?',
    'Do not apply the saved log at `init`: its last entries may not be committed. Wait until you learn `commitIndex`.',
  ],
};

export const freshMessageIds: StageRule = {
  name: 'fresh-message-ids',
  stage: 11,
  text: 'A restarted node does not confuse a reply to a request from before the restart with a reply to a new request.',
  harm: "A client gets the result of another client's request, and relies on a write that has not happened.",
  paper: '§8',
  guide: 'guide/03-the-log.md#any-message-may-come-twice-late-or-never',
  hints: [
    'Compare the `msg_id`s of the two requests that your node has forwarded.',
    'Start your `msg_id` counter at `seed`, or at a large random number.',
  ],
};
