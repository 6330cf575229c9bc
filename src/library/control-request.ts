/**
 * An operator's requests to the leader, and the messages that carry them there from other nodes.
 * Messages may be lost, so a request is repeated until it is answered.
 */

import { check, count, type Fields, object } from '../raft/parsing/fields.ts';
import { type Failure, parseFailure } from './errors.ts';

export type ControlRequest =
  | {
      readonly kind: 'changeMembership';
      readonly voters: readonly string[];
      readonly learners: readonly string[];
    }
  | { readonly kind: 'transferLeadership'; readonly target: string | null };

/** Identifies an attempt to have a request carried out by one leader. */
export interface Attempt {
  /** Identifies this run of the asking node. */
  readonly life: number;
  /** Counts the attempts of that run. */
  readonly number: number;
}

export type ControlMessage =
  | ({
      readonly kind: 'ask';
      /** The term in which the asked node leads. In another term, it refuses. */
      readonly term: number;
      /** The first attempt that still waits for an answer. The outcomes before it can be dropped. */
      readonly oldest: number;
      readonly request: ControlRequest;
    } & Attempt)
  /** Still at work. It shows that the leader is there and has the request. */
  | ({ readonly kind: 'working' } & Attempt)
  | ({ readonly kind: 'ended'; readonly failure: Failure | null } & Attempt);

export function encodeControl(message: ControlMessage): Uint8Array {
  return Buffer.from(JSON.stringify(message));
}

/** @throws Error when the message is not valid */
export function parseControl(bytes: Uint8Array): ControlMessage {
  const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString();
  const fields = object(JSON.parse(text), 'a control message');
  const attempt = { life: count(fields, 'life'), number: count(fields, 'number') };
  const { kind } = fields;
  if (kind === 'working') return { kind, ...attempt };
  if (kind === 'ended') {
    const { failure } = fields;
    return { kind, ...attempt, failure: failure === null ? null : parseFailure(failure) };
  }
  check(kind === 'ask', 'a control message of an unknown kind');
  const request = parseRequest(object(fields['request'], 'request'));
  return {
    kind,
    ...attempt,
    term: count(fields, 'term'),
    oldest: count(fields, 'oldest'),
    request,
  };
}

function parseRequest({ kind, target, voters, learners }: Fields): ControlRequest {
  if (kind === 'transferLeadership') {
    check(target === null || isName(target), 'target is no name');
    return { kind, target };
  }
  check(kind === 'changeMembership', 'a request of an unknown kind');
  check(areNames(voters), 'voters are no names');
  check(areNames(learners), 'learners are no names');
  return { kind, voters, learners };
}

const isName = (value: unknown): value is string => typeof value === 'string' && value !== '';

const areNames = (value: unknown): value is readonly string[] =>
  Array.isArray(value) && value.every(isName);
