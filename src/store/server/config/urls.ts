/** Converts between member URLs and transport addresses. The schemes are http, https, unix and unixs. */

import { plainScheme } from '../../../cluster/transport/index.ts';
import {
  authorityOf,
  formatAddress,
  type SocketAddress,
  unixAddress,
  urlAddress,
  wildcardHost,
} from '../../../common/socket-address.ts';

export const isUnix = (url: string): boolean => /^unixs?:/i.test(url);

export const isSecure = (url: string): boolean => /^(?:https|unixs):/i.test(url);

/** Normalizes a URL: trims it, lowercases the scheme, and removes brackets around an IPv4 address. */
export const normalizeUrl = (url: string): string =>
  url
    .trim()
    .replace(/^\w+:/, (scheme) => scheme.toLowerCase())
    .replace(/(?<=^https?:\/\/)\[([\d.]+)]/, '$1');

/** Parses a URL into a socket address. Port 0 means any free port. */
export function socketAddressOf(url: string): SocketAddress {
  const unix = unixAddress(url);
  if (unix !== null) return unix;
  const address = urlAddress(url);
  if (address === null) throw new TypeError(`${url} is not a valid address`);
  return { host: address.host, port: address.port ?? (isSecure(url) ? 443 : 80) };
}

/** Whether the URL has port 0, for which the OS chooses a free port. */
export const hasEphemeralPort = (url: string): boolean => !isUnix(url) && url.endsWith(':0');

/** Replaces port 0 with the port that the OS has chosen. */
export const withPort = (url: string, port: number): string =>
  hasEphemeralPort(url) ? url.replace(/0$/, String(port)) : url;

/** The address of a URL, independent of TLS: host:port, or unix://PATH. */
export const hostOf = (url: string): string =>
  isUnix(url) ? url.replace(/^\w+:(?:\/\/)?/, 'unix://') : authorityOf(socketAddressOf(url));

/** Builds a URL from an address returned by `hostOf`. */
export function urlOf(host: string, hasTls: boolean): string {
  const url = host.startsWith('unix://') ? host : `http://${host}`;
  return hasTls ? url.replace(':', 's:') : url;
}

/** Converts a URL to the address that the peer transport dials, which also encodes whether to use TLS. */
export const dialAddressOf = (url: string): string =>
  isUnix(url)
    ? urlOf(hostOf(url), isSecure(url))
    : `${isSecure(url) ? '' : plainScheme}${hostOf(url)}`;

/** As in Go, 0.0.0.0 includes IPv6, and localhost is 127.0.0.1 regardless of how it resolves. */
const listenHostAliases = new Map([
  ['0.0.0.0', wildcardHost],
  ['localhost', '127.0.0.1'],
]);

/** A listening socket, which serves one or more URLs. */
export interface Binding {
  /** The first URL that this socket serves. */
  readonly url: string;
  readonly address: SocketAddress;
  readonly hasPlain: boolean;
  readonly hasTls: boolean;
}

/**
 * Groups listen URLs by socket. URLs share a socket if they have the same address, or if a wildcard address covers
 * them.
 */
export function bindingsOf(urls: readonly string[]): Binding[] {
  const sockets = new Map<string, Binding>();
  for (const url of urls) {
    const parsed = socketAddressOf(url);
    const address = { ...parsed, host: listenHostAliases.get(parsed.host) ?? parsed.host };
    const key = hasEphemeralPort(url) ? url : formatAddress(address);
    const known = sockets.get(key) ?? { url, address, hasPlain: false, hasTls: false };
    sockets.set(key, { ...known, [isSecure(url) ? 'hasTls' : 'hasPlain']: true });
  }
  const isWildcard = ({ address }: Binding): boolean => [wildcardHost, '::'].includes(address.host);
  const covers = (wildcard: Binding, { address, hasPlain, hasTls }: Binding): boolean =>
    isWildcard(wildcard) &&
    address.port > 0 &&
    address.port === wildcard.address.port &&
    (wildcard.hasPlain || !hasPlain) &&
    (wildcard.hasTls || !hasTls);
  // Bind wildcard addresses last, because they can fall back to IPv4 if another socket already uses the IPv6 port.
  const all = [...sockets.values()].sort((a, b) => Number(isWildcard(a)) - Number(isWildcard(b)));
  return all.filter(
    (binding, at) => !all.slice(at + 1).some((wildcard) => covers(wildcard, binding)),
  );
}

/** Converts URLs to the peer transport's comma-separated listen addresses. */
export function listenAddressesOf(urls: readonly string[]): string {
  const each = (hasTls: boolean): string[] =>
    bindingsOf(urls.filter((url) => isSecure(url) === hasTls)).map(({ url, address }) =>
      isUnix(url) ? dialAddressOf(url) : `${hasTls ? '' : plainScheme}${authorityOf(address)}`,
    );
  return [...each(false), ...each(true)].join();
}

/** Whether this is an address such as http://10.0.0.1:2380 or unix://localhost:2380. */
export function isPeerUrl(url: unknown): url is string {
  if (typeof url !== 'string') return false;
  if (/^https?:\/\/[^/?#]+:\d+$/.test(url)) {
    // etcd's tools cannot parse an IPv6 zone ID unless its % is escaped as %25.
    return urlAddress(url) !== null && !/\[.*%(?!25[^\]])/.test(url);
  }
  try {
    return unixAddress(url) !== null && !url.includes(',');
  } catch {
    return false;
  }
}
