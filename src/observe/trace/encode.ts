/**
 * Writes a header or an event as a line of JSON. Bytes become base64, and times have at most three
 * decimals.
 */

import { isMap, isSet, isUint8Array } from '../../common/realm.ts';
import type { TraceEvent, TraceHeader } from './format.ts';

/** Rounds to microseconds, which is precise enough and keeps lines short. */
export function roundMs(timeMs: number): number {
  return Math.round(timeMs * 1000) / 1000;
}

/** Encodes a header as JSON, without a trailing newline. */
export function encodeHeader(header: TraceHeader): string {
  return JSON.stringify(header);
}

/** Encodes an event as JSON, without a trailing newline. */
export function encodeEvent({ timeMs, ...event }: TraceEvent): string {
  return jsonOf({ timeMs: roundMs(timeMs), ...event });
}

/** Encodes any value that may occur in an event as JSON. */
export function jsonOf(value: unknown): string {
  try {
    return JSON.stringify(value, bytesAsBase64);
  } catch {
    // The commands of a user's state machine may contain values that JSON cannot represent.
    return JSON.stringify(asPlain(value, 0));
  }
}

/** A JSON replacer that encodes bytes as base64. It reads `this[name]`, as `value` has been through `toJSON`. */
function bytesAsBase64(this: unknown, name: string, value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  const original = (this as { readonly [name: string]: unknown })[name];
  return isUint8Array(original) ? base64(original) : value;
}

function base64({ buffer, byteOffset, byteLength }: Uint8Array): string {
  return Buffer.from(buffer, byteOffset, byteLength).toString('base64');
}

/** `asPlain` replaces values nested deeper than this with an ellipsis, which also stops the recursion on a cycle. */
const maxDepth = 600;

function asPlain(value: unknown, depth: number): unknown {
  if (typeof value === 'bigint') return String(value);
  if (typeof value !== 'object' || value === null) return value;
  if (isUint8Array(value)) return base64(value);
  if (depth > maxDepth) return '…';
  if (Array.isArray(value) || isSet(value) || isMap(value)) {
    return Array.from(value as Iterable<unknown>, (item) => asPlain(item, depth + 1));
  }
  const members = Object.entries(value).map(([name, member]) => [name, asPlain(member, depth + 1)]);
  return Object.fromEntries(members);
}
