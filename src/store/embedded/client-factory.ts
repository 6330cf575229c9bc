/** Creates the client that `startStore` and `startCluster` return, and checks the password of `root`. */

import { readFileSync } from 'node:fs';
import { messageOf } from '../../common/message-of.ts';
import { Channel } from '../client/channel.ts';
import { dialerOf } from '../client/connecting.ts';
import type { Endpoint, TlsDialer } from '../client/endpoint.ts';
import { parseEndpoints } from '../client/endpoints.ts';
import { isTimeoutOrUnavailable } from '../client/errors.ts';
import { StoreClient, StoreError } from '../client/index.ts';
import { settingsOf } from '../client/settings.ts';
import { readTls } from '../client/tls-options.ts';
import { codes, GrpcError } from '../rpc/grpc/status.ts';
import type { MemberThread } from './member-thread.ts';
import type { MemberAccess } from './messages.ts';
import type { ClusterOptions } from './options.ts';

/**
 * Validates the client's options before a member starts, and returns a factory for the client.
 *
 * @throws TypeError
 */
export function clientFactory<Value>(
  usage: string,
  options: ClusterOptions<Value>,
): (members: readonly MemberAccess[]) => StoreClient<Value> {
  const { auth, codec, timeoutMs } = settingsOf({ usage, names: [] }, options);
  const { rootPassword: password } = options;
  const user = auth ?? (password ? { name: 'root', password } : undefined);
  return (members) => new StoreClient(new Channel(members.map(endpointOf), timeoutMs, user), codec);
}

/** Returns a member's endpoint. The TLS files are reread for each connection, to pick up renewed certificates. */
function endpointOf({ endpoints, tls }: MemberAccess): Endpoint {
  const [endpoint] = parseEndpoints(endpoints, undefined) as [Endpoint];
  if (tls === null) return endpoint;
  return {
    ...endpoint,
    get tls(): TlsDialer {
      try {
        const [cert, key, ca] = [tls.cert, tls.key, tls.ca ?? tls.cert].map((it) =>
          readFileSync(it),
        );
        // Skip the host name check: the member is in this process, and its certificate need not cover loopback.
        return dialerOf(readTls({ cert, key, ca, checkServerIdentity: () => undefined }));
      } catch (error) {
        // Report a retryable error: during a certificate renewal, the files are not all replaced at the same instant.
        throw new GrpcError(codes.unavailable, messageOf(error));
      }
    },
  };
}

/**
 * If `rootPassword` is set, logs in with it at a member that is ready. Retries until the member stops.
 *
 * @throws StoreError when `root` has a different password
 */
export async function checkRootPassword(
  member: MemberThread,
  { rootPassword: password }: ClusterOptions<unknown>,
): Promise<void> {
  if (!password) return;
  const endpoint = endpointOf(await member.listening);
  const channel = new Channel([endpoint], undefined, { name: 'root', password });
  void member.ended.then(() => channel.close());
  const logIn = async (): Promise<void> => {
    try {
      await channel.metadata();
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      if (isTimeoutOrUnavailable(error)) return logIn();
      throw new StoreError(error.code, `rootPassword cannot be used: ${error.message}`, false);
    }
  };
  await logIn().finally(() => channel.close());
}
