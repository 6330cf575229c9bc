/** The extensions of a certificate (RFC 5280, section 4.2), as Go reads them. */

import {
  bitsOf,
  bodyOf,
  type DerValue,
  ensureWellFormed,
  identifierOf,
  integerOf,
  isTrue,
  optional,
  partsOf,
  tags,
  valueIn,
} from './der.ts';
import { type NameConstraints, nameConstraintsOf } from './name-constraints.ts';
import { alternativeNamesOf, countOf, type Names } from './names.ts';
import { type Policies, policiesOf } from './policies.ts';

export interface Extensions {
  /** The CA flag of the basic constraints; null without that extension. */
  readonly isCa: boolean | null;
  /** The maximum number of intermediate CAs below this certificate. */
  readonly maxPathLength: number;
  /** What the key may be used for. Null if the certificate has no key usage extension. */
  readonly keyUsage: { readonly signs: boolean; readonly signsCertificates: boolean } | null;
  /** The extended key usage, as object identifiers. */
  readonly purposes: readonly string[];
  readonly names: Names;
  readonly nameConstraints: NameConstraints | null;
  readonly policies: Policies;
  /** Whether the certificate has an IP or AS resource extension (RFC 3779), or is a proxy certificate (RFC 3820). */
  readonly hasDelegation: boolean;
  /** The subject and authority key identifiers, or empty if absent. They only affect which issuer is tried first. */
  readonly keyId: string;
  readonly issuerKeyId: string;
  /** A critical extension that Go does not understand, or null. */
  readonly unknownCritical: string | null;
}

const identifiers = {
  subjectKeyIdentifier: '2.5.29.14',
  keyUsage: '2.5.29.15',
  subjectAltName: '2.5.29.17',
  basicConstraints: '2.5.29.19',
  nameConstraints: '2.5.29.30',
  crlDistributionPoints: '2.5.29.31',
  certificatePolicies: '2.5.29.32',
  policyMappings: '2.5.29.33',
  authorityKeyIdentifier: '2.5.29.35',
  policyConstraints: '2.5.29.36',
  extendedKeyUsage: '2.5.29.37',
  inhibitAnyPolicy: '2.5.29.54',
  authorityInfoAccess: '1.3.6.1.5.5.7.1.1',
} as const;

type Name = keyof typeof identifiers;

const namesByOid = new Map<string, string>(
  Object.entries(identifiers).map(([name, id]) => [id, name]),
);

/**
 * The extension OIDs for IP and AS resources (RFC 3779) and proxy certificates (RFC 3820). OpenSSL enforces these
 * extensions, but Go does not.
 */
const delegations = ['1.3.6.1.5.5.7.1.7', '1.3.6.1.5.5.7.1.8', '1.3.6.1.5.5.7.1.14'];

const neverCritical = ['subjectKeyIdentifier', 'authorityKeyIdentifier', 'authorityInfoAccess'];

/** Parses a certificate's extensions. @throws Error if Go's crypto/x509 would fail to parse one */
export function extensionsOf(list: readonly DerValue[]): Extensions {
  const { bodies, critical } = indexOf(list);
  const find = (name: Name): DerValue | undefined => {
    const body = bodies.get(name);
    return body && valueIn(body);
  };
  const partsIn = (name: Name): DerValue[] => (bodies.has(name) ? partsOf(find(name)) : []);
  const basic = partsIn('basicConstraints');
  const isCa = isTrue(optional(basic, tags.boolean));
  const maxPathLength = basic[0]?.tag === tags.integer ? Number(integerOf(basic[0])) : null;
  ensureWellFormed(maxPathLength === null || (maxPathLength >= 0 && maxPathLength < 2 ** 63));
  const names = alternativeNamesOf(partsIn('subjectAltName'));
  const [constraints, keyId] = [find('nameConstraints'), find('subjectKeyIdentifier')];
  const nameConstraints = constraints ? nameConstraintsOf(constraints) : null;
  ensureWellFormed(
    !constraints || constraints.whole.length === bodies.get('nameConstraints')?.length,
  );
  checkUrlExtensions(partsIn('crlDistributionPoints'), partsIn('authorityInfoAccess'));
  const isUnderstood = (name: string): boolean => {
    if (name === 'subjectAltName') return countOf(names) > 0;
    return name === 'nameConstraints' ? !nameConstraints?.hasOthers : name in identifiers;
  };
  return {
    isCa: bodies.has('basicConstraints') ? isCa : null,
    maxPathLength: maxPathLength ?? Infinity,
    keyUsage: keyUsageOf(find('keyUsage')),
    purposes: partsIn('extendedKeyUsage').map((purpose) => identifierOf(purpose)),
    names,
    nameConstraints,
    policies: policiesOf(find),
    hasDelegation: delegations.some((it) => bodies.has(it)),
    keyId: keyId ? bodyOf(keyId, tags.octets).toString('hex') : '',
    issuerKeyId: optional(partsIn('authorityKeyIdentifier'), 0x80)?.body.toString('hex') ?? '',
    unknownCritical: critical.find((name) => !isUnderstood(name)) ?? null,
  };
}

/** Indexes known extensions by name, and others by object identifier. */
function indexOf(list: readonly DerValue[]): { bodies: Map<string, Buffer>; critical: string[] } {
  const bodies = new Map<string, Buffer>();
  const critical: string[] = [];
  for (const extension of list) {
    const parts = partsOf(extension);
    const identifier = identifierOf(parts.shift());
    const name = namesByOid.get(identifier) ?? identifier;
    if (bodies.has(name)) throw new Error(`has the extension ${name} twice`);
    if (isTrue(optional(parts, tags.boolean))) {
      if (neverCritical.includes(name)) throw new Error(`marks the extension ${name} as critical`);
      critical.push(name);
    }
    bodies.set(name, bodyOf(parts[0], tags.octets));
  }
  return { bodies, critical };
}

/** As in Go, a key usage that allows nothing is treated as absent. */
function keyUsageOf(extension: DerValue | undefined): Extensions['keyUsage'] {
  const [first = 0, second = 0] = extension ? bitsOf(extension) : [];
  if (first === 0 && second < 0x80) return null;
  return { signs: (first & 0x80) !== 0, signsCertificates: (first & 0x04) !== 0 };
}

/**
 * Validates the syntax of the CRL distribution points and authority information access extensions. Their URLs are never
 * fetched, but Go rejects a certificate in which they are malformed.
 */
function checkUrlExtensions(lists: readonly DerValue[], issuers: readonly DerValue[]): void {
  for (const list of lists) {
    const pointName = optional(partsOf(list), 0xa0);
    if (pointName) partsOf(valueIn(pointName.body), 0xa0);
  }
  for (const issuer of issuers) identifierOf(partsOf(issuer)[0]);
}
