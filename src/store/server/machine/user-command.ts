/**
 * A command together with the identity of the client that sent it. The encoding is the length of the user name (two
 * bytes), the user name, `Identity.since` (eight bytes, 0 for null), and the command.
 */

import type { Identity } from '../../mvcc/access.ts';

export interface UserCommand {
  readonly identity: Identity;
  readonly command: Uint8Array;
}

const sinceBytes = 8;

export function encodeUserCommand({ identity, command }: UserCommand): Uint8Array {
  const name = Buffer.from(identity.user);
  const bytes = Buffer.allocUnsafe(2 + name.length + sinceBytes + command.length);
  bytes.writeUInt16BE(name.length);
  bytes.set(name, 2);
  bytes.writeDoubleBE(identity.since ?? 0, 2 + name.length);
  bytes.set(command, 2 + name.length + sinceBytes);
  return bytes;
}

/** @throws Error when the bytes are truncated */
export function decodeUserCommand(bytes: Uint8Array): UserCommand {
  const view = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  const end = 2 + view.readUInt16BE();
  if (view.length <= end + sinceBytes) throw new Error('truncated user command');
  const since = view.readDoubleBE(end) || null;
  const identity = { user: view.toString('utf8', 2, end), since };
  return { identity, command: view.subarray(end + sinceBytes) };
}
