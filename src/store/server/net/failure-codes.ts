/**
 * Classifies connection failures.
 *
 * A rejection is only a string: the peer protocol and a `Verifier` carry nothing else. Peers of the last release send and
 * match the same strings, so the matched phrases are part of the peer protocol. Each pattern is anchored at the start,
 * so that a name inside a message cannot cause a false match.
 */

import { ConnectionError, type ConnectionErrorCode } from '../../../cluster/transport/index.ts';

export interface ConnectionFailure {
  readonly reason: string;
  /** The underlying error, if the failure occurred in this process. */
  readonly cause?: Error | undefined;
}

const certificateCodes = [
  'noCertificate',
  'revoked',
  'revocationList',
  'commonName',
  'allowedHost',
  'callerAddress',
  'calledHost',
  'expired',
  'notValidYet',
  'unacceptable',
  'authority',
  'purpose',
] as const;

export type ConnectionFailureCode =
  | ConnectionErrorCode
  | (typeof certificateCodes)[number]
  | 'callerHasTls'
  | 'http'
  | 'otherRestore'
  | 'otherCluster'
  | 'otherNode'
  | 'version'
  | 'twin'
  | 'otherHistory'
  | 'noPeer'
  | 'removed';

/** An expired or not yet valid CA gets the same code as the certificate itself would. */
const orCa = '(?:is not acceptable: its authority "(?:[^"\\\\]|\\\\.)*" )?';

const certificate = (problem: string): RegExp =>
  RegExp(`^(?:its certificate|the certificate of the caller) (?:${problem})`);

/**
 * Maps rejection messages to codes. The first match wins, so patterns that begin with an arbitrary node name come last.
 */
const rejectionPatterns: readonly (readonly [ConnectionFailureCode, RegExp])[] = [
  ['noCertificate', /^the caller has no certificate/],
  ['revoked', certificate('is revoked')],
  ['revocationList', certificate('is refused, because the revocation list')],
  ['commonName', certificate('has a common name that is not allowed')],
  ['allowedHost', certificate('is for no host that is allowed')],
  ['callerAddress', certificate('is not for the address')],
  ['calledHost', certificate('is not for the host')],
  ['expired', certificate(`${orCa}has expired`)],
  ['notValidYet', certificate(`${orCa}is not valid yet`)],
  ['unacceptable', certificate('is not acceptable')],
  ['authority', certificate('is signed by an authority that is not trusted|cannot be verified')],
  ['purpose', certificate('does not allow (?:client|server)Auth')],
  ['callerHasTls', /^the caller speaks TLS,/],
  ['http', /^the caller speaks HTTP,/],
  ['otherRestore', /^this is the cluster ".* restored as /],
  ['otherCluster', /^this is the cluster "/],
  ['otherNode', /^this is node /],
  ['version', /^the (?:caller|peer) speaks version |^this member's version \(/],
  ['twin', /^another process goes by the name /],
  ['otherHistory', /^another directory has taken |^the cluster \S+ knows another directory as /],
  ['otherHistory', /^.+ belongs to the cluster \S+, and |^.+ have different histories, because /],
  ['version', /^.+ tells of none: it is of an earlier version/],
  ['noPeer', /^.+ is no peer of .+, which was not told its address/],
  ['removed', /^.+ was removed from the cluster/],
];

/** Classifies a failure. Returns null for a system error or an unknown rejection. */
export function codeOf({ reason, cause }: ConnectionFailure): ConnectionFailureCode | null {
  if (cause instanceof ConnectionError) return cause.fault;
  return rejectionPatterns.find(([, pattern]) => pattern.test(reason))?.[0] ?? null;
}

export const isCertificateFailure = (code: ConnectionFailureCode | null): boolean =>
  certificateCodes.some((known) => known === code);

/** Replaces "the caller" at the start of a rejection message with the peer's name. */
export const withPeerName = (reason: string, name: string): string =>
  reason.replace(/(?<=^|^the certificate of )the caller/, () => name);
