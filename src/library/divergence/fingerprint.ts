/**
 * Fingerprints of values, which do not depend on order, nesting or encoding.
 *
 * Equal states can serialize to different bytes: a restore may reorder a Map or rebalance a tree, and
 * `v8.serialize` can encode one number in two ways. So a fingerprint covers only the multiset of
 * scalars in a decoded value, each with the name of its property. Different fingerprints show that
 * the values differ. Equal fingerprints do not prove equality, so a weak, fast hash is enough.
 *
 * Fingerprints are stored in Raft logs, so a changed algorithm must use new fields in internal-commands.ts.
 */

import { hasPlainPrototype, isDate, isMap, isSet, isUint8Array } from '../../common/realm.ts';
import { maxJsonDepth } from '../../machine/json.ts';

/** The hash of the set of property names, and the hash of the scalars. */
export type Fingerprint = readonly [names: number, values: number];

/** Limits the work of traversing a value. An object with several references to it is visited once per reference. */
export const maxVisits = 5_000_000;

/**
 * Matches strings that look like base64 or hex. They are not hashed, because equal values may be encoded differently.
 */
const encodedBytes = /[\w+/-]{24}/;

export interface Summary {
  readonly fingerprint: Fingerprint;
  /** The number of values at any depth, including those that the fingerprint ignores. */
  readonly size: number;
}

/** Returns null if the snapshot is circular, or is a string or byte array that does not contain JSON. */
export function summaryOfSnapshot(snapshot: unknown): Summary | null {
  if (typeof snapshot !== 'string' && !isUint8Array(snapshot)) return summaryOf(snapshot);
  try {
    return summaryOf(JSON.parse(Buffer.from(snapshot).toString()));
  } catch {
    return null;
  }
}

export function fingerprintOfSnapshot(snapshot: unknown): Fingerprint | null {
  return summaryOfSnapshot(snapshot)?.fingerprint ?? null;
}

/**
 * Returns the fingerprint of a value, ignoring null, undefined, byte arrays and class instances. Returns null for a
 * circular value.
 */
export function fingerprintOf(root: unknown): Fingerprint | null {
  return summaryOf(root)?.fingerprint ?? null;
}

function summaryOf(root: unknown): Summary | null {
  const names = new Set<number>();
  let values = 0;
  let visits = 0;
  const visit = (value: unknown, name: number, depth: number): boolean => {
    if (depth > maxJsonDepth || ++visits > maxVisits) return false;
    if (typeof value !== 'object' || value === null) {
      const hash = hashOfScalar(value);
      if (hash !== null) values = (values + mix(mix(name) ^ hash)) | 0;
    } else if (isPlainObject(value)) {
      for (const key of Object.keys(value)) {
        const hash = hashOfCharacters(key);
        names.add(hash);
        if (!visit(value[key], hash, depth + 1)) return false;
      }
    } else if (Array.isArray(value) || isMap(value) || isSet(value)) {
      for (const item of value) if (!visit(item, name, depth + 1)) return false;
    } else if (isDate(value)) return visit(value.getTime(), name, depth);
    return true;
  };
  if (!visit(root, 0, 0)) return null;
  const hashOfNames = [...names].reduce((sum, name) => (sum + mix(name)) | 0, 0);
  return { fingerprint: [hashOfNames, values], size: visits };
}

/** Whether a value is a plain object, including one from another realm, such as a `vm` context. */
function isPlainObject(value: unknown): value is { readonly [key: string]: unknown } {
  return typeof value === 'object' && value !== null && hasPlainPrototype(value);
}

function hashOfScalar(value: unknown): number | null {
  switch (typeof value) {
    case 'string':
      return encodedBytes.test(value) ? null : hashOfCharacters(value);
    case 'number':
    case 'bigint':
    case 'boolean':
      return hashOfSequence(String(value));
    default:
      return null;
  }
}

export function hashOfSequence(text: string): number {
  let hash = 0;
  for (let at = 0; at < text.length; at++) hash = mix(hash + text.charCodeAt(at));
  return hash;
}

/** Hashes a string regardless of character order, because the string may be a list that was joined in any order. */
export function hashOfCharacters(text: string): number {
  let hash = 1;
  for (let at = 0; at < text.length; at++) hash = (hash + mix(text.charCodeAt(at))) | 0;
  return hash;
}

/** Spreads the bits of an integer, with the constants of MurmurHash3's finalizer. */
export function mix(input: number): number {
  const first = Math.imul(input ^ (input >>> 16), 0x85ebca6b);
  const second = Math.imul(first ^ (first >>> 13), 0xc2b2ae35);
  return second ^ (second >>> 16);
}
