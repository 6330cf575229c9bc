/** The node:tls options for dialing a peer. */

import { isIP } from 'node:net';
import { type ConnectionOptions, createSecureContext, type SecureContext } from 'node:tls';
import type { TcpNetworkOptions } from './options.ts';

type Tls = NonNullable<TcpNetworkOptions['tls']>;

/** Contexts are cached, because loading many CAs is slow and a down node is dialed several times a second. */
const contexts = new WeakMap<Tls, SecureContext>();

/**
 * Returns the TLS options for dialing a peer. The CA is verified as usual. The host name is verified only if
 * `checkServerIdentity` is set, because the hello frame identifies the node.
 */
export function dialOptions(tls: Tls, host: string): ConnectionOptions {
  const secureContext = contexts.getOrInsertComputed(tls, () =>
    createSecureContext({ ...tls, ...tls.asCaller }),
  );
  return {
    // Send SNI, which a proxy may route by. RFC 6066 forbids IP addresses and a trailing dot.
    ...(isIP(host) === 0 && { servername: host.replace(/\.$/, '') }),
    ...tls,
    secureContext,
    checkServerIdentity: tls.checkServerIdentity ?? (() => undefined),
  };
}
