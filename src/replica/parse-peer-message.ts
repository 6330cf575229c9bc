/** Parses messages between replicas, so that no malformed message reaches a replica. */

import { isUint8Array } from '../common/realm.ts';
import { asLogIndex, asNodeId, type NodeId } from '../raft/index.ts';
import {
  check,
  count,
  describeValue,
  FieldFault,
  type Fields,
  object,
} from '../raft/parsing/fields.ts';
import { parseOrThrow } from '../raft/parsing/parse-message.ts';
import type { Outcome } from './operation.ts';
import type { ForwardQuestion, ForwardRequest, ForwardResponse, PeerMessage } from './transport.ts';

/** Parses the state machine's values from the wire. Throws when a value is not valid. */
export interface WireFormat<Command, Result> {
  /** Parses a log entry's command. Replicas use session commands: see `parseSessionCommand`. */
  parseCommand(value: unknown): Command;
  /** Parses a forwarded command's result. Replicas use session results: see `parseSessionResult`. */
  parseResult(value: unknown): Result;
}

function parseSnapshotData(value: unknown): Uint8Array {
  if (isUint8Array(value)) return value;
  check(typeof value === 'string', 'snapshot data must be bytes or a base64 string');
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

/**
 * Parses the fields that `jsonFieldsOf` wrote, and checks each one.
 *
 * @param fields the message without its kind and envelope, as parsed from JSON
 * @throws Error if the message is malformed
 */
export function parsePeerMessage<Command, Result>(
  kind: PeerMessageKind,
  from: string,
  to: string,
  fields: Fields,
  format: WireFormat<Command, Result>,
): PeerMessage<Command, Result> {
  const envelope = { from: asNodeId(from), to: asNodeId(to) };
  switch (kind) {
    case 'forwardRequest':
      return parseForwardRequest(envelope, fields, format);
    case 'forwardQuestion':
      return parseForwardQuestion(envelope, fields);
    case 'forwardResponse':
      return parseForwardResponse(envelope, fields, format);
    default:
      return parseOrThrow(kind, envelope.from, envelope.to, fields, {
        parseCommand: (command) => format.parseCommand(command),
        parseSnapshotData,
      });
  }
}

interface Envelope {
  readonly from: NodeId;
  readonly to: NodeId;
}

function parseForwardRequest<Command>(
  { from, to }: Envelope,
  fields: Fields,
  format: WireFormat<Command, unknown>,
): ForwardRequest<Command> {
  const kind = 'forwardRequest';
  const id = count(fields, 'id');
  const attempt = count(fields, 'attempt');
  const command = format.parseCommand(fields['command']);
  const timeoutMs = parseTimeout(fields);
  if (fields['bytes'] === undefined) return { kind, from, to, id, attempt, command, timeoutMs };
  return { kind, from, to, id, attempt, command, timeoutMs, bytes: parseCommandBytes(fields) };
}

/** Bounds command sizes, so that their sums stay within the safe integer range. */
const maxCommandBytes = 2 ** 32;

function parseCommandBytes(fields: Fields): number {
  const bytes = count(fields, 'bytes');
  check(bytes <= maxCommandBytes, 'the bytes field exceeds the maximum command size');
  return bytes;
}

function parseForwardQuestion({ from, to }: Envelope, fields: Fields): ForwardQuestion {
  return {
    kind: 'forwardQuestion',
    from,
    to,
    id: count(fields, 'id'),
    attempt: count(fields, 'attempt'),
    session: count(fields, 'session'),
    sequence: count(fields, 'sequence'),
    timeoutMs: parseTimeout(fields),
  };
}

function parseTimeout({ timeoutMs }: Fields): number {
  const isTime = typeof timeoutMs === 'number' && timeoutMs >= 0 && timeoutMs < Infinity;
  check(isTime, 'timeoutMs must be a finite, non-negative number');
  return timeoutMs;
}

function parseForwardResponse<Result>(
  { from, to }: Envelope,
  fields: Fields,
  format: WireFormat<unknown, Result>,
): ForwardResponse<Result> {
  return {
    kind: 'forwardResponse',
    from,
    to,
    id: count(fields, 'id'),
    attempt: count(fields, 'attempt'),
    outcome: parseOutcome(object(fields['outcome'], 'outcome'), format),
  };
}

function parseOutcome<Result>(
  fields: Fields,
  format: WireFormat<unknown, Result>,
): Outcome<Result> {
  switch (fields['kind']) {
    case 'done': {
      const index = asLogIndex(count(fields, 'index'));
      return { kind: 'done', result: format.parseResult(fields['result']), index };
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
