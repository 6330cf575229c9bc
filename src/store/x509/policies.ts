/**
 * Certificate policy validation (RFC 5280, section 6.1): a CA may require that all certificates issued under it share a
 * policy. The verifier accepts any policy, so it tracks a set of valid policies instead of the RFC's policy tree.
 */

import {
  type DerValue,
  ensureWellFormed,
  hexOf,
  identifierOf,
  integerOf,
  optional,
  partsOf,
} from './der.ts';

export interface Policies {
  readonly own: readonly string[];
  /** Pairs of an issuer's policy and the equivalent policy of the subject. */
  readonly mappings: readonly (readonly [string, string])[];
  /** For each of these three constraints, the number of further certificates in the chain before it takes effect. */
  readonly requireExplicitPolicy: number;
  readonly inhibitPolicyMapping: number;
  readonly inhibitAnyPolicy: number;
}

/** anyPolicy (2.5.29.32.0), as DER in hexadecimal. */
const anyPolicy = '0604551d2000';

function policyOf(value: DerValue | undefined): string {
  identifierOf(value, Infinity);
  return hexOf(value);
}

function limitOf(value: DerValue | undefined): number {
  const limit = value === undefined ? Infinity : Number(integerOf(value, value.tag));
  ensureWellFormed(limit >= 0 && (value?.body.length ?? 0) <= 8);
  return limit;
}

/** Parses a certificate's four policy extensions. `extension` looks one up by name. */
export function policiesOf(
  extension: (
    name: 'certificatePolicies' | 'policyMappings' | 'policyConstraints' | 'inhibitAnyPolicy',
  ) => DerValue | undefined,
): Policies {
  const listOf = (value: DerValue | undefined): DerValue[] => (value ? partsOf(value) : []);
  const own = listOf(extension('certificatePolicies')).map((it) => policyOf(partsOf(it)[0]));
  const constraints = listOf(extension('policyConstraints'));
  const inhibition = extension('inhibitAnyPolicy');
  ensureWellFormed(
    new Set(own).size === own.length && (!inhibition || integerOf(inhibition) >= 0n),
  );
  return {
    own,
    mappings: listOf(extension('policyMappings'))
      .map((mapping) => partsOf(mapping))
      .map(([from, to]) => [policyOf(from), policyOf(to)]),
    requireExplicitPolicy: limitOf(optional(constraints, 0x80)),
    inhibitPolicyMapping: limitOf(optional(constraints, 0x81)),
    inhibitAnyPolicy: limitOf(inhibition),
  };
}

/**
 * Whether a certificate chain satisfies its policy constraints.
 *
 * @param chain ordered from the top CA to the leaf. It excludes the trusted CA, whose policies are ignored
 */
export function satisfiesPolicies(
  chain: readonly { readonly policies: Policies; readonly isSelfIssued: boolean }[],
): boolean {
  let possible: readonly string[] = [anyPolicy];
  let [requireExplicitPolicy, inhibitPolicyMapping, inhibitAnyPolicy] = [
    Infinity,
    Infinity,
    Infinity,
  ];
  for (const [at, { policies, isSelfIssued }] of chain.entries()) {
    const isLast = at === chain.length - 1;
    // A self-issued intermediate certificate (a CA's key rollover) does not count towards the limits.
    const step = isSelfIssued && !isLast ? 0 : 1;
    const above = new Set(possible);
    const named = policies.own.filter(
      (it) => it !== anyPolicy && (above.has(it) || above.has(anyPolicy)),
    );
    const inherits = policies.own.includes(anyPolicy) && (inhibitAnyPolicy > 0 || step === 0);
    possible = inherits ? [...named, ...above] : named;
    if (!isLast && policies.own.length > 0) {
      const mayMap = inhibitPolicyMapping > 0;
      if (mayMap && policies.mappings.flat().includes(anyPolicy)) return false;
      possible = applyMappings(new Set(possible), policies.mappings, mayMap);
    }
    requireExplicitPolicy = Math.min(requireExplicitPolicy - step, policies.requireExplicitPolicy);
    inhibitPolicyMapping = Math.min(inhibitPolicyMapping - step, policies.inhibitPolicyMapping);
    inhibitAnyPolicy = Math.min(inhibitAnyPolicy - step, policies.inhibitAnyPolicy);
  }
  return requireExplicitPolicy > 0 || possible.length > 0;
}

function applyMappings(
  possible: Set<string>,
  mappings: Policies['mappings'],
  mayMap: boolean,
): string[] {
  const effective = mappings.filter(([from]) => possible.has(from) || possible.has(anyPolicy));
  for (const [from] of mappings) possible.delete(from);
  return [...possible, ...(mayMap ? effective.map(([, to]) => to) : [])];
}
