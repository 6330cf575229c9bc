/** Checks the numbers that instruments receive. */

import { shown } from '../../common/options.ts';

/**
 * Also converts what plainly stands for a number. Otherwise, adding a string would append it.
 *
 * @throws TypeError for anything else, such as the labels that npm's prom-client takes first
 */
export function amountOf(family: string, value: unknown): number {
  if (typeof value === 'number') return value;
  const isPlain = ['bigint', 'boolean', 'string'].includes(typeof value) && value !== '';
  if (isPlain && !Number.isNaN(Number(value))) return Number(value);
  throw new TypeError(
    `${family} takes a number, after labels(…) if it has labels, and not ${shown(value)}`,
  );
}
