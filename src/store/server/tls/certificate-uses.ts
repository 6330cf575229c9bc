/** Which certificates a member presents, to whom, and for what. */

import type { Certificate, Chain, Purpose } from '../../x509/index.ts';
import type { CertificateFiles, Certificates } from './certificates.ts';

/** One certificate of a member, and what it is used for. */
export interface CertificateUse extends Pick<Certificates, 'caCertificates' | 'revocations'> {
  readonly side: 'peer' | 'client';
  readonly files: CertificateFiles;
  /** The file of this certificate. */
  readonly cert: string;
  /** The certificate, and then those of intermediate CAs. */
  readonly chain: Chain;
  readonly purposes: readonly Purpose[];
  /** The advertised addresses at which the certificate is presented. */
  readonly urls: readonly string[];
  /** Whether the files were replaced while the member ran. */
  readonly isRenewed: boolean;
}

/** Sorts by expiry, latest first, because a file may also contain old CAs that are no longer used. */
const latestFirst = (certificates: readonly Certificate[]): Certificate[] =>
  [...certificates].sort((a, b) => b.toMs - a.toMs);

/** Lists the certificates that the peer or the client port uses. */
export function usesOf(
  config: Pick<CertificateUse, 'side' | 'files' | 'urls' | 'isRenewed'>,
  { chain, asCaller, caCertificates, revocations }: Certificates,
): CertificateUse[] {
  const { side, files } = config;
  const { pair, clientPair } = files;
  const trust = {
    caCertificates: latestFirst(caCertificates),
    ...(revocations && { revocations }),
  };
  const use = (file: string, [leaf, ...rest]: Chain, purposes: Purpose[]): CertificateUse => {
    const urls = purposes.includes('serverAuth') ? config.urls : [];
    return { ...config, ...trust, cert: file, chain: [leaf, ...latestFirst(rest)], purposes, urls };
  };
  const clientPurposes: Purpose[] =
    side === 'peer' && files.requiresClientCert ? ['clientAuth'] : [];
  return [
    ...(pair && chain
      ? [use(pair.cert, chain, ['serverAuth', ...(clientPair ? [] : clientPurposes)])]
      : []),
    ...(clientPair && asCaller ? [use(clientPair.cert, asCaller.chain, clientPurposes)] : []),
  ];
}
