/** Reads the trust settings that OpenSSL appends to a `TRUSTED CERTIFICATE`: see openssl-x509(1). */

import { type Certificate, quotedSubjectOf, readCertificate, x509Of } from './certificate.ts';
import { type DerValue, identifierOf, optional, partsOf, tags, valueIn } from './der.ts';
import type { Block } from './pem.ts';
import { includesPurpose, type Purpose } from './verify.ts';

export interface CertificateWithTrust {
  readonly certificate: Certificate;
  /** Whether the certificate's OpenSSL trust settings, if any, allow the requested purpose, such as `serverAuth`. */
  readonly isTrusted: boolean;
}

/** @throws Error when the certificate or its settings cannot be read */
export function readWithTrust({ bytes }: Block, purpose: Purpose): CertificateWithTrust {
  const certificate = readCertificate(x509Of(bytes));
  const settings = bytes.subarray(certificate.x509.raw.length);
  try {
    return { certificate, isTrusted: settings.length === 0 || trusts(settings, purpose) };
  } catch {
    throw new Error(
      `the certificate ${quotedSubjectOf(certificate.x509)} has malformed trust settings`,
    );
  }
}

function trusts(settings: Buffer, purpose: Purpose): boolean {
  const parts = partsOf(valueIn(settings));
  const trusted = optional(parts, tags.sequence);
  const rejected = optional(parts, 0xa0);
  const isIn = (list: DerValue): boolean => {
    const identifiers = partsOf(list, list.tag).map((it) => identifierOf(it));
    return includesPurpose(identifiers, purpose);
  };
  if (rejected !== undefined && isIn(rejected)) return false;
  return trusted === undefined || isIn(trusted);
}
