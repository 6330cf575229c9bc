/** Measures commands, and rejects those that the other nodes could not parse, before they get into the log. */

import { isDeeperThan, type Json, maxJsonDepth, stringifyJson } from '../machine/json.ts';
import { malformed } from './errors.ts';

/** The maximum size of a command as JSON, in bytes. A command must fit in a single message line to a peer. */
const maxCommandBytes = 8 * 1024 * 1024;

/** The maximum JSON nesting depth of a command. It leaves room for the peer message that wraps the command. */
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
