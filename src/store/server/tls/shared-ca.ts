/** Detects settings under which client certificates are also accepted on the peer port, where no permissions apply. */

import { byAudience, phrase, setting } from '../../../common/phrase.ts';
import { type Certificate, isSameCa, quotedSubjectOf, verify } from '../../x509/index.ts';
import type { Problem } from '../log/problems.ts';
import type { CertificateUse } from './certificate-uses.ts';

export function sharedCaProblem(uses: readonly CertificateUse[], nowMs: number): Problem | null {
  const peer = uses.find(({ side }) => side === 'peer');
  const client = uses.find(({ side }) => side === 'client');
  if (!peer?.files.requiresClientCert || !client?.files.requiresClientCert) return null;
  const { commonNames, hosts } = peer.files.rules;
  if (commonNames.length > 0 || hosts.length > 0) return null;

  const intermediates = uses.flatMap(({ chain }) => chain.slice(1));
  const shared = sharedCaOf(peer.caCertificates, client.caCertificates, nowMs, intermediates);
  if (shared === undefined) return null;

  const restrict = phrase`list the common names of the members' certificates in ${setting('peer-cert-allowed-cn')}`;
  const separate = phrase`use a CA that signs only for members in ${setting('peer-trusted-ca-file')}`;
  return {
    what: 'client certificates are accepted at the peer port',
    cause: `both ports trust the CA ${quotedSubjectOf(shared.x509)}, so a client can act as a member and bypass all permissions`,
    // Do not suggest a separate peer CA to users of `startStore`, which takes one CA for both ports.
    remedy: byAudience({ operator: phrase`${restrict}, or ${separate}`, programmer: restrict }),
  };
}

/** Finds a client CA whose certificates the peer CAs also accept. */
export function sharedCaOf(
  peerCas: readonly Certificate[],
  clientCas: readonly Certificate[],
  nowMs: number,
  intermediates: readonly Certificate[] = [],
): Certificate | undefined {
  const options = { caCertificates: peerCas, purpose: 'clientAuth', nowMs } as const;
  // Include intermediate CAs, which a client could send to chain its certificate to a CA that the peer port trusts.
  return clientCas.find(
    (ca) =>
      peerCas.some((it) => isSameCa(it, ca)) ||
      verify([ca, ...clientCas, ...intermediates], options).fault === null,
  );
}
