/** The certificates of a member, from files that may be replaced while it runs. */

import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { createSecureContext, type SecureVersion } from 'node:tls';
import { messageOf } from '../../../common/message-of.ts';
import { timeOfDayMs } from '../../../common/time-of-day.ts';
import { createDirectory } from '../../../storage/node-disk.ts';
import { selfSigned, trustedAuthority } from './self-signed.ts';

export interface CertificateFiles {
  readonly cert: string;
  readonly key: string;
  /** The authorities whose certificates the other side must show; null: it need not show any. */
  readonly ca: string | null;
  readonly minVersion: SecureVersion;
  /** Set if the member creates the certificate itself; null if the operator provides it. */
  readonly own: OwnCertificate | null;
}

export interface OwnCertificate {
  readonly hosts: readonly string[];
  readonly validityMs: number;
}

export interface Certificates {
  readonly cert: string;
  readonly key: string;
  readonly ca?: string;
  readonly minVersion: SecureVersion;
  /** Members cannot check certificates that they have made themselves. */
  readonly rejectUnauthorized?: false;
}

/** @throws Error naming the file that cannot be used */
export function readCertificates(files: CertificateFiles): Certificates {
  const read = (file: string, check: (contents: string) => void): string => {
    try {
      const contents = readFileSync(file, 'utf8');
      check(contents);
      return contents;
    } catch (error) {
      throw new Error(`cannot use ${file}: ${messageOf(error)}`);
    }
  };
  const { ca, minVersion, own } = files;
  const certificates = {
    ...{ cert: read(files.cert, checkCertificates), key: read(files.key, checkKey), minVersion },
    ...(ca !== null && { ca: trusted(read(ca, checkCertificates)) }),
    ...(own !== null && { rejectUnauthorized: false as const }),
  };
  const { cert, key } = certificates;
  // Node.js notices this only if both are of the same type.
  if (!new X509Certificate(cert).checkPrivateKey(createPrivateKey(key))) {
    throw new Error(`the key in ${files.key} is not that of the certificate in ${files.cert}`);
  }
  createSecureContext(certificates);
  return certificates;
}

/**
 * Files may be read while they are written. From an empty one, Node.js would conclude that all
 * authorities are trusted which it knows.
 *
 * @throws Error when there is no certificate, or one cannot be read
 */
function checkCertificates(contents: string): void {
  const certificates = certificatesIn(contents);
  if (certificates.length === 0) throw new Error('it has no certificate');
  for (const certificate of certificates) new X509Certificate(certificate);
}

/** The certificates in a file, each as PEM. */
export const certificatesIn = (contents: string): readonly string[] =>
  contents.split(/(?=-----BEGIN )/).filter((part) => /^-----BEGIN .*CERTIFICATE-----/.test(part));

/** As in etcd, the authorities need not be roots. */
function trusted(authorities: string): string {
  const all = certificatesIn(authorities).map((authority) =>
    // This format already states the purposes of the trust.
    authority.startsWith('-----BEGIN TRUSTED ')
      ? authority
      : trustedAuthority(new X509Certificate(authority).raw),
  );
  return all.join('');
}

/** @throws Error when the key cannot be used */
function checkKey(contents: string): void {
  if (/\bENCRYPTED\b/.test(contents)) throw new Error('the key must not need a password');
  createPrivateKey(contents);
}

/** Makes a certificate, unless there is one that is still valid. */
export async function makeCertificate(
  { cert, key }: CertificateFiles,
  { hosts, validityMs }: OwnCertificate,
): Promise<void> {
  const fromMs = timeOfDayMs();
  try {
    const known = new X509Certificate(readFileSync(cert));
    const isPair = known.checkPrivateKey(createPrivateKey(readFileSync(key)));
    if (isPair && Date.parse(known.validTo) > fromMs) return;
  } catch {
    // There is none, or it was not written to its end.
  }
  await createDirectory(dirname(cert));
  const made = selfSigned({ hosts, fromMs, toMs: fromMs + validityMs });
  writeFileSync(key, made.key, { mode: 0o600 });
  writeFileSync(cert, made.cert);
}
