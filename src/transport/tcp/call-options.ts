/** The options of node:tls with which a node calls another one. */

import { isIP } from 'node:net';
import { type ConnectionOptions, createSecureContext, type SecureContext } from 'node:tls';
import type { TcpNetworkOptions } from './options.ts';

type Tls = NonNullable<TcpNetworkOptions['tls']>;

/** Loading many authorities takes long, and a node that is down is called several times a second. */
const contexts = new WeakMap<Tls, SecureContext>();

/** The certificate's authority is checked as usual, and its host only on request: the hello says which node it is. */
export function callOptions(tls: Tls, host: string): ConnectionOptions {
  const secureContext = contexts.get(tls) ?? createSecureContext({ ...tls, ...tls.asCaller });
  contexts.set(tls, secureContext);
  return {
    // A proxy may choose the node by this name (SNI). RFC 6066 allows no address, and no final dot.
    ...(isIP(host) === 0 && { servername: host.replace(/\.$/, '') }),
    ...tls,
    secureContext,
    checkServerIdentity: tls.checkServerIdentity ?? (() => undefined),
  };
}
