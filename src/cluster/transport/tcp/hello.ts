/** Dialing, address parsing, and the hello frame with which a node identifies itself and its cluster. */

import { connect as connectTcp, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { ConnectionError } from '../../../common/connection-error.ts';
import { lookup } from '../../../common/host-names.ts';
import { errorOf } from '../../../common/message-of.ts';
import {
  ipv6Host,
  type SocketAddress,
  systemHost,
  unixAddress,
  zoneHint,
} from '../../../common/socket-address.ts';
import { connectWithoutRejecting } from '../../../common/tls-connect.ts';
import { upgradeAdvice } from '../../../common/too-old.ts';
import { dialOptions } from './dial-options.ts';
import type { TcpNetworkOptions } from './options.ts';

/**
 * The version of the peer protocol. Each node advertises the range from `oldestVersion` to `protocolVersion`, so that
 * adjacent releases can form one cluster.
 */
const protocolVersion = 3;
const oldestVersion = 2;

/** The maximum size of a hello frame and of the response to it, in bytes. */
export const maxHelloBytes: number = 64 * 1024;

const maxLoggedLength = 1000;

export interface Hello {
  readonly protocol: 'raftwright';
  readonly version: number;
  readonly oldestVersion: number;
  readonly cluster: string;
  readonly from: string;
  readonly to: string;
  /** A random incarnation ID, used to detect a restart or a second process with the same name. Its JSON key is `life`. */
  readonly incarnation: string;
  /** False for a node that loses its data when it stops: see `NetworkPlace`. */
  readonly isDurable: boolean;
  /** See `TcpNetworkOptions`. */
  readonly about?: string | undefined;
  /** The dialer's identity handshake: see `Gate`. A node without a data directory sends none. */
  readonly credentials?: string | undefined;
}

type HelloJson = Omit<Hello, 'incarnation'> & { readonly life: string };

/**
 * How long to try one IP address of a host name before trying the next, in milliseconds. The Node.js default of 500 ms
 * can be shorter than a round trip over a satellite link.
 */
const addressAttemptMs = 1000;

export function connectTo(
  address: Address,
  tls: TcpNetworkOptions['tls'],
  onOpen: () => void,
): Socket {
  const { isPlain, ...endpoint } = address;
  const host = systemHost(endpoint.host);
  const options = { ...endpoint, host, lookup, autoSelectFamilyAttemptTimeout: addressAttemptMs };
  if (tls === undefined || isPlain) return connectTcp({ ...options, noDelay: true }, onOpen);
  const secure = { ...options, ...dialOptions(tls, endpoint.host) };
  const { verifier, rejectUnauthorized } = tls;
  if (!verifier || rejectUnauthorized === false) return connectTls(secure, onOpen);
  const socket = connectWithoutRejecting(secure);
  socket.once('secureConnect', () => {
    const reason = verifier.ofCalled(socket, endpoint.host);
    if (reason === null) onOpen();
    else socket.destroy(errorOf(reason));
  });
  return socket;
}

/** @param paddingBytes the number of spaces after the JSON, which every version ignores */
export function helloBody(
  { incarnation, ...hello }: Omit<Hello, 'protocol' | 'version' | 'oldestVersion'>,
  paddingBytes = 0,
): Uint8Array {
  const whole: HelloJson = {
    protocol: 'raftwright',
    version: protocolVersion,
    oldestVersion,
    life: incarnation,
    ...hello,
  };
  return new TextEncoder().encode(JSON.stringify(whole) + ' '.repeat(paddingBytes));
}

/** @throws Error if the hello frame is malformed, or comes from an incompatible node */
export function parseHello(body: Uint8Array): Hello {
  let value: unknown;
  try {
    value = JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(body));
  } catch {
    throw new Error('the hello frame is not valid JSON');
  }
  const { protocol, version = 0, isDurable, ...names } = (value ?? {}) as Partial<HelloJson>;
  if (protocol !== 'raftwright') throw new Error('the caller does not speak this protocol');
  const { oldestVersion: oldest = version } = names;
  if (!(version >= oldestVersion && oldest <= protocolVersion)) {
    const other = sanitizeForLog(JSON.stringify(version));
    const advice = version < oldestVersion ? `: ${upgradeAdvice}` : '';
    throw new ConnectionError(
      'version',
      `the caller speaks version ${other}, and this node ${protocolVersion}${advice}`,
    );
  }
  const { cluster, from, to, life, about = '', credentials = '' } = names;
  for (const name of [cluster, from, to, life]) {
    if (typeof name !== 'string') throw new Error('the hello frame lacks a required string field');
  }
  if (typeof about !== 'string' || typeof credentials !== 'string') {
    throw new Error('the hello fields "about" and "credentials" must be strings');
  }
  if (typeof isDurable !== 'boolean') {
    throw new Error('the hello field "isDurable" must be a boolean');
  }
  return { ...(value as HelloJson), incarnation: life } as Hello;
}

/** The name and the protocol version that a dialer claims, even if its hello frame is invalid. */
export function claimsOf(body: Uint8Array): { name: string | null; version: number } {
  try {
    const { from, version } = JSON.parse(Buffer.from(body).toString());
    return {
      name: typeof from === 'string' ? from : null,
      version: typeof version === 'number' ? version : 0,
    };
  } catch {
    return { name: null, version: 0 };
  }
}

/** The first frame on a bulk connection. It repeats the token from the main connection's `welcome` frame. */
export interface Join {
  readonly from: string;
  readonly token: string;
}

export const joinBody = (join: Join): Uint8Array => Buffer.from(JSON.stringify(join));

/** @throws Error when the body is malformed */
export function parseJoin(body: Uint8Array): Join {
  try {
    const { from, token } = JSON.parse(Buffer.from(body).toString());
    if (typeof from === 'string' && typeof token === 'string') return { from, token };
  } catch {
    // Fall through to the error below.
  }
  throw new Error('the join frame lacks a node name or a token');
}

/** Makes untrusted text safe to log, by truncating it and replacing control characters. */
export function sanitizeForLog(text: string): string {
  const truncated = text.length <= maxLoggedLength ? text : `${text.slice(0, maxLoggedLength)}…`;
  return truncated.replace(/\p{Cc}/gu, '?');
}

export interface Address extends SocketAddress {
  /** Whether this address is used without TLS, even if the network is configured with TLS. */
  readonly isPlain: boolean;
}

/** The prefix of an address that is used without TLS. */
export const plainScheme = 'tcp://';

/**
 * @param address as `host:port`; the host is a name or an IP address, with IPv6 and its zone in brackets.
 * It may begin with `tcp://`. A Unix socket is `unix://PATH`, or `unixs://PATH` with TLS
 * @param label identifies the address in the error message
 * @throws TypeError when the address is not valid
 */
export function parseAddress(address: string, label = 'this'): Address {
  const unix = /^unixs?:\/\//.test(address) ? unixAddress(address) : null;
  if (unix !== null) return { ...unix, isPlain: address.startsWith('unix:') };
  const isPlain = `${address}`.startsWith(plainScheme);
  const endpoint = isPlain ? address.slice(plainScheme.length) : address;
  const [, bracketedHost, name = null, digits] =
    /^(?:\[([^\]]+)\]|([^:[\]\s]+)):([0-9]{1,5})$/.exec(endpoint) ?? [];
  const host = bracketedHost === undefined ? name : ipv6Host(bracketedHost);
  const port = Number(digits);
  if (host === null || port > 65_535) {
    throw new TypeError(
      'an address must be host:port, such as 10.0.0.1:7000 or [::1]:7000, ' +
        `but ${label} is "${address}"${zoneHint(endpoint)}`,
    );
  }
  return { host, port, isPlain };
}
