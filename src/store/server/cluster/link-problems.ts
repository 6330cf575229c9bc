/**
 * What to do about a connection between members that fails. Reasons are texts, because refusals arrive as such, also
 * from earlier versions. Most come from transport/tcp/faults.ts.
 */

import { systemRemedy } from '../../../common/system-remedy.ts';
import { dialled, isSecure } from '../config/urls.ts';
import type { Problem } from '../log/problems.ts';

export interface Failure {
  /** The other member cannot be reached, refuses this one, is refused by this one, or does not call it. */
  readonly kind: 'unreachable' | 'refused' | 'turnedAway' | 'oneWay';
  readonly reason: string;
}

export interface OtherMember {
  readonly name: string;
  /** Where this member calls it. */
  readonly url: string;
  /** Its ID for etcdctl, if that is known. */
  readonly id?: bigint | null;
  /** The address that it reports while it is connected to this member. */
  readonly toldUrl?: string | null;
}

/** The names that a remedy uses. */
interface Words {
  readonly other: string;
  /** The member whose certificate is not accepted, and the one that checks it. */
  readonly holder: string;
  readonly checker: string;
  /** How to change the address of the other member. */
  readonly readdress: string;
}

type Remedies = readonly (readonly [reason: RegExp, remedy: (words: Words) => string])[];

/** These failures also occur while a member starts, stops, joins or leaves. */
const passing: Remedies = [
  [
    /connection was refused/,
    ({ other, readdress }) =>
      `start ${other}. If it runs, compare the address with its --listen-peer-urls. If the address is wrong, ${readdress}`,
  ],
  [
    /host name was not found/,
    ({ readdress }) => `add the name to DNS or /etc/hosts. If it is misspelt, ${readdress}`,
  ],
  [
    /timed out|no route/,
    ({ other, readdress }) =>
      `check that the machine of ${other} is up, and that no firewall drops the packets. If the address is wrong, ${readdress}`,
  ],
  [
    /no answer for/,
    ({ other }) =>
      `check that the process of ${other} is not stopped or overloaded, and that no other program has its port`,
  ],
  [
    /port that needs TLS/,
    ({ other, readdress }) =>
      `if ${other} listens at https, its address must begin with https: ${readdress}. If a proxy is in between, check that ${other} runs`,
  ],
  [
    /TLS connection was closed/,
    ({ other }) =>
      `check that ${other} runs, that this is its peer port, and that its --peer-trusted-ca-file has the authority of this member's certificate`,
  ],
  [
    /is no peer of/,
    () =>
      'add a new member by "etcdctl member add" before it starts. Stop one that does not belong here',
  ],
  [/was removed from/, ({ holder }) => `stop ${holder}, because it is no longer a member`],
  [
    /another process goes by/,
    () => 'stop the second process with this name, or correct the address that leads to it',
  ],
];

/** These failures last until an operator acts. */
const lasting: Remedies = [
  [
    /certificate.* is revoked/,
    ({ holder, checker }) =>
      `if ${holder} is still trusted, give it a new certificate, which --peer-crl-file of ${checker} does not list`,
  ],
  [/revocation list cannot be used/, ({ checker }) => `repair --peer-crl-file of ${checker}`],
  [
    /common name that is not allowed/,
    ({ holder, checker }) =>
      `give ${holder} a certificate with a name in --peer-cert-allowed-cn of ${checker}, or add its name there`,
  ],
  [
    /no host that is allowed/,
    ({ holder, checker }) =>
      `give ${holder} a certificate for a host in --peer-cert-allowed-hostname of ${checker}, or add its host there`,
  ],
  [
    /is not for the address/,
    ({ holder, checker }) =>
      `give ${holder} a certificate for the address from which it calls, or start ${checker} with --peer-skip-client-san-verification`,
  ],
  [
    /is not for the host/,
    ({ holder, readdress }) => `give ${holder} a certificate for this host, or ${readdress}`,
  ],
  [
    /certificate.* has expired/,
    ({ holder, checker }) =>
      `renew --peer-cert-file of ${holder}. If it is valid, check its authority, and the clock of ${checker}`,
  ],
  [
    /certificate.* is not valid yet/,
    ({ holder, checker }) =>
      `check the clock of ${checker}, and the date from which --peer-cert-file of ${holder} is valid`,
  ],
  [
    /certificate.* is not acceptable/,
    ({ holder }) =>
      `issue the certificate of ${holder}, or the authority that the cause names, again without this fault`,
  ],
  [
    /authority that is not trusted|cannot be verified/,
    ({ holder, checker }) =>
      `give ${holder} a certificate of the cluster's authority, or add its authority to --peer-trusted-ca-file of ${checker}`,
  ],
  [
    /does not allow (client|server)Auth/,
    ({ holder }) =>
      `give ${holder} a --peer-cert-file whose extended key usage has both serverAuth and clientAuth`,
  ],
  [
    /has no certificate/,
    ({ holder }) =>
      `start ${holder} with --peer-cert-file, --peer-key-file and --peer-trusted-ca-file`,
  ],
  [
    /the port does not speak TLS/,
    ({ other, readdress }) =>
      `let ${other} listen at https. If it is meant to use http, ${readdress}`,
  ],
  [
    /the caller (speaks|does not speak) TLS/,
    () =>
      'use the same scheme, http or https, in --listen-peer-urls here and in the address that the caller has',
  ],
  [
    /speaks HTTP/,
    () => 'send clients to --listen-client-urls. Members of etcd itself cannot join this cluster',
  ],
  [
    /another protocol answers/,
    ({ other, readdress }) =>
      `this is not the peer port of a member, but perhaps one for clients. Look up --listen-peer-urls of ${other}, and ${readdress}`,
  ],
  [
    /TLS handshake|does not accept the certificate/,
    () =>
      'compare the --peer- flags, --cipher-suites, --tls-min-version and --tls-max-version of both sides',
  ],
  [
    /this is the cluster .* restored as /,
    () =>
      'restore all members from the same file, with the same flags: copy the file that one has used to the others. Or correct the address if it leads to another cluster',
  ],
  [
    /this is the cluster/,
    () =>
      'correct the address if it leads to another cluster. Members of a new cluster need the same --initial-cluster-token',
  ],
  [
    /this is node/,
    ({ checker }) =>
      `an address leads to the wrong member: compare --listen-peer-urls of ${checker} with "etcdctl member list" and --initial-cluster`,
  ],
  [/too old|speaks version|earlier version/, () => 'run the same version on all members'],
  [
    /belongs to the cluster|different histories|another directory/,
    () =>
      'check that the address is right, and that each member runs on its own, newest data directory: see docs/store/members.md',
  ],
];

/** Whether the failure should be reported at once. */
export const isLasting = ({ reason }: Failure): boolean =>
  lasting.some(([pattern]) => pattern.test(reason));

/** Whether a change of the members may cause it for a moment. */
export const isPassing = (reason: string): boolean =>
  passing.some(([pattern]) => pattern.test(reason));

function remedyFor(reason: string, words: Words): string | null {
  const known = [...lasting, ...passing].find(([pattern]) => pattern.test(reason));
  return known?.[1](words) ?? systemRemedy(reason);
}

const headlines: { readonly [Kind in Failure['kind']]: Pick<Problem, 'what'> } = {
  unreachable: { what: 'a member cannot be reached' },
  refused: { what: 'another member refuses this one' },
  turnedAway: { what: 'this member refuses another one' },
  oneWay: { what: 'a member does not connect to this one' },
};

/** What etcd logs when a connection to a member fails because of a certificate. */
function inEtcdOf({ kind, reason }: Failure): string | null {
  const isRefused = kind === 'refused' && /certificate/.test(reason);
  if (isRefused || /common name/.test(reason)) return 'remote error: tls: bad certificate';
  return /no host that is allowed/.test(reason) ? 'client certificate authentication failed' : null;
}

/** @param hasTls whether this member has a peer certificate */
export function linkProblem(failure: Failure, other: OtherMember, hasTls: boolean): Problem {
  const { name, url, id = null, toldUrl = null } = other;
  const { kind, reason } = failure;
  const [holder, checker] = kind === 'refused' ? ['this member', name] : [name, 'this member'];
  const cause = `${url}: ${reason.replace('the caller', () => holder)}`;
  const inEtcd = inEtcdOf(failure);
  const problem = { ...headlines[kind], peer: name, cause, ...(inEtcd && { inEtcd }) };
  const update = (to: string): string =>
    `run "etcdctl member update ${id?.toString(16) ?? 'ID'} --peer-urls=${to}"`;
  if (kind === 'oneWay') {
    const remedy = `read the log of ${name}: it has a wrong address of this member, does not accept its certificate, or a firewall blocks this direction`;
    return { ...problem, remedy };
  }
  if (isSecure(url) && !hasTls) {
    return {
      ...problem,
      cause: `${url}: the address is https, and this member has no peer certificate`,
      remedy: 'start this member with --peer-cert-file, --peer-key-file and --peer-trusted-ca-file',
    };
  }
  if (toldUrl !== null && dialled(toldUrl) !== dialled(url)) {
    return {
      ...problem,
      cause: `${problem.cause}. It calls this member, and says that it is at ${toldUrl}`,
      remedy: `if it has moved, ${update(toldUrl)}. If that is a copy, stop it`,
    };
  }
  const readdress = `correct --initial-cluster${id === null ? '' : `, or ${update('URL')}`}`;
  const remedy = remedyFor(reason, { other: name, holder, checker, readdress });
  return { ...problem, remedy: remedy ?? `check the network, and read the log of ${name}` };
}

/** For a caller that is not known to be a member. */
export function callerProblem(reason: string): Problem {
  const [other, checker] = ['the caller', 'this member'];
  const words = { other, holder: other, checker, readdress: 'correct its address' };
  return {
    what: 'a caller at the peer port is refused',
    inEtcd: 'rejected connection on peer endpoint',
    cause: reason,
    remedy:
      remedyFor(reason, words) ?? 'find the program that calls: only members may use this port',
  };
}
