/** The certificates of a member, from files that may be replaced while it runs. */

import { constants, createPrivateKey, X509Certificate } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { createSecureContext, type SecureVersion } from 'node:tls';
import { messageOf } from '../../../common/message-of.ts';
import { timeOfDayMs } from '../../../common/time-of-day.ts';
import { createDirectory } from '../../../storage/node-disk.ts';
import { type Checks, checksOf, type Rules } from './checks.ts';
import { RevocationList } from './revocations.ts';
import { selfSigned, trustedAuthority } from './self-signed.ts';
import { orNone, readSystemAuthorities } from './system-authorities.ts';

/** A certificate and its key: their files, or their contents. */
export interface KeyPair {
  readonly cert: string;
  readonly key: string;
}

/** As in node:tls. */
export interface Protocol {
  readonly minVersion: SecureVersion;
  readonly maxVersion?: SecureVersion;
  readonly ciphers?: string;
}

/** The settings of TLS for clients, or for members. */
export interface CertificateFiles {
  /** Null for a member that calls https addresses, and listens at none. */
  readonly pair: KeyPair | null;
  /** Shown instead of `pair` when this member calls another one. */
  readonly callerPair: KeyPair | null;
  /** Whether callers must show a certificate. */
  readonly isDemanded: boolean;
  /** The file of the trusted authorities. */
  readonly ca: string | null;
  /** Whether the authorities of the operating system take the place of that file. */
  readonly trustsSystem: boolean;
  /** The file of the revoked certificates. */
  readonly crl: string | null;
  readonly rules: Rules;
  readonly protocol: Protocol;
  /** Set if the member creates the certificate itself; null if the operator provides it. */
  readonly own: OwnCertificate | null;
}

export interface OwnCertificate {
  readonly hosts: readonly string[];
  readonly validityMs: number;
}

/** The options for node:tls, and for the `tls` of a `TcpNetwork`. */
export interface Certificates extends Partial<KeyPair>, Protocol, Checks {
  readonly asCaller?: KeyPair;
  /** To Node.js, an empty list means no authority, but an empty string means all authorities that it knows. */
  readonly ca?: string[];
  readonly requestCert?: boolean;
  /** Members cannot check certificates that they have made themselves. */
  readonly rejectUnauthorized?: boolean;
  readonly revocations?: RevocationList;
  readonly secureOptions?: number;
}

/** @throws Error naming the file that cannot be used */
export function readCertificates(files: CertificateFiles): Certificates {
  const { pair, callerPair, ca, crl, own } = files;
  const authorities = ca !== null ? read(ca, parse) : files.trustsSystem ? ofSystem() : null;
  const revocations = crl === null ? null : new RevocationList(crl);
  return {
    ...files.protocol,
    ...(pair && readPair(pair)),
    ...(callerPair && { asCaller: readPair(callerPair) }),
    ...(authorities && { ca: authorities.map(({ trusted }) => trusted) }),
    requestCert: files.isDemanded,
    rejectUnauthorized: own === null,
    // A session that is resumed has lost its intermediate authorities, which may be revoked.
    ...(revocations && { revocations, secureOptions: constants.SSL_OP_NO_TICKET }),
    ...checksOf(files.rules, revocations, authorities?.map(({ parsed }) => parsed) ?? []),
  };
}

function read<Result>(file: string, take: (contents: string) => Result): Result {
  try {
    // Editors begin a file with a byte order mark, and such files are joined.
    return take(readFileSync(file, 'utf8').replaceAll('\ufeff', ''));
  } catch (error) {
    throw new Error(`cannot use ${file}: ${messageOf(error)}`);
  }
}

function readPair(files: KeyPair): KeyPair {
  const chain = read(files.cert, parse).map(({ parsed }) => parsed);
  const pair = { cert: chain.join(''), key: read(files.key, checkedKey) };
  // Node.js notices this only if both are of the same type.
  if (!chain[0]?.checkPrivateKey(createPrivateKey(pair.key))) {
    throw new Error(`the key in ${files.key} is not that of the certificate in ${files.cert}`);
  }
  createSecureContext(pair);
  return pair;
}

interface Parsed {
  readonly parsed: X509Certificate;
  /** As PEM for an authority, which need not be a root, as in etcd. */
  readonly trusted: string;
}

/**
 * Files may be read while they are written.
 *
 * @throws Error when there is no certificate, or one cannot be read
 */
function parse(contents: string): Parsed[] {
  const texts = certificatesIn(contents);
  if (texts.length === 0) throw new Error('it has no certificate');
  return texts.map((text) => {
    const parsed = new X509Certificate(text);
    // This format already states the purposes of the trust.
    const isTrusted = text.startsWith('-----BEGIN TRUSTED ');
    return { parsed, trusted: isTrusted ? text : trustedAuthority(parsed.raw) };
  });
}

/** The certificates in a file, each as PEM. */
export const certificatesIn = (contents: string): readonly string[] =>
  contents.split(/(?=-----BEGIN )/).filter((part) => /^-----BEGIN .*CERTIFICATE-----/.test(part));

let systemAuthorities: Parsed[] | undefined;

/** As in Go, they are read once. Most are in several files. */
function ofSystem(): Parsed[] {
  systemAuthorities ??= [...new Set(readSystemAuthorities().flatMap(certificatesIn))].flatMap(
    (text) => orNone(() => parse(text)),
  );
  return systemAuthorities;
}

/** @throws Error when the key cannot be used */
function checkedKey(contents: string): string {
  if (/\bENCRYPTED\b/.test(contents)) throw new Error('the key must not need a password');
  createPrivateKey(contents);
  return contents;
}

/** Makes a certificate, unless there is one that is still valid. */
export async function makeCertificate(
  { cert, key }: KeyPair,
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
