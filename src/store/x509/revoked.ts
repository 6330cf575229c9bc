/** Reads certificate revocation lists (RFC 5280, section 5). */

import { verify } from 'node:crypto';
import { pureAlgorithms } from './algorithms.ts';
import type { Certificate } from './certificate.ts';
import {
  bitsOf,
  type DerValue,
  ensureWellFormed,
  hexOf,
  identifierOf,
  integerOf,
  MalformedDerError,
  partsOf,
  tags,
  timeOf,
  valueIn,
} from './der.ts';
import { blocksIn, hasMalformedBlock } from './pem.ts';
import type { Chain } from './verify.ts';

/**
 * Maps each revoked serial number to the names of the CAs that revoked it. Both are hex strings, as in `Certificate`.
 */
export type RevokedSerials = ReadonlyMap<string, readonly string[]>;

export interface Crl {
  /** The name of the CA that issued the list. Like `serials`, it is a hex string, as in `Certificate`. */
  readonly issuer: string;
  readonly serials: readonly string[];
  /** When the CRL expires, in milliseconds since 1970. Infinite if the CRL has no expiry time. */
  readonly nextUpdateMs: number;
  readonly der: Buffer;
}

/**
 * Parses certificate revocation lists (CRLs).
 *
 * @param files the file contents. Each is one CRL in DER, or one or more CRLs in PEM
 * @throws Error if a CRL is malformed or truncated, because skipping it would accept revoked certificates
 */
export function crlsIn(files: readonly Buffer[]): Crl[] {
  try {
    return files.flatMap(listsIn).map(parse);
  } catch (error) {
    if (!(error instanceof MalformedDerError)) throw error;
    throw new Error('it is not a complete revocation list, as DER or PEM');
  }
}

export function revokedBy(crls: readonly Crl[]): RevokedSerials {
  const revoked = new Map<string, readonly string[]>();
  for (const { issuer, serials } of crls) {
    for (const serial of serials) revoked.set(serial, [...(revoked.get(serial) ?? []), issuer]);
  }
  return revoked;
}

/** Returns the revoked serial numbers in a CRL file. @throws Error if a CRL is malformed or truncated */
export const revokedIn = (file: Buffer): RevokedSerials => revokedBy(crlsIn([file]));

function listsIn(file: Buffer): Buffer[] {
  const text = file.toString();
  const blocks = blocksIn(text).filter(({ label }) => label === 'X509 CRL');
  if (blocks.length === 0) return [file];
  ensureWellFormed(!hasMalformedBlock(text));
  return blocks.map(({ bytes }) => bytes);
}

const isTime = (value: DerValue | undefined): boolean =>
  value?.tag === tags.utcTime || value?.tag === tags.generalizedTime;

function parse(der: Buffer): Crl {
  const [signed] = partsOf(valueIn(der));
  // Skip the CRL's optional version. The next fields are the signature algorithm, the issuer and the issue time.
  const [, issuer, issued, ...rest] = partsOf(signed).filter(({ tag }) => tag !== tags.integer);
  ensureWellFormed(isTime(issued));
  const entries = rest.filter(({ tag }) => tag === tags.sequence).flatMap((it) => partsOf(it));
  // Like etcd, ignore the sign of a negative serial number.
  const serials = entries.map(({ body }) => integerOf(valueIn(body)).toString(16).replace('-', ''));
  const nextUpdateMs = isTime(rest[0]) ? timeOf(rest[0]) : Infinity;
  return { issuer: hexOf(issuer), serials, nextUpdateMs, der };
}

/** Whether a CRL was issued by the issuer of any certificate in a chain. Used only for warnings. */
export function coversPath(crl: Crl, path: Chain): boolean {
  const ca = path.findLast(({ subject }) => subject === crl.issuer);
  // If the chain ends at a trusted intermediate CA, the key of that CA's issuer is unknown, so compare only the names.
  return ca ? mayBeSignedBy(crl, ca) : path.at(-1)?.issuer === crl.issuer;
}

/** The hashes of the usual signature algorithms of RSA and ECDSA. */
const hashes = new Map([
  ['1.2.840.113549.1.1.11', 'sha256'],
  ['1.2.840.113549.1.1.12', 'sha384'],
  ['1.2.840.113549.1.1.13', 'sha512'],
  ['1.2.840.10045.4.3.2', 'sha256'],
  ['1.2.840.10045.4.3.3', 'sha384'],
  ['1.2.840.10045.4.3.4', 'sha512'],
]);

/** Checks a CRL's signature, to tell apart CAs with the same name. Returns true if the algorithm is unsupported. */
function mayBeSignedBy({ der }: Crl, { x509 }: Certificate): boolean {
  try {
    const [signed, algorithm, signature] = partsOf(valueIn(der));
    ensureWellFormed(signed !== undefined);
    const name = identifierOf(partsOf(algorithm)[0]);
    const hash = pureAlgorithms.has(name) ? null : hashes.get(name);
    return hash === undefined || verify(hash, signed.whole, x509.publicKey, bitsOf(signature));
  } catch {
    // The signature is malformed, or needs another type of key.
    return false;
  }
}
