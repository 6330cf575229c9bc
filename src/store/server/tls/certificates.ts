/** The certificates of a member, from files that may be replaced while it runs. */

import { constants, createPrivateKey, X509Certificate } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { createSecureContext, DEFAULT_CIPHERS, type SecureVersion } from 'node:tls';
import { messageOf } from '../../../common/message-of.ts';
import { timeOfDayMs } from '../../../common/time-of-day.ts';
import { createDirectory } from '../../../storage/node-disk.ts';
import type { Verifier } from '../../../transport/index.ts';
import {
  type Certificate,
  type Chain,
  certificatesIn,
  readPem,
  titleOf,
} from '../../x509/index.ts';
import { type Rules, verifierOf } from './checks.ts';
import { RevocationList } from './revocations.ts';
import { selfSigned } from './self-signed.ts';
import { orNone, readSystemAuthorities } from './system-authorities.ts';

/** A certificate and its key: their files, or their contents. */
export interface KeyPair {
  readonly cert: string;
  readonly key: string;
}

interface Identity extends KeyPair {
  /** All that the file has. */
  readonly chain: Chain;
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
export interface Certificates extends Partial<Identity>, Protocol {
  readonly asCaller?: Identity & { readonly ca: string[] };
  /** OpenSSL names them to callers, and completes a certificate's chain with them. Its verdict does not count. */
  readonly ca: string[];
  readonly requestCert: boolean;
  /** Members cannot check certificates that they have made themselves. */
  readonly rejectUnauthorized: boolean;
  readonly verifier: Verifier;
  readonly authorities: readonly Certificate[];
  readonly revocations?: RevocationList;
  readonly secureOptions: number;
}

/** @throws Error naming the file that cannot be used */
export function readCertificates(files: CertificateFiles): Certificates {
  const { pair, callerPair, isDemanded, ca, crl, own } = files;
  const authorities = ca !== null ? read(ca, chainIn) : files.trustsSystem ? ofSystem() : [];
  const revocations = crl === null ? null : new RevocationList(crl);
  const ciphers = withLevel(files.protocol.ciphers ?? DEFAULT_CIPHERS);
  const asCalled = pair && readPair(pair, ciphers);
  const asCaller = callerPair ? readPair(callerPair, ciphers) : asCalled;
  return {
    ...files.protocol,
    ciphers,
    ...asCalled,
    // Without authorities, OpenSSL shows only what the file has, as etcd does.
    ...(asCaller && { asCaller: { ...asCaller, ca: [] } }),
    ca: withoutCircles(authorities.filter(canBeShown)).map(({ x509 }) => String(x509)),
    requestCert: isDemanded,
    rejectUnauthorized: own === null,
    verifier: verifierOf(authorities, revocations, files.rules),
    authorities,
    ...(revocations && { revocations }),
    // A caller is verified once. It could renegotiate with another certificate, and a resumed session has no chain.
    secureOptions:
      constants.SSL_OP_NO_RENEGOTIATION | (isDemanded ? constants.SSL_OP_NO_TICKET : 0),
  };
}

/**
 * As in Go, RSA may have 1024 bits. Whether OpenSSL allows that by default depends on the version of Node.js. The
 * level can only stand among suites of TLS 1.2, whose names do not begin with TLS.
 */
const withLevel = (ciphers: string): string =>
  ciphers.split(':').every((name) => name.startsWith('TLS_')) ? ciphers : `${ciphers}:@SECLEVEL=1`;

function read<Result>(file: string, take: (contents: string) => Result): Result {
  try {
    // Editors begin a file with a byte order mark, and such files are joined.
    return take(readFileSync(file, 'utf8').replaceAll('\ufeff', ''));
  } catch (error) {
    throw new Error(`cannot use ${file}: ${messageOf(error)}`);
  }
}

function readPair(files: KeyPair, ciphers: string): Identity {
  const chain = read(files.cert, chainIn);
  const [own, ...rest] = chain;
  const shown = [own, ...rest.filter(canBeShown)].map(({ x509 }) => x509);
  const pair = { cert: shown.join(''), key: read(files.key, checkedKey) };
  // Node.js notices this only if both are of the same type.
  if (!own.x509.checkPrivateKey(createPrivateKey(pair.key))) {
    throw new Error(`the key in ${files.key} is not that of the certificate in ${files.cert}`);
  }
  const unusable = (fault: string): Error =>
    new Error(`cannot use ${files.cert}: the certificate ${titleOf(own.x509)} ${fault}`);
  const fault =
    own.key.kind === 'P-224' ? 'has a key of P-224, which Node.js does not use' : own.key.fault;
  if (fault !== null) throw unusable(fault);
  try {
    createSecureContext({ ...pair, ciphers });
  } catch (error) {
    throw unusable(own.signatureFault ?? `is refused by OpenSSL (${messageOf(error)})`);
  }
  return { ...pair, chain };
}

/**
 * OpenSSL fails instead of showing an authority with a weak key or signature. Nobody needs it: it only counts for
 * those who trust it, and they have it.
 */
const canBeShown = ({ key, signatureFault, isSelfIssued }: Certificate): boolean =>
  (key.kind !== 'RSA' || key.fault === null) &&
  (isSelfIssued || !/SHA-1|MD5/.test(signatureFault ?? ''));

/** Node.js follows authorities that sign each other until its memory is full. */
function withoutCircles(authorities: readonly Certificate[]): Certificate[] {
  const issuersOf = ({ x509 }: Certificate): Certificate[] =>
    x509.checkIssued(x509) ? [] : authorities.filter((it) => x509.checkIssued(it.x509));
  return authorities.filter((authority) => {
    const above = new Set(issuersOf(authority));
    for (const issuer of above) for (const next of issuersOf(issuer)) above.add(next);
    return !above.has(authority);
  });
}

/**
 * Files may be read while they are written.
 *
 * @throws Error when there is no certificate, or one cannot be read
 */
function chainIn(contents: string): Chain {
  const [first, ...rest] = certificatesIn(contents).map(readPem);
  if (first === undefined) throw new Error('it has no certificate');
  return [first, ...rest];
}

let systemAuthorities: Certificate[] | undefined;

/** As in Go, they are read once. Most are in several files. */
function ofSystem(): Certificate[] {
  systemAuthorities ??= [...new Set(readSystemAuthorities().flatMap(certificatesIn))].flatMap(
    (text) => orNone(() => [readPem(text)]),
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
