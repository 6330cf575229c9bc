/** Judges certificates as etcd does. Node.js does the handshake, and checks single signatures. */

export { type Certificate, isSame, quoted, readCertificate, titleOf } from './certificate.ts';
export { hostsOf, judgeServer } from './judge.ts';
export { isFor, type Names } from './names.ts';
export { certificatesIn, pemOf, readPem } from './pem.ts';
export { revokedIn } from './revoked.ts';
export { missing, shownChains } from './shown-chains.ts';
export { allows, type Chain, type Purpose, untrusted, type Verdict, verify } from './verify.ts';
