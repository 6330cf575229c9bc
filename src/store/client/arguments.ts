/** Validates the arguments of client methods at run time, because JavaScript callers have no type checking. */

import { isUint8Array } from 'node:util/types';
import { closestName, describeValue, isPromise } from '../../common/options.ts';
import { isMap, isSet } from '../../common/realm.ts';
import { fromByteString, hasLoneSurrogate, toByteString } from './byte-strings.ts';

/**
 * A list of unsupported option names, with the advice to show if a caller uses one of them. If the caller also sets the
 * option named by `unless`, the unsupported options are assumed to be meant for another method, and are ignored.
 */
export type Hint = readonly [names: readonly string[], advice: string, unless?: string];

/** The expected signature of a call, or the expected shape of one of its object arguments. */
export interface Signature {
  /** Shown in error messages, such as `get(key, { revision })`. */
  readonly usage: string;
  /** The allowed option names. */
  readonly names: readonly string[];
  /** Advice for option names that other client libraries use. */
  readonly hints?: readonly Hint[];
  /**
   * Option names that belong to other methods and are ignored, so that callers can reuse one options object, or pass
   * their whole configuration. If this list is defined and the object has at least one known option, unknown options
   * are ignored too, unless they look misspelt or appear in `hints`.
   */
  readonly ignoredNames?: readonly string[];
}

export type Fields = { readonly [name: string]: unknown };

const noOptions: Fields = {};

export const usageError = ({ usage }: Pick<Signature, 'usage'>, what: string): TypeError =>
  new TypeError(`${usage}: ${what}`);

/** The error for a value of the wrong type. */
export const wrongTypeError = (
  signature: Signature,
  name: string,
  expected: string,
  value: unknown,
): TypeError =>
  usageError(signature, `${name} must be ${expected}, got ${describeArgument(value)}`);

/** Describes a value for an error message. */
export function describeArgument(value: unknown): string {
  if (typeof value !== 'object' || value === null || Array.isArray(value) || isPromise(value))
    return describeValue(value);
  const name: unknown = value.constructor?.name;
  return typeof name === 'string' && name !== 'Object'
    ? `an instance of ${name}`
    : describeValue(value);
}

/**
 * Returns the argument at position `at`, and throws if more arguments follow. The index and collection that `map` and
 * `forEach` pass to their callback are ignored, so that `keys.map(store.get, store)` works.
 */
export function lastArgument(signature: Signature, args: ArrayLike<unknown>, at: number): unknown {
  for (let extra = at + 1; extra < args.length; extra++) {
    if (args[extra] === undefined || args[extra] === null) continue;
    if (isIterationCallback(args)) return at === 0 ? args[0] : undefined;
    throw usageError(
      signature,
      `unexpected argument ${extra + 1}: ${describeArgument(args[extra])}`,
    );
  }
  return args[at];
}

function isIterationCallback({ length, 0: item, 1: at, 2: all }: ArrayLike<unknown>): boolean {
  if (length !== 3) return false;
  if (Array.isArray(all)) return typeof at === 'number' && all[at] === item;
  return (isSet(all) || isMap(all)) && all.has(at);
}

/** Validates and returns the options object at position `at`, which must be the last argument. */
export function optionsAt(signature: Signature, args: ArrayLike<unknown>, at: number): Fields {
  const options = lastArgument(signature, args, at) ?? false;
  if (options === false) return noOptions;
  if (isSignal(options)) throw usageError(signature, 'pass the signal in the options: { signal }');
  return fieldsOf(signature, 'the options', options);
}

/** Checks that a value is an object without unknown options. Options that are undefined or null count as missing. */
export function fieldsOf(signature: Signature, what: string, value: unknown): Fields {
  const tag = Object.prototype.toString.call(value);
  if ((tag !== '[object Object]' && tag !== '[object Module]') || isPromise(value)) {
    throw wrongTypeError(signature, what, 'an object', value);
  }
  const fields = value as Fields;
  for (const name in fields) {
    if (!signature.names.includes(name) && has(fields, name)) checkUnknown(signature, fields, name);
  }
  return fields;
}

export const has = (fields: Fields, name: string): boolean =>
  fields[name] !== undefined && fields[name] !== null;

/**
 * Throws an error with advice if `value` has an unsupported option listed in `signature.hints`. Returns the names of
 * the listed options that are tolerated because they seem to be meant for another method.
 */
export function checkHints(signature: Signature, value: object): readonly string[] {
  const fields = value as Fields;
  return (signature.hints ?? []).flatMap(([names, advice, unless]) => {
    const found = names.filter((name) => has(fields, name));
    if (found.length === 0 || (unless !== undefined && has(fields, unless))) return found;
    throw usageError(signature, `unknown option ${found[0]}: ${advice}`);
  });
}

function checkUnknown(signature: Signature, fields: Fields, name: string): void {
  const { names, ignoredNames } = signature;
  if (checkHints(signature, fields).includes(name)) return;
  if (ignoredNames?.includes(name)) return;
  const unsetNames = names.filter((known) => !has(fields, known));
  const suggestion = closestName(name, unsetNames);
  if (suggestion !== null)
    throw usageError(signature, `unknown option ${name}: did you mean ${suggestion}?`);
  if (ignoredNames && [...names, ...ignoredNames].some((known) => known in fields)) return;
  throw usageError(signature, `unknown option ${name}`);
}

/** Validates a key, and converts it to a byte string. A string is encoded as UTF-8, and a Uint8Array is used as is. */
export function keyOf(signature: Signature, key: unknown, name = 'the key'): string {
  const bytes = boundOf(signature, key, name);
  if (bytes === '') throw usageError(signature, `${name} must not be empty`);
  return bytes;
}

/** Like `keyOf`, for a prefix or a range bound, which may be empty. */
export function boundOf(signature: Signature, key: unknown, name: string): string {
  if (typeof key !== 'string') {
    if (isUint8Array(key)) return Buffer.from(key).toString('latin1');
    throw wrongTypeError(signature, name, 'a string', key);
  }
  if (Buffer.byteLength(key) === key.length) return key;
  const bytes = toByteString(key);
  if (hasLoneSurrogate(key) && fromByteString(bytes) !== key)
    throw usageError(signature, `${name} ${describeValue(key)} contains a lone surrogate`);
  return bytes;
}

/** Converts a number, a bigint or a numeric string, such as an environment variable. Returns NaN otherwise. */
export function numberOf(value: unknown): number {
  if (typeof value === 'number') return value;
  const isDigits = typeof value === 'string' && /^\s*\d+(\.\d+)?\s*$/.test(value);
  return isDigits || typeof value === 'bigint' ? Number(value) : Number.NaN;
}

export function integerOf(signature: Signature, name: string, value: unknown, min: number): number {
  const number = numberOf(value);
  if (Number.isSafeInteger(number) && number >= min) return number;
  throw wrongTypeError(signature, name, `an integer of at least ${min}`, value);
}

export function booleanOf(signature: Signature, name: string, value: unknown): boolean {
  if (typeof value === 'boolean') return value;
  throw wrongTypeError(signature, name, 'true or false', value);
}

/** Whether a value is an AbortSignal. Avoids `instanceof`, because some test runners replace the global class. */
const isSignal = (value: unknown): value is AbortSignal =>
  typeof (value as Partial<AbortSignal>).aborted === 'boolean' &&
  typeof (value as Partial<AbortSignal>).addEventListener === 'function';

export function signalOf(signature: Signature, { signal }: Fields): AbortSignal | undefined {
  if (signal === undefined || signal === null) return undefined;
  if (isSignal(signal)) return signal;
  throw wrongTypeError(signature, 'signal', 'an AbortSignal, such as controller.signal', signal);
}

/**
 * Makes an async iterable throw if it is iterated synchronously. `Array.from` would otherwise return an empty array.
 */
export function onlyAsync<Items extends object>(signature: Signature, items: Items): Items {
  const value = (): never => {
    throw usageError(signature, 'read the result with for await (const item of …)');
  };
  return Object.defineProperty(items, Symbol.iterator, { value });
}
