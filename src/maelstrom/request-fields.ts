/** Reads and validates request fields. An invalid field throws error 12 (malformed request) with the field's name. */

import { canonicalJson, ExactNumber, isJsonObject, type Json } from '../machine/json.ts';
import { malformed } from './errors.ts';
import type { Body } from './message.ts';

/**
 * Returns a required request field, which may hold any JSON value, including null.
 *
 * @throws RpcError of code 12 when the request has no such field
 */
export function field(body: Body, name: string): Json {
  const value = body[name];
  if (value === undefined) throw malformed(`${body.type} request is missing the field "${name}"`);
  return value;
}

/** @throws RpcError of code 12 when the field is missing or not a string */
export function textField(body: Body, name: string): string {
  const value = field(body, name);
  if (typeof value !== 'string') throw malformed(`${name} is not a string`);
  return value;
}

export function arrayField(body: Body, name: string): readonly Json[] {
  const value = field(body, name);
  if (!Array.isArray(value)) throw malformed(`${name} is not an array`);
  return value;
}

/** Returns the key-value pairs of a request field that must be an object, in no particular order. */
export function membersField(body: Body, name: string): readonly (readonly [string, Json])[] {
  const value = field(body, name);
  if (!isJsonObject(value)) throw malformed(`${name} is not an object`);
  return Object.entries(value);
}

/** @throws RpcError of code 12 when the field is missing or not an integer up to 2^53 - 1 */
export function integerField(body: Body, name: string): number {
  return asInteger(field(body, name), name);
}

/** Converts a JSON number to a safe integer, or throws. Notations such as 1.0, 1e0 and -0 are accepted. */
export function asInteger(value: Json, name: string): number {
  const number = value instanceof ExactNumber ? asDouble(value) : value;
  if (typeof number === 'number' && Number.isSafeInteger(number)) return number;
  throw malformed(`${name} is not an integer in the safe range (up to 2^53 - 1)`);
}

export function asString(value: Json, name: string): string {
  if (typeof value === 'string') return value;
  throw malformed(`${name} is not a string`);
}

/** Converts the number to a double, or returns NaN if the conversion is not exact. -0 becomes 0. */
function asDouble(exact: ExactNumber): number {
  const double = Number(exact.text) + 0;
  return canonicalJson(double) === canonicalJson(exact) ? double : Number.NaN;
}
