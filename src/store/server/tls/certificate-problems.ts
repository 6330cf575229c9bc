/** What is wrong with a member's own certificates, or will be soon. */

import { X509Certificate } from 'node:crypto';
import type { Problem } from '../log/problems.ts';
import { type CertificateFiles, type Certificates, certificatesIn } from './certificates.ts';
import { isFor } from './names.ts';

/** One certificate of a member, and what it is used for. */
export interface CertificateUse {
  readonly side: 'peer' | 'client';
  readonly files: CertificateFiles;
  /** The file of this certificate. */
  readonly cert: string;
  /** The certificate, and then those of intermediate authorities. */
  readonly chain: readonly X509Certificate[];
  readonly authority: X509Certificate | undefined;
  readonly needed: readonly Purpose[];
  /** The advertised addresses at which it is shown. */
  readonly urls: readonly string[];
  /** Whether the files were replaced while the member ran. */
  readonly isRenewed: boolean;
}

type Purpose = keyof typeof purposes;

const dayMs = 24 * 60 * 60_000;

const purposes = { serverAuth: '1.3.6.1.5.5.7.3.1', clientAuth: '1.3.6.1.5.5.7.3.2' } as const;

const parse = (contents: string): X509Certificate[] =>
  certificatesIn(contents).map((text) => new X509Certificate(text));

const endOf = ({ validTo }: X509Certificate): number => Date.parse(validTo);

const dateText = (ms: number): string => new Date(ms).toISOString().replace('.000', '');

/** When a certificate expires, for the log. */
export const validUntil = (certificate: X509Certificate): string => dateText(endOf(certificate));

/** The certificates of one side. Reading a long list of authorities takes time, so this is done once. */
export function usesOf(
  place: Pick<CertificateUse, 'side' | 'files' | 'urls' | 'isRenewed'>,
  { cert = '', asCaller, ca = [] }: Certificates,
): CertificateUse[] {
  const { side, files } = place;
  const { pair, callerPair } = files;
  const trusted = files.ca === null ? [] : ca.flatMap(parse);
  const use = (file: string, contents: string, needed: Purpose[]): CertificateUse => {
    const chain = parse(contents);
    const urls = needed.includes('serverAuth') ? place.urls : [];
    return { ...place, cert: file, chain, authority: authorityOf(chain, trusted), needed, urls };
  };
  const calling: Purpose[] = side === 'peer' && files.isDemanded ? ['clientAuth'] : [];
  return [
    ...(pair ? [use(pair.cert, cert, ['serverAuth', ...(asCaller ? [] : calling)])] : []),
    ...(callerPair && asCaller ? [use(callerPair.cert, asCaller.cert, calling)] : []),
  ];
}

/**
 * The worst problem of each file. Members and clients may share files.
 *
 * @param nowMs the time of day
 */
export function certificateProblems(
  uses: readonly CertificateUse[],
  nowMs: number,
): Map<string, Problem> {
  const findings = uses.flatMap((use) => findingsOf(use, nowMs)).sort((a, b) => b.rank - a.rank);
  return new Map(findings.map(({ file, problem }) => [file, problem]));
}

export function findingsOf(use: CertificateUse, nowMs: number): Finding[] {
  const { side, files, cert, chain, authority } = use;
  const [first] = chain;
  // Members do not check the certificates that they make themselves.
  if (first === undefined || (side === 'peer' && files.own !== null)) return [];
  return [
    ...chain.flatMap((certificate) => dateProblems(use, cert, certificate, nowMs)),
    ...(files.ca && authority ? dateProblems(use, files.ca, authority, nowMs) : []),
    ...purposeProblems(use, first),
    ...hostProblems(use, first),
  ];
}

interface Finding {
  readonly file: string;
  /**
   * The lowest rank is the worst. A host that does not match may be tolerated for years, so that problem must not hide
   * another one.
   */
  readonly rank: number;
  readonly problem: Problem;
}

/** The authority whose expiry matters. A file may also have earlier ones, which nobody uses any more. */
function authorityOf(
  chain: readonly X509Certificate[],
  trusted: readonly X509Certificate[],
): X509Certificate | undefined {
  const issuers = trusted.filter((it) => chain.some((issued) => issued.checkIssued(it)));
  return [...(issuers.length > 0 ? issuers : trusted)].sort((a, b) => endOf(b) - endOf(a))[0];
}

function replace({ files, cert }: CertificateUse, file: string, by: string): string {
  return files.own !== null && file === cert
    ? `remove ${file}, and start the member again: it then makes a new one`
    : `replace ${file} by ${by}. The member loads it without a restart`;
}

function dateProblems(
  use: CertificateUse,
  file: string,
  certificate: X509Certificate,
  nowMs: number,
): Finding[] {
  const [fromMs, toMs] = [Date.parse(certificate.validFrom), endOf(certificate)];
  const subject = (certificate.subject ?? '').replaceAll('\n', ', ');
  const named = `the ${file === use.cert ? 'certificate' : 'authority'} "${subject}" in ${file}`;
  const remedy = replace(use, file, 'a renewed one');
  if (nowMs > toMs) {
    const cause = `${named} expired at ${dateText(toMs)}, so new connections fail`;
    return [{ file, rank: 0, problem: { what: 'a certificate has expired', cause, remedy } }];
  }
  if (nowMs < fromMs) {
    const problem = {
      what: 'a certificate is not valid yet',
      cause: `${named} is valid from ${dateText(fromMs)} on, and it is ${dateText(nowMs)}`,
      remedy: 'correct the clock of this machine, or of the one that has issued the certificate',
    };
    return [{ file, rank: 0, problem }];
  }
  // Tools renew short-lived certificates when a third of their time is left. A renewal shows that there is such a tool.
  const soonMs = Math.max(
    Math.min(30 * dayMs, (toMs - fromMs) / 4),
    use.isRenewed ? 0 : 14 * dayMs,
  );
  if (toMs - nowMs > soonMs) return [];
  const cause = `${named} expires at ${dateText(toMs)}, in ${((toMs - nowMs) / dayMs).toFixed(1)} days`;
  return [{ file, rank: 2, problem: { what: 'a certificate expires soon', cause, remedy } }];
}

function purposeProblems(use: CertificateUse, own: X509Certificate): Finding[] {
  const { side, cert, needed } = use;
  // Despite its name, this is the extended key usage. A certificate without one allows everything.
  const allowed: readonly string[] | undefined = own.keyUsage;
  const lacking = needed.filter((purpose) => allowed?.includes(purposes[purpose]) === false);
  if (lacking.length === 0) return [];
  const problem = {
    what: 'a certificate lacks an extended key usage',
    cause: `${cert} lacks ${lacking.join(' and ')}, so ${side}s refuse it`,
    remedy: replace(use, cert, `one whose extended key usage has ${needed.join(' and ')}`),
  };
  return [{ file: cert, rank: 1, problem }];
}

function hostProblems(use: CertificateUse, own: X509Certificate): Finding[] {
  const { side, files, cert, urls } = use;
  const hosts = urls
    .map((url) => URL.parse(url))
    .flatMap((url) => (url?.protocol === 'https:' ? url.hostname.replace(/^\[|\]$/g, '') : []))
    .filter((host) => host !== '0.0.0.0' && host !== '::');
  const lacking = [...new Set(hosts)].filter((host) => !isFor(own, host)).join(', ');
  if (lacking === '') return [];
  const flag = side === 'peer' ? '--initial-advertise-peer-urls' : '--advertise-client-urls';
  const members = files.rules.checksCalledHost ? 'Members refuse it' : 'Members accept it anyway';
  const effect = side === 'peer' ? members : 'Clients that check it refuse it';
  const problem = {
    what: 'a certificate does not match the advertised host',
    cause: `${cert} is for ${own.subjectAltName ?? 'no host'}, and not for ${lacking}. ${effect}`,
    remedy: `correct ${flag}, or ${replace(use, cert, `one with ${lacking} among its subject alternative names`)}`,
  };
  return [{ file: cert, rank: side === 'peer' ? 4 : 3, problem }];
}
