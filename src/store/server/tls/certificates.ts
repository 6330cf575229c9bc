/** The certificates of a member, from files that may be replaced while it runs. */

import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { createSecureContext, type SecureVersion } from 'node:tls';
import { messageOf } from '../../../common/message-of.ts';
import { timeOfDayMs } from '../../../common/time-of-day.ts';
import type { Cancel, Clock } from '../../../replica/index.ts';
import { createDirectory } from '../../../storage/node-disk.ts';
import type { Log } from '../log/logger.ts';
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

/** How often to look for new files, in milliseconds. */
const lookMs = 5000;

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

const certificatesIn = (contents: string): readonly string[] =>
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

/** When the certificate of a member ends, for its log. */
export const validUntil = ({ cert }: Certificates): string =>
  new Date(new X509Certificate(cert).validTo).toISOString();

/** Calls `use` when the certificates in the files change. Files that cannot be used are reported. */
export function followCertificates(
  files: CertificateFiles,
  { clock, log, use }: { clock: Clock; log: Log; use: (certificates: Certificates) => void },
): Cancel {
  const look = (): string =>
    [files.cert, files.key, files.ca ?? files.cert]
      .map((file) => {
        const stat = statSync(file, { throwIfNoEntry: false });
        return [stat?.ino, stat?.mtimeMs, stat?.size].join();
      })
      .join(' ');
  let seen = look();
  return clock.every(lookMs, () => {
    const now = look();
    if (now === seen) return;
    seen = now;
    try {
      const certificates = readCertificates(files);
      use(certificates);
      log('info', 'new certificate', { file: files.cert, validUntil: validUntil(certificates) });
    } catch (error) {
      log('warn', 'the earlier certificate stays in use', { error: messageOf(error) });
    }
  });
}
