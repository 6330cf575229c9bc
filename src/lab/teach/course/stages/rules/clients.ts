/** The grader's rules for client responses: stages 1 and 8 to 10. */

import type { StageRule } from './rule.ts';

export const answerClients: StageRule = {
  name: 'answer-clients',
  stage: 1,
  text: "A node answers each request from a client, with the request's `msg_id` as `in_reply_to`.",
  harm: 'The client times out, and does not know whether its request took effect.',
  paper: '§8',
  guide: 'guide/01-why-consensus.md#one-command-from-beginning-to-end',
  hints: [
    'Does every path end with an answer to the sender, even for a key that has no value?',
    'A single-node cluster receives no peer messages. It must win its election and commit entries without waiting for a response.',
  ],
};

export const answerOnce: StageRule = {
  name: 'answer-once',
  stage: 1,
  text: 'A node answers a request once.',
  harm: 'The client gets two answers, and cannot know which is correct.',
  paper: '§8',
  guide: 'guide/01-why-consensus.md#one-command-from-beginning-to-end',
  hints: [
    'Does your handler continue after sending an error?',
    'Remove a request from the pending requests when you reply to it.',
  ],
};

export const keyValueStore: StageRule = {
  name: 'key-value-store',
  stage: 1,
  text: '`read`, `write` and `cas` operate on one map. A missing key returns error 20, and a `cas` whose `from` does not match returns error 22.',
  harm: 'Clients read values that nobody wrote, or their updates are lost.',
  paper: '§2',
  guide: 'guide/01-why-consensus.md#agree-on-a-list-not-on-the-data',
  hints: [
    'Check first whether the key has a value. 0, "", false and null are values.',
    'Compare keys and values by content: 1 is neither "1" nor true, and two lists with the same items are equal. Comparing their JSON encodings achieves this.',
    'A `cas` that fails changes nothing. A `cas` that succeeds stores `to`.',
  ],
};

export const answerAfterCommit: StageRule = {
  name: 'answer-after-commit',
  stage: 8,
  text: 'A leader tells a client the result of a command only when its entry is committed.',
  harm: 'The next leader may lack the entry, and the client relies on a write that is gone.',
  paper: '§5.3',
  guide: 'guide/01-why-consensus.md#one-command-from-beginning-to-end',
  hints: [
    'Store the request under the index of its entry, and reply when you apply that index.',
    'Evaluate a `cas` when you apply it, not when it arrives.',
    'If you already reply only when you apply the entry, then you commit too early. Count a follower only after it has acknowledged the entry.',
  ],
};

export const applyInOrder: StageRule = {
  name: 'apply-in-order',
  stage: 8,
  text: 'A node applies every committed entry once, in the order of the log, and gives each client the result of its own entry.',
  harm: "The nodes' key-value maps diverge, so a client's write disappears when the leader changes.",
  paper: '§5.3',
  guide: 'guide/01-why-consensus.md#agree-on-a-list-not-on-the-data',
  hints: [
    '`commitIndex` may jump over many entries. Apply all of them at once, in a loop, including those for which no client waits, and skip no-ops.',
    'Change the map only when you apply an entry, not when you append it. The entry at `lastApplied` has already been applied.',
  ],
};

export const forwardToLeader: StageRule = {
  name: 'forward-to-leader',
  stage: 9,
  text: "A follower forwards a client's request to the leader of its current term.",
  harm: 'Clients that talk to a follower are not served, wait for a node that no longer leads, or get an answer that did not come from a leader.',
  paper: '§8',
  guide: 'guide/01-why-consensus.md#one-command-from-beginning-to-end',
  hints: [
    'Remember `leaderId` of each AppendEntries whose term you accept, even if it fails the consistency check.',
    'Forget the leader whenever your term changes.',
    'Forward the same body, with a `msg_id` of your own. Do not append the command, and do not answer it yourself.',
  ],
};

export const relayAnswers: StageRule = {
  name: 'relay-answers',
  stage: 9,
  text: 'A follower relays each reply from the leader, including errors, to the original client.',
  harm: "A client gets no answer, or the answer to another client's request.",
  paper: '§8',
  guide: 'guide/01-why-consensus.md#one-command-from-beginning-to-end',
  hints: [
    'Different clients use the same `msg_id`s, and answers may come in any order.',
    "Store the client and its `msg_id` under the `msg_id` of the forwarded request. Use the client's `msg_id` as `in_reply_to` when you relay the reply.",
  ],
};

export const serveForwarded: StageRule = {
  name: 'serve-forwarded',
  stage: 9,
  text: 'A leader treats a forwarded request like any other, and answers the node that sent it.',
  harm: 'Clients that talk to a follower are never served.',
  paper: '§8',
  guide: 'guide/01-why-consensus.md#one-command-from-beginning-to-end',
  hints: [
    'A client request may arrive from a peer that forwarded it.',
    'A forwarded request has no term. Dispatch on the message type, not on the sender.',
    'Several requests from one peer may be pending at once, and their commands may be identical.',
  ],
};

export const answerWithoutLeader: StageRule = {
  name: 'answer-without-leader',
  stage: 9,
  text: 'A node that knows no leader answers a client request with error 11, or queues the request until it knows a leader.',
  harm: 'The client times out, and cannot know that its command was not executed.',
  paper: '§8',
  guide: 'guide/01-why-consensus.md#what-is-promised-and-what-is-not',
  hints: [
    'What does your code do with a request while `leaderId` is empty?',
    'If you queue requests, process the queue when you learn of a leader or become the leader.',
  ],
};

export const clientsKeepTimer: StageRule = {
  name: 'clients-keep-timer',
  stage: 9,
  text: "A client's request does not reset the election timer.",
  harm: 'After the leader crashes, a steady stream of client requests keeps every follower from campaigning, so no client is served.',
  paper: '§5.2',
  guide: 'guide/09-time.md#how-long-to-wait-for-a-leader',
  hints: [
    'Does your node reset its timer for every message, or when it forwards one?',
    'A follower resets its election timer only when it grants a vote or hears from the current leader.',
  ],
};

export const answerOwnEntry: StageRule = {
  name: 'answer-own-entry',
  stage: 9,
  text: 'A client gets a result only if its own entry is committed, and not if a different entry is committed at the same index.',
  harm: 'The client is told that its write has succeeded, but the write is gone.',
  paper: '§8',
  guide: 'guide/04-commitment.md#how-nodes-learn-of-a-commit',
  hints: [
    'Your node was deposed while a client waited for its entry to commit. Which entry is at that index now?',
    "Store the entry's term with each waiting request, and compare it with the term of the entry that you apply. Comparing the command or `msg_id`, or checking your role, is not enough.",
  ],
};

export const definiteMeansNever: StageRule = {
  name: 'definite-means-never',
  stage: 9,
  text: 'Error 11 is only for a command that has not taken effect and never will.',
  harm: 'The client believes that its write has failed, but other clients can later read the written value.',
  paper: '§8',
  guide: 'guide/01-why-consensus.md#what-is-promised-and-what-is-not',
  hints: [
    'Once a command has left your node, another leader may commit it, even if you have deleted your copy.',
    'When you are deposed, or a forwarded request times out, send error 13 or nothing.',
    "Relay the leader's error code unchanged. Discard a request once you have refused it.",
  ],
};

export const submitOnce: StageRule = {
  name: 'submit-once',
  stage: 9,
  text: 'A node forwards or appends each command at most once.',
  harm: 'The command is applied twice, and its second execution overwrites a later write.',
  paper: '§8',
  guide: 'guide/01-why-consensus.md#what-is-promised-and-what-is-not',
  hints: [
    'A command may have been executed even though no reply arrived.',
    'Do not forward a request that you have already forwarded or appended, not even to a new leader.',
  ],
};

export const answerReads: StageRule = {
  name: 'answer-reads',
  stage: 10,
  text: 'A leader that can communicate with a majority answers reads, even when no client writes.',
  harm: 'A client that only reads waits forever.',
  paper: '§8',
  guide: 'guide/05-reads.md#read-index',
  hints: [
    'Which condition is the pending read waiting for? Can that condition become true if no client writes?',
    'A read index requires a committed entry from your term. If no client writes, you must append a no-op to get one.',
  ],
};

export const readCommittedOnly: StageRule = {
  name: 'read-committed-only',
  stage: 10,
  text: 'A read returns only what is committed.',
  harm: 'A client sees a write that a later leader erases.',
  paper: '§8',
  guide: 'guide/05-reads.md#what-a-read-must-see',
  hints: [
    'Does the value that you return come from an applied entry, or from an entry that is appended but not yet committed?',
    'Change the map only when you apply a committed entry.',
  ],
};

export const noFollowerReads: StageRule = {
  name: 'no-follower-reads',
  stage: 10,
  text: 'A follower does not answer a read from its own key-value map.',
  harm: 'A read returns a stale value: it misses a write that was acknowledged before the read was sent.',
  paper: '§8',
  guide: 'guide/05-reads.md#what-a-read-must-see',
  hints: [
    'The leader commits with any majority, so this follower may be missing committed writes.',
    'Forward a read like a write, even if your map has no such key.',
  ],
};

export const confirmLeadership: StageRule = {
  name: 'confirm-leadership',
  stage: 10,
  text: 'A leader serves a read from its key-value map only after a majority confirms that it was still the leader when the read arrived.',
  harm: 'A deposed leader that is cut off returns old values, while the new leader acknowledges writes.',
  paper: '§8',
  guide: 'guide/05-reads.md#wrong-way-1-a-node-that-believes-it-leads-answers-at-once',
  hints: [
    'A partitioned leader does not know that it was deposed. The simplest fix is to put reads through the log.',
    'If reads bypass the log, count each follower once, and only for a response to a request that you sent after the read arrived. "No such key", a failed `cas` and a write that changes nothing must wait, too.',
    'Each read needs its own leadership confirmation, even if an earlier read is still pending. When you step down, refuse all pending reads.',
  ],
};

export const protectTheLease: StageRule = {
  name: 'protect-the-lease',
  stage: 10,
  text: "A leader's lease must not outlast the period in which its followers refuse to vote.",
  harm: 'The followers elect a new leader while the lease is still valid. The old leader returns old values.',
  paper: '§8',
  guide: 'guide/09-time.md#leases-where-a-clock-is-trusted',
  hints: [
    'A node that is cut off may campaign at any time. What keeps your followers from voting for it?',
    'With a lease, a node must ignore RequestVote for the lease duration after it has heard from a leader, and after a restart.',
    'With a read index, count only requests that you sent after the read arrived. A request with the same `now` as the read may have been sent before it.',
  ],
};

export const newLeaderReads: StageRule = {
  name: 'new-leader-reads',
  stage: 10,
  text: 'A new leader answers no read before it has committed an entry of its own term.',
  harm: 'A read returns a stale value: it misses a write that the previous leader has acknowledged.',
  paper: '§8',
  guide: 'guide/05-reads.md#wrong-way-2-a-new-leader-answers-at-once',
  hints: [
    'A new leader has every committed entry. But does it know which of its entries are committed?',
    'Put reads through the log, or queue them until your no-op is committed and applied.',
  ],
};
