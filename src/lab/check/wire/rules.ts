/** Cluster-wide invariants. The earlier stages check the single-node rules that guarantee them. */

import type { Rule } from './violation.ts';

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
    text: 'A node votes for at most one candidate in a term, even across a restart.',
    harm: 'Two leaders win the same term, and each overwrites writes that the other has acknowledged.',
    paper: '§5.2',
    guide: 'guide/02-terms-and-elections.md#why-a-term-has-only-one-leader',
    hints: [
      'What has happened to the voter between its two votes?',
      'Only a higher term clears votedFor. Becoming a follower in the same term does not.',
      'If the voter crashed: save votedFor before replying, and restore it at startup.',
    ],
  },
  term: {
    name: 'term-never-falls',
    text: 'After a restart, the term of a node is not lower than any term in which it voted or accepted entries.',
    harm: 'The node follows a deposed leader, which then acknowledges writes that are later lost.',
    paper: 'Figure 2',
    guide: 'guide/08-durability.md#three-promises',
    hints: [
      'Which message has brought the node to the higher term?',
      'Every place that changes currentTerm must save it before the node writes its answer.',
    ],
  },
  leader: {
    name: 'election-safety',
    text: 'A leader needs a majority of the votes of its term, so each term has at most one leader.',
    harm: 'Two nodes lead the same term, and each overwrites writes that the other has acknowledged.',
    paper: '§5.2',
    guide: 'guide/02-terms-and-elections.md#why-a-term-has-only-one-leader',
    hints: [
      'Which responses has the leader counted?',
      'A response may arrive twice, or in a later election. Count voters, and only those of the current term.',
      'A node that has stepped down or restarted sends no AppendEntries until it wins again.',
    ],
  },
  matching: {
    name: 'log-matching',
    text: 'An index and a term uniquely identify an entry, and a leader never changes its own entries.',
    harm: 'Nodes treat different logs as equal, and return different values for the same key.',
    paper: '§5.3',
    guide: 'guide/03-the-log.md#the-log-matching-property',
    hints: [
      'Compare the two messages. Entry k of a request has index prevLogIndex + k, counted from 1.',
      'prevLogTerm is the term of the entry at prevLogIndex. An entry keeps its term when it is replicated by a later leader.',
      'A follower may get a request twice, or late. Each entry must still land at its own index.',
    ],
  },
  majority: {
    name: 'committed-on-a-majority',
    text: 'An entry is committed only when a majority of the nodes has it.',
    harm: 'An acknowledged write is missing from the log of the next leader.',
    paper: '§5.3',
    guide: 'guide/04-commitment.md#the-rule',
    hints: [
      'Which responses has the leader counted for this index?',
      'A response acknowledges only the entries of its own request, and only in the term of that request.',
      'matchIndex starts at 0 in each term that the node leads.',
      'A follower must not commit beyond the last entry that the AppendEntries request covers.',
    ],
  },
  committed: {
    name: 'leader-completeness',
    text: 'A committed entry is in the log of every later leader.',
    harm: 'An acknowledged write is lost.',
    paper: '§5.4',
    guide: 'guide/04-commitment.md#an-argument-with-a-hole',
    hints: [
      'There are three possible causes: the entry was committed too early, a node lost it, or a node voted for a candidate with a less up-to-date log.',
      'Is the entry older than the term in which it was committed? Then see Figure 8. Else compare the RequestVote with what its voters had accepted.',
      'Did a node crash? A follower must save entries before acknowledging them, and a leader before counting its own copy.',
      'Were messages delayed? A follower truncates its log only at a conflict, and a leader ignores responses from earlier terms.',
    ],
  },
  answer: {
    name: 'answer-fits-request',
    text: 'A client gets the answer to its own request.',
    harm: 'A client receives the result of a different command.',
    paper: '§8',
    guide: 'guide/01-why-consensus.md#one-command-from-beginning-to-end',
    hints: [
      'How does the node find the client that waits for an entry, or for a forwarded request?',
      'A later leader may put another command at the same index. Compare the term, too.',
      "Different clients may use the same msg_id. Forward a request under a new msg_id, and restore the client's in the reply.",
      'After a restart, a node must not use its old msg_ids again: late answers would match them.',
    ],
  },
  linearizable: {
    name: 'linearizability',
    text: 'Each request takes effect at most once, at a single point between its invocation and its response.',
    harm: 'A client reads a stale value, loses an acknowledged write, or sees a write that was reported as failed.',
    paper: '§8',
    guide: 'guide/10-testing.md#what-clients-saw',
    hints: [
      'Look at the node that gave the last answer. Did it lead the latest term, and had it applied all that was committed?',
      'For a stale read: the leader must hear from a majority after the read arrives. A lease is safe only if nodes refuse to vote until it expires, even after a restart.',
      "For a lost write: reply only when the entry is applied, and only if it has not been replaced. A follower applies only entries known to match the leader's log.",
      'For an unexpected write: error 11 guarantees that the command is never executed, and a request that is forwarded twice is executed twice.',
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
      'If terms keep rising, choose a new timeout for each election, from a range of at least 100 ms, and do not reset the timer for a vote that you refuse.',
      'If a follower keeps refusing, decrease nextIndex until the logs match. If nothing is sent, check that lost requests are retried.',
      'If the leader is healthy but the client gets no reply, the node must forward to the leader of the current term, and apply all that is committed.',
    ],
  },
  catchUp: {
    name: 'followers-catch-up',
    text: 'When all nodes run and the network is reliable, each follower gets every committed entry.',
    harm: 'The cluster has fewer up-to-date replicas than it seems to have, so the next crash makes it unavailable.',
    paper: '§5.3',
    guide: 'guide/01-why-consensus.md#what-is-promised-and-what-is-not',
    hints: [
      'The last messages show where the leader and this follower are stuck.',
      'If a follower keeps refusing, decrease nextIndex until the logs match. If nothing is sent, check that lost requests are retried.',
      'A leader must keep replicating an entry to the remaining followers after a majority has it.',
    ],
  },
  storm: {
    name: 'no-message-storm',
    text: 'Messages must not trigger an ever-growing number of further messages.',
    harm: 'Traffic between the nodes overloads them, and client latency keeps growing.',
    paper: null,
    guide: 'guide/03-the-log.md#any-message-may-come-twice-late-or-never',
    hints: [
      'Look for a message whose handler always sends another one.',
      'After a response, send again only to that follower, and only if it still lacks entries.',
    ],
  },
};

/** The snapshot rule. Stage 13 of the course checks it on a single node, and the cluster tests check it too. */
export const snapshotRule: Rule = {
  name: 'take-snapshot',
  text: 'On `compact`, a node replaces its applied entries by a snapshot, with the index and term of the last one.',
  harm: 'Without snapshots the log fills the disk. A snapshot with a wrong index loses writes. Taking a snapshot without `compact` is safe, but the grader cannot track it.',
  paper: '§7',
  guide: 'guide/06-snapshots.md#taking-a-snapshot',
  hints: [
    'Handle the message `compact` from `disk`.',
    'Your key-value map holds the state at `lastApplied`, so the snapshot ends there even if the log is longer.',
    '`lastIncludedTerm` is the term of the entry at `lastApplied`: neither your current term, nor that of your last entry.',
    'If the snapshot is correct, check the code that uses it: its index and term replace those of the last deleted entry, and the log length is no longer the last index.',
  ],
};
