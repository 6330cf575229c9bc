/** Converts values to canonical strings for the checkers: equal values have equal strings. */

import { canonicalJson, ExactNumber, type Json } from '../../../machine/json.ts';

/** Integers are written as 10, not 1e1, even when a node returns 10.0. */
export function textOf(value: Json): string {
  if (Number.isSafeInteger(value)) return String(value);
  const text = canonicalJson(value);
  if (!(value instanceof ExactNumber)) return text;
  const double = Number(text);
  return Number.isSafeInteger(double) && canonicalJson(double) === text ? String(double) : text;
}
