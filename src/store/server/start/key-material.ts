/** The key material of a member: its TLS certificates, and the keys that sign its users' tokens. */

import { messageOf } from '../../../common/message-of.ts';
import { systemRemedy } from '../../../common/system-remedy.ts';
import { timeOfDayMs } from '../../../common/time-of-day.ts';
import { SignedTokens } from '../auth/signed-tokens.ts';
import type { MemberFlags } from '../config/flags.ts';
import type { Problem } from '../log/problems.ts';
import { findingsOf, usesOf } from '../tls/certificate-problems.ts';
import { type Certificates, makeCertificate, readCertificates } from '../tls/certificates.ts';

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
    if (files?.pair && files.own) await makeCertificate(files.pair, files.own);
  }
  return {
    peerTls: peerTls && readCertificates(peerTls),
    clientTls: clientTls && readCertificates(clientTls),
    signedTokens: signing && new SignedTokens(signing),
  };
}

/**
 * What a member with these flags would report about its certificates at its start. It writes nothing.
 * A problem is fatal if the member would not start, or connections would fail.
 */
export function judgeCertificates(flags: MemberFlags): (Problem & { readonly isFatal: boolean })[] {
  const places = [
    { side: 'peer', files: flags.peerTls, urls: flags.advertisePeerUrls },
    { side: 'client', files: flags.clientTls, urls: flags.advertiseClientUrls },
  ] as const;
  return places.flatMap(({ side, files: given, urls }) => {
    if (given === null) return [];
    // The member makes such a certificate at its start.
    const files = given.own === null ? given : { ...given, pair: null };
    try {
      return usesOf({ side, files, urls, isRenewed: false }, readCertificates(files))
        .flatMap((use) => findingsOf(use, timeOfDayMs()))
        .map(({ problem, rank }) => ({ ...problem, isFatal: rank < 2 }));
    } catch (error) {
      const cause = messageOf(error);
      const remedy = systemRemedy(cause) ?? 'correct the file';
      return [{ what: 'a certificate cannot be used', cause, remedy, isFatal: true }];
    }
  });
}
