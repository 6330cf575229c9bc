/**
 * Test certificate chains, and whether etcd accepts each. chains.integration.test.ts confirms that with a real etcd.
 */

import { generateKeyPairSync } from 'node:crypto';
import type { Purpose } from '../../../src/store/x509/index.ts';
import {
  address,
  type CertificateSpec,
  commonName,
  critical,
  curve,
  der,
  type Extension,
  email,
  has,
  host,
  type Issued,
  identifier,
  issue,
  issueCa,
  leaf,
  rsa,
  sequence,
  small,
  uri,
} from './issuing.ts';

export interface Certificates {
  readonly shown: readonly [Issued, ...Issued[]];
  /** The trusted CAs. Their names are unique to this case, so one file can hold those of all cases. */
  readonly trusted: readonly Issued[];
  readonly revoked?: readonly Issued[];
}

export interface Case extends Certificates {
  readonly name: string;
  /** Matches the store's reason for rejecting the chain. Null if the chain is accepted. */
  readonly faultOf: (purpose: Purpose) => RegExp | null;
}

/** A root, intermediate CAs, and a leaf, each issued from one `CertificateSpec`. All but the root are sent. */
function line(first: CertificateSpec, ...rest: readonly CertificateSpec[]): Certificates {
  const root = issueCa(null, first);
  const between: Issued[] = [];
  for (const order of rest.slice(0, -1)) between.unshift(issueCa(between[0] ?? root, order));
  return { shown: [leaf(between[0] ?? root, rest.at(-1)), ...between], trusted: [root] };
}

const of = (...extensions: readonly Extension[]): CertificateSpec => ({ extensions });
const ofLeaf = (...extensions: readonly Extension[]): Certificates => line({}, { extensions });
const under = (root: Issued): Certificates => ({ shown: [leaf(root)], trusted: [root] });
const alone = (own: Issued): Certificates => ({ shown: [own], trusted: [own] });
const again = ({ subject, keys }: Issued): CertificateSpec => ({ subject, keys });
const expired: CertificateSpec = { days: [-9, -1] };

function through(make: (root: Issued) => Issued): Certificates {
  const root = issueCa(null);
  const between = make(root);
  return { shown: [leaf(between), between], trusted: [root] };
}

/** Issues a root, two chained intermediate CAs and a leaf, and lets the caller choose which to send and trust. */
function arranged(
  choose: (all: {
    root: Issued;
    upper: Issued;
    lower: Issued;
    own: Issued;
  }) => Partial<Certificates>,
): Certificates {
  const root = issueCa(null);
  const upper = issueCa(root);
  const lower = issueCa(upper);
  const own = leaf(lower);
  return { shown: [own, lower, upper], trusted: [root], ...choose({ root, upper, lower, own }) };
}

function twoRoots(
  first: CertificateSpec,
  second: (earlier: Issued) => CertificateSpec,
): Certificates {
  const earlier = issueCa(null, first);
  const later = issueCa(null, second(earlier));
  return { shown: [leaf(later)], trusted: [earlier, later] };
}

const loopback = address(127, 0, 0, 1);
const limited = (constraints: Extension, ...names: readonly Buffer[]): Certificates =>
  line(of(constraints), {}, of(has.names(loopback, ...names)));
const mapped = (...bytes: readonly number[]): number[] => [
  ...Array<number>(10).fill(0),
  255,
  255,
  ...bytes,
];
/** ::ffff:10.0.0.0/104 */
const mappedRange = address(...mapped(10, 0, 0, 0), ...Array<number>(13).fill(255), 0, 0, 0);
const onlyExample = has.constraints([host('example.org')]);
const onlySubject = has.constraints([der(0xa4, sequence(commonName('other')))]);

function respelt(subject: Buffer, issuerName: Buffer): Certificates {
  return line({ subject: sequence(subject) }, { issuerName: sequence(issuerName) });
}

const accepted: { readonly [name: string]: Certificates } = {
  plain: ofLeaf(),
  "Kubernetes' recipe": line(
    {},
    { keys: rsa(2048), ...of(has.usage('encipher'), has.purposes('server', 'client')) },
  ),
  'any purpose': ofLeaf(has.purposes('any')),
  'a CA with any purpose': line({}, of(has.purposes('any')), {}),
  'no purposes': ofLeaf(has.purposes()),
  'nsCertType of a server': ofLeaf(has.nsCertType(0x40)),
  'nsCertType of a client': ofLeaf(has.nsCertType(0x80)),
  'nsCertType of a CA': line({}, of(has.nsCertType(0x20)), {}),
  'a CA with an empty key usage': line(of(has.usage()), {}),
  'a leaf that is a CA': ofLeaf(has.authority(), has.usage('certificates', 'sign')),
  'a wrong key identifier': line(of(has.keyId('a')), of(has.issuerKeyId('b'))),
  'a wrong key identifier of an intermediate': line(
    {},
    of(has.keyId('a')),
    of(has.issuerKeyId('b')),
  ),
  'the serial number of an earlier CA': line({}, {}, of(has.issuerSerial(5))),
  'two roots with the same name': twoRoots({}, ({ subject }) => ({ subject })),
  'two RSA roots with the same name': twoRoots({ keys: rsa(1024) }, ({ subject }) => ({
    subject,
    keys: rsa(2048),
  })),
  'a renewed root': twoRoots(expired, again),
  'a leaf with the name of its root': arranged(({ root }) => ({
    shown: [leaf(root, { subject: root.subject })],
  })),
  'two intermediates with the same name': arranged(({ own, lower, upper }) => ({
    shown: [own, issueCa(upper, { subject: lower.subject }), lower, upper],
  })),
  'an expired intermediate beside its successor': arranged(({ own, lower, upper }) => ({
    shown: [own, issueCa(upper, { ...again(lower), ...expired }), lower, upper],
  })),
  'an intermediate that is cross-signed by an unknown CA': arranged(({ own, lower, upper }) => ({
    shown: [own, issueCa(issueCa(null), again(lower)), lower, upper],
  })),
  'an expired trusted copy of an intermediate': arranged(({ root, upper }) => ({
    trusted: [issueCa(root, { ...again(upper), ...expired }), root],
  })),
  'the wrong order': arranged(({ own, lower, upper, root }) => ({
    shown: [own, root, upper, lower],
  })),
  'extra and duplicate certificates': arranged(({ own, lower, upper }) => ({
    shown: [own, own, leaf(null, expired), lower, lower, upper],
  })),
  'a trusted intermediate': arranged(({ own, lower }) => ({ shown: [own], trusted: [lower] })),
  'a trusted intermediate with SHA-1': under(issueCa(issueCa(null), { hash: 'sha1' })),
  'a trusted leaf': alone(leaf(issueCa(null))),
  'a trusted self-signed leaf': alone(leaf(null, of(has.noAuthority(), has.usage('sign')))),
  'a root of version 1': under(issue(null, { version: 1 })),
  'a root with SHA-1': line({ hash: 'sha1' }, {}),
  'a sufficient path length constraint': line(of(has.authority(1)), of(has.authority(0)), {}),
  'twelve intermediates': line({}, ...Array<CertificateSpec>(13).fill({})),
  'an unknown extension': ofLeaf(has.unknown()),
  'known critical extensions': ofLeaf(
    ...[has.names(loopback), has.purposes('any'), has.policies('1.2.3')].map(critical),
  ),
  'a serial number of zero': line({}, { serial: small(0) }),
  'an expiry date in the distant future': line({}, { days: [-1, 2_000_000] }),
  'RSA of 1024 bits': line({ keys: rsa(1024) }, { keys: rsa(1024) }),
  'RSA-PSS': line({ keys: rsa(2048) }, { saltBytes: 32 }),
  'P-384 and P-521': line({ keys: curve('P-384') }, { keys: curve('P-521'), hash: 'sha512' }),
  'a CA with P-224': line({ keys: curve('P-224') }, {}),
  Ed25519: line({ keys: generateKeyPairSync('ed25519') }, { keys: generateKeyPairSync('ed25519') }),
  'permitted names': limited(
    onlyExample,
    host('A.example.org'),
    host('*.example.org'),
    email('a@b'),
  ),
  'a permitted range': limited(has.constraints([address(127, 0, 0, 0, 255, 0, 0, 0)])),
  'a permitted range of IPv4 that is written as IPv6': limited(
    has.constraints([address(127, 0, 0, 0, 255, 0, 0, 0), mappedRange]),
    address(...mapped(10, 0, 0, 1)),
  ),
  'a permitted domain of URIs': limited(has.constraints([uri('a.org')]), uri('spiffe://b.a.org/c')),
  'a common name outside the constraints': line(of(onlyExample), {
    subject: sequence(commonName('db.example.com')),
  }),
  'a common name with a NUL under constraints': line(of(onlyExample), {
    subject: sequence(commonName('a\0b')),
  }),
  'a constraint on subjects': limited(onlySubject),
  'a constraint with a maximum distance': limited(
    has.constraints([Buffer.concat([host('example.org'), small(3, 0x81)])]),
    host('a.example.org'),
  ),
  'an email address in the subject, as UTF-8': line(of(onlyExample), {
    subject: sequence(
      der(0x31, sequence(identifier('1.2.840.113549.1.9.1'), der(0x0c, 'a@b.org'))),
    ),
  }),
  'AS numbers that the CA lacks': ofLeaf({
    id: '1.3.6.1.5.5.7.1.8',
    value: sequence(der(0xa0, sequence(small(7)))),
  }),
  'dates with a time zone': line({ zone: '+0100' }, { zone: '+0100' }),
  'a malformed nsCertType of a CA': line({}, of(has.unknown('2.16.840.1.113730.1.1')), {}),
  'an intermediate with an empty key usage': line({}, of(has.usage()), {}),
  'a root of version 2': under(issue(null, { version: 2 })),
  'a trusted intermediate of version 1': under(issue(issueCa(null), { version: 1 })),
  'a trusted intermediate below an expired trusted root': arranged(({ root, upper }) => ({
    trusted: [issueCa(null, { ...again(root), ...expired }), upper],
  })),
  'trusted CAs that sign each other': arranged(({ own, lower, upper }) => ({
    shown: [own],
    trusted: [lower, issueCa(lower, again(upper))],
  })),
  'a required policy': line(
    {},
    of(has.policies('1.2.3'), has.mapping('1.2.3', '1.2.4'), critical(has.demandsPolicy())),
    of(has.policies('1.2.4')),
  ),
};

const notTrusted = /is signed by an authority that is not trusted/;

const refused: { readonly [name: string]: readonly [RegExp, Certificates] } = {
  'another root': [notTrusted, { ...ofLeaf(), trusted: [] }],
  'a forged root': [
    notTrusted,
    arranged(({ root }) => {
      const forged = issueCa(null, { subject: root.subject });
      return { shown: [leaf(forged), forged] };
    }),
  ],
  'a missing intermediate': [notTrusted, arranged(({ own, lower }) => ({ shown: [own, lower] }))],
  'the root above a trusted intermediate': [
    notTrusted,
    arranged(({ root, upper }) => ({ shown: [leaf(root), root], trusted: [upper] })),
  ],
  'a copy of a trusted leaf': [
    notTrusted,
    arranged(({ own }) => ({ shown: [leaf(null, { subject: own.subject })], trusted: [own] })),
  ],
  'CAs that sign each other': [
    notTrusted,
    arranged(({ own, lower, upper }) => ({ shown: [own, lower, issueCa(lower, again(upper))] })),
  ],
  'too many issuers with the same name': [
    /too many candidate issuers/,
    arranged(({ own, lower, upper, root }) => {
      const sameNameCas = Array.from({ length: 101 }, () =>
        issueCa(root, { subject: lower.subject }),
      );
      return { shown: [own, ...sameNameCas, lower, upper] };
    }),
  ],
  'an issuer name in a different case': [
    notTrusted,
    respelt(commonName('Case'), commonName('case')),
  ],
  'an issuer name in a different ASN.1 string type': [
    notTrusted,
    respelt(commonName('t'), commonName('t', 19)),
  ],
  expired: [/certificate.* has expired/, line({}, expired)],
  'not yet valid': [/is not valid yet/, line({}, { days: [1, 9] })],
  'an expired intermediate': [/its authority .* has expired/, line({}, expired, {})],
  'an expired root': [/its authority .* has expired/, line(expired, {})],
  'only the Server Gated Crypto purpose': [/does not allow/, ofLeaf(has.purposes('gated'))],
  'a root restricted to another purpose': [
    /its authority .* does not allow/,
    line(of(has.purposes('gated')), {}),
  ],
  'a leaf as an issuer': [/lacks CA:TRUE/, through((root) => leaf(root, of(has.noAuthority())))],
  'an issuer without basic constraints': [/lacks CA:TRUE/, through((root) => leaf(root))],
  'an intermediate of version 1': [/lacks CA:TRUE/, through((root) => issue(root, { version: 1 }))],
  'a root with only a key usage': [
    /lacks CA:TRUE/,
    under(issue(null, of(has.usage('certificates')))),
  ],
  'a root with only nsCertType': [/lacks CA:TRUE/, under(issue(null, of(has.nsCertType(0x04))))],
  'a root that does not sign certificates': [/lacks keyCertSign/, line(of(has.usage('lists')), {})],
  'an exceeded path length constraint': [/only 0 CAs/, line(of(has.authority(0)), {}, {})],
  'a path length constraint exceeded by a rekeyed CA': [
    /only 0 CAs/,
    line(
      { subject: sequence(commonName('rekeyed')), ...of(has.authority(0)) },
      { subject: sequence(commonName('rekeyed')) },
      {},
    ),
  ],
  'an unknown critical extension': [/critical extension 1.2.3.4/, ofLeaf(critical(has.unknown()))],
  'a critical nsCertType': [/critical extension 2.16/, ofLeaf(critical(has.nsCertType(0xc0)))],
  'a critical constraint on subjects': [/critical extension nameC/, limited(critical(onlySubject))],
  'a critical key identifier': [/marks .* as critical/, ofLeaf(critical(has.keyId('a')))],
  'a negative serial number': [/negative serial/, line({}, { serial: small(0x80) })],
  'an extra certificate with a negative serial number': [
    /negative serial/,
    arranged(({ own, lower, upper }) => ({
      shown: [own, lower, upper, leaf(null, { serial: small(0x80) })],
    })),
  ],
  'an underscore in a PrintableString': [
    /characters are not valid for/,
    line({}, { subject: sequence(commonName('a_b', 19)) }),
  ],
  'a malformed URI': [/malformed URI/, ofLeaf(has.names(loopback, uri('https://a b/')))],
  'SHA-1': [/is signed with SHA-1/, line({}, { hash: 'sha1' })],
  'an intermediate with SHA-1': [/authority .* signed with SHA-1/, line({}, { hash: 'sha1' }, {})],
  'SHA-224': [/signed with SHA-224/, line({}, { hash: 'sha224' })],
  'RSA-PSS with a non-standard salt length': [
    /RSA-PSS/,
    line({ keys: rsa(2048) }, { saltBytes: 20 }),
  ],
  'a root with RSA of 768 bits': [/only 768 bits/, line({ keys: rsa(768) }, {})],
  'an intermediate with secp256k1': [/curve/, line({}, { keys: curve('secp256k1') }, {})],
  'a root with Ed448': [/Ed448/, line({ keys: generateKeyPairSync('ed448') }, {})],
  'a name that is not permitted': [
    /forbid "badexample.org"/,
    limited(onlyExample, host('badexample.org')),
  ],
  'a range that is not permitted': [
    /forbid "127.0.0.1"/,
    limited(has.constraints([address(10, 0, 0, 0, 255, 0, 0, 0)])),
  ],
  'an excluded range of IPv4 that is written as IPv6': [
    /forbid "10.0.0.1"/,
    limited(has.constraints([], [mappedRange]), address(...mapped(10, 0, 0, 1))),
  ],
  'a wildcard for an excluded name': [
    /forbid "\*.a.org"/,
    limited(has.constraints([], [host('b.a.org')]), host('*.a.org')),
  ],
  'an email address below an excluded domain': [
    /forbid "a@b.c.org"/,
    limited(has.constraints([], [email('c.org')]), email('a@b.c.org')),
  ],
  'a URI without a host under constraints': [/forbid "urn:a"/, limited(onlyExample, uri('urn:a'))],
  'a policy that is missing': [
    /lacks a certificate policy/,
    line({}, of(has.policies('1.2.3'), has.demandsPolicy()), of(has.policies('1.2.4'))),
  ],
};

/** Chains that are valid either for server authentication or for client authentication, but not for both. */
const onlyFor: readonly (readonly [string, Purpose, Certificates])[] = [
  ['only for servers', 'serverAuth', ofLeaf(has.purposes('server'))],
  ['only for clients', 'clientAuth', ofLeaf(has.purposes('client'))],
  ['an intermediate for clients', 'clientAuth', line({}, of(has.purposes('client')), {})],
  ['a root for servers', 'serverAuth', line(of(has.purposes('server')), of(has.purposes('any')))],
];

export const cases: readonly Case[] = [
  ...Object.entries(accepted).map(([name, it]) => ({ name, ...it, faultOf: () => null })),
  ...Object.entries(refused).map(([name, [fault, it]]) => ({ name, ...it, faultOf: () => fault })),
  ...onlyFor.map(([name, allowed, it]) => ({
    name,
    ...it,
    faultOf: (purpose: Purpose) => (purpose === allowed ? null : /does not allow/),
  })),
];

const revocations: readonly (readonly [string, RegExp | null, Certificates])[] = [
  ['a revoked leaf', /is revoked/, arranged(({ own }) => ({ revoked: [own] }))],
  ['a revoked intermediate', /is revoked/, arranged(({ upper }) => ({ revoked: [upper] }))],
  ['a revoked root that is not sent', null, arranged(({ root }) => ({ revoked: [root] }))],
  [
    'a revoked intermediate that is trusted',
    /is revoked/,
    arranged(({ lower }) => ({ trusted: [lower], revoked: [lower] })),
  ],
  [
    'a revoked extra certificate',
    /is revoked/,
    arranged(({ own, lower, upper, root }) => {
      const extra = leaf(root);
      return { shown: [own, lower, upper, extra], revoked: [extra] };
    }),
  ],
];

/**
 * The test cases for inbound connections. They add CRL cases, because etcd checks CRLs only on inbound connections, and
 * a version 1 leaf, which has no host names and so cannot be a server certificate.
 */
export const inboundCases: readonly Case[] = [
  ...cases,
  ...revocations.map(([name, fault, it]) => ({ name, ...it, faultOf: () => fault })),
  { name: 'a leaf of version 1', ...line({}, { version: 1 }), faultOf: () => null },
];
