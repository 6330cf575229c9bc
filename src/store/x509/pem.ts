/** PEM, the text in which files hold certificates. */

import { X509Certificate } from 'node:crypto';
import { type Certificate, readCertificate, titleOf } from './certificate.ts';

/** The certificates in a file, each as PEM. */
export const certificatesIn = (contents: string): readonly string[] =>
  contents.split(/(?=-----BEGIN )/).filter((part) => /^-----BEGIN .*CERTIFICATE-----/.test(part));

/** @throws Error when it cannot be read */
export function readPem(text: string): Certificate {
  const x509 = new X509Certificate(text);
  const [, , base64 = ''] = text.split('-----');
  // They may say that it is not trusted.
  if (
    text.startsWith('-----BEGIN TRUSTED') &&
    Buffer.from(base64, 'base64').length > x509.raw.length
  ) {
    throw new Error(
      `the certificate ${titleOf(x509)} has trust settings of OpenSSL, which "openssl x509" removes`,
    );
  }
  return readCertificate(x509);
}

export function pemOf(label: string, bytes: Buffer): string {
  const lines = bytes.toString('base64').match(/.{1,64}/g) ?? [];
  return [`-----BEGIN ${label}-----`, ...lines, `-----END ${label}-----\n`].join('\n');
}

/**
 * Node.js must not get the bytes themselves. It would look for PEM in them first, and so read another certificate that
 * this one has in an extension.
 *
 * @throws Error when this is no certificate
 */
export const x509Of = (der: Buffer): X509Certificate =>
  new X509Certificate(pemOf('CERTIFICATE', der));
