/**
 * Burns the CPU time that Maelstrom's JVM spends on messages and operations, so that nodes compete for CPUs as they do
 * under Maelstrom. The harness itself needs far less.
 *
 * The harness forwards each message immediately and adds its cost to a backlog, which worker threads drain. While the
 * backlog is too large, the harness applies backpressure: it stops reading from nodes that have just printed something,
 * and starts no operation.
 */

import { pbkdf2Sync } from 'node:crypto';
import { Worker } from 'node:worker_threads';
import type { Clock } from '../../../replica/index.ts';

/**
 * The simulated CPU cost of a client operation, excluding its request and reply, as a multiple of a short message's
 * cost.
 */
const operationCost = 4;

/**
 * Large messages cost more CPU time: each 80 JSON fields, and each 3000 characters, add the cost of one short message.
 */
const fieldsPerMessage = 80;
const charactersPerMessage = 3000;

/**
 * The number of CPU-burning threads per node, matching Maelstrom's reader and writer threads. The count matters,
 * because a process with more threads gets a larger share of contended CPUs.
 */
const threadsPerNode = 2;
const maxThreads = 32;

export class MessageCost {
  readonly #clock: Clock;
  readonly #iterationsPerMessage: number;
  readonly #threads: readonly Worker[];
  /** The CPU work still to be burned, in hash iterations. Shared with the worker threads, which decrement it. */
  readonly #backlog = new Int32Array(new SharedArrayBuffer(4));
  readonly #maxBacklog: number;
  readonly #waiting: (() => void)[] = [];

  /** @param costMs the CPU cost of a short message between nodes */
  constructor(costMs: number, nodeCount: number, clock: Clock) {
    this.#clock = clock;
    const perMs = iterationsPerMs();
    this.#iterationsPerMessage = costMs * perMs;
    const script = new URL('./message-cost-thread.ts', import.meta.url);
    const workerData = { owed: this.#backlog, share: Math.ceil(perMs / 5) };
    const count = Math.min(threadsPerNode * nodeCount, maxThreads);
    this.#threads = Array.from({ length: count }, () => new Worker(script, { workerData }));
    this.#maxBacklog = workerData.share * count;
  }

  /**
   * Adds the CPU cost of a node's output to the backlog. Calls `done` to resume reading once the backlog is small
   * enough.
   */
  readonly onRead = (chunk: Buffer, done: () => void): void => {
    this.#addCost(costOf(chunk.toString('latin1')));
    this.#whenDrained(done);
  };

  /** Adds the CPU cost of a client operation to the backlog, and calls `start` once the backlog is small enough. */
  readonly beforeStart = (start: () => void): void => {
    this.#addCost(operationCost);
    this.#whenDrained(start);
  };

  async end(): Promise<void> {
    await Promise.all(this.#threads.map((thread) => thread.terminate()));
  }

  #addCost(messages: number): void {
    Atomics.add(this.#backlog, 0, Math.ceil(messages * this.#iterationsPerMessage));
    Atomics.notify(this.#backlog, 0, 1);
  }

  #whenDrained(action: () => void): void {
    this.#waiting.push(action);
    if (this.#waiting.length === 1) this.#runWaiting();
  }

  #runWaiting(): void {
    while (Atomics.load(this.#backlog, 0) <= this.#maxBacklog) {
      const action = this.#waiting[0];
      if (action === undefined) return;
      action();
      this.#waiting.shift();
    }
    if (this.#waiting.length > 0) this.#clock.after(1, () => this.#runWaiting());
  }
}

/** Returns the simulated CPU cost of some output lines, as a multiple of a short message's cost. */
function costOf(lines: string): number {
  const count = (pattern: RegExp): number => lines.match(pattern)?.length ?? 0;
  return count(/\n/g) + count(/[^\\]":/g) / fieldsPerMessage + lines.length / charactersPerMessage;
}

/**
 * Measures how many hash iterations take one millisecond of CPU time. Other load on the host does not skew the result.
 */
function iterationsPerMs(): number {
  const iterations = 20_000;
  const before = process.cpuUsage();
  pbkdf2Sync('', '', iterations, 1, 'sha1');
  const { user, system } = process.cpuUsage(before);
  return (1000 * iterations) / (user + system);
}
