/**
 * Generates self-signed certificates (RFC 5280), which Node.js can parse but not create. They are encoded as DER:
 * nested values that each have a tag, a length and contents.
 */

import { generateKeyPairSync, randomBytes, sign } from 'node:crypto';
import { isIPv4, isIPv6 } from 'node:net';
import { pemOf } from '../../x509/index.ts';

function der(tag: number, ...contents: readonly Uint8Array[]): Buffer {
  const body = Buffer.concat(contents);
  const hex = body.length.toString(16);
  const length = Buffer.from(hex.length % 2 === 0 ? hex : `0${hex}`, 'hex');
  // A length of 128 or more follows a byte that says how many bytes the length has.
  const long = body.length < 128 ? [] : [0x80 | length.length];
  return Buffer.concat([Buffer.of(tag, ...long), length, body]);
}

const sequence = (...parts: readonly Uint8Array[]): Buffer => der(0x30, ...parts);
const set = (...parts: readonly Uint8Array[]): Buffer => der(0x31, ...parts);
const integer = (bytes: Uint8Array): Buffer => der(0x02, bytes);
const octets = (bytes: Uint8Array): Buffer => der(0x04, bytes);
const text = (value: string): Buffer => der(0x0c, Buffer.from(value));
const identifier = (hex: string): Buffer => der(0x06, Buffer.from(hex, 'hex'));

/** 1.2.840.10045.4.3.2 */
const ecdsaWithSha256 = sequence(identifier('2a8648ce3d040302'));
/** 2.5.4.10 */
const organization = identifier('55040a');
/** 2.5.29.17 */
const subjectAltName = identifier('551d11');

function time(ms: number): Buffer {
  const digits = new Date(ms).toISOString().replace(/\.\d+|[-:T]/g, '');
  // Until 2049, the year has only two digits.
  return digits < '2050' ? der(0x17, Buffer.from(digits.slice(2))) : der(0x18, Buffer.from(digits));
}

/** Converts an IPv6 address such as ::1 to its 16 bytes. */
function ipv6Bytes(address: string): Buffer {
  const [before = [], after = []] = address
    .split('::')
    .map((side) => side.split(':').filter((group) => group !== ''));
  const zeros = Array<string>(8 - before.length - after.length).fill('0');
  const groups = [...before, ...zeros, ...after].map((group) => group.padStart(4, '0'));
  return Buffer.from(groups.join(''), 'hex');
}

/** Encodes a host name or IP address as a subject alternative name. */
function alternativeName(host: string): Buffer {
  if (isIPv6(host)) return der(0x87, ipv6Bytes(host));
  if (isIPv4(host)) return der(0x87, Buffer.from(host.split('.').map(Number)));
  return der(0x82, Buffer.from(host));
}

export interface SelfSignedOptions {
  /** All names and addresses of the server, without brackets and zones. */
  readonly hosts: readonly string[];
  /** When the certificate becomes valid and when it expires, in milliseconds since 1970. */
  readonly fromMs: number;
  readonly toMs: number;
}

/** Returns a new key and its certificate, as PEM. */
export function generateSelfSigned({ hosts, fromMs, toMs }: SelfSignedOptions): {
  readonly cert: string;
  readonly key: string;
} {
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const name = sequence(set(sequence(organization, text('raftwright'))));
  const names = sequence(...hosts.map(alternativeName));
  const contents = sequence(
    der(0xa0, integer(Buffer.of(2))), // version 3
    integer(Buffer.concat([Buffer.of(1), randomBytes(15)])), // the serial number, which is positive
    ecdsaWithSha256,
    name, // issuer
    sequence(time(fromMs), time(toMs)),
    name, // subject
    publicKey.export({ type: 'spki', format: 'der' }),
    der(0xa3, sequence(sequence(subjectAltName, octets(names)))), // extensions
  );
  const signature = sign('sha256', contents, privateKey);
  // A bit string begins with the number of unused bits at its end.
  const bits = der(0x03, Buffer.of(0), signature);
  return {
    cert: pemOf('CERTIFICATE', sequence(contents, ecdsaWithSha256, bits)),
    key: String(privateKey.export({ type: 'pkcs8', format: 'pem' })),
  };
}
