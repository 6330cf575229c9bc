/**
 * The clients of a run. Each is bound to one node and has one open operation at a time. Together
 * they start operations at random intervals with the given average rate. When all clients are
 * busy, the next operation starts as soon as one is free, so a slow system gets fewer requests.
 */

import type { Cancel, Clock } from '../../../replica/index.ts';
import type { AnyBody, MaelstromNetwork } from '../network/maelstrom-network.ts';
import type { Rng } from '../rng.ts';
import { Client } from './client.ts';
import { firstManualProcess } from './manual-process.ts';
import { isNegativeReply } from './observation.ts';
import { type CompletionBase, MalformedReply, type Protocol, type Workload } from './workload.ts';

/** Records the invocation and completion of each client operation. */
export interface Recorder<Operation, Completion> {
  /** @param client the client's name in the network */
  invoke(timeMs: number, process: number, operation: Operation, client: string): void;
  complete(timeMs: number, process: number, operation: Operation, completion: Completion): void;
}

export interface LoadOptions<Operation, Completion extends CompletionBase, B extends AnyBody> {
  readonly clock: Clock;
  readonly network: MaelstromNetwork<B>;
  readonly rng: Rng;
  readonly nodes: readonly string[];
  readonly concurrency: number;
  /** Total operations per second. */
  readonly rate: number;
  readonly clientTimeoutMs: number;
  /**
   * Whether a client leaves the network, and a new one takes its place, after an operation with
   * an unknown outcome. Default: no.
   */
  readonly replacesClients?: boolean;
  readonly workload: Workload<Operation, Completion>;
  readonly protocol: Protocol<Operation, Completion, B>;
  readonly history: Recorder<Operation, Completion>;
  /**
   * A hook that runs before each operation. Neither that operation nor any later one starts until the hook calls
   * `done`. By default, operations start immediately.
   */
  readonly beforeStart?: ((done: () => void) => void) | undefined;
  /** A node's reply violated the protocol. */
  readonly onMalformedReply: (node: string, problem: string) => void;
}

export interface LoadCounts {
  invoked: number;
  ok: number;
  fail: number;
  /** The number of failed operations that had a valid answer: a compare-and-set mismatch or a missing key. */
  no: number;
  info: number;
}

interface Worker<B extends AnyBody> {
  readonly number: number;
  readonly node: string;
  client: Client<B>;
  process: number;
  /** Whether `client` must be replaced before the next operation, because its last one had an unknown outcome. */
  isOutdated: boolean;
}

/**
 * The name of a process's client in the network. Client numbers start at the node count, because the lower numbers
 * belong to the clients that send `init`.
 */
export function clientNameOf(process: number, nodeCount: number): string {
  return `c${nodeCount + process}`;
}

export function isManualClient(name: string): boolean {
  return Number(name.slice(1)) >= firstManualProcess;
}

export class Load<Operation, Completion extends CompletionBase, B extends AnyBody> {
  readonly counts: LoadCounts = { invoked: 0, ok: 0, fail: 0, no: 0, info: 0 };
  readonly #options: LoadOptions<Operation, Completion, B>;
  readonly #free: Worker<B>[];
  readonly #startMs: number;
  /** When the next operation starts, if a client is free. */
  #dueMs: number;
  #isDue = false;
  /** Whether `beforeStart` is delaying the next operation. */
  #isStarting = false;
  #isFinished = false;
  #manualCount = 0;
  #cancelNext: Cancel = () => {};
  #onAllFree: () => void = () => {};

  constructor(options: LoadOptions<Operation, Completion, B>) {
    this.#options = options;
    const { clock, nodes, concurrency } = options;
    this.#startMs = clock.now();
    this.#dueMs = this.#startMs;
    this.#free = Array.from({ length: concurrency }, (_, number) => ({
      number,
      node: nodes[number % nodes.length] ?? '',
      client: this.#openClient(number),
      process: number,
      isOutdated: false,
    }));
    if (options.rate > 0) this.#schedule(0);
  }

  #openClient(process: number): Client<B> {
    const { network, clock, nodes } = this.#options;
    return new Client(network, clock, clientNameOf(process, nodes.length));
  }

  /** Milliseconds since the load began. */
  get elapsedMs(): number {
    return this.#options.clock.now() - this.#startMs;
  }

  /** Stops starting operations, and resolves when all pending operations have completed. */
  async finish(): Promise<void> {
    this.#isFinished = true;
    this.#cancelNext();
    if (this.#free.length === this.#options.concurrency) return;
    await new Promise<void>((resolve) => {
      this.#onAllFree = resolve;
    });
  }

  /**
   * Makes every client run the given operations sequentially, ignoring the rate limit, and resolves when all have
   * completed. Must be called after `finish` has resolved.
   */
  async runOnAllClients(operationsOf: (client: number) => Iterable<Operation>): Promise<void> {
    const workers = this.#free.toSorted((a, b) => a.number - b.number);
    await Promise.all(
      workers.map(async (worker) => {
        for (const operation of operationsOf(worker.number)) await this.#invoke(worker, operation);
      }),
    );
  }

  /** Sends one operation to a node from a new client, in addition to the load. `finish` does not wait for it. */
  async sendManual(node: string, operation: Operation): Promise<void> {
    const { nodes, concurrency } = this.#options;
    const number = nodes.indexOf(node);
    // Choose a process number that maps to this node, because a history records the process but not the node.
    const round = Math.ceil(firstManualProcess / concurrency) + this.#manualCount++;
    const process = round * concurrency + number;
    await this.#invoke(
      { number, node, process, client: this.#openClient(process), isOutdated: false },
      operation,
    );
  }

  #schedule(delayMs: number): void {
    const { clock } = this.#options;
    this.#isDue = false;
    this.#cancelNext();
    this.#cancelNext = clock.after(delayMs, () => {
      this.#isDue = true;
      this.#startDue();
    });
  }

  /**
   * Starts all operations that are due. There can be several, because timers may fire late and
   * starting an operation takes time, but the average rate must hold.
   */
  #startDue(): void {
    const { clock, rng, rate } = this.#options;
    while (!this.#isFinished && !this.#isStarting && this.#free.length > 0) {
      const position = rng.below(this.#free.length);
      const [worker] = this.#free.splice(position, 1);
      if (worker !== undefined) this.#start(worker);
      this.#dueMs += rng.around(1000) / rate;
      const waitMs = this.#dueMs - clock.now();
      if (waitMs >= 0) return this.#schedule(waitMs);
    }
  }

  #start(worker: Worker<B>): void {
    const { beforeStart, clock } = this.#options;
    if (beforeStart === undefined) return void this.#perform(worker);
    this.#isStarting = true;
    beforeStart(() => {
      this.#isStarting = false;
      void this.#perform(worker);
      if (this.#isDue || clock.now() > this.#dueMs) this.#startDue();
    });
  }

  /** Marks a client as idle. Operations that were missed while all clients were busy are not made up later. */
  #release(worker: Worker<B>): void {
    const wasNoneFree = this.#free.length === 0;
    this.#free.push(worker);
    if (this.#isFinished && this.#free.length === this.#options.concurrency) this.#onAllFree();
    const nowMs = this.#options.clock.now();
    if (!wasNoneFree || !(this.#isDue || nowMs > this.#dueMs)) return;
    this.#dueMs = nowMs;
    this.#startDue();
  }

  async #perform(worker: Worker<B>): Promise<void> {
    await this.#invoke(worker, this.#options.workload.next(worker.number));
    this.#release(worker);
  }

  async #invoke(worker: Worker<B>, operation: Operation): Promise<void> {
    const { workload, protocol, history, clientTimeoutMs, concurrency } = this.#options;
    const { replacesClients = false } = this.#options;
    if (worker.isOutdated) this.#replaceClient(worker);
    history.invoke(this.elapsedMs, worker.process, operation, worker.client.name);
    this.counts.invoked++;
    const request = protocol.toRequest(operation);
    const reply = await worker.client.call(worker.node, request, clientTimeoutMs);
    const completion =
      reply === null
        ? protocol.unanswered(operation, 'net-timeout')
        : this.#parseReply(worker.node, operation, reply);
    history.complete(this.elapsedMs, worker.process, operation, completion);
    this.counts[completion.type]++;
    if (completion.type === 'fail' && isNegativeReply(completion.error)) this.counts.no++;
    workload.completed?.(worker.number, operation, completion);
    if (completion.type === 'info') {
      worker.process += concurrency;
      worker.isOutdated = replacesClients;
      workload.replaceProcess(worker.number);
    }
  }

  #replaceClient(worker: Worker<B>): void {
    worker.client.close();
    worker.client = this.#openClient(worker.process);
    worker.isOutdated = false;
  }

  #parseReply(node: string, operation: Operation, reply: B): Completion {
    const { protocol, onMalformedReply } = this.#options;
    try {
      return protocol.toCompletion(operation, reply);
    } catch (error) {
      if (!(error instanceof MalformedReply)) throw error;
      onMalformedReply(node, error.message);
      return protocol.unanswered(operation, error.message);
    }
  }
}
