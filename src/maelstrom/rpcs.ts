/** The requests that a node has sent, and whose replies it is waiting for. */

import { randomInt } from 'node:crypto';
import { onAbort } from '../common/on-abort.ts';
import { checkOptionalOptions, type OptionKinds } from '../common/options.ts';
import type { Cancel, Clock } from '../replica/clock.ts';
import { errorCodes, RpcError } from './errors.ts';
import type { Body, MaelstromMessage } from './message.ts';

/** The timeout and abort signal of an RPC. */
export interface RpcOptions {
  /** How long to wait for the reply before rejecting with error code 0 (timeout). Default: 1000. */
  readonly timeoutMs?: number;
  /** Aborts waiting for the reply. `rpc` then rejects with the signal's reason. */
  readonly signal?: AbortSignal;
}

export const rpcOptionKinds: OptionKinds<RpcOptions> = { timeoutMs: 'number', signal: 'object' };

interface PendingRpc {
  readonly dest: string;
  readonly resolve: (body: Body) => void;
  readonly reject: (error: unknown) => void;
}

export class Rpcs {
  readonly #clock: Clock;
  readonly #pending = new Map<number, PendingRpc>();
  /** A random start keeps a late reply from before a restart from matching a new request. */
  #nextMsgId = randomInt(2 ** 47);

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Calls `send` with a new message ID, and waits for the reply to it. See `MaelstromNode.rpc`. */
  call(dest: string, send: (msgId: number) => void, options: RpcOptions): Promise<Body> {
    checkOptionalOptions('rpc', options, rpcOptionKinds);
    const { timeoutMs = 1000, signal } = options;
    const msgId = this.#nextMsgId++;
    return new Promise((resolve, reject) => {
      if (signal?.aborted) return reject(signal.reason);
      const cleanUps: Cancel[] = [];
      const end = (action: () => void): void => {
        this.#pending.delete(msgId);
        for (const cleanUp of cleanUps) cleanUp();
        action();
      };
      const fail = (error: unknown): void => end(() => reject(error));
      this.#pending.set(msgId, {
        dest,
        resolve: (reply) => end(() => resolve(reply)),
        reject: fail,
      });
      const onTimeout = (): void =>
        fail(new RpcError(errorCodes.timeout, `no reply from ${dest} within ${timeoutMs} ms`));
      cleanUps.push(this.#clock.after(timeoutMs, onTimeout));
      if (signal !== undefined) cleanUps.push(onAbort(signal, () => fail(signal.reason)));
      send(msgId);
    });
  }

  handleReply({ src, body }: MaelstromMessage, inReplyTo: number): void {
    const rpc = this.#pending.get(inReplyTo);
    if (rpc === undefined || rpc.dest !== src) return; // late, or from the wrong sender
    if (body.type !== 'error') return rpc.resolve(body);
    const { code, text } = body;
    rpc.reject(
      new RpcError(
        typeof code === 'number' ? code : errorCodes.crash,
        typeof text === 'string' ? text : 'error reply has no text field',
      ),
    );
  }
}
