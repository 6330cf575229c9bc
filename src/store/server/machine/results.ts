/** The encoding of a command's result, as it is sent between nodes and kept in sessions. */

import { type Refusal, refusals } from '../../mvcc/requests.ts';
import type { Steps } from '../../mvcc/steps.ts';

export interface StoreResult {
  /** Why the command was refused; null when it was applied. */
  readonly refusal: Refusal | null;
  /** The revision of the keyspace. */
  readonly revision: number;
  /** The response without its header. */
  readonly body: Uint8Array;
}

const headBytes = 9;

function encodeHead(status: number, revision: number, bodyBytes: number): Buffer {
  const bytes = Buffer.allocUnsafe(headBytes + bodyBytes);
  bytes[0] = status;
  bytes.writeDoubleBE(revision, 1);
  return bytes;
}

export function encodeResult(revision: number, body: Uint8Array): Uint8Array {
  const bytes = encodeHead(0, revision, body.length);
  if (body.length > 0) bytes.set(body, headBytes);
  return bytes;
}

/** Like `encodeResult`, for a response in parts. There may be many, so it copies one part in each step. */
export function* encodeLongResult(
  revision: number,
  parts: readonly Uint8Array[],
): Steps<Uint8Array> {
  const bodyBytes = parts.reduce((sum, { length }) => sum + length, 0);
  const bytes = encodeHead(0, revision, bodyBytes);
  let at = headBytes;
  for (const part of parts) {
    bytes.set(part, at);
    at += part.length;
    yield;
  }
  return bytes;
}

export const encodeRefusal = (refusal: Refusal, revision: number): Uint8Array =>
  encodeHead(1 + refusals.indexOf(refusal), revision, 0);

/** @throws TypeError when the bytes are not a result */
export function decodeResult(bytes: Uint8Array): StoreResult {
  const status = bytes[0] ?? 0;
  if (bytes.length < headBytes || status > refusals.length)
    throw new TypeError('malformed command result');
  const head = bytes instanceof Buffer ? bytes : Buffer.from(bytes.subarray(0, headBytes));
  const refusal = status === 0 ? null : (refusals[status - 1] ?? null);
  return { refusal, revision: head.readDoubleBE(1), body: bytes.subarray(headBytes) };
}
