/** Verifies certificates as etcd does. OpenSSL does the handshake, and must accept them too. */

export { type Certificate, isSame, isSameCa, quoted, titleOf } from './certificate.ts';
export { certificateBlocksIn, certificateOf, certificatesIn, keyIn, lackOf } from './files.ts';
export { hostsOf, judgeCaller, judgeServer, revocationFault, type Trust } from './judge.ts';
export { isFor, type Names } from './names.ts';
export { caOption, certOption, exactCertOption, withLevel } from './openssl.ts';
export { opensslFault, type Verified } from './openssl-verdict.ts';
export { type Block, isCutOff, pemOf } from './pem.ts';
export { type Crl, coversPath, crlsIn, type Revoked, revokedBy, revokedIn } from './revoked.ts';
export { judged, pathOf, shownChains } from './shown-chains.ts';
export { readWithTrust } from './trust-settings.ts';
export { allows, type Chain, type Fault, type Purpose, type Verdict, verify } from './verify.ts';
