/** Reads the serial numbers in a revocation list (RFC 5280, section 5). */

import { demand, integerOf, Malformed, partsOf, tags, valueIn } from './der.ts';

/**
 * As in a `Certificate`. Null if the list is incomplete.
 *
 * @param contents DER, or PEM with the lists of one or more authorities
 */
export function revokedIn(contents: Buffer): Set<string> | null {
  const blocks = contents.toString('latin1').split('-----BEGIN X509 CRL-----').slice(1);
  const decoded = blocks.map((block) => Buffer.from(block.split('-', 1).join(), 'base64'));
  try {
    return new Set((blocks.length > 0 ? decoded : [contents]).flatMap(serialsOf));
  } catch (error) {
    if (error instanceof Malformed) return null;
    throw error;
  }
}

function serialsOf(der: Buffer): string[] {
  const [signed] = partsOf(valueIn(der));
  // The version is optional. The algorithm and the issuer follow, and then the time of issue.
  const [, , issued, ...rest] = partsOf(signed).filter(({ tag }) => tag !== tags.integer);
  demand(issued?.tag === tags.utcTime || issued?.tag === tags.generalizedTime);
  const entries = rest.filter(({ tag }) => tag === tags.sequence).flatMap((it) => partsOf(it));
  // etcd ignores the sign.
  return entries.map(({ body }) => integerOf(valueIn(body)).toString(16).replace('-', ''));
}
