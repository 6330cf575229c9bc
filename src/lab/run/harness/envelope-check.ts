/** Checks the envelope of a message that a node has printed, and advises on a line that is not a valid message. */

import { isJsonObject, type Json } from '../../../machine/json.ts';
import { excerpt } from '../../check/wire/wire-line.ts';
import { tryParse } from './unanswered.ts';

const envelopeFields = new Set(['id', 'src', 'dest', 'body']);

/** Checks the fields and types that Maelstrom requires of a message, and that there are no others. */
export function envelopeProblem(value: Json): string | null {
  if (!isJsonObject(value)) return 'not a JSON object';
  for (const name of Object.keys(value)) {
    if (!envelopeFields.has(name)) return `unknown top-level field "${name}"`;
  }
  const { id, src, dest, body } = value;
  if (id !== undefined && !Number.isInteger(id)) return wrongType('id', id, 'an integer');
  if (typeof src !== 'string') return wrongType('src', src, 'a string');
  if (typeof dest !== 'string') return wrongType('dest', dest, 'a string');
  if (!isJsonObject(body)) return wrongType('body', body, 'an object');
  return null;
}

function wrongType(name: string, value: Json | undefined, expected: string): string {
  if (value === undefined) return `${name} is missing`;
  return `${name} is ${excerpt(JSON.stringify(value), 40)}, which is not ${expected}`;
}

/** Says how to fix a line that was rejected. Only a line that was not meant as a message belongs on stderr. */
export function adviceOn(line: string): string {
  if (line.trim() === '') return 'End each message with exactly one newline.';
  const value = tryParse(line);
  if (!isJsonObject(value) || !('body' in value || 'dest' in value || 'type' in value)) {
    const isMessage = /^\s*\{\s*($|['"]?(src|dest|body)\b)/.test(line);
    return isMessage ? 'Print each message as JSON, on one line.' : 'Write log output to stderr.';
  }
  const { src, dest, body } = value;
  if (!isJsonObject(body) || Object.keys(value).some((name) => !envelopeFields.has(name)))
    return 'A message has the fields src, dest and body. All other fields belong in body.';
  if (typeof src !== 'string' || src === '')
    return 'Set src to the node_id in init. Store that ID before you send init_ok, or handle another message.';
  if (typeof dest !== 'string' || envelopeProblem(value) === null)
    return 'Set dest to the src of the request, or to one of the node_ids in init.';
  return 'Leave out id: the network assigns it.';
}
