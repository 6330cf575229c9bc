/** Reads the serial numbers in a revocation list (RFC 5280, section 5). */

import { demand, hexOf, integerOf, Malformed, partsOf, tags, valueIn } from './der.ts';
import { blocksIn, hasMalformedBlock } from './pem.ts';

/** Each serial number, with the authorities that have revoked it. Both are written as in a `Certificate`. */
export type Revoked = ReadonlyMap<string, readonly string[]>;

/**
 * @param files each is DER, or PEM with the lists of one or more authorities
 * @throws Error when a list is incomplete. To skip it would accept what it revokes
 */
export function revokedIn(...files: readonly Buffer[]): Revoked {
  const revoked = new Map<string, readonly string[]>();
  try {
    for (const { issuer, serials } of files.flatMap(listsIn).map(parse)) {
      for (const serial of serials) revoked.set(serial, [...(revoked.get(serial) ?? []), issuer]);
    }
    return revoked;
  } catch (error) {
    if (!(error instanceof Malformed)) throw error;
    throw new Error('it is not a complete revocation list, as DER or PEM');
  }
}

function listsIn(file: Buffer): Buffer[] {
  const text = file.toString();
  const blocks = blocksIn(text).filter(({ label }) => label === 'X509 CRL');
  if (blocks.length === 0) return [file];
  demand(!hasMalformedBlock(text));
  return blocks.map(({ bytes }) => bytes);
}

function parse(der: Buffer): { readonly issuer: string; readonly serials: readonly string[] } {
  const [signed] = partsOf(valueIn(der));
  // The version is optional. The algorithm and the issuer follow, and then the time of issue.
  const [, issuer, issued, ...rest] = partsOf(signed).filter(({ tag }) => tag !== tags.integer);
  demand(issued?.tag === tags.utcTime || issued?.tag === tags.generalizedTime);
  const entries = rest.filter(({ tag }) => tag === tags.sequence).flatMap((it) => partsOf(it));
  // etcd ignores the sign.
  const serials = entries.map(({ body }) => integerOf(valueIn(body)).toString(16).replace('-', ''));
  return { issuer: hexOf(issuer), serials };
}
