/**
 * Parses messages from peers and checks every field, so that no malformed message reaches the core.
 * Checks that depend on the node's state are left to the core.
 */

import type { AppendResult, Message, MessageKind, SnapshotResult } from '../messages.ts';
import { membershipProblem } from '../quorum.ts';
import {
  asLogIndex,
  asNodeId,
  asTerm,
  type Entry,
  type LogIndex,
  type Membership,
  type NodeId,
  type SnapshotMeta,
  type Term,
} from '../types.ts';
import { check, count, describeValue, FieldFault, type Fields, flag, object } from './fields.ts';

/** A message, or a description of what is wrong with it. */
export type ParsedMessage<Command> =
  | { readonly ok: true; readonly message: Message<Command> }
  | { readonly ok: false; readonly fault: string };

/** Parses the parts of a message that are opaque to the core. */
export interface MessageFormat<Command> {
  /** @throws anything when the value is not a command; the message is then malformed */
  parseCommand(value: unknown): Command;
  /**
   * Decodes the bytes of a snapshot chunk from their wire format.
   *
   * @throws anything when the value is not valid; the message is then malformed
   */
  parseSnapshotData(value: unknown): Uint8Array;
}

/**
 * Parses an untrusted message and validates every field. If it is malformed, `fault` describes the error.
 *
 * @param from the sender, as identified by the transport
 * @param fields the message's remaining fields, as parsed from JSON
 * @throws only for a bug in this code, never because of the message
 */
export function parseMessage<Command>(
  kind: MessageKind,
  from: NodeId,
  to: NodeId,
  fields: Fields,
  format: MessageFormat<Command>,
): ParsedMessage<Command> {
  try {
    return { ok: true, message: parseOrThrow(kind, from, to, fields, format) };
  } catch (error) {
    if (!(error instanceof FieldFault)) throw error;
    return { ok: false, fault: error.message };
  }
}

/** @throws FieldFault if the message is malformed */
export function parseOrThrow<Command>(
  kind: MessageKind,
  from: NodeId,
  to: NodeId,
  fields: Fields,
  format: MessageFormat<Command>,
): Message<Command> {
  const term = termField(fields['term'], 'term');
  switch (kind) {
    case 'preVoteRequest':
      return {
        kind,
        from,
        to,
        term,
        round: count(fields['round'], 'round'),
        ...parseCandidateLogEnd(fields, term),
      };
    case 'preVoteResponse':
      return {
        kind,
        from,
        to,
        term,
        round: count(fields['round'], 'round'),
        granted: flag(fields['granted'], 'granted'),
      };
    case 'voteRequest':
      return {
        kind,
        from,
        to,
        term,
        ...parseCandidateLogEnd(fields, term),
        isTransfer: flag(fields['isTransfer'], 'isTransfer'),
      };
    case 'voteResponse':
      return {
        kind,
        from,
        to,
        term,
        granted: flag(fields['granted'], 'granted'),
        ...parseLogEnd(fields, term),
      };
    case 'newerTerm':
      return { kind, from, to, term };
    case 'appendRequest': {
      const prevIndex = indexField(fields['prevIndex'], 'prevIndex');
      const prevTerm = termField(fields['prevTerm'], 'prevTerm');
      check(
        (prevIndex === 0) === (prevTerm === 0),
        'prevIndex and prevTerm must both be zero or both be positive',
      );
      check(prevTerm <= term, 'prevTerm exceeds the term of the message');
      return {
        kind,
        from,
        to,
        term,
        prevIndex,
        prevTerm,
        entries: entries(fields['entries'], prevIndex, prevTerm, term, format),
        commitIndex: indexField(fields['commitIndex'], 'commitIndex'),
        round: count(fields['round'], 'round'),
        electionTicks: count(fields['electionTicks'], 'electionTicks'),
      };
    }
    case 'appendResponse': {
      const round = count(fields['round'], 'round');
      const result = parseAppendResult(object(fields['result'], 'result'));
      return withLag({ kind, from, to, term, round, result }, fields);
    }
    case 'heartbeatRequest':
      return {
        kind,
        from,
        to,
        term,
        commitIndex: indexField(fields['commitIndex'], 'commitIndex'),
        round: count(fields['round'], 'round'),
        electionTicks: count(fields['electionTicks'], 'electionTicks'),
      };
    case 'heartbeatResponse': {
      const round = count(fields['round'], 'round');
      const matchIndex = indexField(fields['matchIndex'], 'matchIndex');
      const priority = count(fields['priority'], 'priority');
      return withLag({ kind, from, to, term, round, matchIndex, priority }, fields);
    }
    case 'commitHint':
      return {
        kind,
        from,
        to,
        term,
        commitIndex: indexField(fields['commitIndex'], 'commitIndex'),
        electionTicks: count(fields['electionTicks'], 'electionTicks'),
      };
    case 'snapshotRequest':
      return {
        kind,
        from,
        to,
        term,
        round: count(fields['round'], 'round'),
        snapshot: parseSnapshotMeta(object(fields['snapshot'], 'snapshot'), term),
        offset: count(fields['offset'], 'offset'),
        data: parseOpaque('data', () => format.parseSnapshotData(fields['data'])),
        isLast: flag(fields['isLast'], 'isLast'),
      };
    case 'snapshotResponse':
      return {
        kind,
        from,
        to,
        term,
        round: count(fields['round'], 'round'),
        snapshotIndex: indexField(fields['snapshotIndex'], 'snapshotIndex'),
        offset: count(fields['offset'], 'offset'),
        result: parseSnapshotResult(object(fields['result'], 'result')),
      };
    case 'readIndexRequest':
      return { kind, from, to, term, sequence: count(fields['sequence'], 'sequence') };
    case 'readIndexResponse': {
      const isRejected = fields['index'] === null;
      const readIndex = isRejected ? null : indexField(fields['index'], 'index');
      return {
        kind,
        from,
        to,
        term,
        sequence: count(fields['sequence'], 'sequence'),
        index: readIndex,
      };
    }
    case 'timeoutNow':
      return { kind, from, to, term };
  }
}

/** Adds the optional field `isBehind` of a follower's response. */
function withLag<Response>(response: Response, fields: Fields): Response {
  return fields['isBehind'] === true ? { ...response, isBehind: true } : response;
}

function parseSnapshotMeta(fields: Fields, leaderTerm: Term): SnapshotMeta {
  const membershipFields = object(fields['membership'], 'membership');
  const meta = {
    index: indexField(fields['index'], 'index'),
    term: termField(fields['term'], 'term'),
    membership: {
      index: indexField(membershipFields['index'], 'index'),
      membership: membership(object(membershipFields['membership'], 'membership')),
    },
  };
  check(meta.index > 0 && meta.term > 0, 'snapshot index and term must be positive');
  check(meta.term <= leaderTerm, 'snapshot term exceeds the term of the message');
  check(meta.membership.index <= meta.index, 'membership index exceeds the snapshot index');
  return meta;
}

function membership(fields: Fields): Membership {
  const parsed = {
    voters: nodes(fields, 'voters'),
    outgoing: nodes(fields, 'outgoing'),
    learners: nodes(fields, 'learners'),
  };
  const problem = membershipProblem(parsed.voters, parsed.learners);
  check(problem === null, problem ?? '');
  const isUnique = new Set(parsed.outgoing).size === parsed.outgoing.length;
  check(isUnique, 'outgoing contains a duplicate node ID');
  return parsed;
}

/** The maximum number of nodes in each list of a membership. */
const maxNodes = 1000;

function nodes(fields: Fields, name: string): readonly NodeId[] {
  const value = fields[name];
  check(
    Array.isArray(value) && value.length <= maxNodes,
    `${name} must be an array of at most ${maxNodes} node IDs`,
  );
  return value.map((node: unknown) => {
    check(typeof node === 'string' && node !== '', `${name} contains an invalid node ID`);
    return asNodeId(node);
  });
}

function parseSnapshotResult(fields: Fields): SnapshotResult {
  switch (fields['kind']) {
    case 'expects':
      return { kind: 'expects', offset: count(fields['offset'], 'offset') };
    case 'installed':
      return { kind: 'installed' };
    default:
      throw new FieldFault(`result has an unknown kind: ${describeValue(fields['kind'])}`);
  }
}

interface LogEnd {
  readonly lastLogIndex: LogIndex;
  readonly lastLogTerm: Term;
}

function parseCandidateLogEnd(fields: Fields, requestTerm: Term): LogEnd {
  const end = parseLogEnd(fields, requestTerm);
  check(
    end.lastLogTerm < requestTerm,
    'lastLogTerm must be less than the term of the vote request',
  );
  return end;
}

/** Parses `lastLogIndex` and `lastLogTerm`. In a vote response, `lastLogTerm` may equal the message's term. */
function parseLogEnd(fields: Fields, currentTerm: Term): LogEnd {
  const lastLogIndex = indexField(fields['lastLogIndex'], 'lastLogIndex');
  const lastLogTerm = termField(fields['lastLogTerm'], 'lastLogTerm');
  check(
    (lastLogIndex === 0) === (lastLogTerm === 0),
    'lastLogIndex and lastLogTerm must both be zero or both be positive',
  );
  check(lastLogTerm <= currentTerm, 'lastLogTerm exceeds the term of the message');
  return { lastLogIndex, lastLogTerm };
}

function parseAppendResult(fields: Fields): AppendResult {
  switch (fields['kind']) {
    case 'accepted':
      return { kind: 'accepted', matchIndex: indexField(fields['matchIndex'], 'matchIndex') };
    case 'inconsistent':
      return {
        kind: 'inconsistent',
        prevIndex: indexField(fields['prevIndex'], 'prevIndex'),
        hintIndex: indexField(fields['hintIndex'], 'hintIndex'),
        hintTerm: termField(fields['hintTerm'], 'hintTerm'),
      };
    default:
      throw new FieldFault(`result has an unknown kind: ${describeValue(fields['kind'])}`);
  }
}

function entries<Command>(
  value: unknown,
  prevIndex: LogIndex,
  prevTerm: Term,
  leaderTerm: Term,
  format: MessageFormat<Command>,
): Entry<Command>[] {
  check(Array.isArray(value), 'entries is not an array');
  // Use a loop rather than `map`. Once V8 has optimized a `map` call, its result has a different internal
  // representation ("elements kind"), which would deoptimize all code that reads the array.
  const parsed: Entry<Command>[] = [];
  let lastTerm = prevTerm;
  for (const item of value) {
    const next = entry(object(item, 'an entry'), format);
    check(next.index === prevIndex + 1 + parsed.length, 'entry indices must be consecutive');
    check(
      next.term >= lastTerm && next.term > 0,
      'entry terms must be positive and must not decrease',
    );
    check(next.term <= leaderTerm, 'entry term exceeds the term of the message');
    lastTerm = next.term;
    parsed.push(next);
  }
  return parsed;
}

function entry<Command>(fields: Fields, format: MessageFormat<Command>): Entry<Command> {
  const index = indexField(fields['index'], 'index');
  const term = termField(fields['term'], 'term');
  switch (fields['kind']) {
    case 'noop':
      return { kind: 'noop', index, term, bytes: 0 };
    case 'membership': {
      const parsedMembership = membership(object(fields['membership'], 'membership'));
      return { kind: 'membership', index, term, membership: parsedMembership, bytes: 0 };
    }
    case 'command': {
      const command = parseOpaque('command', () => format.parseCommand(fields['command']));
      return { kind: 'command', index, term, command, bytes: count(fields['bytes'], 'bytes') };
    }
    default:
      throw new FieldFault('entry has an unknown kind');
  }
}

/** Runs the driver's parser for a command or snapshot data, and rethrows any error as a `FieldFault`. */
function parseOpaque<T>(name: string, parseValue: () => T): T {
  try {
    return parseValue();
  } catch (error) {
    throw new FieldFault(`${name} is malformed: ${String(error)}`);
  }
}

function indexField(value: unknown, name: string): LogIndex {
  return asLogIndex(count(value, name));
}

function termField(value: unknown, name: string): Term {
  return asTerm(count(value, name));
}
