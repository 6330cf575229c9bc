/** Parses messages between replicas, so that no malformed message reaches a replica. */

import type { WireFormat } from '../machine/session-wire.ts';
import { asLogIndex, asNodeId, type NodeId } from '../raft/index.ts';
import {
  check,
  count,
  describeValue,
  FieldFault,
  type Fields,
  object,
} from '../raft/parsing/fields.ts';
import { type MessageFormat, parseOrThrow } from '../raft/parsing/parse-message.ts';
import type { Outcome } from './operation.ts';
import type { ForwardQuestion, ForwardRequest, ForwardResponse, PeerMessage } from './transport.ts';

/** Parses the parts of a message that depend on the state machine or the encoding. */
export type PeerFormat<Command, Result> = WireFormat<Command, Result> & MessageFormat<Command>;

/** The format for messages that `jsonFieldsOf` has written. */
export function jsonPeerFormat<Command, Result>(
  format: WireFormat<Command, Result>,
): PeerFormat<Command, Result> {
  return { ...format, parseSnapshotData };
}

function parseSnapshotData(value: unknown): Uint8Array {
  check(typeof value === 'string', 'snapshot data must be a base64 string');
  const data = Buffer.from(value, 'base64');
  check(data.toString('base64') === value, 'snapshot data is not valid base64');
  return data;
}

/** The kind of a message between replicas: a Raft message or a forwarding message. */
export type PeerMessageKind = PeerMessage<unknown, unknown>['kind'];

/** All peer message kinds, listed as an object so that the compiler checks that none is missing. */
const kinds: { readonly [K in PeerMessageKind]: true } = {
  preVoteRequest: true,
  preVoteResponse: true,
  voteRequest: true,
  voteResponse: true,
  newerTerm: true,
  appendRequest: true,
  appendResponse: true,
  heartbeatRequest: true,
  heartbeatResponse: true,
  commitHint: true,
  snapshotRequest: true,
  snapshotResponse: true,
  readIndexRequest: true,
  readIndexResponse: true,
  timeoutNow: true,
  forwardRequest: true,
  forwardQuestion: true,
  forwardResponse: true,
};

/** Every kind of message between replicas. */
export const peerMessageKinds = Object.keys(kinds) as readonly PeerMessageKind[];

const kindsByType: ReadonlyMap<string, PeerMessageKind> = new Map(
  peerMessageKinds.map((kind) => [kind, kind]),
);

/**
 * Parses the fields that `jsonFieldsOf` wrote, and checks each one.
 *
 * @param fields the message without its sender and receiver, as parsed from JSON or CBOR
 * @throws Error if the message is malformed
 */
export function parsePeerMessage<Command, Result>(
  sender: string,
  receiver: string,
  fields: Fields & { readonly type: string },
  format: PeerFormat<Command, Result>,
): PeerMessage<Command, Result> {
  const kind = kindsByType.get(fields.type);
  if (kind === undefined)
    throw new FieldFault(`unknown message type ${describeValue(fields.type)}`);
  const from = asNodeId(sender);
  const to = asNodeId(receiver);
  switch (kind) {
    case 'forwardRequest':
      return parseForwardRequest(from, to, fields, format);
    case 'forwardQuestion':
      return parseForwardQuestion(from, to, fields);
    case 'forwardResponse':
      return parseForwardResponse(from, to, fields, format);
    default:
      return parseOrThrow(kind, from, to, fields, format);
  }
}

function parseForwardRequest<Command>(
  from: NodeId,
  to: NodeId,
  fields: Fields,
  format: WireFormat<Command, unknown>,
): ForwardRequest<Command> {
  const kind = 'forwardRequest';
  const id = count(fields['id'], 'id');
  const attempt = count(fields['attempt'], 'attempt');
  const command = format.parseCommand(fields['command']);
  const timeoutMs = parseTimeout(fields);
  if (fields['bytes'] === undefined) return { kind, from, to, id, attempt, command, timeoutMs };
  return { kind, from, to, id, attempt, command, timeoutMs, bytes: parseCommandBytes(fields) };
}

/** Bounds command sizes, so that their sums stay within the safe integer range. */
const maxCommandBytes = 2 ** 32;

function parseCommandBytes(fields: Fields): number {
  const bytes = count(fields['bytes'], 'bytes');
  check(bytes <= maxCommandBytes, 'the bytes field exceeds the maximum command size');
  return bytes;
}

function parseForwardQuestion(from: NodeId, to: NodeId, fields: Fields): ForwardQuestion {
  return {
    kind: 'forwardQuestion',
    from,
    to,
    id: count(fields['id'], 'id'),
    attempt: count(fields['attempt'], 'attempt'),
    session: count(fields['session'], 'session'),
    sequence: count(fields['sequence'], 'sequence'),
    timeoutMs: parseTimeout(fields),
  };
}

function parseTimeout({ timeoutMs }: Fields): number {
  const isTime = typeof timeoutMs === 'number' && timeoutMs >= 0 && timeoutMs < Infinity;
  check(isTime, 'timeoutMs must be a finite, non-negative number');
  return timeoutMs;
}

function parseForwardResponse<Result>(
  from: NodeId,
  to: NodeId,
  fields: Fields,
  format: WireFormat<unknown, Result>,
): ForwardResponse<Result> {
  return {
    kind: 'forwardResponse',
    from,
    to,
    id: count(fields['id'], 'id'),
    attempt: count(fields['attempt'], 'attempt'),
    outcome: parseOutcome(object(fields['outcome'], 'outcome'), format),
  };
}

function parseOutcome<Result>(
  fields: Fields,
  format: WireFormat<unknown, Result>,
): Outcome<Result> {
  switch (fields['kind']) {
    case 'done': {
      const index = asLogIndex(count(fields['index'], 'index'));
      const result = format.parseResult(fields['result']);
      const stages = fields['stageUs'];
      if (!Array.isArray(stages)) return { kind: 'done', result, index };
      const stageUs = [count(stages[0], 'stageUs'), count(stages[1], 'stageUs')] as const;
      return { kind: 'done', result, index, stageUs };
    }
    case 'refused':
      return { kind: 'refused', reason: oneOf(refusedReasons, fields['reason']) };
    case 'unknown':
      return { kind: 'unknown', reason: oneOf(unknownReasons, fields['reason']) };
    default:
      throw new FieldFault('outcome has an unknown kind');
  }
}

const refusedReasons = ['notLeader', 'noLeader', 'overloaded', 'timedOut', 'stopped'] as const;
const unknownReasons = ['timedOut', 'stopped', 'compacted', 'forgotten'] as const;

function oneOf<T>(known: readonly T[], value: unknown): T {
  const found = known.find((candidate) => candidate === value);
  if (found === undefined) throw new FieldFault(`unknown reason: ${describeValue(value)}`);
  return found;
}
