/** Real bin/lin-kv processes on the test harness's network, for benchmarks that control them. */

import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Latency } from '../../src/lab/model/network/latency.ts';
import {
  type Envelope,
  MaelstromNetwork,
  type NetworkEvent,
} from '../../src/lab/model/network/maelstrom-network.ts';
import { Rng } from '../../src/lab/model/rng.ts';
import { Cluster } from '../../src/lab/run/harness/cluster.ts';
import type { Body } from '../../src/maelstrom/message.ts';
import { type Cancel, realClock } from '../../src/replica/index.ts';
import { TimerScope } from '../../src/replica/timer-scope.ts';
import { repositoryFile } from '../support/process.ts';

export interface LiveOptions {
  readonly nodeCount: number;
  readonly latency: Latency;
  /** The flags of the node program, apart from the data directory. */
  readonly args?: readonly string[];
  /** Called for all network traffic, with its time. */
  readonly onMessage?: (event: NetworkEvent, envelope: Envelope, nowMs: number) => void;
}

/** A node's announcement that it has become leader. */
export interface Election {
  readonly leader: string;
  readonly term: number;
  readonly atMs: number;
}

/** A request to one node and its outcome. The reply is null if none arrived. */
export interface Answer {
  readonly node: string;
  readonly type: string;
  readonly invokedMs: number;
  readonly answeredMs: number;
  readonly reply: Body | null;
}

const clientTimeoutMs = 5000;

/** How often to poll a node while waiting for it to respond. */
const pollIntervalMs = 20;

export class LiveCluster {
  readonly nodes: readonly string[];
  readonly network: MaelstromNetwork;
  readonly processes: Cluster;
  readonly elections: Election[] = [];
  readonly #metricsPorts = new Map<string, number>();
  /** Called for every reply, and for every request that timed out. */
  onAnswer: (answer: Answer) => void = () => {};
  readonly #clock = new TimerScope(realClock);
  readonly #directory = mkdtempSync(join(tmpdir(), 'raftwright-live-'));
  readonly #pending = new Map<number, (reply: Body | null) => void>();
  #nextMsgId = 1;

  private constructor({ nodeCount, latency, args = [], onMessage = () => {} }: LiveOptions) {
    this.nodes = Array.from({ length: nodeCount }, (_, position) => `n${position}`);
    this.network = new MaelstromNetwork({
      clock: this.#clock,
      rng: new Rng(1),
      latency,
      onEvent: (event, envelope) => onMessage(event, envelope, this.nowMs),
    });
    const logDirectory = join(this.#directory, 'logs');
    mkdirSync(logDirectory);
    this.processes = new Cluster({
      nodes: this.nodes,
      bin: repositoryFile('bin/lin-kv'),
      args: ['--data-dir', join(this.#directory, 'data'), ...args],
      env: { RAFTWRIGHT_RUN: 'benchmark' },
      logDirectory,
      network: this.network,
      clock: this.#clock,
      onBadLine: ({ node, problem }) => this.#fail(`${node}: ${problem}`),
      onStderrLine: (node, line) => this.#onLogLine(node, line),
      onRestarted: () => {},
      onOverflow: () => {},
    });
    this.network.add('client', 'client', ({ message: { body } }) => {
      this.#pending.get(body.in_reply_to ?? 0)?.(body);
    });
  }

  /** Resolves when there is a leader and every node has answered a write. */
  static async start(options: LiveOptions): Promise<LiveCluster> {
    const live = new LiveCluster(options);
    await live.processes.start();
    await Promise.race([live.settle(live.nodes), live.processes.failed]);
    return live;
  }

  async stop(): Promise<void> {
    this.#clock.end();
    await this.processes.stop();
    rmSync(this.#directory, { recursive: true });
  }

  get nowMs(): number {
    return this.#clock.now();
  }

  /**
   * The node that has announced its leadership in the newest term.
   *
   * @throws Error when no node has become leader
   */
  get leader(): string {
    const [newest] = this.elections.toSorted((a, b) => b.term - a.term);
    if (newest === undefined) throw new Error('no node has logged that it is the leader');
    return newest.leader;
  }

  /** The metrics endpoints of the nodes that serve metrics, in node order. */
  get metricsPorts(): number[] {
    return this.nodes.flatMap((node) => this.#metricsPorts.get(node) ?? []);
  }

  /** @throws ClusterFailure when a node exits unexpectedly during the wait */
  async wait(ms: number): Promise<void> {
    const over = new Promise<void>((resolve) => this.#clock.after(ms, resolve));
    await Promise.race([over, this.processes.failed]);
  }

  /** Resolves when each of these nodes has acknowledged a write. Lost requests are ignored. */
  async settle(nodes: readonly string[]): Promise<void> {
    await Promise.all(
      nodes.map(
        (node) =>
          new Promise<void>((resolve) => {
            const cancel = this.#clock.every(pollIntervalMs, async () => {
              const { reply } = await this.ask(node, { type: 'write', key: 0, value: 0 });
              if (reply?.type !== 'write_ok') return;
              cancel();
              resolve();
            });
          }),
      ),
    );
  }

  ask(node: string, body: Body): Promise<Answer> {
    const msgId = this.#nextMsgId++;
    const invokedMs = this.nowMs;
    return new Promise((resolve) => {
      const end = (reply: Body | null): void => {
        cancel();
        this.#pending.delete(msgId);
        const answer = { node, type: body.type, invokedMs, answeredMs: this.nowMs, reply };
        this.onAnswer(answer);
        resolve(answer);
      };
      const cancel = this.#clock.after(clientTimeoutMs, () => end(null));
      this.#pending.set(msgId, end);
      this.network.send({ src: 'client', dest: node, body: { ...body, msg_id: msgId } });
    });
  }

  /** Sends requests at a given rate to each node in turn, without waiting for replies, until it is cancelled. */
  load(perSecond: number, types: readonly ('read' | 'write')[]): Cancel {
    const rng = new Rng(2);
    const startMs = this.nowMs;
    let dueMs = 0;
    let count = 0;
    return this.#clock.every(1, () => {
      for (; dueMs <= this.nowMs - startMs; dueMs += spacing(1000 / perSecond, rng)) {
        const node = this.nodes[count % this.nodes.length] ?? '';
        const type = types[Math.floor(count / this.nodes.length) % types.length] ?? 'read';
        count++;
        void this.ask(node, type === 'read' ? { type, key: 0 } : { type, key: 0, value: count });
      }
    });
  }

  /** Isolates one node in both directions. */
  isolate(node: string): void {
    const others = this.nodes.filter((other) => other !== node);
    this.network.partition(
      new Map([
        [node, new Set(others)],
        ...others.map((other) => [other, new Set([node])] as const),
      ]),
    );
  }

  #onLogLine(node: string, line: string): void {
    const port = /: metrics on http:\/\/[^/]*:(\d+)\//.exec(line)?.[1];
    if (port !== undefined) this.#metricsPorts.set(node, Number(port));
    const term = /: leader in term (\d+)/.exec(line)?.[1];
    if (term !== undefined) {
      this.elections.push({ leader: node, term: Number(term), atMs: this.nowMs });
    }
  }

  #fail(reason: string): never {
    throw new Error(reason);
  }
}

/** A jittered interval, so that requests do not synchronize with the nodes' timers. */
function spacing(meanMs: number, rng: Rng): number {
  return meanMs * (0.5 + rng.fraction());
}
