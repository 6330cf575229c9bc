/** Measures commands, and rejects those that the other nodes could not parse, before they get into the log. */

import { isDeeperThan, type Json, maxJsonDepth, stringifyJson } from '../machine/json.ts';
import { malformed } from './errors.ts';

/** The largest command as JSON, in bytes. It must fit into one line between nodes. */
const maxCommandBytes = 8 * 1024 * 1024;

/** The deepest nesting of a command. A message between nodes adds a few levels. */
const maxCommandDepth = maxJsonDepth - 15;

/** @throws RpcError when the command is too large, or nested too deeply */
export function checkedSizeOf(command: unknown): number {
  const bytes = sizeOf(command);
  if (bytes > maxCommandBytes)
    throw malformed(`command size of ${bytes} bytes exceeds the limit of ${maxCommandBytes}`);
  // Each nesting level takes at least two bytes, so small commands can skip the check.
  if (bytes > 2 * maxCommandDepth && isDeeperThan(maxCommandDepth, command as Json)) {
    throw malformed(`the command is nested more than ${maxCommandDepth} levels deep`);
  }
  return bytes;
}

/** The size of a command as JSON, in bytes. */
export function sizeOf(command: unknown): number {
  return Buffer.byteLength(stringifyJson(command));
}
