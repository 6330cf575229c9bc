/** How the settings of an embedded member differ from those of `raftwright serve`, which has etcd's defaults. */

import type { Embedding } from '../embedded/messages.ts';
import { FlagError } from '../server/config/flag-values.ts';
import type { MemberFlags } from '../server/config/flags.ts';

/** @throws FlagError if a client could bypass authentication by acting as a member */
export function embeddedFlags(flags: MemberFlags, embedding: Embedding): MemberFlags {
  const { hasListen, rootPassword, guardsPeerPort } = embedding;
  if (guardsPeerPort && admitsClientsAsPeers(flags)) {
    throw new FlagError(
      "with tls and a password, the peer port must tell members from clients, or any client's certificate could copy all data. " +
        "List the common names of the members' certificates, as in flags: ['--peer-cert-allowed-cn=member']",
    );
  }
  return {
    ...flags,
    isForOwnClient: !hasListen,
    ...(rootPassword !== null && { rootPassword }),
  };
}

function admitsClientsAsPeers({ peerTls, clientTls }: MemberFlags): boolean {
  if (peerTls === null || peerTls.ca === null || peerTls.ca !== clientTls?.ca) return false;
  return peerTls.rules.commonNames.length === 0 && peerTls.rules.hosts.length === 0;
}
