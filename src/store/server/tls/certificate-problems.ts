/** Diagnoses problems with a member's own certificates, including upcoming expiry. */

import { phrase, setting, type Text } from '../../../common/phrase.ts';
import { urlAddress, withoutZone } from '../../../common/socket-address.ts';
import {
  allows,
  type Certificate,
  hostsOf,
  isSame,
  matchesHost,
  quotedSubjectOf,
  revocationFailure,
  type Verdict,
  verify,
} from '../../x509/index.ts';
import type { Problem } from '../log/problems.ts';
import type { CertificateUse } from './certificate-uses.ts';
import { nameFailure } from './checks.ts';

/** Severity, worst first. Clients may tolerate a host mismatch for years, so it must not hide another problem. */
const ranks = {
  invalid: 0,
  refused: 1,
  soon: 2,
  likelyRefused: 3,
  clientHost: 4,
} as const;

interface Finding {
  readonly file: string;
  readonly rank: number;
  readonly problem: Problem;
}

export interface RankedProblem extends Problem {
  /** Whether the member cannot start, or its connections fail. */
  readonly isFatal: boolean;
}

const dayMs = 24 * 60 * 60_000;

const dateText = (ms: number): string => new Date(ms).toISOString().replace('.000', '');

/** When a certificate expires, for the log. */
export const validUntil = ({ toMs }: Certificate): string => dateText(toMs);

/**
 * Returns the worst problem of each certificate file, even if the peer and client ports share the file.
 *
 * @param nowMs the wall-clock time
 */
export function certificateProblems(
  uses: readonly CertificateUse[],
  nowMs: number,
): Map<string, Problem> {
  const findings = uses.flatMap((use) => findingsOf(use, nowMs)).sort((a, b) => b.rank - a.rank);
  return new Map(findings.map(({ file, problem }) => [file, problem]));
}

/** Returns all certificate problems without duplicates, worst first. */
export function allProblems(uses: readonly CertificateUse[], nowMs: number): RankedProblem[] {
  const findings = uses.flatMap((use) => findingsOf(use, nowMs)).sort((a, b) => a.rank - b.rank);
  const ranked = findings.map(({ problem, rank }) => ({
    ...problem,
    isFatal: rank <= ranks.refused,
  }));
  return [...new Map(ranked.map((problem) => [problem.cause, problem])).values()];
}

function findingsOf(use: CertificateUse, nowMs: number): Finding[] {
  const { side, files, chain, caCertificates, purposes } = use;
  // Members do not check self-signed peer certificates.
  if (side === 'peer' && files.own !== null) return [];
  const verdicts = purposes.map((purpose) => verify(chain, { caCertificates, purpose, nowMs }));
  const inUse = new Set(verdicts.flatMap(({ path }) => path));
  // If none of the trusted CAs is in this member's own chain, they are only used to verify the other side's
  // certificates. In that case, also check the dates of the CA that expires last.
  const [latest] = caCertificates;
  if (files.ca && latest && !caCertificates.some((it) => inUse.has(it) || isSame(it, chain[0]))) {
    inUse.add(latest);
  }
  return [
    ...[...inUse].flatMap((certificate) => dateProblems(use, certificate, nowMs)),
    ...purposeProblems(use),
    ...verdicts.flatMap((verdict) => chainProblems(use, verdict)),
    ...nameProblems(use),
    ...revocationProblems(use),
    ...signingProblems(use),
    ...goClientProblems(use),
    ...hostProblems(use),
  ];
}

const fileOf = ({ chain, cert, files }: CertificateUse, certificate: Certificate): string =>
  chain.includes(certificate) ? cert : (files.ca ?? 'the system CAs');

function replacementRemedy({ files, cert }: CertificateUse, file: string, by: string): string {
  return files.own !== null && file === cert
    ? `remove ${file}, and start the member again: it then generates a new certificate`
    : `replace ${file} with ${by}. The member loads it without a restart`;
}

function dateProblems(use: CertificateUse, certificate: Certificate, nowMs: number): Finding[] {
  const { fromMs, toMs, x509 } = certificate;
  const file = fileOf(use, certificate);
  const description = `the ${file === use.cert ? 'certificate' : 'CA'} ${quotedSubjectOf(x509)} in ${file}`;
  const remedy = replacementRemedy(use, file, 'a renewed one');
  if (nowMs > toMs) {
    const cause = `${description} expired at ${dateText(toMs)}, so new connections fail`;
    return [
      { file, rank: ranks.invalid, problem: { what: 'a certificate has expired', cause, remedy } },
    ];
  }
  if (nowMs < fromMs) {
    const problem = {
      what: 'a certificate is not valid yet',
      cause: `${description} is valid from ${dateText(fromMs)}, but the current time is ${dateText(nowMs)}`,
      remedy: 'correct the clock of this machine, or of the one that issued the certificate',
    };
    return [{ file, rank: ranks.invalid, problem }];
  }
  // Warn at least 14 days before expiry, unless this member has already seen a certificate renewal. A renewal suggests
  // an automated tool, and such tools renew short-lived certificates when a third of their lifetime is left.
  const soonMs = Math.max(
    Math.min(30 * dayMs, (toMs - fromMs) / 4),
    use.isRenewed ? 0 : 14 * dayMs,
  );
  if (toMs - nowMs > soonMs) return [];
  const cause = `${description} expires at ${dateText(toMs)}, in ${((toMs - nowMs) / dayMs).toFixed(1)} days`;
  return [
    { file, rank: ranks.soon, problem: { what: 'a certificate expires soon', cause, remedy } },
  ];
}

const refusal = (file: string, cause: string, remedy: string): Finding => ({
  file,
  rank: ranks.refused,
  problem: { what: 'a certificate will be refused', cause, remedy },
});

/**
 * Reports that peers will probably reject a certificate. That is not certain, because other members may have different
 * flags and CAs, although they rarely do.
 */
const likelyRejection = (file: string, cause: string, remedy: Text): Finding => ({
  file,
  rank: ranks.likelyRefused,
  problem: { what: 'members with the same settings refuse this certificate', cause, remedy },
});

function purposeProblems(use: CertificateUse): Finding[] {
  const { side, cert, chain, purposes } = use;
  const missing = purposes.filter((purpose) => !allows(chain[0], purpose));
  if (missing.length === 0) return [];
  const problem = {
    what: 'a certificate lacks an extended key usage',
    cause: `${cert} lacks ${missing.join(' and ')}, so ${side}s refuse it`,
    remedy: replacementRemedy(
      use,
      cert,
      `one whose extended key usage has ${purposes.join(' and ')}`,
    ),
  };
  return [{ file: cert, rank: ranks.refused, problem }];
}

function chainProblems(use: CertificateUse, { path, fault }: Verdict): Finding[] {
  const { side, files, cert } = use;
  if (fault?.kind === 'other') {
    const file = fileOf(use, path.at(-1) ?? path[0]);
    return [
      refusal(
        file,
        `${cert} ${fault.text}`,
        replacementRemedy(use, file, 'one without this problem'),
      ),
    ];
  }
  // Only a peer certificate can be reported as untrusted, because the CAs that clients trust are unknown.
  if (fault?.kind !== 'untrusted' || side === 'client' || files.ca === null) return [];
  const remedy = `append its intermediate CAs to ${cert}, or add its CA to ${files.ca} on all members`;
  return [likelyRejection(cert, `${cert} ${fault.text} in ${files.ca}`, remedy)];
}

function nameProblems({ side, files, cert, chain }: CertificateUse): Finding[] {
  const fault = side === 'peer' ? nameFailure(chain[0], files.rules) : null;
  if (fault === null) return [];
  const flag = setting(`peer-cert-allowed-${files.rules.hosts.length > 0 ? 'hostname' : 'cn'}`);
  return [
    likelyRejection(cert, `${cert} ${fault.text}`, phrase`add its name to ${flag} on all members`),
  ];
}

function revocationProblems(use: CertificateUse): Finding[] {
  const { side, files, cert, chain, revocations } = use;
  // A revocation list that cannot be used is reported separately.
  if (side === 'client' || !revocations || revocations.serials instanceof Error) return [];
  const fault = revocationFailure(chain, revocations.serials);
  const remedy = replacementRemedy(use, cert, `one that ${files.crl} does not list`);
  return fault === null ? [] : [refusal(cert, `${cert} ${fault.text}`, remedy)];
}

/**
 * Reports an ECDSA certificate without the digitalSignature key usage. Go accepts it, but OpenSSL cannot use it in TLS
 * 1.2.
 */
function signingProblems(use: CertificateUse): Finding[] {
  const { files, cert, chain, purposes } = use;
  const [{ key, keyUsage }] = chain;
  const cannotSign = key.kind.startsWith('P-') && keyUsage?.signs === false;
  if (!cannotSign || !purposes.includes('serverAuth')) return [];
  const { minVersion, maxVersion } = files.protocol;
  const isOnlyVersion = maxVersion === 'TLSv1.2';
  // Peers negotiate TLS 1.3, so they are affected only if it is disabled.
  if (minVersion === 'TLSv1.3' || (use.side === 'peer' && !isOnlyVersion)) return [];
  const problem = {
    what: 'a certificate does not work with TLS 1.2',
    cause: `${cert} has an ECDSA key, and its key usage lacks digitalSignature`,
    remedy: phrase`use only TLS 1.3 (${setting('tls-min-version')}), or ${replacementRemedy(use, cert, 'one whose key usage has digitalSignature')}`,
  };
  return [{ file: cert, rank: isOnlyVersion ? ranks.refused : ranks.likelyRefused, problem }];
}

/**
 * Go 1.27 accepts ML-DSA signatures on certificates, but omits them from `signature_algorithms_cert` (go.dev/issue/82536).
 * OpenSSL then refuses to present such a certificate.
 */
function goClientProblems(use: CertificateUse): Finding[] {
  const { side, cert, chain } = use;
  if (side !== 'client' || !chain[0].isSignedWithMlDsa) return [];
  const problem = {
    what: 'a certificate does not work with Go clients, such as etcdctl',
    cause: `${cert} is signed with ML-DSA, which Go 1.27 does not announce, so OpenSSL ends the handshake`,
    remedy: replacementRemedy(use, cert, 'one that an RSA, ECDSA or Ed25519 CA has signed'),
  };
  return [{ file: cert, rank: ranks.likelyRefused, problem }];
}

function hostProblems(use: CertificateUse): Finding[] {
  const { side, files, cert, chain, urls } = use;
  if (side === 'peer' && !files.rules.checksServerHost) return [];
  const [leaf] = chain;
  const hosts = urls
    .filter((url) => url.startsWith('https:'))
    .flatMap((url) => urlAddress(url)?.host ?? [])
    .map(withoutZone)
    .filter((host) => host !== '0.0.0.0' && host !== '::');
  const missing = [...new Set(hosts)].filter((host) => !matchesHost(leaf.names, host)).join(', ');
  if (missing === '') return [];
  const flag = setting(side === 'peer' ? 'initial-advertise-peer-urls' : 'advertise-client-urls');
  const effect = side === 'peer' ? 'Members refuse it' : 'Clients that check it refuse it';
  const problem = {
    what: 'a certificate does not match the advertised host',
    cause: `${cert} is for ${hostsOf(leaf)}, and not for ${missing}. ${effect}`,
    remedy: phrase`correct ${flag}, or ${replacementRemedy(use, cert, `one with ${missing} among its subject alternative names`)}`,
  };
  return [{ file: cert, rank: side === 'peer' ? ranks.likelyRefused : ranks.clientHost, problem }];
}

export const unusableCrlProblem = ({ message }: Error): Problem => ({
  what: 'a revocation list cannot be used',
  cause: `${message}. As a result, every certificate is refused`,
  remedy:
    'put a complete revocation list at that path, readable by the member. No restart is needed',
});
