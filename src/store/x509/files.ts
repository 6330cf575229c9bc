/**
 * Extracts certificates and keys from PEM files. OpenSSL is given only the extracted blocks, because its own PEM parser
 * differs from Go's.
 */

import { type Certificate, quotedSubjectOf, readCertificate, x509Of } from './certificate.ts';
import { type Block, blocksIn, hasMalformedBlock, pemOf } from './pem.ts';
import type { Chain } from './verify.ts';

/** Returns the certificate blocks in a PEM file, including OpenSSL's `TRUSTED CERTIFICATE` blocks. */
export const certificateBlocksIn = (contents: string): Block[] =>
  blocksIn(contents).filter(({ label }) => label.endsWith('CERTIFICATE'));

/** @throws Error when the certificate cannot be read */
export function certificateOf({ bytes }: Block): Certificate {
  const x509 = x509Of(bytes);
  // Trailing bytes are OpenSSL's trust settings, which may mark the certificate as untrusted.
  if (bytes.length > x509.raw.length) {
    throw new Error(
      `the certificate ${quotedSubjectOf(x509)} has OpenSSL trust settings, which "openssl x509" removes`,
    );
  }
  return readCertificate(x509);
}

/** @throws Error when there is no certificate, or one cannot be read */
export function certificatesIn(contents: string): Chain {
  const [first, ...rest] = certificateBlocksIn(contents).map(certificateOf);
  if (first === undefined) throw missingBlockError('certificate', contents);
  return [first, ...rest];
}

/**
 * The first private key, as PEM.
 *
 * @throws Error when there is none
 */
export function keyIn(contents: string): string {
  const key = blocksIn(contents).find(({ label }) => /(^| )PRIVATE KEY$/.test(label));
  if (key === undefined) throw missingBlockError('private key', contents);
  // Keep only the PEM headers that describe a key's encryption, because OpenSSL rejects all others.
  const headers = key.headers.filter((line) => /^(Proc-Type|DEK-Info):/.test(line));
  return pemOf(key.label, key.bytes, headers);
}

/** Creates the error for a PEM file that lacks the expected certificate or private key. */
export function missingBlockError(
  expected: 'certificate' | 'private key',
  contents: string,
): Error {
  const problem = `it has no ${expected}`;
  if (contents.includes('\0')) {
    return new Error(`${problem}: it is DER or UTF-16, and must be PEM in UTF-8`);
  }
  if (!hasMalformedBlock(contents)) return new Error(problem);
  return new Error(
    `${problem}: a PEM block needs BEGIN and END at the start of separate lines, and only base64 between them`,
  );
}
