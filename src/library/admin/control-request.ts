/**
 * An operator's requests to the leader, and the messages that carry them there from other nodes.
 * Messages may be lost, so a request is repeated until it is answered.
 */

import { check, count, type Fields, object } from '../../raft/parsing/fields.ts';
import { type Failure, parseFailure } from '../errors.ts';
import { isName } from '../machine/internal-commands.ts';

export type ControlRequest =
  | {
      readonly kind: 'changeMembership';
      readonly voters: readonly string[];
      readonly learners: readonly string[];
    }
  | { readonly kind: 'transferLeadership'; readonly target: string | null };

/** Identifies an attempt to execute a request on one leader. */
export interface Attempt {
  /** The incarnation ID of the requesting node, which changes at each start. */
  readonly incarnation: number;
  /** The sequence number of the attempt within that incarnation. */
  readonly number: number;
}

export type ControlMessage =
  | ({
      readonly kind: 'ask';
      /** The term in which the recipient is expected to be leader. In any other term it rejects the request. */
      readonly term: number;
      /**
       * The sequence number of the sender's oldest unanswered request. The leader can discard the stored outcomes of
       * earlier requests.
       */
      readonly oldest: number;
      readonly request: ControlRequest;
    } & Attempt)
  /** A keepalive: the leader has received the request and is still executing it. */
  | ({ readonly kind: 'working' } & Attempt)
  | ({ readonly kind: 'ended'; readonly failure: Failure | null } & Attempt);

/** On the wire, the key of `incarnation` is `life`. */
export function encodeControl({ incarnation, ...fields }: ControlMessage): Uint8Array {
  return Buffer.from(JSON.stringify({ life: incarnation, ...fields }));
}

/** @throws Error when the message is not valid */
export function parseControl(bytes: Uint8Array): ControlMessage {
  const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString();
  const fields = object(JSON.parse(text), 'a control message');
  const attempt = {
    incarnation: count(fields['life'], 'life'),
    number: count(fields['number'], 'number'),
  };
  const { kind } = fields;
  if (kind === 'working') return { kind, ...attempt };
  if (kind === 'ended') {
    const { failure } = fields;
    return { kind, ...attempt, failure: failure === null ? null : parseFailure(failure) };
  }
  check(kind === 'ask', 'unknown control message kind');
  const request = parseRequest(object(fields['request'], 'request'));
  return {
    kind,
    ...attempt,
    term: count(fields['term'], 'term'),
    oldest: count(fields['oldest'], 'oldest'),
    request,
  };
}

function parseRequest({ kind, target, voters, learners }: Fields): ControlRequest {
  if (kind === 'transferLeadership') {
    check(target === null || isName(target), 'target must be a node name');
    return { kind, target };
  }
  check(kind === 'changeMembership', 'unknown control request kind');
  check(areNames(voters), 'voters must be an array of node names');
  check(areNames(learners), 'learners must be an array of node names');
  return { kind, voters, learners };
}

const areNames = (value: unknown): value is readonly string[] =>
  Array.isArray(value) && value.every(isName);
