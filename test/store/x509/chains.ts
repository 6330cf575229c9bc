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
  type IssuedCertificate,
  identifier,
  issue,
  issueCa,
  leaf,
  oneByte,
  rsa,
  sequence,
  uri,
} from './issue-certificates.ts';

export interface TestChain {
  readonly presented: readonly [IssuedCertificate, ...IssuedCertificate[]];
  /** The trusted CAs. Their names are unique to this case, so one file can hold those of all cases. */
  readonly trusted: readonly IssuedCertificate[];
  readonly revoked?: readonly IssuedCertificate[];
}

export interface ChainCase extends TestChain {
  readonly name: string;
  /** Matches the store's reason for rejecting the chain. Null if the chain is accepted. */
  readonly rejectionFor: (purpose: Purpose) => RegExp | null;
}

/** A root, intermediate CAs, and a leaf, each issued from one `CertificateSpec`. All but the root are sent. */
function chainOf(first: CertificateSpec, ...rest: readonly CertificateSpec[]): TestChain {
  const root = issueCa(null, first);
  const intermediates: IssuedCertificate[] = [];
  for (const spec of rest.slice(0, -1))
    intermediates.unshift(issueCa(intermediates[0] ?? root, spec));
  return {
    presented: [leaf(intermediates[0] ?? root, rest.at(-1)), ...intermediates],
    trusted: [root],
  };
}

const withExtensions = (...extensions: readonly Extension[]): CertificateSpec => ({ extensions });
const leafWith = (...extensions: readonly Extension[]): TestChain => chainOf({}, { extensions });
const leafUnder = (root: IssuedCertificate): TestChain => ({
  presented: [leaf(root)],
  trusted: [root],
});
const trustedLeaf = (endEntity: IssuedCertificate): TestChain => ({
  presented: [endEntity],
  trusted: [endEntity],
});
const sameIdentity = ({ subject, keys }: IssuedCertificate): CertificateSpec => ({ subject, keys });
const expired: CertificateSpec = { days: [-9, -1] };

function viaIntermediate(make: (root: IssuedCertificate) => IssuedCertificate): TestChain {
  const root = issueCa(null);
  const intermediate = make(root);
  return { presented: [leaf(intermediate), intermediate], trusted: [root] };
}

/** Issues a root, two chained intermediate CAs and a leaf, and lets the caller choose which to send and trust. */
function customChain(
  choose: (all: {
    root: IssuedCertificate;
    upper: IssuedCertificate;
    lower: IssuedCertificate;
    endEntity: IssuedCertificate;
  }) => Partial<TestChain>,
): TestChain {
  const root = issueCa(null);
  const upper = issueCa(root);
  const lower = issueCa(upper);
  const endEntity = leaf(lower);
  return {
    presented: [endEntity, lower, upper],
    trusted: [root],
    ...choose({ root, upper, lower, endEntity }),
  };
}

function twoRoots(
  first: CertificateSpec,
  second: (earlier: IssuedCertificate) => CertificateSpec,
): TestChain {
  const earlier = issueCa(null, first);
  const later = issueCa(null, second(earlier));
  return { presented: [leaf(later)], trusted: [earlier, later] };
}

const loopback = address(127, 0, 0, 1);
const constrainedChain = (constraints: Extension, ...names: readonly Buffer[]): TestChain =>
  chainOf(withExtensions(constraints), {}, withExtensions(has.names(loopback, ...names)));
const mapped = (...bytes: readonly number[]): number[] => [
  ...Array<number>(10).fill(0),
  255,
  255,
  ...bytes,
];
/** ::ffff:10.0.0.0/104 */
const mappedRange = address(...mapped(10, 0, 0, 0), ...Array<number>(13).fill(255), 0, 0, 0);
/** The constraints are not in the trusted CA, because etcd would not start with it. */
const mappedChain = (constraints: Extension): TestChain =>
  chainOf(
    {},
    withExtensions(constraints),
    withExtensions(has.names(loopback, address(...mapped(10, 0, 0, 1)))),
  );
const onlyExample = has.constraints([host('example.org')]);
const onlySubject = has.constraints([der(0xa4, sequence(commonName('other')))]);

function withIssuerSpelling(subject: Buffer, issuerName: Buffer): TestChain {
  return chainOf({ subject: sequence(subject) }, { issuerName: sequence(issuerName) });
}

const accepted: { readonly [name: string]: TestChain } = {
  plain: leafWith(),
  "Kubernetes' recipe": chainOf(
    {},
    { keys: rsa(2048), ...withExtensions(has.usage('encipher'), has.purposes('server', 'client')) },
  ),
  'any purpose': leafWith(has.purposes('any')),
  'a CA with any purpose': chainOf({}, withExtensions(has.purposes('any')), {}),
  'no purposes': leafWith(has.purposes()),
  'nsCertType of a server': leafWith(has.nsCertType(0x40)),
  'nsCertType of a client': leafWith(has.nsCertType(0x80)),
  'nsCertType of a CA': chainOf({}, withExtensions(has.nsCertType(0x20)), {}),
  'a CA with an empty key usage': chainOf(withExtensions(has.usage()), {}),
  'a leaf that is a CA': leafWith(has.ca(), has.usage('certificates', 'sign')),
  'a wrong key identifier': chainOf(
    withExtensions(has.keyId('a')),
    withExtensions(has.issuerKeyId('b')),
  ),
  'a wrong key identifier of an intermediate': chainOf(
    {},
    withExtensions(has.keyId('a')),
    withExtensions(has.issuerKeyId('b')),
  ),
  'the serial number of an earlier CA': chainOf({}, {}, withExtensions(has.issuerSerial(5))),
  'two roots with the same name': twoRoots({}, ({ subject }) => ({ subject })),
  'two RSA roots with the same name': twoRoots({ keys: rsa(1024) }, ({ subject }) => ({
    subject,
    keys: rsa(2048),
  })),
  'a renewed root': twoRoots(expired, sameIdentity),
  'a leaf with the name of its root': customChain(({ root }) => ({
    presented: [leaf(root, { subject: root.subject })],
  })),
  'two intermediates with the same name': customChain(({ endEntity, lower, upper }) => ({
    presented: [endEntity, issueCa(upper, { subject: lower.subject }), lower, upper],
  })),
  'an expired intermediate beside its successor': customChain(({ endEntity, lower, upper }) => ({
    presented: [endEntity, issueCa(upper, { ...sameIdentity(lower), ...expired }), lower, upper],
  })),
  'an intermediate that is cross-signed by an unknown CA': customChain(
    ({ endEntity, lower, upper }) => ({
      presented: [endEntity, issueCa(issueCa(null), sameIdentity(lower)), lower, upper],
    }),
  ),
  'an expired trusted copy of an intermediate': customChain(({ root, upper }) => ({
    trusted: [issueCa(root, { ...sameIdentity(upper), ...expired }), root],
  })),
  'the wrong order': customChain(({ endEntity, lower, upper, root }) => ({
    presented: [endEntity, root, upper, lower],
  })),
  'extra and duplicate certificates': customChain(({ endEntity, lower, upper }) => ({
    presented: [endEntity, endEntity, leaf(null, expired), lower, lower, upper],
  })),
  'a trusted intermediate': customChain(({ endEntity, lower }) => ({
    presented: [endEntity],
    trusted: [lower],
  })),
  'a trusted intermediate with SHA-1': leafUnder(issueCa(issueCa(null), { hash: 'sha1' })),
  'a trusted leaf': trustedLeaf(leaf(issueCa(null))),
  'a trusted self-signed leaf': trustedLeaf(
    leaf(null, withExtensions(has.notCa(), has.usage('sign'))),
  ),
  'a root of version 1': leafUnder(issue(null, { version: 1 })),
  'a root with SHA-1': chainOf({ hash: 'sha1' }, {}),
  'a sufficient path length constraint': chainOf(
    withExtensions(has.ca(1)),
    withExtensions(has.ca(0)),
    {},
  ),
  'twelve intermediates': chainOf({}, ...Array<CertificateSpec>(13).fill({})),
  'an unknown extension': leafWith(has.unknown()),
  'known critical extensions': leafWith(
    ...[has.names(loopback), has.purposes('any'), has.policies('1.2.3')].map(critical),
  ),
  'a serial number of zero': chainOf({}, { serial: oneByte(0) }),
  'an expiry date in the distant future': chainOf({}, { days: [-1, 2_000_000] }),
  'RSA of 1024 bits': chainOf({ keys: rsa(1024) }, { keys: rsa(1024) }),
  'RSA-PSS': chainOf({ keys: rsa(2048) }, { saltBytes: 32 }),
  'P-384 and P-521': chainOf({ keys: curve('P-384') }, { keys: curve('P-521'), hash: 'sha512' }),
  'a CA with P-224': chainOf({ keys: curve('P-224') }, {}),
  Ed25519: chainOf(
    { keys: generateKeyPairSync('ed25519') },
    { keys: generateKeyPairSync('ed25519') },
  ),
  'ML-DSA-44 and ML-DSA-87': chainOf(
    { keys: generateKeyPairSync('ml-dsa-44') },
    { keys: generateKeyPairSync('ml-dsa-87') },
  ),
  'ML-DSA-65': chainOf(
    { keys: generateKeyPairSync('ml-dsa-65') },
    { keys: generateKeyPairSync('ml-dsa-65') },
  ),
  'permitted names': constrainedChain(
    onlyExample,
    host('A.example.org'),
    host('*.example.org'),
    email('a@b'),
  ),
  'a permitted range': constrainedChain(has.constraints([address(127, 0, 0, 0, 255, 0, 0, 0)])),
  'a permitted range of IPv4 that is written as IPv6': mappedChain(
    has.constraints([address(127, 0, 0, 0, 255, 0, 0, 0), mappedRange]),
  ),
  'a permitted domain of URIs': constrainedChain(
    has.constraints([uri('a.org')]),
    uri('spiffe://b.a.org/c'),
  ),
  'a common name outside the constraints': chainOf(withExtensions(onlyExample), {
    subject: sequence(commonName('db.example.com')),
  }),
  'a common name with a NUL under constraints': chainOf(withExtensions(onlyExample), {
    subject: sequence(commonName('a\0b')),
  }),
  'a constraint on subjects': constrainedChain(onlySubject),
  'a constraint with a maximum distance': constrainedChain(
    has.constraints([Buffer.concat([host('example.org'), oneByte(3, 0x81)])]),
    host('a.example.org'),
  ),
  'an email address in the subject, as UTF-8': chainOf(withExtensions(onlyExample), {
    subject: sequence(
      der(0x31, sequence(identifier('1.2.840.113549.1.9.1'), der(0x0c, 'a@b.org'))),
    ),
  }),
  'AS numbers that the CA lacks': leafWith({
    id: '1.3.6.1.5.5.7.1.8',
    value: sequence(der(0xa0, sequence(oneByte(7)))),
  }),
  'dates with a time zone': chainOf({ zone: '+0100' }, { zone: '+0100' }),
  'a malformed nsCertType of a CA': chainOf(
    {},
    withExtensions(has.unknown('2.16.840.1.113730.1.1')),
    {},
  ),
  'an intermediate with an empty key usage': chainOf({}, withExtensions(has.usage()), {}),
  'a root of version 2': leafUnder(issue(null, { version: 2 })),
  'a trusted intermediate of version 1': leafUnder(issue(issueCa(null), { version: 1 })),
  'a trusted intermediate below an expired trusted root': customChain(({ root, upper }) => ({
    trusted: [issueCa(null, { ...sameIdentity(root), ...expired }), upper],
  })),
  'trusted CAs that sign each other': customChain(({ endEntity, lower, upper }) => ({
    presented: [endEntity],
    trusted: [lower, issueCa(lower, sameIdentity(upper))],
  })),
  'a required policy': chainOf(
    {},
    withExtensions(
      has.policies('1.2.3'),
      has.mapping('1.2.3', '1.2.4'),
      critical(has.requireExplicitPolicy()),
    ),
    withExtensions(has.policies('1.2.4')),
  ),
};

const notTrusted = /is signed by an authority that is not trusted/;

const rejected: { readonly [name: string]: readonly [RegExp, TestChain] } = {
  'another root': [notTrusted, { ...leafWith(), trusted: [] }],
  'a forged root': [
    notTrusted,
    customChain(({ root }) => {
      const forged = issueCa(null, { subject: root.subject });
      return { presented: [leaf(forged), forged] };
    }),
  ],
  'a missing intermediate': [
    notTrusted,
    customChain(({ endEntity, lower }) => ({ presented: [endEntity, lower] })),
  ],
  'the root above a trusted intermediate': [
    notTrusted,
    customChain(({ root, upper }) => ({ presented: [leaf(root), root], trusted: [upper] })),
  ],
  'a copy of a trusted leaf': [
    notTrusted,
    customChain(({ endEntity }) => ({
      presented: [leaf(null, { subject: endEntity.subject })],
      trusted: [endEntity],
    })),
  ],
  'CAs that sign each other': [
    notTrusted,
    customChain(({ endEntity, lower, upper }) => ({
      presented: [endEntity, lower, issueCa(lower, sameIdentity(upper))],
    })),
  ],
  'too many issuers with the same name': [
    /too many candidate issuers/,
    customChain(({ endEntity, lower, upper, root }) => {
      const sameNameCas = Array.from({ length: 101 }, () =>
        issueCa(root, { subject: lower.subject }),
      );
      return { presented: [endEntity, ...sameNameCas, lower, upper] };
    }),
  ],
  'an issuer name in a different case': [
    notTrusted,
    withIssuerSpelling(commonName('Case'), commonName('case')),
  ],
  'an issuer name in a different ASN.1 string type': [
    notTrusted,
    withIssuerSpelling(commonName('t'), commonName('t', 19)),
  ],
  expired: [/certificate.* has expired/, chainOf({}, expired)],
  'not yet valid': [/is not valid yet/, chainOf({}, { days: [1, 9] })],
  'an expired intermediate': [/its authority .* has expired/, chainOf({}, expired, {})],
  'an expired root': [/its authority .* has expired/, chainOf(expired, {})],
  'only the Server Gated Crypto purpose': [/does not allow/, leafWith(has.purposes('gated'))],
  'a root restricted to another purpose': [
    /its authority .* does not allow/,
    chainOf(withExtensions(has.purposes('gated')), {}),
  ],
  'a leaf as an issuer': [
    /lacks CA:TRUE/,
    viaIntermediate((root) => leaf(root, withExtensions(has.notCa()))),
  ],
  'an issuer without basic constraints': [/lacks CA:TRUE/, viaIntermediate((root) => leaf(root))],
  'an intermediate of version 1': [
    /lacks CA:TRUE/,
    viaIntermediate((root) => issue(root, { version: 1 })),
  ],
  'a root with only a key usage': [
    /lacks CA:TRUE/,
    leafUnder(issue(null, withExtensions(has.usage('certificates')))),
  ],
  'a root with only nsCertType': [
    /lacks CA:TRUE/,
    leafUnder(issue(null, withExtensions(has.nsCertType(0x04)))),
  ],
  'a root that does not sign certificates': [
    /lacks keyCertSign/,
    chainOf(withExtensions(has.usage('lists')), {}),
  ],
  'an exceeded path length constraint': [/only 0 CAs/, chainOf(withExtensions(has.ca(0)), {}, {})],
  'a path length constraint exceeded by a rekeyed CA': [
    /only 0 CAs/,
    chainOf(
      { subject: sequence(commonName('rekeyed')), ...withExtensions(has.ca(0)) },
      { subject: sequence(commonName('rekeyed')) },
      {},
    ),
  ],
  'an unknown critical extension': [
    /critical extension 1.2.3.4/,
    leafWith(critical(has.unknown())),
  ],
  'a critical nsCertType': [/critical extension 2.16/, leafWith(critical(has.nsCertType(0xc0)))],
  'a critical constraint on subjects': [
    /critical extension nameC/,
    constrainedChain(critical(onlySubject)),
  ],
  'a critical key identifier': [/marks .* as critical/, leafWith(critical(has.keyId('a')))],
  'a negative serial number': [/negative serial/, chainOf({}, { serial: oneByte(0x80) })],
  'an extra certificate with a negative serial number': [
    /negative serial/,
    customChain(({ endEntity, lower, upper }) => ({
      presented: [endEntity, lower, upper, leaf(null, { serial: oneByte(0x80) })],
    })),
  ],
  'an underscore in a PrintableString': [
    /characters are not valid for/,
    chainOf({}, { subject: sequence(commonName('a_b', 19)) }),
  ],
  'a malformed URI': [/malformed URI/, leafWith(has.names(loopback, uri('https://a b/')))],
  'SHA-1': [/is signed with SHA-1/, chainOf({}, { hash: 'sha1' })],
  'an intermediate with SHA-1': [
    /authority .* signed with SHA-1/,
    chainOf({}, { hash: 'sha1' }, {}),
  ],
  'SHA-224': [/signed with SHA-224/, chainOf({}, { hash: 'sha224' })],
  'RSA-PSS with a non-standard salt length': [
    /RSA-PSS/,
    chainOf({ keys: rsa(2048) }, { saltBytes: 20 }),
  ],
  'a root with RSA of 768 bits': [/only 768 bits/, chainOf({ keys: rsa(768) }, {})],
  'an intermediate with secp256k1': [/curve/, chainOf({}, { keys: curve('secp256k1') }, {})],
  'a root with Ed448': [/Ed448/, chainOf({ keys: generateKeyPairSync('ed448') }, {})],
  'a name that is not permitted': [
    /forbid "badexample.org"/,
    constrainedChain(onlyExample, host('badexample.org')),
  ],
  'a range that is not permitted': [
    /forbid "127.0.0.1"/,
    constrainedChain(has.constraints([address(10, 0, 0, 0, 255, 0, 0, 0)])),
  ],
  'an excluded range of IPv4 that is written as IPv6': [
    /forbid "10.0.0.1"/,
    mappedChain(has.constraints([], [mappedRange])),
  ],
  'a wildcard for an excluded name': [
    /forbid "\*.a.org"/,
    constrainedChain(has.constraints([], [host('b.a.org')]), host('*.a.org')),
  ],
  'an email address below an excluded domain': [
    /forbid "a@b.c.org"/,
    constrainedChain(has.constraints([], [email('c.org')]), email('a@b.c.org')),
  ],
  'a URI without a host under constraints': [
    /forbid "urn:a"/,
    constrainedChain(onlyExample, uri('urn:a')),
  ],
  'a policy that is missing': [
    /lacks a certificate policy/,
    chainOf(
      {},
      withExtensions(has.policies('1.2.3'), has.requireExplicitPolicy()),
      withExtensions(has.policies('1.2.4')),
    ),
  ],
};

/** Chains that are valid either for server authentication or for client authentication, but not for both. */
const onlyFor: readonly (readonly [string, Purpose, TestChain])[] = [
  ['only for servers', 'serverAuth', leafWith(has.purposes('server'))],
  ['only for clients', 'clientAuth', leafWith(has.purposes('client'))],
  [
    'an intermediate for clients',
    'clientAuth',
    chainOf({}, withExtensions(has.purposes('client')), {}),
  ],
  [
    'a root for servers',
    'serverAuth',
    chainOf(withExtensions(has.purposes('server')), withExtensions(has.purposes('any'))),
  ],
];

export const cases: readonly ChainCase[] = [
  ...Object.entries(accepted).map(([name, it]) => ({ name, ...it, rejectionFor: () => null })),
  ...Object.entries(rejected).map(([name, [rejection, it]]) => ({
    name,
    ...it,
    rejectionFor: () => rejection,
  })),
  ...onlyFor.map(([name, allowed, it]) => ({
    name,
    ...it,
    rejectionFor: (purpose: Purpose) => (purpose === allowed ? null : /does not allow/),
  })),
];

const revocations: readonly (readonly [string, RegExp | null, TestChain])[] = [
  ['a revoked leaf', /is revoked/, customChain(({ endEntity }) => ({ revoked: [endEntity] }))],
  ['a revoked intermediate', /is revoked/, customChain(({ upper }) => ({ revoked: [upper] }))],
  ['a revoked root that is not sent', null, customChain(({ root }) => ({ revoked: [root] }))],
  [
    'a revoked intermediate that is trusted',
    /is revoked/,
    customChain(({ lower }) => ({ trusted: [lower], revoked: [lower] })),
  ],
  [
    'a revoked extra certificate',
    /is revoked/,
    customChain(({ endEntity, lower, upper, root }) => {
      const extra = leaf(root);
      return { presented: [endEntity, lower, upper, extra], revoked: [extra] };
    }),
  ],
];

/**
 * The test cases for inbound connections. They add CRL cases, because etcd checks CRLs only on inbound connections, and
 * a version 1 leaf, which has no host names and so cannot be a server certificate.
 */
export const inboundCases: readonly ChainCase[] = [
  ...cases,
  ...revocations.map(([name, rejection, it]) => ({ name, ...it, rejectionFor: () => rejection })),
  { name: 'a leaf of version 1', ...chainOf({}, { version: 1 }), rejectionFor: () => null },
];
