/** Parses the key or key range of a request. */

import { isUint8Array } from 'node:util/types';
import { isPromise } from '../../common/options.ts';
import { afterPrefix } from '../api/prefix.ts';
import {
  boundOf,
  type Fields,
  has,
  keyOf,
  type Signature,
  usageError,
  wrongTypeError,
} from './arguments.ts';

/** A single key, all keys with a prefix, or the range from `from` (inclusive) to `to` (exclusive). */
export type Keys =
  string | { readonly prefix: string } | { readonly from: string; readonly to?: string };

/** A key or key range in the form that etcd's API uses. Both fields are byte strings. */
export interface Span {
  readonly key: string;
  /** The exclusive end of the range. Empty for a single key, and `unboundedEnd` for all keys from `key` onwards. */
  readonly rangeEnd: string;
}

export const unboundedEnd = '\0';

const expected = 'a string, { prefix } or { from, to }';

/** Converts a `Keys` argument to a key range. @throws TypeError if the argument is malformed or ambiguous */
export function keysOf(signature: Signature, keys: unknown): Span {
  if (typeof keys === 'string' || isUint8Array(keys)) {
    return { key: keyOf(signature, keys), rangeEnd: '' };
  }
  const fields = (keys ?? {}) as Fields;
  const { prefix, from, to } = fields;
  if (isPromise(keys) || (prefix ?? from) === undefined) {
    const name = ['prefix', 'from', 'to'].find((known) => Object.hasOwn(fields, known));
    if (name === undefined) throw wrongTypeError(signature, 'keys', expected, keys);
    throw name === 'prefix'
      ? wrongTypeError(signature, name, 'a string', prefix)
      : wrongTypeError(signature, 'from', 'a string', from);
  }
  const isPrefix = prefix !== undefined;
  for (const name in fields) {
    const isKnown = isPrefix ? name === 'prefix' : name === 'from' || name === 'to';
    if (isKnown || !has(fields, name) || (isPrefix && isUnrelated(signature, name))) continue;
    throw usageError(
      signature,
      `keys must be ${expected}: ${name} cannot be combined with ${isPrefix ? 'prefix' : 'from'}`,
    );
  }
  if (isPrefix) return prefixSpan(boundOf(signature, prefix, 'prefix'));
  const key = boundOf(signature, from, 'from');
  // If `to` is empty, use an empty range. etcd would interpret an empty `rangeEnd` as the single key `from`.
  const rangeEnd = to === undefined ? unboundedEnd : boundOf(signature, to, 'to') || key;
  return { key: key || '\0', rangeEnd };
}

/**
 * Whether an extra property in a `{ prefix }` argument can be ignored. Read methods ignore extra properties unless they
 * are option names, because options must be passed in the second argument.
 */
const isUnrelated = ({ names, hints = [], ignoredNames }: Signature, name: string): boolean =>
  ignoredNames !== undefined &&
  ![names, ignoredNames, ...hints.map(([known]) => known)].flat().includes(name);

/** Returns the range of all keys that start with `prefix`, a byte string. */
export const prefixSpan = (prefix: string): Span => ({
  key: prefix || '\0',
  rangeEnd: afterPrefix(prefix) ?? unboundedEnd,
});

export const isWithin = (key: string, span: Span): boolean =>
  span.rangeEnd === ''
    ? key === span.key
    : key >= span.key && (span.rangeEnd === unboundedEnd || key < span.rangeEnd);
