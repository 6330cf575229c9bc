/** Parses, formats and listens on server addresses: TCP ports and Unix sockets. */

import { once } from 'node:events';
import { lstatSync, rmSync } from 'node:fs';
import { connect, isIPv6, type Server, type Socket } from 'node:net';
import { networkInterfaces } from 'node:os';
import { isWindows } from './is-windows.ts';

export interface SocketAddress {
  /**
   * An IPv6 address has no brackets, and may have a zone: `fe80::1%eth0`. For a listener, it may be `everyHost`. For a
   * Unix socket, it is the name that TLS expects.
   */
  readonly host: string;
  readonly port: number;
  /** The path of a Unix socket. If it is set, the port is ignored. */
  readonly path?: string;
}

/** The wildcard host: all IPv4 addresses of this machine, and all IPv6 addresses if it has any. */
export const everyHost = '*';

/** The longest path of a socket, in bytes (unix(7)). Node.js would silently truncate a longer one. */
const maxPathBytes = process.platform === 'linux' ? 107 : 103;

/**
 * Reads `unix://PATH`, `unixs://PATH`, and both without the slashes. As in etcd, `unix://localhost:2379` is the file
 * `localhost:2379`, and its host is `localhost`. Null for other schemes.
 *
 * @throws TypeError when no socket can have this path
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
 * Reads an IPv6 address from between its brackets. A URL writes the `%` before a zone as `%25` (RFC 6874), and other
 * addresses may. Null if Node.js cannot use it.
 */
export function ipv6Host(text: string): string | null {
  const host = text.replace(/%25(?=.)/, '%');
  return isIPv6(host) ? host : null;
}

/** A hint on the syntax of zones, for the error about a malformed address. Empty if the address has no zone. */
export const zoneHint = (address: string): string =>
  /\[.*%/.test(address)
    ? '. A zone is written as in [fe80::1%25eth0], and Node.js allows only letters, digits, "-" and "." in it'
    : '';

/** A zone names an interface of this machine, so certificates, DNS and the header Host do not have it. */
export const withoutZone = (host: string): string => host.replace(/%.*/, '');

/**
 * Reads the host and the port of a URL. The port is null if the URL has none, or the usual one of its scheme. Unlike
 * `new URL`, this knows zones. Null if the URL is malformed.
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
export const addressText = ({ host, port, path }: SocketAddress): string =>
  path ?? (host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`);

/** Host and port as in a URL. */
export const authorityOf = ({ host, port }: SocketAddress): string =>
  addressText({ host: host.replace('%', '%25'), port });

/** The host for `listen` and `connect`. A zone may be an interface number, which Node.js accepts only on Windows. */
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

/** The host at the other end. Undefined for a Unix socket, and if the connection was lost before. */
export const remoteHostOf = ({
  remoteAddress,
}: Pick<Socket, 'remoteAddress'>): string | undefined =>
  // A listener for both versions of IP sees an IPv4 client as ::ffff:10.0.0.1.
  remoteAddress?.replace(/^::ffff:(?=\d+\.)/, '');

/** @throws Error when the address cannot be used */
export async function listenAt(server: Server, { host, port, path }: SocketAddress): Promise<void> {
  const listen = async (options: Partial<SocketAddress>): Promise<void> => {
    await once(server.listen(options), 'listening');
  };
  if (path !== undefined) {
    await removeStale(path);
    await listen({ path });
  } else if (host === everyHost) {
    await listen({ host: '::', port }).catch(() => listen({ host: '0.0.0.0', port }));
  } else await listen({ host: systemHost(host), port });
}

/** A process that was killed leaves the file of its socket behind. */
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
