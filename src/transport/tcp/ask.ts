/** Asks a node of a cluster who its members are, before this node is one of them. */

import type { Clock } from '../../replica/index.ts';
import { FrameReader, frame } from './frames.ts';
import { type Address, connectTo, helloBody, maxHelloBytes } from './hello.ts';
import type { TcpNetworkOptions } from './options.ts';

export interface AskOptions {
  readonly address: Address;
  readonly cluster: string;
  readonly tls: TcpNetworkOptions['tls'];
  readonly clock: Clock;
  readonly timeoutMs: number;
}

/** Resolves to the node's `introduction`, or null if there is no answer. */
export function askNode(options: AskOptions): Promise<string | null> {
  const { address, cluster, tls, clock, timeoutMs } = options;
  return new Promise((resolve) => {
    const names = { cluster, from: '', to: '', life: '', isDurable: true };
    const socket = connectTo(address, tls, () => socket.write(frame('question', helloBody(names))));
    const reader = new FrameReader(maxHelloBytes);
    let answer: string | null = null;
    const cancel = clock.after(timeoutMs, () => socket.destroy());
    socket.on('data', (chunk: Buffer) => {
      try {
        reader.push(chunk, ({ kind, body }) => {
          if (kind === 'answer') answer = Buffer.from(body).toString();
          socket.destroy();
        });
      } catch {
        socket.destroy();
      }
    });
    socket.on('error', () => {});
    socket.on('close', () => {
      cancel();
      resolve(answer);
    });
  });
}
