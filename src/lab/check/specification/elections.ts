/**
 * How term, vote and role may change in one step. (Paper 5.1, 5.2, 5.4.1, Figure 4)
 *
 * In the published TLA+ specification: UpdateTerm, Timeout, RequestVote, BecomeLeader, and
 * HandleRequestVoteRequest. The specification does not restrict when timeouts happen, or which
 * nodes are asked for votes.
 */

import { isAtLeastAsUpToDate } from './log.ts';
import type { MessageView } from './message-view.ts';
import {
  type Campaign,
  type ClusterState,
  membershipOf,
  type Node,
  ReadIndexRequests,
} from './node.ts';
import { isQuorum } from './quorums.ts';
import type { InputView } from './step-view.ts';
import type { NodeView, RoleName } from './view.ts';
import { assertRule } from './violation.ts';

/** Records the votes and pre-votes that a node receives, and whether it may grant an incoming pre-vote request. */
export function recordVotes(node: Node, message: MessageView): void {
  if (message.kind === 'preVoteRequest') {
    const { from, round, term } = message;
    const mayGrant = term > node.term && isAtLeastAsUpToDate(message, node.log);
    node.window.preVotes.push({ from, round, mayGrant });
  } else if (message.kind === 'voteResponse') {
    const isCurrentCampaign = node.role === 'candidate' && message.term === node.term;
    if (isCurrentCampaign && message.granted) node.votes.add(message.from);
  } else if (message.kind === 'preVoteResponse' && node.role === 'preCandidate') {
    // Count only replies to the current pre-vote, and not late replies to a pre-vote from before a restart.
    const { round } = message;
    const isCurrentPreVote = round >= node.firstPreVoteRound && round <= node.lastPreVoteRound;
    if (message.granted && isCurrentPreVote) node.preVotes.add(message.from);
  }
}

export function checkTermAndRole(
  cluster: ClusterState,
  node: Node,
  input: InputView,
  view: NodeView,
): void {
  const role = view.role.kind;
  if (
    view.role.kind === 'preCandidate' &&
    (node.role !== role || view.role.firstRound !== node.firstPreVoteRound)
  ) {
    // The node has started a new pre-vote, so earlier granted pre-votes no longer count.
    beginPreVote(node);
    node.firstPreVoteRound = view.role.firstRound;
  }
  const hasHardStateChanged = view.currentTerm !== node.term || view.votedFor !== node.votedFor;
  if (!hasHardStateChanged && role === node.role) return;
  if (role === 'candidate' && hasHardStateChanged) return becomeCandidate(node, input, view);
  if (view.currentTerm !== node.term) adoptTerm(node, input, view);
  if (view.votedFor !== node.votedFor) grantVote(node, input, view);
  changeRole(cluster, node, role);
}

/** Any node that learns of a higher term adopts it and becomes a follower. (5.1, UpdateTerm) */
function adoptTerm(node: Node, input: InputView, { currentTerm, role }: NodeView): void {
  assertRule(currentTerm > node.term, node.id, 'the term never decreases', currentTerm, node.term);
  const isFromMessage =
    input.kind === 'receive' &&
    input.message.term === currentTerm &&
    // A pre-vote request carries a term that its sender has not entered yet, so it must not be adopted. (Dissertation
    // 9.6)
    input.message.kind !== 'preVoteRequest';
  assertRule(
    isFromMessage,
    node.id,
    'a new term comes from a message or from starting an election',
    currentTerm,
  );
  assertRule(
    role.kind === 'follower',
    node.id,
    'a node that adopts a term becomes a follower',
    role.kind,
  );
  enterTerm(node, currentTerm);
}

function enterTerm(node: Node, term: number): void {
  const { window, verifiedIndex, lastReceivedRound } = node;
  window.pastTerms.push({ term: node.term, verifiedIndex, lastReceivedRound });
  node.term = term;
  node.votedFor = null;
  node.verifiedIndex = 0;
  node.leaderCommit = 0;
  node.lastReceivedRound = -1;
}

/**
 * Checks that a node votes at most once per term, and only for a candidate whose log is at least as up-to-date as its
 * own. (Paper 5.2, 5.4.1)
 */
function grantVote(node: Node, input: InputView, { votedFor }: NodeView): void {
  assertRule(node.votedFor === null, node.id, 'a node votes at most once per term', votedFor);
  const request = input.kind === 'receive' ? input.message : null;
  assertRule(
    request?.kind === 'voteRequest' && request.term === node.term && request.from === votedFor,
    node.id,
    'a vote is granted only to a node that requested it in this term',
    votedFor,
  );
  const isComplete = isAtLeastAsUpToDate(request, node.log);
  assertRule(
    isComplete,
    node.id,
    'a vote is granted only to a candidate with an up-to-date log',
    request.from,
  );
  node.votedFor = votedFor;
}

function changeRole(cluster: ClusterState, node: Node, role: RoleName): void {
  if (role === node.role) return;
  if (role === 'leader') return becomeLeader(cluster, node);
  assertRule(role !== 'candidate', node.id, 'a candidate starts a new term');
  const mayCampaign = role !== 'preCandidate' || node.role !== 'leader';
  assertRule(mayCampaign, node.id, 'a leader does not campaign');
  // Stepping down within a term is always safe, because it cannot create a second leader.
  leaveRole(node, role);
}

function leaveRole(node: Node, role: RoleName): void {
  node.leaderState = null;
  node.role = role;
}

/** Records that a node has started a pre-vote, which changes neither its term nor its vote. (Dissertation 9.6) */
function beginPreVote(node: Node): void {
  node.preVotes.clear();
  node.preVotes.add(node.id);
  node.window.preCampaigns.push(campaignOf(node, node.term + 1, false));
}

function campaignOf({ log }: Node, term: number, isTransfer: boolean): Campaign {
  return { term, lastLogIndex: log.lastIndex, lastLogTerm: log.lastTerm, isTransfer };
}

/** Checks the start of an election: the node must increment its term and vote for itself. (Paper 5.2) */
function becomeCandidate(node: Node, input: InputView, view: NodeView): void {
  const { id } = node;
  assertRule(
    view.currentTerm === node.term + 1,
    id,
    'a candidate increments its term by one',
    node.term,
  );
  assertRule(view.votedFor === id, id, 'a candidate votes for itself', view.votedFor);
  assertRule(node.role !== 'leader', id, 'a leader does not campaign');
  const isTransfer = input.kind === 'receive' && input.message.kind === 'timeoutNow';
  if (isTransfer) {
    // A leadership transfer needs no pre-vote, because the current leader requested the election. (Dissertation 3.10)
    const isCurrentTerm = input.message.term === node.term;
    assertRule(
      isCurrentTerm,
      id,
      'only the leader of the current term transfers leadership',
      input.message.term,
    );
    assertRule(
      node.role === 'follower',
      id,
      'leadership is transferred only to a follower',
      node.role,
    );
  } else if (view.settings?.preVote !== false) {
    // A sole voter wins its pre-vote immediately, so it is never observed as a pre-candidate.
    if (node.role !== 'preCandidate') beginPreVote(node);
    const couldWin = isQuorum(membershipOf(node), (voter) => node.preVotes.has(voter));
    assertRule(couldWin, id, 'a node campaigns only after winning a pre-vote', node.preVotes.size);
  }
  enterTerm(node, view.currentTerm);
  leaveRole(node, 'candidate');
  node.votedFor = id;
  node.votes.clear();
  node.window.campaigns.push(campaignOf(node, node.term, isTransfer));
}

/** Checks that a new leader received a quorum of votes in its term, and has all committed entries. (Paper 5.2) */
function becomeLeader(cluster: ClusterState, node: Node): void {
  const { id, term, log, disk } = node;
  const { history } = cluster;
  assertRule(node.role === 'candidate', id, 'only a candidate becomes leader', node.role);
  // The candidate's vote for itself counts only once it is on disk, like any other vote.
  if (disk.remembersVote(term, id)) node.votes.add(id);
  const hasWon = isQuorum(membershipOf(node), (voter) => node.votes.has(voter));
  assertRule(hasWon, id, 'a leader has the votes of a quorum', term, [...node.votes].join(' '));
  history.recordLeader(id, term);
  history.recordVote(id, term, id);
  // Leader completeness: the new leader must have every entry committed in an earlier term (paper 5.4.3, Figure 3). By
  // log matching, it is enough to compare the last such entry. Entries committed in later terms are excluded, because a
  // delayed vote can elect this leader after its successors.
  const committed = history.committedBefore(term);
  const isComplete =
    log.baseIndex > committed || log.termAt(committed) === history.committedTerm(committed);
  assertRule(isComplete, id, 'a leader has every committed entry', committed, log.lastIndex);
  leaveRole(node, 'leader');
  node.leaderState = {
    term,
    termStart: log.lastIndex + 1,
    match: new Map(),
    acked: new Map(),
    sentRound: 0,
    roundStarts: [],
    transferTargets: new Set(),
    unconfirmed: [],
    readIndexRequests: new ReadIndexRequests(),
  };
  node.window.recentLeaderState = node.leaderState;
}
