/** Validates the values passed to counters and gauges. */

import { describeValue } from '../../common/options.ts';

/**
 * Returns the value as a number. Converts bigints, booleans and numeric strings, which `+` would otherwise mishandle.
 *
 * @throws TypeError for any other value, such as a labels object passed in the style of prom-client
 */
export function amountOf(family: string, value: unknown): number {
  if (typeof value === 'number') return value;
  const isPlain = ['bigint', 'boolean', 'string'].includes(typeof value) && value !== '';
  if (isPlain && !Number.isNaN(Number(value))) return Number(value);
  throw new TypeError(
    `${family}: the value must be a number, got ${describeValue(value)}. If it has labels, call labels(…) first`,
  );
}
