/** A reference model of the course's state machine, and formatting of commands and results. */

import type { Body, Command, Entry } from './messages.ts';

const json = (value: unknown): string => JSON.stringify(value) ?? 'nothing';

export const read = (key: unknown): Body => ({ type: 'read', key });
export const write = (key: unknown, value: unknown): Body => ({ type: 'write', key, value });
export const cas = (key: unknown, from: unknown, to: unknown): Body => ({
  type: 'cas',
  key,
  from,
  to,
});

export function isCommand({ type }: Body): boolean {
  return type === 'read' || type === 'write' || type === 'cas';
}

/** Formats a command or response without its extra fields, so that the strings can be compared. */
export function formatBody(body: Command): string {
  if (body === null) return 'no-op';
  const key = json(body['key']);
  switch (body.type) {
    case 'read':
      return `read(${key})`;
    case 'write':
      return `write(${key}, ${json(body['value'])})`;
    case 'cas':
      return `cas(${key}, ${json(body['from'])}, ${json(body['to'])})`;
    case 'read_ok':
      return `read_ok with the value ${json(body['value'])}`;
    case 'error':
      return `error ${json(body['code'])}`;
    default:
      return body.type;
  }
}

/** Classifies a response as a result, a definite error (`refusal`), or an indefinite error (`unknown`). */
export function classifyResponse(answer: Body): 'result' | 'refusal' | 'unknown' {
  const code = Number(answer['code']);
  // Maelstrom's error codes: 20 is key-does-not-exist, 22 is precondition-failed, 0 is timeout and 13 is crash. Codes
  // from 1000 on are user-defined, and count as indefinite.
  if (answer.type !== 'error' || code === 20 || code === 22) return 'result';
  return code === 0 || code === 13 || code >= 1000 ? 'unknown' : 'refusal';
}

/** Computes the expected response to `command` after the entries in `before` have been applied. */
export function resultOf(command: Body, before: readonly Pick<Entry, 'command'>[]): Body {
  let value: unknown;
  for (const { command: earlier } of before) {
    if (earlier === null || json(earlier['key']) !== json(command['key'])) continue;
    if (earlier.type === 'write') value = earlier['value'];
    if (earlier.type === 'cas' && json(earlier['from']) === json(value)) value = earlier['to'];
  }
  if (command.type === 'write') return { type: 'write_ok' };
  if (value === undefined) return { type: 'error', code: 20, text: 'the key does not exist' };
  if (command.type === 'read') return { type: 'read_ok', value };
  if (json(value) === json(command['from'])) return { type: 'cas_ok' };
  return { type: 'error', code: 22, text: 'the key has another value' };
}

/** Returns the log index of a command, or 0 if it is absent. Assumes that a test uses each write or cas only once. */
export function indexOf(command: Body, log: readonly { readonly command?: Command }[]): number {
  const text = formatBody(command);
  return (
    1 + log.findIndex((entry) => entry.command !== undefined && formatBody(entry.command) === text)
  );
}

/** Returns the distinct keys that the commands in a log access. */
export function keysOf(log: readonly Entry[]): unknown[] {
  const keys = log.flatMap(({ command }) => (command === null ? [] : [command['key']]));
  return [...new Map(keys.map((key) => [json(key), key])).values()];
}
