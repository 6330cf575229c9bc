/** The key material of a member: its TLS certificates, and the keys that sign its users' tokens. */

import { SignedTokens } from '../auth/signed-tokens.ts';
import type { MemberFlags } from '../config/flags.ts';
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
