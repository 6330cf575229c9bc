/** Parsers for the kinds of values that several flags share. */

import { phrase, setting } from '../../../common/phrase.ts';
import { PhrasedError } from '../../../common/phrased-error.ts';

export class FlagError extends PhrasedError {
  override readonly name: string = 'FlagError';
}

export const unitsMs = { h: 3_600_000, m: 60_000, s: 1000, ms: 1, us: 1e-3, ns: 1e-6 } as const;

/** Parses a Go duration, such as 1m30s, into milliseconds. */
export function parseDuration(name: string, text: string, minMs = 100): number {
  const part = /(\d+\.?\d*|\.\d+)(ms|us|ns|h|m|s)/gy;
  const parts = text.replace(/^\+/, '').replace(/[µμ]/g, 'u');
  let ms = 0;
  for (const [, count, unit] of parts.matchAll(part)) {
    ms += Number(count) * unitsMs[unit as keyof typeof unitsMs];
  }
  const isValid = parts === '0' || (parts !== '' && parts.replace(part, '') === '');
  if (isValid && ms >= minMs) return ms;
  const min = minMs > 0 ? ` of at least ${minMs}ms` : '';
  throw new FlagError(
    phrase`${setting(name)} must be a duration${min}, such as 10m or 720h, got ${text}`,
  );
}

/**
 * Parses a number as Go and its YAML library do: 010 is 8, and 0x10, 1_000 and 8.5e+09 are valid too. Returns NaN for
 * an invalid number.
 */
export function parseGoNumber(text: string): number {
  const [, sign, digits = ''] = /^([+-]?)(\d.*)$/.exec(text.replaceAll('_', '')) ?? [];
  if (sign === undefined) return Number.NaN;
  const number = Number(digits.replace(/^0(?=\d+$)/, '0o'));
  return sign === '-' ? 0 - number : number;
}

/** Parses a size into bytes. As in systemd and Docker, each unit is a power of 1,024: 2G, 2Gi and 2GiB are 2^31. */
export function parseSize(name: string, text: string, min: number, max: number): number {
  const [, count, unit] = /^(.*?)(?:([kmgt])i?b?)?$/is.exec(text) ?? [];
  const power = unit === undefined ? 0 : 1 + 'kmgt'.indexOf(unit.toLowerCase());
  const bytes = Math.floor(Number(count) * 1024 ** power);
  if (count?.trim() && bytes >= min && bytes <= max) return bytes;
  throw new FlagError(
    phrase`${setting(name)} must be a size from ${min} to ${max} bytes, such as 512MiB, got ${text}`,
  );
}
