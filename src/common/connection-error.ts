/** Why a connection between two nodes failed. A rejection's code is sent to the peer, so codes are never renamed. */

const networkCodes = [
  'portClosed',
  'nameNotFound',
  'unreachable',
  'silent',
  'closed',
  'tlsClosed',
  'otherProtocol',
  'portLacksTls',
  'clientLacksTls',
  'clientHasTls',
  'http',
  'distrusted',
  'handshake',
] as const;

export const certificateCodes = [
  'noCertificate',
  'revoked',
  'revocationList',
  'commonName',
  'allowedHost',
  'clientAddress',
  'hostMismatch',
  'expired',
  'notValidYet',
  'unacceptable',
  'unknownCa',
  'purpose',
] as const;

const identityCodes = [
  'otherCluster',
  'otherNode',
  'version',
  'duplicateNode',
  'otherHistory',
  'unknownPeer',
  'removed',
] as const;

export type ConnectionErrorCode = (
  | typeof networkCodes
  | typeof certificateCodes
  | typeof identityCodes
)[number];

export const connectionErrorCodes: readonly ConnectionErrorCode[] = [
  ...networkCodes,
  ...certificateCodes,
  ...identityCodes,
];

/** A failure of the network or of TLS, or a rejection by either node. */
export class ConnectionError extends Error {
  readonly fault: ConnectionErrorCode;

  constructor(fault: ConnectionErrorCode, message: string) {
    super(message);
    this.fault = fault;
  }
}

/** Returns null for a system error, or for a rejection without a known code. */
export const connectionErrorCodeOf = (error: unknown): ConnectionErrorCode | null =>
  error instanceof ConnectionError ? error.fault : null;
