/** A client of the test: sends a request to one node, and waits for the reply or a timeout. */

import type { Body } from '../../../maelstrom/message.ts';
import type { Clock } from '../../../replica/index.ts';
import type { AnyBody, MaelstromNetwork, NetworkMessage } from '../network/maelstrom-network.ts';

export class Client<B extends AnyBody = Body> {
  readonly #network: MaelstromNetwork<B>;
  readonly #clock: Clock;
  readonly name: string;
  #nextMsgId = 1;
  #waitingFor: { readonly msgId: number; readonly resolve: (reply: B | null) => void } | null =
    null;
  /** The time at which each request was abandoned, by `msg_id`. */
  readonly #abandonedAtMs = new Map<number, number>();

  constructor(network: MaelstromNetwork<B>, clock: Clock, name: string) {
    this.#network = network;
    this.#clock = clock;
    this.name = name;
    network.add(name, 'client', ({ message: { body } }) => {
      // Ignore replies to abandoned requests.
      if (body.in_reply_to !== this.#waitingFor?.msgId) return;
      this.#waitingFor?.resolve(body);
    });
  }

  /** Resolves with the reply, or null after the timeout. Only one request at a time. */
  call(dest: string, body: B, timeoutMs: number): Promise<B | null> {
    if (this.#waitingFor !== null) throw new Error('a client can have only one pending request');
    const msgId = this.#nextMsgId++;
    return new Promise((resolve) => {
      const end = (reply: B | null): void => {
        cancel();
        this.#waitingFor = null;
        if (reply === null) this.#abandonedAtMs.set(msgId, this.#clock.now());
        resolve(reply);
      };
      const cancel = this.#clock.after(timeoutMs, () => end(null));
      this.#waitingFor = { msgId, resolve: end };
      // Put the spread last. An object literal that starts with a spread is much slower when object shapes vary.
      const request = { msg_id: msgId, ...body };
      this.#network.send({ src: this.name, dest, body: request });
    });
  }

  /** Whether the client is waiting for a reply. */
  get isWaiting(): boolean {
    return this.#waitingFor !== null;
  }

  /** Abandons the pending request, as if it had timed out. */
  giveUp(): void {
    this.#waitingFor?.resolve(null);
  }

  /** Removes the client from the network. Sending a reply to it afterwards throws `ReceiverGone`. */
  close(): void {
    this.#network.remove(this.name, (message) => this.#describeLate(message));
  }

  #describeLate({ src, dest, body }: NetworkMessage<B>): string {
    const abandonedAtMs = this.#abandonedAtMs.get(body.in_reply_to ?? 0);
    if (abandonedAtMs === undefined) {
      return `${src} sent ${body.type} to ${dest}, which had already received its reply and left`;
    }
    const lateMs = Math.round(this.#clock.now() - abandonedAtMs);
    return `${src} answered ${dest} ${lateMs} ms after the client had given up`;
  }
}
