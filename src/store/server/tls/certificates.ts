/** The certificates of a member, from files that may be replaced while it runs. */

import { constants, createPrivateKey, X509Certificate } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { createSecureContext, DEFAULT_CIPHERS, type SecureVersion } from 'node:tls';
import type { Verifier } from '../../../cluster/transport/index.ts';
import { messageOf } from '../../../common/message-of.ts';
import { timeOfDayMs } from '../../../common/time-of-day.ts';
import { createDirectory } from '../../../persistence/disk/node-disk.ts';
import {
  type Certificate,
  type Chain,
  caOption,
  certificatesIn,
  certOption,
  exactCertOption,
  isTruncatedPem,
  keyIn,
  quotedSubjectOf,
  withSecurityLevel,
} from '../../x509/index.ts';
import { type VerifyRules, verifierOf } from './checks.ts';
import { RevocationList } from './revocations.ts';
import { generateSelfSigned } from './self-signed.ts';
import { systemCas } from './system-cas.ts';

/** A certificate and its key: their files, or their contents. */
export interface KeyPair {
  readonly cert: string;
  readonly key: string;
}

interface Identity extends KeyPair {
  /** All certificates in the file. */
  readonly chain: Chain;
}

/** TLS versions and cipher suites, as options of node:tls. */
export interface Protocol {
  readonly minVersion: SecureVersion;
  readonly maxVersion?: SecureVersion;
  readonly ciphers?: string;
}

/** The TLS settings of either the client port or the peer port. */
export interface CertificateFiles {
  /** The certificate and key files. Null for a member that dials https addresses, but listens on none. */
  readonly pair: KeyPair | null;
  /** Presented instead of `pair` when this member dials a peer. */
  readonly clientPair: KeyPair | null;
  /** Whether inbound connections must present a certificate. */
  readonly requiresClientCert: boolean;
  /** The file of the trusted CAs. */
  readonly ca: string | null;
  /** Whether the system CAs are trusted instead of the `ca` file. */
  readonly trustsSystem: boolean;
  /** The file of the revoked certificates. */
  readonly crl: string | null;
  readonly rules: VerifyRules;
  readonly protocol: Protocol;
  /** Set if the member creates the certificate itself; null if the operator provides it. */
  readonly own: SelfSignedSettings | null;
}

export interface SelfSignedSettings {
  readonly hosts: readonly string[];
  readonly validityMs: number;
}

/** The options for node:tls, and for the `tls` of a `TcpNetwork`. */
export interface Certificates extends Partial<Identity>, Protocol {
  readonly asCaller?: Identity;
  readonly ca: string[];
  readonly requestCert: boolean;
  /** False for self-signed certificates, which peers cannot verify. */
  readonly rejectUnauthorized: boolean;
  readonly verifier: Verifier;
  /** Also compares a client's certificate with its address, as etcd does at its metrics addresses. */
  readonly metricsVerifier: Verifier;
  readonly caCertificates: readonly Certificate[];
  readonly revocations?: RevocationList;
  readonly secureOptions: number;
}

/** File contents that were read in advance, because a running member must not block on a file. */
export interface PreloadedFiles {
  /** The contents of each file, by path. Truncated PEM is rejected, because the file may still be being written. */
  readonly texts: ReadonlyMap<string, string>;
  readonly revocations: RevocationList | undefined;
}

/** When the certificate that was last read from a file expires, in seconds since 1970. */
const expiries = new Map<string, number>();

/** When the first of these certificates expires, in seconds since 1970; 0 if none was read. */
export function earliestExpiry(files: readonly string[]): number {
  const known = files.flatMap((file) => expiries.get(file) ?? []);
  return known.length === 0 ? 0 : Math.min(...known);
}

/** @throws Error naming the file that cannot be used */
export function readCertificates(
  files: CertificateFiles,
  preloaded?: PreloadedFiles,
): Certificates {
  const { pair, clientPair, requiresClientCert, ca, crl, own } = files;
  const read = readerOf(preloaded);
  const caCertificates =
    ca !== null ? read(ca, certificatesIn) : files.trustsSystem ? systemCas() : [];
  const revocations = crl === null ? null : (preloaded?.revocations ?? new RevocationList(crl));
  const ciphers = withSecurityLevel(files.protocol.ciphers ?? DEFAULT_CIPHERS);
  const asServer = pair && readPair(pair, ciphers, read);
  const asCaller = clientPair ? readPair(clientPair, ciphers, read) : asServer;
  return {
    ...files.protocol,
    ciphers,
    ...asServer,
    ...(asCaller && {
      asCaller: { ...asCaller, cert: exactCertOption(asCaller.chain, caCertificates) },
    }),
    ca: caOption(caCertificates),
    requestCert: requiresClientCert,
    rejectUnauthorized: own === null,
    verifier: verifierOf(caCertificates, revocations, files.rules),
    metricsVerifier: verifierOf(caCertificates, revocations, {
      ...files.rules,
      checksClientAddress: true,
    }),
    caCertificates,
    ...(revocations && { revocations }),
    // A client is verified only once, so disable renegotiation, which could change its certificate, and session
    // resumption, which provides no chain.
    secureOptions:
      constants.SSL_OP_NO_RENEGOTIATION | (requiresClientCert ? constants.SSL_OP_NO_TICKET : 0),
  };
}

/** Reads a file, and passes its text to `take`. */
type Read = <Result>(file: string, take: (contents: string) => Result) => Result;

const readerOf =
  (preloaded?: PreloadedFiles): Read =>
  (file, take) => {
    try {
      const contents = preloaded?.texts.get(file) ?? readFileSync(file, 'utf8');
      if (preloaded && isTruncatedPem(contents)) throw new Error('truncated PEM block');
      return take(contents);
    } catch (error) {
      throw new Error(`cannot use ${file}: ${messageOf(error)}`, { cause: error });
    }
  };

function readPair(files: KeyPair, ciphers: string, read: Read): Identity {
  const chain = read(files.cert, certificatesIn);
  const [leaf] = chain;
  const pair = { cert: certOption(chain), key: read(files.key, checkedKey) };
  // Check explicitly that key and certificate match. Node.js detects a mismatch only if both use the same algorithm.
  if (!leaf.x509.checkPrivateKey(createPrivateKey(pair.key))) {
    throw new Error(`the key in ${files.key} does not match the certificate in ${files.cert}`);
  }
  const unusable = (fault: string): Error =>
    new Error(`cannot use ${files.cert}: the certificate ${quotedSubjectOf(leaf.x509)} ${fault}`);
  const fault =
    leaf.key.kind === 'P-224' ? 'has a P-224 key, which Node.js does not support' : leaf.key.fault;
  if (fault !== null) throw unusable(fault);
  try {
    createSecureContext({ ...pair, ciphers });
  } catch (error) {
    throw unusable(leaf.signatureFault ?? `is refused by OpenSSL (${messageOf(error)})`);
  }
  expiries.set(files.cert, leaf.toMs / 1000);
  return { ...pair, chain };
}

/** @throws Error when the key cannot be used */
function checkedKey(contents: string): string {
  const key = keyIn(contents);
  if (/[ ,]ENCRYPTED\b/.test(key)) throw new Error('password-protected keys are not supported');
  createPrivateKey(key);
  return key;
}

/** Generates a self-signed certificate, unless a valid one exists. */
export async function ensureSelfSigned(
  { cert, key }: KeyPair,
  { hosts, validityMs }: SelfSignedSettings,
): Promise<void> {
  const fromMs = timeOfDayMs();
  try {
    const existing = new X509Certificate(readFileSync(cert));
    const isPair = existing.checkPrivateKey(createPrivateKey(readFileSync(key)));
    if (isPair && Date.parse(existing.validTo) > fromMs) return;
  } catch {
    // The certificate is missing, or was only partly written.
  }
  await createDirectory(dirname(cert));
  const made = generateSelfSigned({ hosts, fromMs, toMs: fromMs + validityMs });
  writeFileSync(key, made.key, { mode: 0o600 });
  writeFileSync(cert, made.cert);
}
