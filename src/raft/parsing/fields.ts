/** Reads and checks the fields of a message that came from outside. */

import { unboxed } from '../types.ts';

/** An unchecked object from outside: field names, and values of any type. */
export type Fields = { readonly [name: string]: unknown };

/** A value from outside is not valid. The message names the field. */
export class FieldFault extends Error {
  override readonly name: string = 'FieldFault';
}

/** @throws FieldFault with this text, unless the condition holds */
export function check(condition: boolean, fault: string): asserts condition {
  if (!condition) throw new FieldFault(fault);
}

/** @throws FieldFault when the value is not an object */
export function object(value: unknown, name: string): Fields {
  if (typeof value === 'object' && value !== null) return value as Fields;
  throw new FieldFault(`${name} is not an object`);
}

/**
 * A whole number from 0 on.
 *
 * @throws FieldFault when the field is anything else
 */
export function count(fields: Fields, name: string): number {
  const value = fields[name];
  // Build the text only on a fault, because this runs for every field that arrives.
  if (typeof value === 'number' && Number.isSafeInteger(value) && value >= 0) return unboxed(value);
  throw new FieldFault(`${name} is not a whole number from 0 on`);
}

/** @throws FieldFault when the field is neither true nor false */
export function flag(fields: Fields, name: string): boolean {
  const value = fields[name];
  if (typeof value === 'boolean') return value;
  throw new FieldFault(`${name} is neither true nor false`);
}

/** A value from outside, shortened for an error message. Only strings are shown as they are. */
export function shown(value: unknown): string {
  return typeof value === 'string' ? value.slice(0, 40) : typeof value;
}
