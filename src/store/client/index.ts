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
 * Requests go to any of the servers. When one is lost, reads are repeated at another, and watches and
 * leases go on there. A change is sent once, because it could take effect twice: if its answer is lost,
 * the error says that it may have happened.
 *
 * @module
 */

import type { ConnectionOptions } from 'node:tls';
import { checkOptionsOf, type OptionKinds } from '../../common/options.ts';
import { checkHints, lastArgument } from './arguments.ts';
import { Channel } from './channel.ts';
import type { Codec } from './codecs.ts';
import { parseEndpoints } from './endpoints.ts';
import { forms } from './forms.ts';
import type { Credentials } from './login.ts';
import { settingsOf } from './settings.ts';
import { StoreClient } from './store.ts';

export { bytes, type Codec, json, text } from './codecs.ts';
export type {
  Commit,
  CommitResult,
  Condition,
  NumberTest,
  Operation,
  OperationResult,
} from './commit.ts';
export type { Entry } from './entries.ts';
export { StoreError } from './errors.ts';
export { Watch, type WatchEvent } from './events.ts';
export type { HoldOptions } from './holding.ts';
export type { Keys } from './keys.ts';
export type { LeadingOptions } from './leading.ts';
export { Hold, Lease, type PutOptions } from './lease.ts';
export type { Credentials } from './login.ts';
export type { Health, Member } from './members.ts';
export type { Range } from './range.ts';
export type { RangeOptions, ReadOptions } from './reading.ts';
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
   * Options of `node:tls`, such as `ca` for the authority that has issued the certificates of the servers, and `cert`
   * and `key` for a certificate of this client. Servers are verified by etcd's rules.
   */
  readonly tls?: ConnectionOptions;
  /** The user, if the store wants one. */
  readonly auth?: Credentials;
  /** How values become bytes. Default: `text`. See also `json` and `bytes`. */
  readonly codec?: Codec<Value>;
  /**
   * How long a request may take, with all its retries. Default: 10,000, plus nine round trips to the server, and the
   * time in which a long request or answer is moving.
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
 * Creates a client. It connects when it is used. Values are texts.
 *
 * @throws TypeError when an option cannot be used, or is misspelt
 */
export function connect(options: Omit<ConnectOptions<string>, 'codec'>): StoreClient<string>;
/**
 * Creates a client. It connects when it is used.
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
  checkOptionsOf('connect', options, optionKinds);
  lastArgument(forms.connect, [options, ...extra], 0);
  const endpoints = parseEndpoints(options.endpoints, options.tls ?? undefined);
  checkHints(forms.connect, options);
  const { auth, codec, timeoutMs } = settingsOf(forms.connect, options);
  return new StoreClient(new Channel(endpoints, timeoutMs, auth), codec);
}
