/** Advice to the operator for a failing connection between members. */

import { type ConnectionErrorCode, certificateCodes } from '../../../common/connection-error.ts';
import {
  bareSetting,
  byAudience,
  etcdctl,
  phrase,
  setting,
  type Text,
} from '../../../common/phrase.ts';
import { systemRemedy } from '../../../common/system-remedy.ts';
import { dialAddressOf, isSecure } from '../config/urls.ts';
import type { Problem } from '../log/problems.ts';
import { type ConnectionFailure, codeOf } from '../net/connection-failure.ts';
import { isRestored } from './cluster-name.ts';

export interface LinkFailure extends ConnectionFailure {
  /** The peer is unreachable, rejects this member, is rejected by this member, or does not dial this member. */
  readonly kind: 'unreachable' | 'refused' | 'turnedAway' | 'oneWay';
}

export interface PeerInfo {
  readonly name: string;
  /** The URL at which this member dials the peer. */
  readonly url: string;
  /** The member's ID for etcdctl, if that is known. */
  readonly id?: bigint | null;
  /** The address that the peer reports while it is connected to this member. */
  readonly advertisedUrl?: string | null;
}

/** The values substituted into the advice for the operator. */
interface RemedyContext {
  readonly peerName: string;
  /** `certHolder` is the member whose certificate was rejected, and `verifier` is the member that rejected it. */
  readonly certHolder: string;
  readonly verifier: string;
  /** How to change the address of the other member. */
  readonly addressRemedy: Text;
}

type AdviceKey = ConnectionErrorCode | 'otherRestore';

type Remedies = { readonly [Code in AdviceKey]?: (context: RemedyContext) => Text };

/** Advice for connection failures that also occur normally, while a member starts, stops, joins or leaves. */
const transientRemedies: Remedies = {
  portClosed: ({ peerName, addressRemedy }) =>
    phrase`start ${peerName}. If it is running, compare the address with its ${bareSetting('listen-peer-urls')}. If the address is wrong, ${addressRemedy}`,
  nameNotFound: ({ addressRemedy }) =>
    phrase`add the name to DNS or /etc/hosts. If it is misspelt, ${addressRemedy}`,
  unreachable: ({ peerName, addressRemedy }) =>
    phrase`check that the machine of ${peerName} is up, and that no firewall drops the packets. If the address is wrong, ${addressRemedy}`,
  silent: ({ peerName }) =>
    `check that the process of ${peerName} is not stopped or overloaded, that no other program is using its port, and that the path carries packets of the full MTU`,
  closed: ({ peerName, addressRemedy }) =>
    phrase`if ${peerName} listens on https, its address must begin with https: ${addressRemedy}. If a proxy is in between, check that ${peerName} is running`,
  tlsClosed: ({ peerName }) =>
    phrase`check that ${peerName} is running, that this is its peer port, and that its ${bareSetting('peer-trusted-ca-file')} contains the CA of this member's certificate`,
  unknownPeer: () =>
    phrase`add a new member with "${etcdctl} member add" before starting it. Stop the peer if it does not belong to this cluster`,
  removed: ({ certHolder }) => `stop ${certHolder}, because it is no longer a member`,
  duplicateNode: () =>
    'stop the second process with this name, or correct the address that leads to it',
};

const peerTls = byAudience({
  operator: '--peer-cert-file, --peer-key-file and --peer-trusted-ca-file',
  programmer: 'the option tls',
});

const schemeRemedy = (): Text =>
  phrase`use the same scheme, http or https, in ${setting('listen-peer-urls')} here and in the address that the peer dials`;

const tlsRemedy = (): Text =>
  phrase`compare ${byAudience({ operator: 'the --peer- flags', programmer: 'the option tls' })}, ${setting('cipher-suites')}, ${setting('tls-min-version')} and ${setting('tls-max-version')} of both sides`;

/** Advice for connection failures that persist until an operator fixes them. */
const persistentRemedies: Remedies = {
  revoked: ({ certHolder, verifier }) =>
    phrase`if ${certHolder} is still trusted, give it a new certificate, which ${setting('peer-crl-file')} of ${verifier} does not list`,
  revocationList: ({ verifier }) => phrase`repair ${setting('peer-crl-file')} of ${verifier}`,
  commonName: ({ certHolder, verifier }) =>
    phrase`give ${certHolder} a certificate with a name in ${setting('peer-cert-allowed-cn')} of ${verifier}, or add its name there`,
  allowedHost: ({ certHolder, verifier }) =>
    phrase`give ${certHolder} a certificate for a host in ${setting('peer-cert-allowed-hostname')} of ${verifier}, or add its host there`,
  clientAddress: ({ certHolder, verifier }) =>
    phrase`give ${certHolder} a certificate for the address from which it connects, or start ${verifier} with ${setting('peer-skip-client-san-verification', true)}`,
  hostMismatch: ({ certHolder, addressRemedy }) =>
    phrase`give ${certHolder} a certificate for this host, or ${addressRemedy}`,
  expired: ({ certHolder, verifier }) =>
    phrase`renew ${setting('peer-cert-file')} of ${certHolder}. If it is valid, check its CA certificate, and the clock of ${verifier}`,
  notValidYet: ({ certHolder, verifier }) =>
    phrase`check the clock of ${verifier}, and the date from which ${setting('peer-cert-file')} of ${certHolder} is valid`,
  unacceptable: ({ certHolder }) =>
    `reissue the certificate of ${certHolder}, or the CA certificate named in the cause, without this defect`,
  unknownCa: ({ certHolder, verifier }) =>
    phrase`give ${certHolder} a certificate signed by the cluster's CA, or add its CA to ${setting('peer-trusted-ca-file')} of ${verifier}`,
  purpose: ({ certHolder }) =>
    phrase`give ${certHolder} a ${bareSetting('peer-cert-file')} whose extended key usage has both serverAuth and clientAuth`,
  noCertificate: ({ certHolder }) => phrase`start ${certHolder} with ${peerTls}`,
  portLacksTls: ({ peerName, addressRemedy }) =>
    phrase`configure ${peerName} to listen on https. If it is meant to use http, ${addressRemedy}`,
  clientHasTls: schemeRemedy,
  clientLacksTls: schemeRemedy,
  http: () =>
    phrase`send clients to ${setting('listen-client-urls')}. etcd servers cannot join this cluster`,
  otherProtocol: ({ peerName, addressRemedy }) =>
    phrase`this is not the peer port of a member, but may be a client port. Look up ${setting('listen-peer-urls')} of ${peerName}, and ${addressRemedy}`,
  handshake: tlsRemedy,
  distrusted: tlsRemedy,
  otherRestore: () =>
    'restore all members from the same file, with the same flags: copy the file that one member used to the others. Or correct the address if it leads to another cluster',
  otherCluster: () =>
    phrase`correct the address if it leads to another cluster. Members of a new cluster need the same ${bareSetting('initial-cluster-token')}`,
  otherNode: ({ verifier }) =>
    phrase`an address leads to the wrong member: compare ${setting('listen-peer-urls')} of ${verifier} with "${etcdctl} member list" and ${byAudience({ operator: '--initial-cluster', programmer: 'that of the others' })}`,
  version: () => 'run the same version on all members',
  otherHistory: () =>
    'check that the address is right, and that each member uses its own, most recent data directory: see docs/store/members.md',
};

const remedyIn = (remedies: Remedies, fault: ConnectionFailure): Remedies[AdviceKey] => {
  const code = codeOf(fault);
  // The reason quotes both cluster names.
  if (code === 'otherCluster' && isRestored(fault.reason)) return remedies.otherRestore;
  return code === null ? undefined : remedies[code];
};

/** Whether the connection failure needs an operator, and should therefore be reported promptly. */
export const isPersistent = (fault: ConnectionFailure): boolean =>
  remedyIn(persistentRemedies, fault) !== undefined;

/** Whether the failure can occur briefly during a restart or a membership change. */
export const isTransient = (fault: ConnectionFailure): boolean =>
  remedyIn(transientRemedies, fault) !== undefined;

const remedyFor = (fault: ConnectionFailure, context: RemedyContext): Text | null =>
  (remedyIn(persistentRemedies, fault) ?? remedyIn(transientRemedies, fault))?.(context) ??
  systemRemedy(fault.cause);

const headlines: { readonly [Kind in LinkFailure['kind']]: Pick<Problem, 'what'> } = {
  unreachable: { what: 'a member cannot be reached' },
  refused: { what: 'another member refuses this one' },
  turnedAway: { what: 'this member refuses another one' },
  oneWay: { what: 'a member does not connect to this one' },
};

/** What etcd logs when a connection to a member fails because of a certificate. */
function etcdMessageOf(failure: LinkFailure): string | null {
  const code = codeOf(failure);
  const isRefused = failure.kind === 'refused' && certificateCodes.some((it) => it === code);
  if (isRefused || code === 'commonName') return 'remote error: tls: bad certificate';
  return code === 'allowedHost' ? 'client certificate authentication failed' : null;
}

/** Replaces "the caller" at the start of a rejection message with the peer's name. */
const withPeerName = (reason: string, name: string): string =>
  reason.replace(/(?<=^|^the certificate of )the caller/, () => name);

/** @param hasTls whether this member has a peer certificate */
export function linkProblem(failure: LinkFailure, other: PeerInfo, hasTls: boolean): Problem {
  const { name, url, id = null, advertisedUrl = null } = other;
  const { kind, reason } = failure;
  const [certHolder, verifier] = kind === 'refused' ? ['this member', name] : [name, 'this member'];
  const cause = `${url}: ${withPeerName(reason, certHolder)}`;
  const inEtcd = etcdMessageOf(failure);
  const problem = { ...headlines[kind], peer: name, cause, ...(inEtcd && { inEtcd }) };
  const update = (to: string): Text =>
    phrase`run "${etcdctl} member update ${id?.toString(16) ?? 'ID'} --peer-urls=${to}"`;
  if (kind === 'oneWay') {
    const remedy = `read the log of ${name}: it has a wrong address for this member, does not accept its certificate, or a firewall blocks this direction`;
    return { ...problem, remedy };
  }
  if (isSecure(url) && !hasTls) {
    return {
      ...problem,
      cause: `${url}: the address is https, but this member has no peer certificate`,
      remedy: phrase`start this member with ${peerTls}`,
    };
  }
  if (advertisedUrl !== null && dialAddressOf(advertisedUrl) !== dialAddressOf(url)) {
    return {
      ...problem,
      cause: `${problem.cause}. It connects to this member, and advertises ${advertisedUrl}`,
      remedy: phrase`if the peer has moved, ${update(advertisedUrl)}. If that process is a duplicate, stop it`,
    };
  }
  const addressRemedy = phrase`correct ${setting('initial-cluster')}${id === null ? '' : phrase`, or ${update('URL')}`}`;
  const remedy = remedyFor(failure, { peerName: name, certHolder, verifier, addressRemedy });
  return { ...problem, remedy: remedy ?? `check the network, and read the log of ${name}` };
}

/** Describes a rejected inbound connection from an unknown peer. */
export function unknownPeerProblem(fault: ConnectionFailure): Problem {
  const context = {
    peerName: 'the peer',
    certHolder: 'the peer',
    verifier: 'this member',
    addressRemedy: 'correct its address',
  };
  return {
    what: 'a connection to the peer port was rejected',
    inEtcd: 'rejected connection on peer endpoint',
    cause: fault.reason,
    remedy:
      remedyFor(fault, context) ??
      'find the program that is connecting: only members may use this port',
  };
}
