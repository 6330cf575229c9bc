/** The addresses of servers. */

import { type ConnectionOptions, createSecureContext } from 'node:tls';
import { isPromise } from '../../common/options.ts';
import { type SocketAddress, unixAddress } from '../../common/socket-address.ts';
import { checkHints, misuse, notA } from './arguments.ts';
import { forms } from './forms.ts';

export interface Endpoint extends SocketAddress {
  /** How to encrypt the connection; null: not at all. */
  readonly tls: ConnectionOptions | null;
}

/** @throws TypeError when an address cannot be used */
export function parseEndpoints(
  endpoints: readonly string[],
  tls: ConnectionOptions | undefined,
): readonly Endpoint[] {
  if (!endpoints?.length) throw new TypeError('endpoints: name at least one server');
  const options = tls && prepared(tls);
  return endpoints.map((endpoint) => parse(endpoint, options));
}

/**
 * Reads certificates once, and not for each connection. As in etcd's clients, the authorities in `ca` need
 * not be roots.
 */
function prepared(tls: ConnectionOptions): ConnectionOptions {
  if (isPromise(tls)) throw notA(forms.connect, 'tls', 'an object', tls);
  checkHints(forms.tls, tls);
  // Node.js ignores such an authority.
  if (
    [tls.ca ?? []]
      .flat()
      .some((ca) => typeof ca === 'string' && /^.+$/.test(ca) && !ca.includes('-----'))
  ) {
    throw misuse(forms.tls, 'ca must be a certificate, and not its path: write readFileSync(path)');
  }
  try {
    const allowPartialTrustChain = tls.ca !== undefined;
    return { secureContext: createSecureContext({ allowPartialTrustChain, ...tls }), ...tls };
  } catch (error) {
    throw new TypeError(`tls: a certificate or a key cannot be read: ${(error as Error).message}`);
  }
}

function parse(endpoint: string, tls: ConnectionOptions | undefined): Endpoint {
  if (typeof endpoint !== 'string')
    throw notA(forms.connect, 'each endpoint', 'a string', endpoint);
  // `unix:2379` is a host and its port.
  const unix = /^unixs?:\d+$/.test(endpoint) ? null : unixAddress(endpoint);
  // As in etcd's clients, the option tls also counts for unix://.
  if (unix !== null) return { ...unix, tls: tls ?? (/^unixs/i.test(endpoint) ? {} : null) };
  if (endpoint.includes('@')) {
    throw new TypeError('endpoints: names and passwords belong to the option auth');
  }
  if (endpoint.includes(',')) {
    throw new TypeError(`endpoints: each address is an item of its own, and not ${endpoint}`);
  }
  const [, scheme = tls ? 'https' : 'http', rest] = /^(?:(\w+):\/\/)?(.*)$/.exec(endpoint) ?? [];
  // With the scheme of HTTP, the usual port would be left out.
  const text = `store://${rest}`;
  const { hostname, port } = URL.canParse(text) ? new URL(text) : { hostname: '', port: '' };
  if (!/^https?$/.test(scheme) || hostname === '') {
    throw new TypeError(`endpoints: an address is like 127.0.0.1:2379, and not ${endpoint}`);
  }
  if (tls !== undefined && scheme === 'http') {
    throw new TypeError(`endpoints: with the option tls, ${endpoint} must begin with https://`);
  }
  return {
    host: hostname.replace(/^\[|\]$/g, ''),
    port: Number(port || 2379),
    tls: scheme === 'https' ? (tls ?? {}) : null,
  };
}
