/** The alternative names of a certificate, and how Go compares them with a host. */

import { isAscii } from 'node:buffer';
import { isIP, SocketAddress } from 'node:net';
import { type DerValue, ensureWellFormed } from './der.ts';

/** Subject alternative names or name constraints, grouped by the name types that Go supports. */
export interface Names {
  readonly hosts: readonly string[];
  /** IP addresses, as raw bytes. In a name constraint, each address is followed by its netmask. */
  readonly addresses: readonly Buffer[];
  readonly emails: readonly string[];
  readonly uris: readonly string[];
}

export function namesOf(values: readonly DerValue[]): Names {
  const bodies = (tag: number): Buffer[] =>
    values.filter((value) => value.tag === tag).map(({ body }) => body);
  const texts = (tag: number): string[] =>
    bodies(tag).map((body) => {
      if (!isAscii(body)) throw new Error('has a non-ASCII DNS name, email address or URI');
      return body.toString();
    });
  return { emails: texts(0x81), hosts: texts(0x82), uris: texts(0x86), addresses: bodies(0x87) };
}

export const countOf = ({ hosts, addresses, emails, uris }: Names): number =>
  hosts.length + addresses.length + emails.length + uris.length;

/** Parses subject alternative names. @throws Error if Go's crypto/x509 would fail to parse one */
export function alternativeNamesOf(values: readonly DerValue[]): Names {
  const names = namesOf(values);
  ensureWellFormed(names.addresses.every(({ length }) => length === 4 || length === 16));
  if (names.uris.every((uri) => hostOfUri(uri) !== null)) return names;
  throw new Error('has a malformed URI among its names');
}

/** Whether a domain name is valid by Go's rules, which only reject empty labels, spaces and control characters. */
export const isDomain = (name: string): boolean =>
  name === '' || name.split('.').every((label) => /^[!-~]+$/.test(label));

/** The host of a URI, without the port. Empty if the URI has no host, and null if it is malformed. */
export function hostOfUri(uri: string): string | null {
  if (/[^ -~]/.test(uri)) return null;
  const pattern = /^([a-z][a-z\d+.-]*:)?(?:\/\/([^/?#]*))?([^?#]*)[^#]*(.*)$/i;
  const [, scheme, authority = '', path = '', fragment = ''] = pattern.exec(uri) ?? [];
  const isOpaque = scheme !== undefined && !path.startsWith('/');
  const hasBadEscape = /%(?![\da-f]{2})/i.test(authority + (isOpaque ? '' : path) + fragment);
  if (hasBadEscape || (!scheme && /^[^/]*:/.test(path))) return null;
  const parts = /^(?:[\w!$-.:;=@~]*@)?([\w!"$&-.;-<=>~]*|\[([\da-f:.]+)\])(:\d*)?$/i;
  const [, host, address, port = ''] = parts.exec(authority) ?? [];
  if (host === undefined || (address !== undefined && isIP(address) !== 6)) return null;
  return isDomain(host + port) ? host : null;
}

/** The canonical form of an IP address, including IPv4-mapped IPv6 addresses. */
function canonical(address: string): string {
  if (isIP(address) === 4) return address;
  return new SocketAddress({ address, family: 'ipv6' }).address.replace(/^::ffff:(?=.*\.)/, '');
}

export const addressText = (bytes: Buffer): string =>
  canonical(bytes.length === 4 ? bytes.join('.') : bytes.toString('hex').replace(/.{4}\B/g, '$&:'));

/**
 * Whether these subject alternative names match a host. The common name is ignored.
 *
 * @param host a name, or an IP address with or without brackets
 */
export function matchesHost({ hosts, addresses }: Names, host: string): boolean {
  const address = host.replace(/^\[|\]$|%.*/g, '');
  if (isIP(address) !== 0) return addresses.map(addressText).includes(canonical(address));
  const isPlain = (text: string): boolean => text.split('.').every((it) => /^\w[\w-]*$/.test(it));
  const exact = host.toLowerCase();
  const name = exact.replace(/\.$/, '');
  const candidates = isPlain(name) ? [exact, name, name.replace(/^[^.]+\./, '*.')] : [exact];
  return name !== '' && hosts.some((it) => candidates.includes(it.toLowerCase()));
}
