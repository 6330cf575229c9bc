/** Issues certificates for tests, including malformed ones that standard tools refuse to create. */

import {
  constants,
  createHash,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
  sign,
} from 'node:crypto';
import { partsOf, valueIn } from '../../../src/store/x509/der.ts';

interface Keys {
  readonly publicKey: KeyObject;
  readonly privateKey: KeyObject;
}

export function der(tag: number, ...parts: readonly (Buffer | string)[]): Buffer {
  const body = Buffer.concat(parts.map((part) => Buffer.from(part)));
  const { length } = body;
  const long = length < 256 ? [0x81, length] : [0x82, length >> 8, length % 256];
  return Buffer.concat([Buffer.of(tag, ...(length < 128 ? [length] : long)), body]);
}

export const sequence = (...parts: readonly Buffer[]): Buffer => der(0x30, ...parts);
export const oneByte = (number: number, tag = 0x02): Buffer => der(tag, Buffer.of(number));
const derTrue = oneByte(0xff, 0x01);

export function identifier(text: string): Buffer {
  const [first = 0n, second = 0n, ...rest] = text.split('.').map(BigInt);
  const bytesOf = (number: bigint, more: bigint): number[] => [
    ...(number < 128n ? [] : bytesOf(number / 128n, 128n)),
    Number((number % 128n) + more),
  ];
  return der(0x06, Buffer.from([40n * first + second, ...rest].flatMap((it) => bytesOf(it, 0n))));
}

/** @param tag the ASN.1 string type. Default: UTF-8 */
export const commonName = (text: string | Buffer, tag = 0x0c): Buffer =>
  der(0x31, sequence(identifier('2.5.4.3'), der(tag, text)));

export const host = (name: string): Buffer => der(0x82, name);
export const email = (address: string): Buffer => der(0x81, address);
export const uri = (text: string): Buffer => der(0x86, text);
export const address = (...bytes: readonly number[]): Buffer => der(0x87, Buffer.from(bytes));

export interface Extension {
  readonly id: string;
  readonly value: Buffer;
  readonly isCritical?: boolean;
}

export const critical = (extension: Extension): Extension => ({ ...extension, isCritical: true });

const usages = { sign: 0x80, encipher: 0x30, certificates: 0x04, lists: 0x02 };
const purposes = {
  server: '1.3.6.1.5.5.7.3.1',
  client: '1.3.6.1.5.5.7.3.2',
  any: '2.5.29.37.0',
  gated: '2.16.840.1.113730.4.1',
};

const bits = (byte: number): Buffer => der(0x03, Buffer.of(0, byte));

export const has = {
  ca: (pathLength?: number): Extension => ({
    id: '2.5.29.19',
    value: sequence(derTrue, ...(pathLength === undefined ? [] : [oneByte(pathLength)])),
  }),
  notCa: (): Extension => ({ id: '2.5.29.19', value: sequence() }),
  usage: (...names: readonly (keyof typeof usages)[]): Extension => ({
    id: '2.5.29.15',
    value: bits(names.reduce((all, name) => all | usages[name], 0)),
  }),
  purposes: (...names: readonly (keyof typeof purposes)[]): Extension => ({
    id: '2.5.29.37',
    value: sequence(...names.map((name) => identifier(purposes[name]))),
  }),
  /** The Netscape certificate type extension. Bit 0x80 allows clients, 0x40 servers, and 0x20 email. */
  nsCertType: (byte: number): Extension => ({ id: '2.16.840.1.113730.1.1', value: bits(byte) }),
  names: (...names: readonly Buffer[]): Extension => ({
    id: '2.5.29.17',
    value: sequence(...names),
  }),
  constraints: (permitted: readonly Buffer[], excluded: readonly Buffer[] = []): Extension => ({
    id: '2.5.29.30',
    value: sequence(
      ...[permitted, excluded].flatMap((names, at) =>
        names.length > 0 ? der(0xa0 + at, ...names.map((name) => sequence(name))) : [],
      ),
    ),
  }),
  keyId: (id: string): Extension => ({ id: '2.5.29.14', value: der(0x04, id) }),
  issuerKeyId: (id: string): Extension => ({ id: '2.5.29.35', value: sequence(der(0x80, id)) }),
  issuerSerial: (serial: number): Extension => ({
    id: '2.5.29.35',
    value: sequence(oneByte(serial, 0x82)),
  }),
  policies: (...ids: readonly string[]): Extension => ({
    id: '2.5.29.32',
    value: sequence(...ids.map((id) => sequence(identifier(id)))),
  }),
  mapping: (from: string, to: string): Extension => ({
    id: '2.5.29.33',
    value: sequence(sequence(identifier(from), identifier(to))),
  }),
  requireExplicitPolicy: (): Extension => ({ id: '2.5.29.36', value: sequence(oneByte(0, 0x80)) }),
  unknown: (id = '1.2.3.4'): Extension => ({ id, value: sequence() }),
};

export const curve = (namedCurve: string): Keys => generateKeyPairSync('ec', { namedCurve });

const rsaKeys = new Map<number, Keys>();

/** RSA keys are slow to generate, so one of each size is cached. */
export function rsa(modulusLength: number): Keys {
  const keys = rsaKeys.get(modulusLength) ?? generateKeyPairSync('rsa', { modulusLength });
  rsaKeys.set(modulusLength, keys);
  return keys;
}

type Hash = 'sha1' | 'sha224' | 'sha256' | 'sha512';

export interface CertificateSpec {
  /** The subject name. Default: a unique name. */
  readonly subject?: Buffer;
  /** The issuer name to write into the certificate. Default: the issuing CA's subject. */
  readonly issuerName?: Buffer;
  /** Default: a new P-256 key pair. */
  readonly keys?: Keys;
  readonly version?: number;
  readonly serial?: Buffer;
  /** The validity period, in days from now. */
  readonly days?: readonly [number, number];
  /** The time zone of the notBefore and notAfter dates. Default: Z. */
  readonly zone?: string;
  readonly hash?: Hash;
  /** Signs with RSA-PSS and SHA-256. */
  readonly saltBytes?: number;
  /** The certificate's extensions. If several have the same OID, only the last is used. */
  readonly extensions?: readonly Extension[];
  /** Changes the bytes before they are signed. */
  readonly edit?: (signed: Buffer) => Buffer;
}

export interface IssuedCertificate {
  readonly subject: Buffer;
  readonly keys: Keys;
  readonly serial: Buffer;
  /** The certificate as PEM. */
  readonly cert: string;
  readonly key: string;
}

function algorithmOf(key: KeyObject, { hash = 'sha256', saltBytes }: CertificateSpec): Buffer {
  if (saltBytes !== undefined) {
    const sha256 = sequence(identifier('2.16.840.1.101.3.4.2.1'));
    const mask = sequence(identifier('1.2.840.113549.1.1.8'), sha256);
    const parameters = [sha256, mask, oneByte(saltBytes)].map((it, at) => der(0xa0 + at, it));
    return sequence(identifier('1.2.840.113549.1.1.10'), sequence(...parameters));
  }
  const rsaSuffix = { sha1: 5, sha224: 14, sha256: 11, sha512: 13 }[hash];
  const ecdsaSuffix = { sha1: '1', sha224: '3.1', sha256: '3.2', sha512: '3.4' }[hash];
  const type = key.asymmetricKeyType;
  if (type === 'rsa') return sequence(identifier(`1.2.840.113549.1.1.${rsaSuffix}`), der(0x05));
  if (type === 'ec') return sequence(identifier(`1.2.840.10045.4.${ecdsaSuffix}`));
  // The other algorithms have one identifier for keys and signatures.
  const [algorithm] = partsOf(
    valueIn(createPublicKey(key).export({ type: 'spki', format: 'der' })),
  );
  return Buffer.from(algorithm?.whole ?? []);
}

function time(days: number, zone = 'Z'): Buffer {
  const text = new Date(Date.now() + days * 86_400_000).toISOString();
  return der(0x18, text.replace(/\.\d+|[-:TZ]/g, ''), zone);
}

function signed(contents: Buffer, key: KeyObject, spec: CertificateSpec): Buffer {
  const { hash = 'sha256', saltBytes: saltLength } = spec;
  const pss = saltLength !== undefined && { padding: constants.RSA_PKCS1_PSS_PADDING, saltLength };
  const isPure = /^(ed|ml-dsa)/.test(key.asymmetricKeyType ?? '');
  const signature = sign(isPure ? null : hash, contents, { key, ...pss });
  return sequence(contents, algorithmOf(key, spec), der(0x03, Buffer.of(0), signature));
}

let count = 0;

/** @param issuer null for a self-signed certificate */
export function issue(
  issuer: IssuedCertificate | null,
  spec: CertificateSpec = {},
): IssuedCertificate {
  const name = `number ${++count}`;
  const {
    subject = sequence(commonName(name)),
    keys = curve('P-256'),
    serial = der(0x02, Buffer.of(1), createHash('sha1').update(name).digest().subarray(0, 8)),
    version = 3,
    days = [-1, 400],
    edit = (contents) => contents,
  } = spec;
  const { privateKey } = issuer?.keys ?? keys;
  const extensions = [...new Map(spec.extensions?.map((it) => [it.id, it])).values()].map((it) =>
    sequence(identifier(it.id), ...(it.isCritical ? [derTrue] : []), der(0x04, it.value)),
  );
  const contents = sequence(
    ...(version > 1 ? [der(0xa0, oneByte(version - 1))] : []),
    serial,
    algorithmOf(privateKey, spec),
    spec.issuerName ?? issuer?.subject ?? subject,
    sequence(...days.map((day) => time(day, spec.zone))),
    subject,
    keys.publicKey.export({ type: 'spki', format: 'der' }),
    ...(version === 3 && extensions.length > 0 ? [der(0xa3, sequence(...extensions))] : []),
  );
  const base64 = signed(edit(contents), privateKey, spec).toString('base64');
  const lines = base64.match(/.{1,64}/g)?.join('\n');
  const cert = `-----BEGIN CERTIFICATE-----\n${lines}\n-----END CERTIFICATE-----\n`;
  const key = String(keys.privateKey.export({ type: 'pkcs8', format: 'pem' }));
  return { subject, keys, serial, cert, key };
}

export const issueCa = (
  issuer: IssuedCertificate | null,
  spec: CertificateSpec = {},
): IssuedCertificate =>
  issue(issuer, { ...spec, extensions: [has.ca(), ...(spec.extensions ?? [])] });

/** Issues a leaf certificate for 127.0.0.1. */
export const leaf = (
  issuer: IssuedCertificate | null,
  spec: CertificateSpec = {},
): IssuedCertificate =>
  issue(issuer, {
    ...spec,
    extensions: [has.names(address(127, 0, 0, 1)), ...(spec.extensions ?? [])],
  });

/** A revocation list, as DER. It expires after `days`, if they are given. */
export function revoke(
  issuer: IssuedCertificate,
  revoked: readonly IssuedCertificate[],
  days?: number,
): Buffer {
  const { privateKey } = issuer.keys;
  const entries = sequence(...revoked.map(({ serial }) => sequence(serial, time(-1))));
  const head = [oneByte(1), algorithmOf(privateKey, {}), issuer.subject, time(-1)];
  if (days !== undefined) head.push(time(days));
  return signed(sequence(...head, entries), privateKey, {});
}

export const pemOf = (all: readonly IssuedCertificate[]): string =>
  all.map(({ cert }) => cert).join('');
