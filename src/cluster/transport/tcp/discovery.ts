/** Member discovery: a node that is not yet a member asks an existing node for the member list. */

import { messageOf } from '../../../common/message-of.ts';
import type { Clock } from '../../../replica/index.ts';
import { dialErrorOf, timeoutErrorOf } from './errors.ts';
import { FrameReader, frame } from './frames.ts';
import { type Address, connectTo, helloBody, maxHelloBytes } from './hello.ts';
import type { TcpNetworkOptions } from './options.ts';
import { parseRejection } from './rejection.ts';

export interface DiscoveryOptions {
  readonly address: Address;
  readonly cluster: string;
  /** The name of the requesting node, which the peer logs if it rejects the request. */
  readonly from: string;
  readonly tls: TcpNetworkOptions['tls'];
  readonly clock: Clock;
  readonly timeoutMs: number;
}

/** The peer's `introduction` response, or the reason for the failure. */
export type DiscoveryReply =
  | { readonly kind: 'answer'; readonly text: string }
  | { readonly kind: 'refused' | 'unreachable'; readonly reason: string; readonly cause?: Error };

export function discoverMembers(options: DiscoveryOptions): Promise<DiscoveryReply> {
  const { address, cluster, from, tls, clock, timeoutMs } = options;
  return new Promise((resolve) => {
    const names = { cluster, from, to: '', incarnation: '', isDurable: true };
    const socket = connectTo(address, tls, () => socket.write(frame('question', helloBody(names))));
    const reader = new FrameReader(maxHelloBytes);
    let reply: DiscoveryReply | null = null;
    let failure: Error | null = null;
    const cancel = clock.after(timeoutMs, () => socket.destroy(timeoutErrorOf(socket, timeoutMs)));
    socket.on('data', (chunk: Buffer) => {
      try {
        reader.push(chunk, ({ kind, body }) => {
          if (kind === 'answer') reply = { kind, text: Buffer.from(body).toString() };
          if (kind === 'rejection' || kind === 'refused') {
            const cause = parseRejection({ kind, body });
            reply = { kind: 'refused', reason: cause.message, cause };
          }
          socket.destroy();
        });
      } catch (error) {
        socket.destroy(error as Error);
      }
    });
    socket.on('error', (error) => {
      failure = error;
    });
    socket.on('close', () => {
      cancel();
      const cause = dialErrorOf(socket, failure);
      resolve(reply ?? { kind: 'unreachable', reason: messageOf(cause), cause });
    });
  });
}
