/** Converts values to canonical strings for the checkers: equal values have equal strings. */

import { canonicalJson, ExactNumber, type Json } from '../../../machine/json.ts';

/** Returns a value's canonical string. Integers use plain notation, so both 10.0 and 1e1 become `10`. */
export function textOf(value: Json): string {
  if (Number.isSafeInteger(value)) return String(value);
  const text = canonicalJson(value);
  if (!(value instanceof ExactNumber)) return text;
  const double = Number(text);
  return Number.isSafeInteger(double) && canonicalJson(double) === text ? String(double) : text;
}
