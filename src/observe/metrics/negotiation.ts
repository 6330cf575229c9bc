/**
 * Chooses a format by the client's `Accept` header. (RFC 9110, sections 12.4.2 and 12.5.1)
 *
 * Each format gets the q-value of the most specific media range that matches it, and the highest q-value wins. Ties are
 * broken by the more specific range, then by the order in the header, then by the server's order. If the header is
 * missing or malformed, or accepts none of the formats, the server's first format is used, so that a browser shows text
 * instead of an error.
 */

import type { Encoding } from './family.ts';

/** One media range in an `Accept` header. */
interface MediaRange {
  /** `text/plain`, `text/*` or the full wildcard, in lower case. */
  readonly type: string;
  readonly parameters: ReadonlyMap<string, string>;
  /** The quality, from 0 (not accepted) to 1. */
  readonly quality: number;
}

/**
 * How specifically a media range matches a format: 0 for no match, 1 for the full wildcard, 2 for a subtype wildcard
 * such as `text/*`, 3 for the exact media type, and 4 for the media type and its version.
 */
type Specificity = 0 | 1 | 2 | 3 | 4;

/** How strongly the `Accept` header prefers one format. */
interface Preference {
  readonly quality: number;
  readonly specificity: Specificity;
  /** The position of the matching media range in the `Accept` header. */
  readonly position: number;
}

const notAccepted: Preference = { quality: 0, specificity: 0, position: Number.POSITIVE_INFINITY };

export function negotiate(
  accept: string | undefined,
  offers: readonly [Encoding, ...Encoding[]],
): Encoding {
  const ranges = parseAccept(accept ?? '');
  let [chosen] = offers;
  let best = notAccepted;
  for (const offer of offers) {
    const preference = preferenceFor(offer, ranges);
    if (!isBetter(preference, best)) continue;
    chosen = offer;
    best = preference;
  }
  return chosen;
}

function isBetter(one: Preference, other: Preference): boolean {
  if (one.quality !== other.quality) return one.quality > other.quality;
  if (one.specificity !== other.specificity) return one.specificity > other.specificity;
  return one.position < other.position;
}

function preferenceFor(offer: Encoding, ranges: readonly MediaRange[]): Preference {
  let preference = notAccepted;
  for (const [position, range] of ranges.entries()) {
    const specificity = specificityOf(range, offer);
    if (specificity > preference.specificity)
      preference = { quality: range.quality, specificity, position };
  }
  return preference;
}

function specificityOf(
  { type, parameters }: MediaRange,
  { mediaType, version }: Encoding,
): Specificity {
  // Only `charset` and `version` affect the match. Other parameters, such as `escaping`, are ignored.
  const charset = parameters.get('charset')?.toLowerCase() ?? 'utf-8';
  if (charset !== 'utf-8') return 0;
  if (type === '*/*') return 1;
  if (type === `${mediaType.split('/')[0]}/*`) return 2;
  if (type !== mediaType) return 0;
  const requestedVersion = parameters.get('version');
  if (requestedVersion === undefined) return 3;
  return requestedVersion === version ? 4 : 0;
}

/** Parses an `Accept` header into media ranges, skipping invalid ones. */
function parseAccept(accept: string): MediaRange[] {
  return splitOutsideQuotes(accept, ',').flatMap((element) => parseRange(element) ?? []);
}

const token = /^[!#$%&'*+.^_`|~0-9a-z-]+$/;
const quality = /^(?:0(?:\.[0-9]{0,3})?|1(?:\.0{0,3})?)$/;

function parseRange(element: string): MediaRange | undefined {
  const [type = '', ...rest] = splitOutsideQuotes(element, ';').map((part) => part.trim());
  const names = type.toLowerCase().split('/');
  if (names.length !== 2 || !names.every((name) => token.test(name))) return undefined;
  if (names[0] === '*' && names[1] !== '*') return undefined;
  const parameters = new Map<string, string>();
  for (const part of rest) {
    if (part === '') continue; // a stray semicolon
    const equals = part.indexOf('=');
    const name = part.slice(0, equals).trim().toLowerCase();
    if (equals < 0 || !token.test(name)) return undefined;
    parameters.set(name, unquote(part.slice(equals + 1).trim()));
  }
  const qValue = parameters.get('q') ?? '1';
  if (!quality.test(qValue)) return undefined;
  return { type: names.join('/'), parameters, quality: Number(qValue) };
}

function unquote(value: string): string {
  const isQuoted = value.length >= 2 && value.startsWith('"') && value.endsWith('"');
  return isQuoted ? value.slice(1, -1).replaceAll(/\\(.)/g, '$1') : value;
}

/** Splits a string at each separator that is not inside double quotes. */
function splitOutsideQuotes(text: string, separator: string): string[] {
  const parts: string[] = [];
  let start = 0;
  let isQuoted = false;
  for (let at = 0; at < text.length; at++) {
    const char = text[at];
    if (char === '\\' && isQuoted) at++;
    else if (char === '"') isQuoted = !isQuoted;
    else if (char === separator && !isQuoted) {
      parts.push(text.slice(start, at));
      start = at + 1;
    }
  }
  parts.push(text.slice(start));
  return parts;
}
