/** Reads a certificate (RFC 5280, section 4.1) as strictly as Go does. Node.js shows too little of it. */

import { X509Certificate } from 'node:crypto';
import { messageOf } from '../../common/message-of.ts';
import { type Key, keyOf, signatureFaultOf } from './algorithms.ts';
import { bitsOf, demand, hexOf, integerOf, optional, partsOf, timeOf, valueIn } from './der.ts';
import { type Extensions, extensionsOf } from './extensions.ts';
import { pemOf } from './pem.ts';
import { commonNamesOf } from './subjects.ts';

export interface Certificate extends Extensions {
  readonly x509: X509Certificate;
  /** Only version 3 has extensions. */
  readonly version: number;
  /** In hexadecimal digits, without leading zeros. */
  readonly serial: string;
  /** The bytes of its subject, of its issuer and of its key, for comparisons. */
  readonly subject: string;
  readonly issuer: string;
  readonly keyInfo: string;
  readonly isSelfIssued: boolean;
  readonly commonNames: readonly string[];
  /** Of several, Go takes the last. Empty if there is none. */
  readonly commonName: string;
  /** When it becomes valid and when it expires, in milliseconds since 1970. */
  readonly fromMs: number;
  readonly toMs: number;
  readonly key: Key;
  /** Why the signature of its issuer does not count. */
  readonly signatureFault: string | null;
}

export const isSame = (one: Certificate, other: Certificate): boolean =>
  one.subject === other.subject && one.x509.raw.equals(other.x509.raw);

/** The most characters of a name in a message. */
const maxShown = 200;

export const quoted = (name: string): string => JSON.stringify(name.slice(0, maxShown));

/** The subject of a certificate, for messages. */
export const titleOf = ({ subject = '' }: X509Certificate): string =>
  quoted(subject.replaceAll('\n', ', '));

/**
 * Node.js must not get the bytes themselves. It would look for PEM in them first, and so read another certificate that
 * this one has in an extension.
 *
 * @throws Error when this is no certificate
 */
export const x509Of = (der: Buffer): X509Certificate =>
  new X509Certificate(pemOf('CERTIFICATE', der));

/** @throws Error naming the certificate, and why Go cannot read it */
export function readCertificate(x509: X509Certificate): Certificate {
  try {
    return parse(x509);
  } catch (error) {
    throw new Error(`the certificate ${titleOf(x509)} ${messageOf(error)}`);
  }
}

function parse(x509: X509Certificate): Certificate {
  const [signed, outerAlgorithm, signature] = partsOf(valueIn(x509.raw));
  const parts = partsOf(signed);
  const stated = optional(parts, 0xa0);
  const version = stated ? Number(integerOf(valueIn(stated.body))) + 1 : 1;
  const [number, algorithm, issuer, validity, subject, keyInfo, ...rest] = parts;
  demand(version >= 1 && version <= 3 && hexOf(algorithm) === hexOf(outerAlgorithm));
  const serial = integerOf(number);
  if (serial < 0n) throw new Error('has a negative serial number');
  const [from, to] = partsOf(validity);
  const extensions = version === 3 ? rest.find(({ tag }) => tag === 0xa3) : undefined;
  const key = keyOf(keyInfo);
  // These throw if the part is malformed.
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
    signatureFault: signatureFaultOf(algorithm),
  };
}
