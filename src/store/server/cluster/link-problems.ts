/** Advice to the operator for a failing connection between members. */

import {
  bareSetting,
  either,
  etcdctl,
  phrase,
  setting,
  type Text,
} from '../../../common/phrase.ts';
import { systemRemedy } from '../../../common/system-remedy.ts';
import { dialAddressOf, isSecure } from '../config/urls.ts';
import type { Problem } from '../log/problems.ts';
import {
  codeOf,
  type Fault,
  type FaultCode,
  isCertificateFault,
  withPeerName,
} from '../net/fault-codes.ts';

export interface Failure extends Fault {
  /** The peer is unreachable, rejects this member, is rejected by this member, or does not dial this member. */
  readonly kind: 'unreachable' | 'refused' | 'turnedAway' | 'oneWay';
}

export interface OtherMember {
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
  readonly other: string;
  /** The member whose certificate is not accepted, and the one that checks it. */
  readonly holder: string;
  readonly checker: string;
  /** How to change the address of the other member. */
  readonly readdress: Text;
}

type Remedies = { readonly [Code in FaultCode]?: (context: RemedyContext) => Text };

/** Advice for connection failures that also occur normally, while a member starts, stops, joins or leaves. */
const transientRemedies: Remedies = {
  portClosed: ({ other, readdress }) =>
    phrase`start ${other}. If it is running, compare the address with its ${bareSetting('listen-peer-urls')}. If the address is wrong, ${readdress}`,
  nameNotFound: ({ readdress }) =>
    phrase`add the name to DNS or /etc/hosts. If it is misspelt, ${readdress}`,
  unreachable: ({ other, readdress }) =>
    phrase`check that the machine of ${other} is up, and that no firewall drops the packets. If the address is wrong, ${readdress}`,
  silent: ({ other }) =>
    `check that the process of ${other} is not stopped or overloaded, and that no other program is using its port`,
  hungUp: ({ other, readdress }) =>
    phrase`if ${other} listens on https, its address must begin with https: ${readdress}. If a proxy is in between, check that ${other} is running`,
  tlsHungUp: ({ other }) =>
    phrase`check that ${other} is running, that this is its peer port, and that its ${bareSetting('peer-trusted-ca-file')} contains the CA of this member's certificate`,
  noPeer: () =>
    phrase`add a new member with "${etcdctl} member add" before starting it. Stop the peer if it does not belong to this cluster`,
  removed: ({ holder }) => `stop ${holder}, because it is no longer a member`,
  twin: () => 'stop the second process with this name, or correct the address that leads to it',
};

const peerTls = either({
  operator: '--peer-cert-file, --peer-key-file and --peer-trusted-ca-file',
  programmer: 'the option tls',
});

const sameScheme = (): Text =>
  phrase`use the same scheme, http or https, in ${setting('listen-peer-urls')} here and in the address that the peer dials`;

const sameTls = (): Text =>
  phrase`compare ${either({ operator: 'the --peer- flags', programmer: 'the option tls' })}, ${setting('cipher-suites')}, ${setting('tls-min-version')} and ${setting('tls-max-version')} of both sides`;

/** Advice for connection failures that persist until an operator fixes them. */
const persistentRemedies: Remedies = {
  revoked: ({ holder, checker }) =>
    phrase`if ${holder} is still trusted, give it a new certificate, which ${setting('peer-crl-file')} of ${checker} does not list`,
  revocationList: ({ checker }) => phrase`repair ${setting('peer-crl-file')} of ${checker}`,
  commonName: ({ holder, checker }) =>
    phrase`give ${holder} a certificate with a name in ${setting('peer-cert-allowed-cn')} of ${checker}, or add its name there`,
  allowedHost: ({ holder, checker }) =>
    phrase`give ${holder} a certificate for a host in ${setting('peer-cert-allowed-hostname')} of ${checker}, or add its host there`,
  callerAddress: ({ holder, checker }) =>
    phrase`give ${holder} a certificate for the address from which it connects, or start ${checker} with ${setting('peer-skip-client-san-verification', true)}`,
  calledHost: ({ holder, readdress }) =>
    phrase`give ${holder} a certificate for this host, or ${readdress}`,
  expired: ({ holder, checker }) =>
    phrase`renew ${setting('peer-cert-file')} of ${holder}. If it is valid, check its CA certificate, and the clock of ${checker}`,
  notValidYet: ({ holder, checker }) =>
    phrase`check the clock of ${checker}, and the date from which ${setting('peer-cert-file')} of ${holder} is valid`,
  unacceptable: ({ holder }) =>
    `reissue the certificate of ${holder}, or the CA certificate named in the cause, without this defect`,
  authority: ({ holder, checker }) =>
    phrase`give ${holder} a certificate signed by the cluster's CA, or add its CA to ${setting('peer-trusted-ca-file')} of ${checker}`,
  purpose: ({ holder }) =>
    phrase`give ${holder} a ${bareSetting('peer-cert-file')} whose extended key usage has both serverAuth and clientAuth`,
  noCertificate: ({ holder }) => phrase`start ${holder} with ${peerTls}`,
  portLacksTls: ({ other, readdress }) =>
    phrase`configure ${other} to listen on https. If it is meant to use http, ${readdress}`,
  callerHasTls: sameScheme,
  callerLacksTls: sameScheme,
  http: () =>
    phrase`send clients to ${setting('listen-client-urls')}. etcd servers cannot join this cluster`,
  otherProtocol: ({ other, readdress }) =>
    phrase`this is not the peer port of a member, but may be a client port. Look up ${setting('listen-peer-urls')} of ${other}, and ${readdress}`,
  handshake: sameTls,
  distrusted: sameTls,
  otherRestore: () =>
    'restore all members from the same file, with the same flags: copy the file that one member used to the others. Or correct the address if it leads to another cluster',
  otherCluster: () =>
    phrase`correct the address if it leads to another cluster. Members of a new cluster need the same ${bareSetting('initial-cluster-token')}`,
  otherNode: ({ checker }) =>
    phrase`an address leads to the wrong member: compare ${setting('listen-peer-urls')} of ${checker} with "${etcdctl} member list" and ${either({ operator: '--initial-cluster', programmer: 'that of the others' })}`,
  version: () => 'run the same version on all members',
  otherHistory: () =>
    'check that the address is right, and that each member uses its own, most recent data directory: see docs/store/members.md',
};

const remedyIn = (remedies: Remedies, fault: Fault): Remedies[FaultCode] => {
  const code = codeOf(fault);
  return code === null ? undefined : remedies[code];
};

/** Whether the connection failure needs an operator, and should therefore be reported promptly. */
export const isPersistent = (fault: Fault): boolean =>
  remedyIn(persistentRemedies, fault) !== undefined;

/** Whether the failure can occur briefly during a restart or a membership change. */
export const isTransient = (fault: Fault): boolean =>
  remedyIn(transientRemedies, fault) !== undefined;

const remedyFor = (fault: Fault, context: RemedyContext): Text | null =>
  (remedyIn(persistentRemedies, fault) ?? remedyIn(transientRemedies, fault))?.(context) ??
  systemRemedy(fault.cause);

const headlines: { readonly [Kind in Failure['kind']]: Pick<Problem, 'what'> } = {
  unreachable: { what: 'a member cannot be reached' },
  refused: { what: 'another member refuses this one' },
  turnedAway: { what: 'this member refuses another one' },
  oneWay: { what: 'a member does not connect to this one' },
};

/** What etcd logs when a connection to a member fails because of a certificate. */
function inEtcdOf(failure: Failure): string | null {
  const code = codeOf(failure);
  const isRefused = failure.kind === 'refused' && isCertificateFault(code);
  if (isRefused || code === 'commonName') return 'remote error: tls: bad certificate';
  return code === 'allowedHost' ? 'client certificate authentication failed' : null;
}

/** @param hasTls whether this member has a peer certificate */
export function linkProblem(failure: Failure, other: OtherMember, hasTls: boolean): Problem {
  const { name, url, id = null, advertisedUrl = null } = other;
  const { kind, reason } = failure;
  const [holder, checker] = kind === 'refused' ? ['this member', name] : [name, 'this member'];
  const cause = `${url}: ${withPeerName(reason, holder)}`;
  const inEtcd = inEtcdOf(failure);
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
  const readdress = phrase`correct ${setting('initial-cluster')}${id === null ? '' : phrase`, or ${update('URL')}`}`;
  const remedy = remedyFor(failure, { other: name, holder, checker, readdress });
  return { ...problem, remedy: remedy ?? `check the network, and read the log of ${name}` };
}

/** Describes a rejected inbound connection from an unknown peer. */
export function unknownPeerProblem(fault: Fault): Problem {
  const [other, checker] = ['the peer', 'this member'];
  const context = { other, holder: other, checker, readdress: 'correct its address' };
  return {
    what: 'a connection to the peer port was rejected',
    inEtcd: 'rejected connection on peer endpoint',
    cause: fault.reason,
    remedy:
      remedyFor(fault, context) ??
      'find the program that is connecting: only members may use this port',
  };
}
