/**
 * Parses a certificate (RFC 5280, section 4.1) as strictly as Go's crypto/x509. A custom parser is needed because
 * Node.js exposes too few certificate fields.
 */

import { X509Certificate } from 'node:crypto';
import { messageOf } from '../../common/message-of.ts';
import { isMlDsa, type Key, keyOf, signatureProblemOf } from './algorithms.ts';
import {
  bitsOf,
  ensureWellFormed,
  hexOf,
  integerOf,
  optional,
  partsOf,
  timeOf,
  valueIn,
} from './der.ts';
import { type Extensions, extensionsOf } from './extensions.ts';
import { pemOf } from './pem.ts';
import { commonNamesOf } from './subjects.ts';

export interface Certificate extends Extensions {
  readonly x509: X509Certificate;
  /** The X.509 version. Only version 3 certificates have extensions. */
  readonly version: number;
  /** The serial number in hexadecimal, without leading zeros. */
  readonly serial: string;
  /** The raw bytes of the subject, the issuer and the key, for comparisons. */
  readonly subject: string;
  readonly issuer: string;
  readonly keyInfo: string;
  readonly isSelfIssued: boolean;
  readonly commonNames: readonly string[];
  /** The subject's common name, or empty if it has none. If there are several, the last one is used, as in Go. */
  readonly commonName: string;
  /** The validity period, in milliseconds since 1970. */
  readonly fromMs: number;
  readonly toMs: number;
  readonly key: Key;
  readonly isSignedWithMlDsa: boolean;
  /** Why the issuer's signature is refused, or null. */
  readonly signatureFault: string | null;
}

export const isSame = (one: Certificate, other: Certificate): boolean =>
  one.subject === other.subject && one.x509.raw.equals(other.x509.raw);

/** Whether two certificates belong to the same CA. A renewed or cross-signed certificate keeps its subject and key. */
export const isSameCa = (one: Certificate, other: Certificate): boolean =>
  one.subject === other.subject && one.keyInfo === other.keyInfo;

/** The length to which names are truncated in error messages. */
const maxShownLength = 200;

export const quoted = (name: string): string => JSON.stringify(name.slice(0, maxShownLength));

/** The subject of a certificate, for messages. */
export const quotedSubjectOf = ({ subject = '' }: X509Certificate): string =>
  quoted(subject.replaceAll('\n', ', '));

/**
 * Parses a DER certificate by converting it to PEM first. Given raw bytes, Node.js would search them for a PEM block,
 * and could pick up a different certificate that is embedded in an extension.
 *
 * @throws Error when the bytes are not a certificate
 */
export const x509Of = (der: Buffer): X509Certificate =>
  new X509Certificate(pemOf('CERTIFICATE', der));

/** Parses a certificate's fields. @throws Error if Go's crypto/x509 would fail to parse the certificate */
export function readCertificate(x509: X509Certificate): Certificate {
  try {
    return parse(x509);
  } catch (error) {
    throw new Error(`the certificate ${quotedSubjectOf(x509)} ${messageOf(error)}`);
  }
}

function parse(x509: X509Certificate): Certificate {
  const [signed, outerAlgorithm, signature] = partsOf(valueIn(x509.raw));
  const parts = partsOf(signed);
  const versionField = optional(parts, 0xa0);
  const version = versionField ? Number(integerOf(valueIn(versionField.body))) + 1 : 1;
  const [number, algorithm, issuer, validity, subject, keyInfo, ...rest] = parts;
  ensureWellFormed(version >= 1 && version <= 3 && hexOf(algorithm) === hexOf(outerAlgorithm));
  const serial = integerOf(number);
  if (serial < 0n) throw new Error('has a negative serial number');
  const [from, to] = partsOf(validity);
  const extensions = version === 3 ? rest.find(({ tag }) => tag === 0xa3) : undefined;
  const key = keyOf(keyInfo);
  // The next three lines only validate the public key, the issuer and the signature, and throw if one is malformed.
  if (key.kind.startsWith('P-')) void x509.publicKey;
  commonNamesOf(issuer);
  bitsOf(signature);
  const commonNames = commonNamesOf(subject);
  return {
    ...extensionsOf(extensions ? partsOf(valueIn(extensions.body)) : []),
    x509,
    version,
    serial: serial.toString(16),
    subject: hexOf(subject),
    issuer: hexOf(issuer),
    keyInfo: hexOf(keyInfo),
    isSelfIssued: hexOf(subject) === hexOf(issuer),
    commonNames,
    commonName: commonNames.at(-1) ?? '',
    fromMs: timeOf(from),
    toMs: timeOf(to),
    key,
    isSignedWithMlDsa: isMlDsa(algorithm),
    signatureFault: signatureProblemOf(algorithm),
  };
}
