/**
 * Builds and verifies a chain from a certificate to a trusted CA, by the rules of Go's crypto/x509, which etcd uses.
 *
 * OpenSSL's rules differ. It enforces key usage and `nsCertType`, ignores `anyExtendedKeyUsage`, and gives up if the
 * first issuer with the right name fails. But it accepts more algorithms, and is less strict about CA certificates.
 */

import { type Certificate, isSame, isSameCa, quoted, quotedSubjectOf } from './certificate.ts';
import { forbiddenName } from './name-constraints.ts';
import { satisfiesPolicies } from './policies.ts';

export type Purpose = keyof typeof purposes;

const purposes = { serverAuth: '1.3.6.1.5.5.7.3.1', clientAuth: '1.3.6.1.5.5.7.3.2' } as const;
const anyPurpose = '2.5.29.37.0';

/** A leaf certificate, followed by any others. */
export type Chain = readonly [Certificate, ...Certificate[]];

export interface VerifyOptions {
  /** The trusted CAs, which need not be roots. */
  readonly caCertificates: readonly Certificate[];
  readonly purpose: Purpose;
  /** The wall-clock time. */
  readonly nowMs: number;
}

export interface VerifyFailure {
  /** The type of failure. `purpose`: the leaf's extended key usage does not match. `list`: the CRL is unusable. */
  readonly kind:
    | 'missing'
    | 'untrusted'
    | 'expired'
    | 'notValidYet'
    | 'purpose'
    | 'revoked'
    | 'list'
    | 'host'
    | 'allowedHost'
    | 'name'
    | 'other';
  /** The reason, phrased to follow the words "the certificate". */
  readonly text: string;
}

export interface Verdict {
  /** The certificate chain, leaf first. It ends at a trusted CA, or at the certificate where verification failed. */
  readonly path: Chain;
  readonly fault: VerifyFailure | null;
}

/** The largest RSA key that Go accepts. */
const maxRsaBits = 8192;

/**
 * Limits how many candidate issuers are tried, in case many certificates have the same name. Go's limit is 100. Here,
 * each candidate supplied by the peer counts as five, because its key may be slow to verify and block the event loop.
 */
const tries = { max: 100, perTrusted: 1, perPresented: 5 } as const;

const untrusted: VerifyFailure = {
  kind: 'untrusted',
  text: 'is signed by an authority that is not trusted',
};

/** Whether a list of object identifiers has this purpose, or `anyExtendedKeyUsage`. */
export const includesPurpose = (identifiers: readonly string[], purpose: Purpose): boolean =>
  identifiers.includes(anyPurpose) || identifiers.includes(purposes[purpose]);

export const allows = ({ purposes: allowedPurposes }: Certificate, purpose: Purpose): boolean =>
  allowedPurposes.length === 0 || includesPurpose(allowedPurposes, purpose);

/**
 * Verifies that a peer's certificate chains up to a trusted CA.
 *
 * @param presented the certificates that the peer sent, leaf first. The order of the others does not matter
 */
export function verify(presented: Chain, options: VerifyOptions): Verdict {
  const [leaf, ...intermediates] = presented;
  const { caCertificates } = options;
  const huge = presented.find(({ key }) => key.bits > maxRsaBits);
  if (huge) {
    return refused(
      huge === leaf ? [leaf] : [leaf, huge],
      `has an RSA key of more than ${maxRsaBits} bits`,
    );
  }
  let triesLeft: number = tries.max;
  const search = (path: Chain, isTrusted: boolean): Verdict => {
    const last = lastOf(path);
    const refusal = refusalOfLast(path, isTrusted, options);
    if (refusal !== null || isTrusted) return refusal ?? checkConstraints(path);
    if (last.signatureFault !== null && !last.isSelfIssued) {
      return refused(path, last.signatureFault);
    }
    const failures: Verdict[] = [];
    for (const pool of [caCertificates, intermediates]) {
      for (const issuer of possibleIssuers(last, pool)) {
        triesLeft -= pool === caCertificates ? tries.perTrusted : tries.perPresented;
        if (triesLeft < 0) return refused([leaf], 'has too many candidate issuers');
        if (path.some((it) => isRepeatedCa(it, issuer)) || !isSignedBy(last, issuer)) continue;
        const verdict = search([...path, issuer], pool === caCertificates);
        if (verdict.fault === null) return verdict;
        failures.push(verdict);
      }
    }
    const mostSpecific = failures.find(({ fault }) => fault !== untrusted) ?? failures[0];
    return mostSpecific ?? { path, fault: untrusted };
  };
  return search(
    [leaf],
    caCertificates.some((it) => isSame(it, leaf)),
  );
}

const lastOf = (path: Chain): Certificate => path.at(-1) ?? path[0];

/** The candidate issuers: those with a matching key identifier first, and those with a wrong one last. */
function possibleIssuers(issued: Certificate, pool: readonly Certificate[]): Certificate[] {
  const { issuer, issuerKeyId } = issued;
  const rankOf = ({ keyId }: Certificate): number =>
    keyId === issuerKeyId ? 0 : keyId === '' || issuerKeyId === '' ? 1 : 2;
  return pool.filter(({ subject }) => subject === issuer).sort((a, b) => rankOf(a) - rankOf(b));
}

/** Detects a repeated CA in a path, because cross-signed CAs would form a cycle. */
const isRepeatedCa = (one: Certificate, other: Certificate): boolean =>
  isSameCa(one, other) && one.x509.subjectAltName === other.x509.subjectAltName;

function isSignedBy({ x509, signatureFault }: Certificate, issuer: Certificate): boolean {
  try {
    return signatureFault === null && x509.verify(issuer.x509.publicKey);
  } catch {
    // OpenSSL cannot read the key.
    return false;
  }
}

/** Builds a failed verification result. `text` describes the problem with the last certificate in `path`. */
function refused(path: Chain, text: string, kind: VerifyFailure['kind'] = 'other'): Verdict {
  if (path.length === 1 && kind !== 'other') return { path, fault: { kind, text } };
  const culprit = path.length === 1 ? 'it' : `its authority ${quotedSubjectOf(lastOf(path).x509)}`;
  return { path, fault: { kind, text: `is not acceptable: ${culprit} ${text}` } };
}

/** Checks the last certificate of a partial chain. Returns null if the certificate is valid in that position. */
function refusalOfLast(path: Chain, isTrusted: boolean, options: VerifyOptions): Verdict | null {
  const last = lastOf(path);
  const { purpose, nowMs } = options;
  if (nowMs > last.toMs) return refused(path, 'has expired', 'expired');
  if (nowMs < last.fromMs) return refused(path, 'is not valid yet', 'notValidYet');
  if (!allows(last, purpose)) {
    return refused(path, `does not allow ${purpose}`, path.length === 1 ? 'purpose' : 'other');
  }
  if (last.unknownCritical !== null) {
    return refused(
      path,
      `has the critical extension ${last.unknownCritical}, with unknown contents`,
    );
  }
  const text =
    last.key.fault ?? (path.length > 1 ? issuerProblem(last, path.length - 2, isTrusted) : null);
  return text === null ? null : refused(path, text);
}

/** Returns why `issuer` may not act as a CA with `depth` intermediate CAs below it, or null if it may. */
function issuerProblem(issuer: Certificate, depth: number, isTrusted: boolean): string | null {
  const { isCa, version, keyUsage, maxPathLength } = issuer;
  // X.509 v1 and v2 certificates have no basic constraints, so one counts as a CA only if it is directly trusted.
  if (!(isCa ?? (isTrusted && version < 3))) return 'lacks CA:TRUE in its basic constraints';
  if (keyUsage?.signsCertificates === false) return 'lacks keyCertSign in its key usage';
  if (depth <= maxPathLength) return null;
  return `allows only ${maxPathLength} CAs below it (pathlen)`;
}

/**
 * Checks a chain's name and policy constraints. This can be slow, so it runs only for chains that end at a trusted CA.
 */
function checkConstraints(path: Chain): Verdict {
  const [leaf, ...issuers] = path;
  for (const [at, { nameConstraints }] of issuers.entries()) {
    const part: Chain = [leaf, ...issuers.slice(0, at + 1)];
    for (const { names } of part.slice(0, -1)) {
      const name = nameConstraints && forbiddenName(names, nameConstraints);
      if (name !== null) return refused(part, `has name constraints that forbid ${quoted(name)}`);
    }
  }
  if (satisfiesPolicies(path.slice(0, -1).reverse())) return { path, fault: null };
  return refused([leaf], 'lacks a certificate policy that its CAs require');
}
