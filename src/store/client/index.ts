/**
 * A client for the store of `raftwright serve`, and for etcd.
 *
 * ```ts
 * import { connect } from 'raftwright/client';
 *
 * const store = connect({ endpoints: ['127.0.0.1:2379'] });
 * await store.put('greeting', 'hello');
 * console.log(await store.get('greeting'));
 * store.close();
 * ```
 *
 * Requests go to any of the servers. When one fails, reads are retried on another, and watches and leases resume there.
 * A write is sent only once, because a retry could apply it twice: if its response is lost, the error has
 * `mayHaveHappened` set.
 *
 * @module
 */

import type { ConnectionOptions } from 'node:tls';
import { checkOptionTypes, type OptionKinds } from '../../common/options.ts';
import { checkHints, lastArgument } from './arguments.ts';
import { Channel } from './channel.ts';
import type { Codec } from './codecs.ts';
import { parseEndpoints } from './endpoints.ts';
import type { Credentials } from './login.ts';
import { settingsOf } from './settings.ts';
import { signatures } from './signatures.ts';
import { StoreClient } from './store.ts';

export type { HoldOptions } from './acquire.ts';
export { bytes, type Codec, json, text } from './codecs.ts';
export type {
  Commit,
  CommitResult,
  Condition,
  NumberTest,
  Operation,
  OperationResult,
} from './commit.ts';
export type { LeadingOptions } from './election-loop.ts';
export type { Entry } from './entries.ts';
export { StoreError } from './errors.ts';
export { Watch, type WatchEvent } from './events.ts';
export type { Keys } from './keys.ts';
export { Hold, Lease, type PutOptions } from './lease.ts';
export type { Credentials } from './login.ts';
export type { Health, Member } from './members.ts';
export type { Range } from './range.ts';
export type { RangeOptions, ReadOptions } from './read-options.ts';
export { StoreClient } from './store.ts';
export { Transaction } from './transaction.ts';

/** The options of `connect`. */
export interface ConnectOptions<Value> {
  /**
   * The servers: `10.0.0.1:2379`, `http://10.0.0.1:2379`, or `https://10.0.0.1:2379` for TLS. A Unix socket is
   * `unix://PATH`, or `unixs://PATH` for TLS.
   */
  readonly endpoints: readonly string[];
  /**
   * Options of `node:tls`, such as `ca` for the CA that issued the server certificates, and `cert` and `key` for a
   * client certificate. Servers are verified by etcd's rules.
   */
  readonly tls?: ConnectionOptions;
  /** The user name and password, if authentication is enabled. */
  readonly auth?: Credentials;
  /** Encodes and decodes values. Default: `text`. See also `json` and `bytes`. */
  readonly codec?: Codec<Value>;
  /**
   * The timeout of a request, including all retries. Default: 10,000, extended by nine round trips to the server and by
   * the transfer time of a large request or response.
   */
  readonly timeoutMs?: number;
}

const optionKinds: OptionKinds<ConnectOptions<never>> = {
  endpoints: 'list',
  tls: 'object',
  auth: 'object',
  codec: 'any',
  timeoutMs: 'number',
};

/**
 * Creates a client for string values. It connects on first use.
 *
 * @throws TypeError when an option cannot be used, or is misspelt
 */
export function connect(options: Omit<ConnectOptions<string>, 'codec'>): StoreClient<string>;
/**
 * Creates a client with a codec for its values. It connects on first use.
 *
 * @throws TypeError when an option cannot be used, or is misspelt
 */
export function connect<Value>(
  options: ConnectOptions<Value> & { readonly codec: Codec<Value> },
): StoreClient<Value>;
/** @throws TypeError when an option cannot be used, or is misspelt */
export function connect<Value>(
  options: ConnectOptions<Value>,
  ...extra: unknown[]
): StoreClient<Value> {
  checkOptionTypes('connect', options, optionKinds);
  lastArgument(signatures.connect, [options, ...extra], 0);
  const endpoints = parseEndpoints(options.endpoints, options.tls);
  checkTlsIsSet(options);
  checkHints(signatures.connect, options);
  const { auth, codec, timeoutMs } = settingsOf(signatures.connect, options);
  return new StoreClient(new Channel(endpoints, timeoutMs, auth), codec);
}

/** Refuses to connect in plain text because `tls` is unset by accident, as by a missing environment variable. */
function checkTlsIsSet(options: Pick<ConnectOptions<unknown>, 'endpoints' | 'tls'>): void {
  if (!('tls' in options) || options.tls) return;
  const ambiguous = options.endpoints.find((it) => !/^(?:https?:\/\/|unixs?:\D)/.test(it));
  if (ambiguous === undefined) return;
  throw new TypeError(
    `connect: the option tls is ${options.tls}, so nothing would be encrypted. Give it a value. If this is intended, leave tls out, or write http://${ambiguous}`,
  );
}
