/** Verifies certificates by etcd's rules. OpenSSL performs the TLS handshake, and must also accept the certificates. */

export { type Certificate, isSame, isSameCa, quoted, quotedSubjectOf } from './certificate.ts';
export {
  certificateBlocksIn,
  certificateOf,
  certificatesIn,
  keyIn,
  missingBlockError,
} from './files.ts';
export { matchesHost, type Names } from './names.ts';
export { caOption, certOption, exactCertOption, withSecurityLevel } from './openssl.ts';
export { opensslFailure, type VerifiedChain } from './openssl-verdict.ts';
export { parseAndCheck, pathOf, peerChains } from './peer-chains.ts';
export { type Block, isTruncatedPem, pemOf } from './pem.ts';
export {
  type Crl,
  coversPath,
  crlsIn,
  type RevokedSerials,
  revokedBy,
  revokedIn,
} from './revoked.ts';
export { readWithTrust } from './trust-settings.ts';
export {
  allows,
  type Chain,
  type Purpose,
  type Verdict,
  type VerifyFailure,
  verify,
} from './verify.ts';
export {
  hostsOf,
  revocationFailure,
  type Trust,
  verifyClient,
  verifyServer,
} from './verify-peer.ts';
