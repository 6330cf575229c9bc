/** Validates the fields of untrusted commands, results and snapshots. */

import { isJsonObject, type Json } from './json.ts';

export type Fields = { readonly [member: string]: Json };

/** @throws TypeError when `value` is not an object; `name` describes it in the message */
export function objectOf(value: unknown, name: string): Fields {
  if (!isJsonObject(value)) throw new TypeError(`${name} is not an object`);
  return value;
}

/** @throws TypeError when `value` is not an array */
export function arrayOf(value: unknown, name: string): readonly Json[] {
  if (!Array.isArray(value)) throw new TypeError(`${name} is not an array`);
  return value;
}

/** @throws TypeError when `value` is not a string */
export function stringOf(value: unknown, name: string): string {
  if (typeof value !== 'string') throw new TypeError(`${name} is not a string`);
  return value;
}

/** @throws TypeError when `value` is not a safe integer */
export function integerOf(value: unknown, name: string): number {
  if (typeof value !== 'number' || !Number.isSafeInteger(value)) {
    throw new TypeError(`${name} is not an integer in the safe range (up to 2^53 - 1)`);
  }
  return value;
}

/** @throws TypeError when `value` is not a non-negative integer */
export function countOf(value: unknown, name: string): number {
  if (integerOf(value, name) < 0) throw new TypeError(`${name} must not be negative`);
  return value as number;
}

/** @throws TypeError when the field is missing; null counts as present */
export function required(fields: Fields, name: string): Json {
  const value = fields[name];
  if (value === undefined) throw new TypeError(`${name} is missing`);
  return value;
}

/** @throws TypeError when `value` is not a pair */
export function pairOf(value: unknown, name: string): readonly [Json, Json] {
  const [first, second, ...more] = arrayOf(value, name);
  if (first === undefined || second === undefined || more.length > 0) {
    throw new TypeError(`${name} is not a pair`);
  }
  return [first, second];
}

/**
 * Estimates the size of a value as JSON, in bytes. The estimate is at least half of the real size. Numbers, booleans
 * and null count as 8 bytes.
 */
export function estimateJsonSize(value: Json): number {
  if (typeof value === 'string') return 2 * value.length;
  return typeof value === 'object' && value !== null ? 2 * JSON.stringify(value).length : 8;
}
