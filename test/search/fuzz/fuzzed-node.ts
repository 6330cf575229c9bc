/** A lin-kv node for fuzzing. It runs on a manual clock, takes raw bytes as input, and records everything it does. */

import assert from 'node:assert/strict';
import { VirtualClock } from '../../../src/lab/model/time/virtual-clock.ts';
import { parseJson } from '../../../src/machine/json.ts';
import { serveLinKv } from '../../../src/maelstrom/lin-kv.ts';
import type { ServingReplica } from '../../../src/maelstrom/observer.ts';
import { MemoryStore } from '../../../src/persistence/memory.ts';
import type { RoleKind } from '../../../src/raft/index.ts';
import { type SentMessage, StreamedNode } from '../../maelstrom/streams.ts';

/** The maximum length of an input line that the node processes. */
export const maxLineBytes = 2000;

/** A request is answered within this time. */
const requestTimeoutMs = 60;

export class FuzzedNode {
  readonly streamed: StreamedNode;
  readonly clock: VirtualClock;
  readonly halts: string[] = [];
  readonly drops: Set<string> = new Set();
  readonly roles: Set<RoleKind> = new Set();
  /** The number of messages that reached the replica. */
  received = 0;
  malformed = 0;
  replica: ServingReplica | null = null;

  private constructor() {
    this.clock = new VirtualClock();
    this.streamed = new StreamedNode(
      (node) =>
        serveLinKv(node, {
          createStore: () => new MemoryStore(),
          seed: 1,
          requestTimeoutMs,
          clock: this.clock,
          observer: {
            onStart: (replica) => {
              this.replica = replica;
            },
            onHalted: (reason) => this.halts.push(reason),
            onDropped: (_kind, _from, reason) => this.drops.add(reason),
            onRoleChange: ({ role }) => this.roles.add(role),
            onReceived: () => this.received++,
            onMalformedPeerMessage: () => this.malformed++,
          },
        }),
      { clock: this.clock, maxLineBytes },
    );
  }

  /** Starts n1 in a cluster of the given nodes. */
  static async start(nodeIds: readonly string[]): Promise<FuzzedNode> {
    const node = new FuzzedNode();
    node.streamed.send({ type: 'init', msg_id: 1, node_id: 'n1', node_ids: nodeIds }, 'c0');
    await node.clock.advance(0);
    // Long enough for a single node to elect itself.
    await node.clock.advance(nodeIds.length === 1 ? 500 : 0);
    return node;
  }

  async feed(chunks: readonly Uint8Array[]): Promise<void> {
    for (const chunk of chunks) this.streamed.write(Buffer.from(chunk));
    await this.clock.advance(0);
  }

  /** Advances the clock past the deadline of all requests. */
  async finish(): Promise<void> {
    await this.clock.advance(requestTimeoutMs + 20);
    // A reply is written one event loop turn after it is produced.
    await this.clock.advance(0);
  }

  /** The messages that the node has printed. Each output line must parse as a valid message. */
  get messages(): readonly SentMessage[] {
    const text = this.streamed.writes.join('');
    assert.ok(text === '' || text.endsWith('\n'), 'output must end with a complete line');
    return text
      .split('\n')
      .slice(0, -1)
      .map((line) => {
        const message = parseJson(line) as unknown as SentMessage;
        assert.equal(message.src, 'n1', 'src must be the ID of the node');
        assert.ok(
          typeof message.dest === 'string' && message.dest !== '',
          'dest must be a non-empty string',
        );
        assert.equal(typeof message.body.type, 'string', 'body.type must be a string');
        return message;
      });
  }

  /** Stops the node, and waits for it to finish. */
  async end(): Promise<void> {
    this.streamed.end();
    let hasEnded = false;
    void this.streamed.ended.then(() => {
      hasEnded = true;
    });
    for (let turn = 0; turn < 100 && !hasEnded; turn++) await this.clock.advance(1000);
    assert.ok(hasEnded, 'the node must stop at the end of its input');
  }
}
