/** Parses the addresses of servers. */

import type { ConnectionOptions } from 'node:tls';
import { systemHost, unixAddress, urlAddress, zoneHint } from '../../common/socket-address.ts';
import { wrongTypeError } from './arguments.ts';
import { dialerOf } from './connecting.ts';
import type { Endpoint, TlsDialer } from './endpoint.ts';
import { signatures } from './signatures.ts';
import { readTls, type TlsNames } from './tls-options.ts';

/** @throws TypeError when an address cannot be used */
export function parseEndpoints(
  endpoints: readonly string[],
  tls: ConnectionOptions | undefined,
  names?: TlsNames,
): readonly Endpoint[] {
  if (!endpoints?.length) throw new TypeError('endpoints: specify at least one server');
  const options = tls && dialerOf(readTls(tls, names));
  return endpoints.map((endpoint) => parse(endpoint, options, names));
}

function parse(endpoint: string, tls: TlsDialer | undefined, names?: TlsNames): Endpoint {
  if (typeof endpoint !== 'string')
    throw wrongTypeError(signatures.connect, 'each endpoint', 'a string', endpoint);
  // Parse `unix:2379` as the host name `unix` with a port, rather than as a Unix socket path.
  const unix = /^unixs?:\d+$/.test(endpoint) ? null : unixAddress(endpoint);
  // As in etcd's clients, the option tls also applies to unix://.
  if (unix !== null)
    return {
      ...unix,
      tls: tls ?? (/^unixs/i.test(endpoint) ? dialerOf(readTls({}, names)) : null),
    };
  if (endpoint.includes('@')) {
    throw new TypeError('endpoints: pass the user name and password in the auth option');
  }
  if (endpoint.includes(',')) {
    throw new TypeError(
      `endpoints: each address must be a separate array element, got ${endpoint}`,
    );
  }
  const [, scheme = tls ? 'https' : 'http', rest] = /^(?:(\w+):\/\/)?(.*)$/.exec(endpoint) ?? [];
  // Use a dummy scheme, because the URL parser drops the default port of http and https.
  const address = urlAddress(`store://${rest}`);
  if (!/^https?$/.test(scheme) || address === null) {
    throw new TypeError(
      `endpoints: expected an address such as 127.0.0.1:2379, got ${endpoint}${zoneHint(endpoint)}`,
    );
  }
  if (tls !== undefined && scheme === 'http') {
    throw new TypeError(`endpoints: with the option tls, ${endpoint} must begin with https://`);
  }
  return {
    host: systemHost(address.host),
    port: address.port ?? 2379,
    tls: scheme === 'https' ? (tls ?? dialerOf(readTls({}, names))) : null,
  };
}
