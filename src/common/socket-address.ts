/** Parses, formats and listens on server addresses: TCP ports and Unix sockets. */

import { once } from 'node:events';
import { lstatSync, rmSync } from 'node:fs';
import { connect, isIPv6, type Server, type Socket } from 'node:net';
import { networkInterfaces } from 'node:os';
import { isWindows } from './is-windows.ts';

export interface SocketAddress {
  /**
   * The host name or IP address. An IPv6 address has no brackets, and may have a zone ID: `fe80::1%eth0`. A listener
   * may use the wildcard `wildcardHost`. For a Unix socket, this is the server name used for TLS verification.
   */
  readonly host: string;
  readonly port: number;
  /** The path of a Unix socket. If it is set, the port is ignored. */
  readonly path?: string;
}

/** The wildcard host: all IPv4 addresses of this machine, and all IPv6 addresses if it has any. */
export const wildcardHost = '*';

/** The maximum length of a socket path, in bytes (unix(7)). Node.js reports a longer one only as EINVAL. */
const maxPathBytes = process.platform === 'linux' ? 107 : 103;

/**
 * Parses a Unix socket URL: `unix://PATH` or `unixs://PATH`, where `//` is optional. As in etcd,
 * `unix://localhost:2379` names the file `localhost:2379`, with the host `localhost`. Returns null for other schemes.
 *
 * @throws TypeError when the path is not valid for a Unix socket
 */
export function unixAddress(url: string): (SocketAddress & { readonly path: string }) | null {
  const [, escaped] = /^unixs?:(?:\/\/)?(.*)$/is.exec(url) ?? [];
  if (escaped === undefined) return null;
  if (isWindows())
    throw new TypeError(`${url} is a Unix socket, which Node.js does not support on Windows`);
  const path = escaped.replace(/(?:%[\da-f]{2})+/gi, (bytes) =>
    Buffer.from(bytes.replaceAll('%', ''), 'hex').toString(),
  );
  if (/^$|\/$|\p{Cc}/u.test(path)) throw new TypeError(`${url} does not name a file`);
  if (Buffer.byteLength(path) > maxPathBytes) {
    throw new TypeError(`${url} is too long: a socket path is limited to ${maxPathBytes} bytes`);
  }
  // Node.js would interpret a numeric path as a port.
  const file = Number.isNaN(Number(path)) ? path : `./${path}`;
  return { host: path.replace(/^.*\/|:\d*$/g, ''), port: 0, path: file };
}

/**
 * Parses an IPv6 address given without its brackets. The `%` before a zone ID may be escaped as `%25`, as in URLs (RFC
 * 6874). Returns null if Node.js does not accept the address.
 */
export function ipv6Host(text: string): string | null {
  const host = text.replace(/%25(?=.)/, '%');
  return isIPv6(host) ? host : null;
}

/** Returns a hint on IPv6 zone ID syntax to append to an error message, or '' if the address has no zone ID. */
export const zoneHint = (address: string): string =>
  /\[.*%/.test(address)
    ? '. A zone is written as in [fe80::1%25eth0], and Node.js allows only letters, digits, "-" and "." in it'
    : '';

/** Strips the IPv6 zone ID. It names a local interface, so it never appears in certificates, DNS or Host headers. */
export const withoutZone = (host: string): string => host.replace(/%.*/, '');

/**
 * Parses the host and port of a URL, or returns null if the URL is malformed. The port is null if it is omitted or is
 * the scheme's default. Unlike `new URL`, this supports IPv6 zone IDs.
 */
export function urlAddress(
  url: string,
): { readonly host: string; readonly port: number | null } | null {
  const [, zone = ''] = /^[^/]*\/\/\[[^%\]]*(%[^\]]*)]/.exec(url) ?? [];
  const parsed = URL.parse(url.replace(zone, ''));
  if (parsed === null) return null;
  const { hostname, port } = parsed;
  const host = hostname.startsWith('[') ? ipv6Host(hostname.slice(1, -1) + zone) : hostname;
  return host ? { host, port: port === '' ? null : Number(port) } : null;
}

/** Formats an address for messages: the path, or host and port. */
export const formatAddress = ({ host, port, path }: SocketAddress): string =>
  path ?? (host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`);

/** Host and port as in a URL. */
export const authorityOf = ({ host, port }: SocketAddress): string =>
  formatAddress({ host: host.replace('%', '%25'), port });

/**
 * Converts a host for `listen` and `connect` by replacing a numeric IPv6 zone ID with the interface name. Node.js
 * accepts numeric zone IDs only on Windows.
 */
export function systemHost(host: string): string {
  if (isWindows()) return host;
  return host.replace(/(?<=%)\d+$/, (zone) => {
    const [name = zone] =
      Object.entries(networkInterfaces()).find(([, addresses]) =>
        addresses?.some(({ scopeid }) => scopeid === Number(zone)),
      ) ?? [];
    return name;
  });
}

/** The remote IP address of a socket. Undefined for a Unix socket, or if the connection is already closed. */
export const remoteHostOf = ({
  remoteAddress,
}: Pick<Socket, 'remoteAddress'>): string | undefined =>
  // A dual-stack listener reports an IPv4 client as ::ffff:10.0.0.1, so strip that prefix.
  remoteAddress?.replace(/^::ffff:(?=\d+\.)/, '');

/** @throws Error when the address cannot be used */
export async function listenOn(server: Server, { host, port, path }: SocketAddress): Promise<void> {
  const listen = async (options: Partial<SocketAddress>): Promise<void> => {
    await once(server.listen(options), 'listening');
  };
  if (path !== undefined) {
    await removeStale(path);
    await listen({ path });
  } else if (host === wildcardHost) {
    await listen({ host: '::', port }).catch(() => listen({ host: '0.0.0.0', port }));
  } else await listen({ host: systemHost(host), port });
}

/** Removes a Unix socket file that no process listens on, such as one left behind by a killed process. */
async function removeStale(path: string): Promise<void> {
  const file = lstatSync(path, { throwIfNoEntry: false });
  if (file === undefined) return;
  if (!file.isSocket())
    throw new Error(`${path} exists and is not a socket: delete it, or choose another path`);
  const probe = connect({ path });
  await once(probe, 'connect').catch(({ code }: NodeJS.ErrnoException) => {
    if (code === 'ECONNREFUSED') rmSync(path, { force: true });
  });
  probe.destroy();
}
