/**
 * Maps each role and message kind to a handler. The table doubles as an overview of the protocol.
 *
 * Terms are compared first (paper 5.1), so the table deals only with messages of the current term.
 * It does not compile if a cell is missing.
 */

import type { RoleKind } from './contract.ts';
import { sendWhenDurable } from './durability.ts';
import { acceptPreVote, acceptVote, answerPreVote, answerVote, takeOver } from './elections.ts';
import { acceptAppend, acceptCommitHint, acceptHeartbeat } from './following.ts';
import type { Message, MessageKind, VoteRequest } from './messages.ts';
import { drop } from './outbox.ts';
import { acceptReadIndex, answerReadIndex } from './reads.ts';
import {
  acceptAppendResponse,
  acceptHeartbeatResponse,
  acceptSnapshotResponse,
} from './replication.ts';
import { adoptTerm, isBoundByLease, protectsLeaderFrom } from './roles.ts';
import { acceptSnapshot } from './snapshots.ts';
import type { RaftState, Role } from './state.ts';
import { noteFalseAlarm } from './timing/adaptive-timeout.ts';

type RoleOf<R extends RoleKind> = Extract<Role, { kind: R }>;
type MessageOf<Command, M extends MessageKind> = Extract<Message<Command>, { kind: M }>;

type Handler<R extends RoleKind, M extends MessageKind> = <Command>(
  state: RaftState<Command>,
  role: RoleOf<R>,
  message: MessageOf<Command, M>,
) => void;

/** The message answers a request that this node no longer waits for in this role. */
const stale = (state: RaftState<unknown>, _role: Role, message: Message<unknown>): void =>
  drop(state, message, 'stale');

/** This node leads the term, so no other node can be its leader. */
const impossible = (state: RaftState<unknown>, _role: Role, message: Message<unknown>): void =>
  drop(state, message, 'impossible');

/** How a node that is not the leader handles messages. `handlers` has the exceptions of each role. */
const common: {
  readonly [M in MessageKind]: <Command>(
    state: RaftState<Command>,
    role: Role,
    message: MessageOf<Command, M>,
  ) => void;
} = {
  preVoteRequest: (state, _role, message) => answerPreVote(state, message),
  preVoteResponse: stale,
  voteRequest: (state, _role, message) => answerVote(state, message),
  voteResponse: stale,
  newerTerm: stale,
  appendRequest: (state, _role, message) => acceptAppend(state, message),
  appendResponse: stale,
  heartbeatRequest: (state, _role, message) => acceptHeartbeat(state, message),
  heartbeatResponse: stale,
  commitHint: (state, _role, message) => acceptCommitHint(state, message),
  snapshotRequest: (state, _role, message) => acceptSnapshot(state, message),
  snapshotResponse: stale,
  readIndexRequest: stale,
  readIndexResponse: (state, _role, message) => acceptReadIndex(state, message),
  timeoutNow: stale,
};

const handlers: {
  readonly [R in RoleKind]: { readonly [M in MessageKind]: Handler<R, M> };
} = {
  follower: { ...common, timeoutNow: takeOver },
  preCandidate: { ...common, preVoteResponse: acceptPreVote },
  candidate: { ...common, voteResponse: acceptVote },
  leader: {
    preVoteRequest: (state, leader, message) => {
      noteFalseAlarm(state, leader, message);
      answerPreVote(state, message);
    },
    preVoteResponse: stale,
    voteRequest: (state, _role, message) => answerVote(state, message),
    voteResponse: stale,
    newerTerm: stale,
    appendRequest: impossible,
    appendResponse: acceptAppendResponse,
    heartbeatRequest: impossible,
    heartbeatResponse: acceptHeartbeatResponse,
    commitHint: impossible,
    snapshotRequest: impossible,
    snapshotResponse: acceptSnapshotResponse,
    readIndexRequest: answerReadIndex,
    readIndexResponse: impossible,
    timeoutNow: impossible,
  },
};

/** Handles a message from another node, or drops it with a reason. */
export function receive<Command>(state: RaftState<Command>, message: Message<Command>): void {
  // Read each field once: with messages of many kinds, each property access needs a lookup.
  const { kind, from, to, term } = message;
  if (from === state.id || to !== state.id) return drop(state, message, 'impossible');

  // Two exceptions to the rules of Figure 2 below.
  // No node has entered the term of a pre-vote yet, so it is not adopted. (Dissertation 9.6)
  if (kind === 'preVoteRequest') return dispatch(state, message, kind);
  // Ignore a request that could depose a live leader, unless the leader itself asked for it.
  // (Dissertation 4.2.3)
  if (kind === 'voteRequest' && protectsLeader(state, message as VoteRequest)) {
    return drop(state, message, 'leaderIsAlive');
  }

  // Figure 2, all servers: a higher term makes this node a follower of that term.
  if (term > state.currentTerm) adoptTerm(state, term);
  if (term === state.currentTerm) return dispatch(state, message, kind);

  // Figure 2, step 1 of each RPC: reject an older term. Only a pre-vote may be granted by a node
  // of an older term.
  if (kind === 'preVoteResponse') return dispatch(state, message, kind);
  refuseOldTerm(state, message);
  drop(state, message, 'stale');
}

function protectsLeader(state: RaftState<unknown>, request: VoteRequest): boolean {
  if (request.isTransfer || request.term < state.currentTerm) return false;
  if (isBoundByLease(state)) return true;
  return request.term > state.currentTerm && protectsLeaderFrom(state, request.from);
}

/** Replies to a request from an older term with the current term. (Paper 5.1) */
function refuseOldTerm(state: RaftState<unknown>, message: Message<unknown>): void {
  switch (message.kind) {
    case 'voteRequest':
    case 'appendRequest':
    case 'heartbeatRequest':
    case 'snapshotRequest': {
      const { id, currentTerm } = state;
      sendWhenDurable(state, { kind: 'newerTerm', from: id, to: message.from, term: currentTerm });
    }
  }
}

function dispatch<Command>(
  state: RaftState<Command>,
  message: Message<Command>,
  kind: MessageKind,
): void {
  // The table pairs each handler with its role and message, which the compiler cannot follow here.
  const handler = handlers[state.role.kind][kind] as (
    state: RaftState<Command>,
    role: Role,
    message: Message<Command>,
  ) => void;
  handler(state, state.role, message);
}
