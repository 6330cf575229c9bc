/**
 * Builds a workload's requests and validates the replies. As in Maelstrom, a reply must be an error or have exactly the
 * expected fields. Any other reply is a protocol violation.
 */

import type { Json } from '../../../machine/json.ts';
import { isDefiniteCode } from '../../../maelstrom/errors.ts';
import type { Body } from '../../../maelstrom/message.ts';
import type { ClientOperation, Completion } from '../../model/workload/client-operation.ts';
import { MalformedReply, type Protocol } from '../../model/workload/workload.ts';

/** One kind of request, and its reply. */
export interface Exchange {
  readonly toRequest: (operation: ClientOperation) => Body;
  /** The type of the reply. */
  readonly reply: string;
  /** The name of the reply's required result field, or undefined if the reply carries no result. */
  readonly result?: string;
  /** Validates the reply's result field. Returns a description of the problem, or null if it is valid. */
  readonly validate?: (result: Json, operation: ClientOperation) => string | null;
  /** Whether the request is read-only, so that a timeout counts as a definite failure. */
  readonly isReadOnly?: boolean;
}

/** Creates a client protocol from a table that maps each operation type (`f`) to its request and expected reply. */
export function strictProtocol(exchanges: {
  readonly [f: string]: Exchange;
}): Protocol<ClientOperation, Completion, Body> {
  const exchangeOf = ({ f }: ClientOperation): Exchange => {
    const exchange = exchanges[f];
    if (exchange === undefined) throw new Error(`unknown operation type ${f}`);
    return exchange;
  };
  return {
    toRequest: (operation) => exchangeOf(operation).toRequest(operation),
    toCompletion(operation, reply) {
      const { reply: type, result: name, validate, isReadOnly = false } = exchangeOf(operation);
      if (reply.type === 'error') return errorCompletion(reply, isReadOnly);
      validateReplyFields(reply, type, name === undefined ? [] : [name]);
      if (name === undefined) return { type: 'ok' };
      const value = reply[name] as Json;
      const problem = validate?.(value, operation) ?? null;
      if (problem !== null) throw new MalformedReply(`"${name}" of ${type} ${problem}`);
      return { type: 'ok', value };
    },
    unanswered: (operation, why) => ({
      type: exchangeOf(operation).isReadOnly === true ? 'fail' : 'info',
      error: why,
    }),
  };
}

/**
 * @param names the required fields, in addition to those of every reply
 * @throws MalformedReply when the type is different, or when fields are missing or unknown
 */
export function validateReplyFields(reply: Body, type: string, names: readonly string[]): void {
  if (reply.type !== type) throw new MalformedReply(`expected ${type}, got ${reply.type}`);
  const allowed = ['type', 'in_reply_to', 'msg_id', ...names];
  for (const name of Object.keys(reply)) {
    if (!allowed.includes(name)) throw new MalformedReply(`${type} must not have "${name}"`);
  }
  if (reply.msg_id !== undefined && !Number.isInteger(reply.msg_id)) {
    throw new MalformedReply('msg_id must be an integer, or be omitted');
  }
  for (const name of names) {
    if (reply[name] === undefined) throw new MalformedReply(`${type} must have "${name}"`);
  }
}

/** The error in the history for an error reply without an integer code. */
export const missingCodeError = 'error reply without a code';

export function errorCompletion(reply: Body, isReadOnly: boolean): Completion {
  const { code } = reply;
  if (typeof code !== 'number' || !Number.isInteger(code))
    return { type: isReadOnly ? 'fail' : 'info', error: missingCodeError };
  const text = typeof reply['text'] === 'string' ? reply['text'] : '';
  return { type: isReadOnly || isDefiniteCode(code) ? 'fail' : 'info', error: [code, text] };
}

/** Checks that a result is a list. As in Maelstrom, null counts as empty, because Go encodes nil slices as null. */
export function validateList(result: Json): string | null {
  return Array.isArray(result) || result === null ? null : 'must be a list';
}

/** Checks that a result is an integer. */
export function validateInteger(result: Json): string | null {
  return Number.isSafeInteger(result) ? null : 'must be an integer';
}
