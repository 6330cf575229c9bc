/** Parses and validates the commands and results of `SessionMachine`. */

import { objectOf } from './fields.ts';
import type { SessionCommand, SessionOwner, SessionResult } from './session-command.ts';

/** The maximum length of a node ID. */
const maxNodeIdLength = 1000;

/**
 * @param parse parses a command of the wrapped machine
 * @throws TypeError when `value` is not a command
 */
export function parseSessionCommand<Command>(
  value: unknown,
  parse: (value: unknown) => Command,
): SessionCommand<Command> {
  const fields = objectOf(value, 'a command');
  switch (fields['kind']) {
    case 'openSession':
      return { kind: 'openSession', owner: parseOwner(fields['owner']) };
    case 'command': {
      const session = positiveInteger(fields['session'], 'session');
      const sequence = positiveInteger(fields['sequence'], 'sequence');
      const firstOpen = positiveInteger(fields['firstOpen'], 'firstOpen');
      if (firstOpen > sequence) throw new TypeError('firstOpen must not exceed sequence');
      const command = parse(fields['command']);
      return { kind: 'command', session, sequence, firstOpen, command };
    }
    default:
      throw new TypeError('invalid session command: unknown kind');
  }
}

/**
 * @param parse parses a result of the wrapped machine
 * @throws TypeError when `value` is not a result
 */
export function parseSessionResult<Result>(
  value: unknown,
  parse: (value: unknown) => Result,
): SessionResult<Result> {
  const fields = objectOf(value, 'a result');
  const { kind } = fields;
  switch (kind) {
    case 'opened':
      return { kind, session: positiveInteger(fields['session'], 'session') };
    case 'applied':
    case 'answered':
      return { kind, result: parse(fields['result']) };
    case 'sessionExpired':
    case 'forgotten':
      return { kind };
    default:
      throw new TypeError('invalid session result: unknown kind');
  }
}

function parseOwner(value: unknown): SessionOwner {
  const fields = objectOf(value, 'an owner');
  const node = fields['node'];
  if (typeof node !== 'string' || node === '' || node.length > maxNodeIdLength) {
    throw new TypeError('node is not a valid node ID');
  }
  const incarnation = fields['life'];
  if (!Number.isSafeInteger(incarnation) || Number(incarnation) < 0)
    throw new TypeError('life must be a non-negative integer');
  return { node, life: Number(incarnation) };
}

/** Reads a session ID or sequence number. Both start at 1. */
function positiveInteger(value: unknown, name: string): number {
  if (typeof value !== 'number' || !Number.isSafeInteger(value) || value < 1) {
    throw new TypeError(`${name} must be a positive integer`);
  }
  return value;
}

/** Parses a machine's commands and results. Each function throws when its value is not valid. */
export interface WireFormat<Command, Result> {
  parseCommand(value: unknown): Command;
  parseResult(value: unknown): Result;
}

/** Extends a machine's parsers with the session fields that peer messages have. */
export function sessionWireFormat<Command, Result>(
  machine: WireFormat<Command, Result>,
): WireFormat<SessionCommand<Command>, SessionResult<Result>> {
  const parseCommand = (value: unknown): Command => machine.parseCommand(value);
  const parseResult = (value: unknown): Result => machine.parseResult(value);
  return {
    parseCommand: (value) => parseSessionCommand(value, parseCommand),
    parseResult: (value) => parseSessionResult(value, parseResult),
  };
}
