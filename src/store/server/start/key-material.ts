/** The key material of a member: its TLS certificates, and the keys that sign its users' tokens. */

import { messageOf } from '../../../common/message-of.ts';
import { systemRemedy } from '../../../common/system-remedy.ts';
import { timeOfDayMs } from '../../../common/time-of-day.ts';
import { SignedTokens } from '../auth/signed-tokens.ts';
import type { MemberFlags } from '../config/flags.ts';
import type { Problem } from '../log/problems.ts';
import {
  allProblems,
  type RankedProblem,
  unusableCrlProblem,
} from '../tls/certificate-problems.ts';
import { type CertificateUse, usesOf } from '../tls/certificate-uses.ts';
import { type Certificates, ensureSelfSigned, readCertificates } from '../tls/certificates.ts';

export interface KeyMaterial {
  /** Null: members connect without TLS. */
  readonly peerTls: Certificates | null;
  readonly clientTls: Certificates | null;
  /** Null: tokens are not signed. */
  readonly signedTokens: SignedTokens | null;
}

/** @throws Error naming the file that cannot be used */
export async function readKeyMaterial({
  peerTls,
  clientTls,
  signing,
}: MemberFlags): Promise<KeyMaterial> {
  for (const files of [peerTls, clientTls]) {
    if (files?.pair && files.own) await ensureSelfSigned(files.pair, files.own);
  }
  return {
    peerTls: peerTls && readCertificates(peerTls),
    clientTls: clientTls && readCertificates(clientTls),
    signedTokens: signing && new SignedTokens(signing),
  };
}

/** The certificate problems that a member with these flags would report at its start. Writes no files. */
export function checkMemberCertificates(flags: MemberFlags): RankedProblem[] {
  const uses: CertificateUse[] = [];
  const unusable: Problem[] = [];
  for (const [side, configured, urls] of [
    ['peer', flags.peerTls, flags.advertisePeerUrls],
    ['client', flags.clientTls, flags.advertiseClientUrls],
  ] as const) {
    if (configured === null) continue;
    // Skip a self-signed certificate, because the member generates it only at startup.
    const files = configured.own === null ? configured : { ...configured, pair: null };
    try {
      const certificates = readCertificates(files);
      const serials = certificates.revocations?.serials;
      if (serials instanceof Error) unusable.push(unusableCrlProblem(serials));
      uses.push(...usesOf({ side, files, urls, isRenewed: false }, certificates));
    } catch (error) {
      const cause = messageOf(error);
      const remedy = systemRemedy(error) ?? 'correct or replace the file';
      unusable.push({ what: 'a certificate cannot be used', cause, remedy });
    }
  }
  // Remove duplicates, because the peer and client ports may use the same files.
  const fatal = new Map(unusable.map((problem) => [problem.cause, { ...problem, isFatal: true }]));
  return [...fatal.values(), ...allProblems(uses, timeOfDayMs())];
}
