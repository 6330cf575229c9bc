/** Verifies certificates by etcd's rules. OpenSSL performs the TLS handshake, and must also accept the certificates. */

export { type Certificate, isSame, isSameCa, quoted, titleOf } from './certificate.ts';
export {
  certificateBlocksIn,
  certificateOf,
  certificatesIn,
  keyIn,
  missingBlockError,
} from './files.ts';
export { matchesHost, type Names } from './names.ts';
export { caOption, certOption, exactCertOption, withSecurityLevel } from './openssl.ts';
export { opensslFault, type Verified } from './openssl-verdict.ts';
export { parseAndCheck, pathOf, peerChains } from './peer-chains.ts';
export { type Block, isCutOff, pemOf } from './pem.ts';
export { type Crl, coversPath, crlsIn, type Revoked, revokedBy, revokedIn } from './revoked.ts';
export { readWithTrust } from './trust-settings.ts';
export {
  allows,
  type Chain,
  type Purpose,
  type Verdict,
  type VerifyFailure,
  verify,
} from './verify.ts';
export { hostsOf, revocationFault, type Trust, verifyClient, verifyServer } from './verify-peer.ts';
