/** The connections of `raftwright ctl` to a store. */

import { readFileSync } from 'node:fs';
import type { ConnectionOptions } from 'node:tls';
import { UsageError } from '../../../cli/exit-status.ts';
import { messageOf } from '../../../common/message-of.ts';
import { apiError } from '../../api/errors.ts';
import { type Member, memberListRequest, memberListResponse } from '../../api/maintenance.ts';
import { Channel } from '../../client/channel.ts';
import { parseEndpoints } from '../../client/endpoints.ts';
import { UserMissingError } from '../../client/errors.ts';
import { bytes, type Credentials, StoreClient } from '../../client/index.ts';

export interface SessionFlags {
  readonly endpoints: string;
  readonly user: string;
  readonly password: string;
  readonly cacert: string;
  readonly cert: string;
  readonly key: string;
  readonly timeoutMs: number;
  /** Whether the user set the timeout. The default timeout is extended on high-latency or low-bandwidth links. */
  readonly isTimeoutExplicit: boolean;
}

const tlsFlags = { ca: '--cacert', cert: '--cert', key: '--key' };

export class Session {
  readonly endpoints: readonly string[];
  readonly store: StoreClient<Uint8Array>;
  readonly timeoutMs: number;
  readonly #isTimeoutExplicit: boolean;
  readonly #tls: ConnectionOptions | undefined;
  readonly #auth: Credentials | undefined;
  readonly #channels = new Map<string, Channel>();

  /** @throws UsageError when an address, a user or a certificate cannot be used */
  constructor(flags: SessionFlags) {
    this.endpoints = flags.endpoints.split(',').flatMap((part) => part.trim() || []);
    this.timeoutMs = flags.timeoutMs;
    this.#tls = tlsOf(flags);
    this.#auth = credentialsOf(flags);
    this.#isTimeoutExplicit = flags.isTimeoutExplicit;
    try {
      this.store = new StoreClient(this.#open(this.endpoints), bytes);
    } catch (error) {
      throw new UsageError(messageOf(error));
    }
  }

  #open(endpoints: readonly string[]): Channel {
    const parsed = parseEndpoints(endpoints, this.#tls, tlsFlags);
    return new Channel(parsed, this.timeoutMs, this.#auth, this.#isTimeoutExplicit);
  }

  /** The time added to each request's timeout to allow for round trips to the server with the highest latency. */
  get latencyAllowanceMs(): number {
    return Math.max(0, ...[...this.#channels.values()].map(({ distanceMs }) => distanceMs));
  }

  /** Returns a cached channel that connects to any one of the given endpoints. */
  channel(endpoints: readonly string[] = this.endpoints): Channel {
    const name = endpoints.join();
    const secure = endpoints.filter((endpoint) => /^(https|unixs):/.test(endpoint));
    // A member may advertise both TLS and plaintext URLs. If TLS flags were given, use only the TLS URLs.
    const usable = this.#tls !== undefined && secure.length > 0 ? secure : endpoints;
    return this.#channels.getOrInsertComputed(name, () => this.#open(usable));
  }

  /**
   * Calls a unary RPC of the etcd API, and returns the encoded response.
   *
   * @param method such as `Maintenance/Status`
   * @throws StoreError
   */
  call(
    method: string,
    request: Uint8Array,
    { isRepeatable, endpoints }: { isRepeatable: boolean; endpoints?: readonly string[] },
  ): Promise<Buffer> {
    return this.channel(endpoints).call(`/etcdserverpb.${method}`, request, { isRepeatable });
  }

  /** Lists the members from any server's local view, which works without a leader. */
  async members(): Promise<readonly Member[]> {
    const request = memberListRequest.encode({ linearizable: false });
    const response = await this.call('Cluster/MemberList', request, { isRepeatable: true });
    return memberListResponse.decode(response).members;
  }

  close(): void {
    this.store.close();
    for (const channel of this.#channels.values()) channel.close();
  }
}

/** Formats an error for the command line. A missing-user error points to `--user` instead of a library option. */
export const explanationOf = (error: unknown): string =>
  error instanceof UserMissingError
    ? `${apiError('userEmpty').message}: specify a user with --user`
    : messageOf(error);

function tlsOf({ cacert, cert, key }: SessionFlags): ConnectionOptions | undefined {
  if (cacert === '' && cert === '' && key === '') return undefined;
  const read = (name: string, path: string) => {
    try {
      return path === '' ? {} : { [name]: readFileSync(path) };
    } catch (error) {
      throw new UsageError(messageOf(error));
    }
  };
  return { ...read('ca', cacert), ...read('cert', cert), ...read('key', key) };
}

function credentialsOf({ user, password }: SessionFlags): Credentials | undefined {
  if (user === '') return undefined;
  const colon = user.indexOf(':');
  if (colon >= 0) return { name: user.slice(0, colon), password: user.slice(colon + 1) };
  if (password !== '') return { name: user, password };
  throw new UsageError(
    '--user requires a password: use NAME:PASSWORD, --password or ETCDCTL_PASSWORD',
  );
}
