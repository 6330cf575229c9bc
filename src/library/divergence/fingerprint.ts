/**
 * Summarizes the values in a snapshot, regardless of their order, nesting and encoding.
 *
 * Equal states can serialize to different bytes: a restore may reorder a Map or rebalance a tree, and `v8.serialize` can
 * encode one number in two ways. So a summary covers only the multiset of scalars, each with the name of its property.
 * It ignores null, undefined, byte arrays and class instances.
 */

import { hasPlainPrototype, isDate, isMap, isSet, isUint8Array } from '../../common/realm.ts';
import { maxJsonDepth } from '../../machine/json.ts';
import {
  type Digest,
  DigestBuilder,
  type Field,
  hashOfCharacters,
  hashOfSequence,
  maxVisits,
  mix,
  rootName,
  totalName,
} from './digest.ts';

/** The hash of the set of property names, and the hash of the scalars. It is stored in Raft logs. */
export type Fingerprint = readonly [names: number, values: number];

/** Matches strings that look like base64 or hex. They are not hashed, because equal values may be encoded differently. */
const encodedBytes = /[\w+/-]{24}/;

const types = ['number', 'string', 'object', 'array', 'boolean', 'bigint'];

export interface Summary {
  readonly fingerprint: Fingerprint;
  readonly digest: Digest;
  /** The number of values at any depth, including those that are not hashed. */
  readonly size: number;
  /** A hash of how many values of each type each property has. */
  readonly shape: number;
}

/** The value of a snapshot, which may be JSON in a string or byte array. Undefined for other strings and bytes. */
export function contentOf(snapshot: unknown): unknown {
  if (typeof snapshot !== 'string' && !isUint8Array(snapshot)) return snapshot;
  try {
    return JSON.parse(Buffer.from(snapshot).toString());
  } catch {
    return undefined;
  }
}

/** Returns null if the snapshot is circular or has no readable content. */
export function summaryOf(snapshot: unknown): Summary | null {
  const names = new Set<number>();
  const builder = new DigestBuilder();
  const total = builder.count(totalName);
  let size = 0;
  let shape = 0;
  const visit = (value: unknown, name: number, field: Field, depth: number): boolean => {
    if (depth > maxJsonDepth || ++size > maxVisits) return false;
    shape =
      (shape + mix(mix(name) + types.indexOf(Array.isArray(value) ? 'array' : typeof value))) | 0;
    if (typeof value !== 'object' || value === null) {
      const hash = hashOfScalar(value);
      const term = hash === null ? 0 : mix(mix(name) ^ hash);
      field.hash = (field.hash + term) | 0;
      total.hash = (total.hash + term) | 0;
    } else if (isPlainObject(value)) {
      for (const key of Object.keys(value)) {
        const hash = hashOfCharacters(key);
        names.add(hash);
        total.count++;
        if (!visit(value[key], hash, builder.count(hash | 1), depth + 1)) return false;
      }
    } else if (Array.isArray(value) || isMap(value) || isSet(value)) {
      for (const item of value) {
        // Count the items, so that a further record does not look like further properties.
        field.hash = (field.hash + 1) | 0;
        if (!visit(item, name, field, depth + 1)) return false;
      }
    } else if (isDate(value)) return visit(value.getTime(), name, field, depth);
    return true;
  };
  const root = contentOf(snapshot);
  if (root === undefined || !visit(root, rootName, builder.count(rootName), 0)) return null;
  const hashOfNames = [...names].reduce((sum, name) => (sum + mix(name)) | 0, 0);
  return { fingerprint: [hashOfNames, total.hash], digest: builder.digest, size, shape };
}

/** Whether a value is a plain object, including one from another realm, such as a `vm` context. */
export function isPlainObject(value: unknown): value is { readonly [key: string]: unknown } {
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
