/** Three lin-kv nodes on virtual time, which exchange lines through streams as they do under Maelstrom. */

import { PassThrough, Writable } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import { VirtualClock } from '../../src/lab/model/time/virtual-clock.ts';
import { type LinKvOptions, serveLinKv } from '../../src/maelstrom/lin-kv.ts';
import type { Body, MaelstromMessage } from '../../src/maelstrom/message.ts';
import { MaelstromNode } from '../../src/maelstrom/node.ts';
import type { ServingReplica } from '../../src/maelstrom/observer.ts';
import { MemoryStore } from '../../src/persistence/memory.ts';

const names = ['n0', 'n1', 'n2'];

export class PipedCluster {
  readonly clock: VirtualClock = new VirtualClock();
  /** The size of the longest line between nodes, in characters. */
  longestPeerLine = 0;
  readonly #inputs = new Map(names.map((name) => [name, new PassThrough()]));
  readonly #replicas = new Map<string, ServingReplica>();
  readonly #replies = new Map<number, Body>();
  #nextId = 1;

  /** Starts a cluster, and waits until it has a leader. */
  static async start(
    createStore: (name: string) => ReturnType<NonNullable<LinKvOptions['createStore']>> = () =>
      new MemoryStore(),
  ): Promise<PipedCluster> {
    const cluster = new PipedCluster();
    for (const [name, input] of cluster.#inputs) {
      const output = new Writable({
        write(chunk: Buffer, _encoding, done) {
          for (const line of chunk.toString().split('\n')) if (line !== '') cluster.#route(line);
          done();
        },
      });
      const node = new MaelstromNode({ input, output, clock: cluster.clock, log: () => {} });
      serveLinKv(node, {
        seed: 1,
        clock: cluster.clock,
        createStore: () => createStore(name),
        observer: { onStart: (replica) => void cluster.#replicas.set(name, replica) },
      });
      void node.run();
      await cluster.ask(name, [{ type: 'init', node_id: name, node_ids: names }]);
    }
    await cluster.advance(1000);
    return cluster;
  }

  #route(line: string): void {
    const { dest, body }: MaelstromMessage = JSON.parse(line);
    const input = this.#inputs.get(dest);
    if (input === undefined) return void this.#replies.set(body.in_reply_to ?? 0, body);
    this.longestPeerLine = Math.max(this.longestPeerLine, line.length);
    this.clock.after(0.1, () => input.write(`${line}\n`));
  }

  nodeWithRole(role: 'leader' | 'follower'): string {
    return names.find((name) => this.#replicas.get(name)?.status().role === role) ?? '';
  }

  get commitIndex(): number {
    return this.#replicas.get(this.nodeWithRole('leader'))?.status().commitIndex ?? 0;
  }

  /** Sends requests to a node in one chunk, and returns their replies. */
  async ask(dest: string, requests: readonly Body[]): Promise<Body[]> {
    const bodies = requests.map((body) => ({ ...body, msg_id: this.#nextId++ }));
    const lines = bodies.map((body) => `${JSON.stringify({ src: 'c1', dest, body })}\n`);
    this.#inputs.get(dest)?.write(lines.join(''));
    while (bodies.some(({ msg_id }) => !this.#replies.has(msg_id))) await this.advance(1);
    return bodies.map(({ msg_id }) => this.#replies.get(msg_id) as Body);
  }

  /** Advances virtual time, and lets the streams flow after each millisecond. */
  async advance(ms: number): Promise<void> {
    for (let at = 0; at < ms; at++) {
      await setImmediate();
      await this.clock.advance(1);
    }
  }
}
