/** Opens encrypted connections, and judges their servers by the rules that members have. */

import { isIP } from 'node:net';
import {
  type ConnectionOptions,
  connect,
  type DetailedPeerCertificate,
  type TLSSocket,
} from 'node:tls';
import { timeOfDayMs } from '../../common/time-of-day.ts';
import {
  type Certificate,
  type Chain,
  certificatesIn,
  judgeServer,
  readPem,
  shownChains,
  untrusted,
} from '../x509/index.ts';

/** A socket whose server is refused is destroyed before others hear of `secureConnect`. */
export function connectSecurely(options: ConnectionOptions & { readonly host: string }): TLSSocket {
  const { ca, crl, session, checkServerIdentity: checkHost } = options;
  const { rejectUnauthorized = process.env['NODE_TLS_REJECT_UNAUTHORIZED'] !== '0' } = options;
  // Only Node.js can apply the other options.
  if (!ca || crl || session || rejectUnauthorized === false) return connect(options);
  const host = options.servername || options.host;
  const texts = [ca].flat().flatMap((file) => certificatesIn(Buffer.from(file).toString()));
  const authorities = texts.flatMap(readable);
  const unchecked = { rejectUnauthorized: false, checkServerIdentity: () => undefined };
  const socket = connect({ ...options, ...unchecked });
  return socket.once('secureConnect', () => {
    let path: readonly Certificate[] = [];
    const fault = shownChains.faultOf(socket, ([own, ...rest]) => {
      const shown: Chain = [checkHost ? withCommonNames(own) : own, ...rest];
      const verdict = judgeServer(
        shown,
        { authorities, nowMs: timeOfDayMs() },
        checkHost ? null : host,
      );
      path = verdict.path;
      return verdict.fault?.text ?? null;
    });
    const error = fault === null ? checkHost?.(host, linked(path)) : refusalOf(fault);
    if (error) socket.destroy(error);
  });
}

function refusalOf(fault: string): Error {
  const code = fault.startsWith(untrusted.text) ? 'UNABLE_TO_GET_ISSUER_CERT' : 'CERT_REJECTED';
  return Object.assign(new Error(`the certificate of the server ${fault}`), { code });
}

/**
 * A program's own check may take a common name for a host, as that of Node.js does. So name constraints must cover
 * each common name that looks like one, as they do in OpenSSL.
 */
function withCommonNames(own: Certificate): Certificate {
  if (own.names.hosts.length > 0) return own;
  const commonNames = [own.x509.toLegacyObject().subject?.CN ?? []].flat();
  const hosts = commonNames.filter((name) => /^\S+\.\S+$/.test(name) && isIP(name) === 0);
  return { ...own, names: { ...own.names, hosts } };
}

/** A path as `checkServerIdentity` gets it from Node.js: each has its issuer, and the last one itself. */
function linked(path: readonly Certificate[]): DetailedPeerCertificate {
  const all = path.map(({ x509 }) => x509.toLegacyObject());
  for (const [at, one] of all.entries())
    Object.assign(one, { issuerCertificate: all[at + 1] ?? one });
  return all[0] as DetailedPeerCertificate;
}

function readable(text: string): Certificate[] {
  try {
    return [readPem(text)];
  } catch {
    return [];
  }
}
