/** The rules of a whole cluster. The earlier stages check their causes; these are the effects. */

import type { Rule } from './mistake.ts';

type Name =
  | 'vote'
  | 'term'
  | 'leader'
  | 'matching'
  | 'majority'
  | 'committed'
  | 'answer'
  | 'linearizable'
  | 'progress'
  | 'catchUp'
  | 'storm';

export const rules: Readonly<Record<Name, Rule>> = {
  vote: {
    name: 'no-second-vote',
    text: 'A node votes for at most one candidate in a term, also across a restart.',
    harm: 'Two leaders win the same term, and each overwrites writes that the other has confirmed.',
    paper: '§5.2',
    guide: 'guide/02-terms-and-elections.md#why-a-term-has-only-one-leader',
    hints: [
      'What has happened to the voter between its two votes?',
      'Only a higher term clears votedFor. Becoming a follower in the same term does not.',
      'If it has crashed: votedFor must be saved before the answer is written, and be read at the start.',
    ],
  },
  term: {
    name: 'term-never-falls',
    text: 'After a restart, a node has at least the term in which it has voted or accepted entries.',
    harm: 'The node follows a leader that is replaced already, which then confirms writes that get lost.',
    paper: 'Figure 2',
    guide: 'guide/08-durability.md#three-promises',
    hints: [
      'Which message has brought the node to the higher term?',
      'Every place that changes currentTerm must save it before the node writes its answer.',
    ],
  },
  leader: {
    name: 'election-safety',
    text: 'Only a majority of the votes of a term makes its leader, so a term has at most one.',
    harm: 'Two nodes lead the same term, and each overwrites writes that the other has confirmed.',
    paper: '§5.2',
    guide: 'guide/02-terms-and-elections.md#why-a-term-has-only-one-leader',
    hints: [
      'Which results has the leader counted?',
      'A result may arrive twice, or in a later election. Count voters, and only those of the current term.',
      'A node that has stepped down or restarted sends no AppendEntries until it wins again.',
    ],
  },
  matching: {
    name: 'log-matching',
    text: 'An index and a term name one entry for ever, and a leader never changes its own entries.',
    harm: 'Nodes take different logs for equal, and give different answers for the same key.',
    paper: '§5.3',
    guide: 'guide/03-the-log.md#the-log-matching-property',
    hints: [
      'Compare the two messages. Entry k of a request has index prevLogIndex + k, counted from 1.',
      'prevLogTerm is the term of the entry at prevLogIndex. An entry keeps its term when it is sent on.',
      'A follower may get a request twice, or late. Each entry must still land at its own index.',
    ],
  },
  majority: {
    name: 'committed-on-a-majority',
    text: 'An entry is committed only when a majority of the nodes has it.',
    harm: 'A write is confirmed, and the next leader does not have it.',
    paper: '§5.3',
    guide: 'guide/04-commitment.md#the-rule',
    hints: [
      'Which results has the leader counted for this index?',
      'A result confirms only the entries of its own request, and only in the term of that request.',
      'matchIndex starts at 0 in each term that the node leads.',
      'As a follower, a node commits no further than the last entry that the request has checked.',
    ],
  },
  committed: {
    name: 'leader-completeness',
    text: 'A committed entry is in the log of every later leader.',
    harm: 'A write that was confirmed disappears.',
    paper: '§5.4',
    guide: 'guide/04-commitment.md#an-argument-with-a-hole',
    hints: [
      'One of three things went wrong: the entry was committed too early, a node has lost it, or a voter has chosen a worse log than its own.',
      'Is the entry older than the term in which it was committed? Then see Figure 8. Else compare the RequestVote with what its voters had accepted.',
      'Has a node crashed? It must save entries before it confirms them, and a leader before it counts itself.',
      'Were messages late? A follower deletes entries only from a conflict on, and a leader ignores results of earlier terms.',
    ],
  },
  answer: {
    name: 'answer-fits-request',
    text: 'A client gets the answer to its own request.',
    harm: "A client takes another command's result for its own.",
    paper: '§8',
    guide: 'guide/01-why-consensus.md#one-command-from-beginning-to-end',
    hints: [
      'How does the node find the client that waits for an entry, or for a forwarded request?',
      'A later leader may put another command at the same index. Compare the term, too.',
      "Different clients use the same msg_id. A forwarded request needs one of the node's own, and the answer the client's.",
      'After a restart, a node must not use its old msg_ids again: late answers would match them.',
    ],
  },
  linearizable: {
    name: 'linearizability',
    text: 'Each request takes effect at most once, at one moment between its sending and its answer.',
    harm: 'A client reads an old value, loses a confirmed write, or sees a write that was refused.',
    paper: '§8',
    guide: 'guide/10-testing.md#what-clients-saw',
    hints: [
      'Look at the node that gave the last answer. Did it lead the latest term, and had it applied all that was committed?',
      'An old value: a read needs a majority after it has arrived, as a write does. A lease is safe only if voters wait it out, also after a restart.',
      'A lost write: answer only when the entry is applied, and only if it is still the same entry. A follower applies only entries that a request has checked.',
      'A write too many: error 11 promises that the command never happens, and a request that is forwarded twice happens twice.',
    ],
  },
  progress: {
    name: 'progress',
    text: 'When a majority runs and the network is reliable, each running node serves its clients.',
    harm: 'The store stays unavailable after the fault has ended.',
    paper: '§5.6',
    guide: 'guide/01-why-consensus.md#what-is-promised-and-what-is-not',
    hints: [
      'The last messages show where the cluster is stuck. Is there a leader, and do its followers accept its requests?',
      'Terms that keep rising: draw a new timeout for each election, from a range of at least 100 ms, and do not restart the timer for a vote that you refuse.',
      'The same refusal again and again: nextIndex must fall until the logs agree. Silence: a lost request must be sent again.',
      'A healthy leader but no answer: the node must forward to the leader of the current term, and apply all that is committed.',
    ],
  },
  catchUp: {
    name: 'followers-catch-up',
    text: 'When all nodes run and the network is reliable, each follower gets every committed entry.',
    harm: 'The cluster has fewer copies than it seems to have, and the next crash stops it.',
    paper: '§5.3',
    guide: 'guide/01-why-consensus.md#what-is-promised-and-what-is-not',
    hints: [
      'The last messages show where the leader and this follower are stuck.',
      'The same refusal again and again: nextIndex must fall until the logs agree. Silence: a lost request must be sent again.',
      'A leader goes on sending an entry after a majority has it.',
    ],
  },
  storm: {
    name: 'no-message-storm',
    text: 'The number of messages does not grow by itself.',
    harm: 'The nodes are busy with each other, and clients wait ever longer.',
    paper: null,
    guide: 'guide/03-the-log.md#any-message-may-come-twice-late-or-never',
    hints: [
      'Which message causes the next one, without an end?',
      'After a result, send again only to that follower, and only if it still lacks entries.',
    ],
  },
};

/** Introduced by stage 13, and checked in a cluster too. */
export const snapshotRule: Rule = {
  name: 'take-snapshot',
  text: 'On `compact`, a node replaces its applied entries by a snapshot, with the index and term of the last one.',
  harm: 'Without snapshots the log fills the disk, and one with a wrong index loses writes. One without `compact` harms no client, but the grader cannot follow it.',
  paper: '§7',
  guide: 'guide/06-snapshots.md#taking-a-snapshot',
  hints: [
    'Handle the message `compact` from `disk`.',
    'The map is the state at `lastApplied`, and the log may be longer.',
    '`lastIncludedTerm` is the term of the entry at `lastApplied`: neither your current term, nor that of your last entry.',
    'If the snapshot is right, look at what uses it: its index and term stand in for the last deleted entry, and the length of the log is no index.',
  ],
};
