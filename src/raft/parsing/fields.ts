/** Reads and validates the fields of an untrusted message. */

import { unboxed } from '../types.ts';

/** An untrusted object whose fields have not been validated yet. */
export type Fields = { readonly [name: string]: unknown };

/** A field of an untrusted message is invalid. The error message names the field. */
export class FieldFault extends Error {
  // Callers of `parsePeerMessage` can recognize this error only by its name, so the name must not change.
  override readonly name: string = 'FieldFault';
}

/** @throws FieldFault with this message, unless the condition holds */
export function check(condition: boolean, message: string): asserts condition {
  if (!condition) throw new FieldFault(message);
}

/** @throws FieldFault when the value is not an object */
export function object(value: unknown, name: string): Fields {
  if (typeof value === 'object' && value !== null) return value as Fields;
  throw new FieldFault(`${name} is not an object`);
}

/**
 * Reads a non-negative integer.
 *
 * @throws FieldFault when the field is anything else
 */
export function count(value: unknown, name: string): number {
  // Build the error message only on failure, because this runs for every received field.
  if (typeof value === 'number' && Number.isSafeInteger(value) && value >= 0) return unboxed(value);
  throw new FieldFault(`${name} must be a non-negative integer`);
}

/** @throws FieldFault when the field is neither true nor false */
export function flag(value: unknown, name: string): boolean {
  if (typeof value === 'boolean') return value;
  throw new FieldFault(`${name} must be a boolean`);
}

/** Describes an untrusted value for an error message: a string is truncated, any other value becomes its type. */
export function describeValue(value: unknown): string {
  return typeof value === 'string' ? value.slice(0, 40) : typeof value;
}
