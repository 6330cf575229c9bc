/**
 * Batches a member's writes into shared log commands (group commit). Each command costs a session entry, messages, a
 * log record and an fsync, however many writes it holds.
 *
 * As in LevelDB's `BuildBatchGroup`, the writes that arrive while a batch is in flight form the next batch. A full
 * batch is sent immediately, unless the log already has as many pending entries as the cluster can apply promptly.
 * Under such backpressure, writes that have waited too long are rejected (load shedding): see cluster/replica/overload.
 */

import type { QueuedRequest } from '../../../cluster/replica/overload/deadline-queue.ts';
import type { MachineLoad } from '../../../cluster/replica/overload/in-flight-limit.ts';
import { requestOverheadBytes } from '../../../cluster/replica/overload/in-flight-limit.ts';
import { type Lane, Lanes } from '../../../cluster/replica/overload/lanes.ts';
import { sizeClassOf } from '../../../cluster/replica/send-queues.ts';
import type { Clock, Outcome } from '../../../replica/index.ts';
import type { Thresholds } from '../../tuning/thresholds.ts';
import { batchOf, resultsIn } from '../machine/batch.ts';
import { isRelease } from './releases.ts';

export interface WriteBatchesOptions {
  /** Replicates a command. `bytes` is its cost for flow control. */
  readonly submit: (
    command: Uint8Array,
    timeoutMs: number,
    bytes: number,
    limitMs: number,
  ) => Promise<Outcome<Uint8Array>>;
  /**
   * Returns the time until which write timeouts are extended because large messages are being sent over a slow link.
   */
  readonly slowUntilMs: () => number;
  /** Returns the load on the state machine: see `ClusterReplica.machineLoad`. */
  readonly machineLoad: () => MachineLoad;
  /** Sending a batch is postponed with `clock.defer`, so that it includes all requests that were received together. */
  readonly clock: Pick<Clock, 'now' | 'after' | 'defer'>;
  readonly thresholds: Thresholds;
}

/** The time limits for a write: see `ClusterReplica.submit`. */
export interface WriteTimeouts {
  readonly timeoutMs: number;
  readonly limitMs: number;
}

/** The client call that a write came from: see `RequestContext`. Internal writes have no `account` or `sender`. */
interface WriteOrigin {
  readonly account?: object;
  readonly sender?: object | undefined;
  readonly elapsedMs?: number;
  readonly isOver?: boolean;
}

interface Write extends QueuedRequest {
  readonly command: Uint8Array;
  readonly done: (outcome: Outcome<Uint8Array>) => void;
}

export class WriteBatches {
  readonly #options: WriteBatchesOptions;
  readonly #lanes: Lanes<Write>;
  /**
   * The write queues (lanes) that have a partly filled batch in flight. Until it completes, they send only full
   * batches.
   */
  readonly #busy = new Set<Lane<Write>>();
  #isFlushScheduled = false;

  constructor(options: WriteBatchesOptions) {
    const { thresholds } = options;
    this.#options = options;
    this.#lanes = new Lanes({
      ...options,
      targetDelayMs: thresholds.applyDelayMs,
      onDrop(write, reason) {
        if (reason === 'overloaded') thresholds.onMode?.('a write is shed');
        write.done({ kind: 'refused', reason });
      },
    });
  }

  /** Queues a write. Calls `done` once, with the write's result and its batch's log index. `done` must not throw. */
  add(
    command: Uint8Array,
    { timeoutMs, limitMs }: WriteTimeouts,
    call: WriteOrigin,
    done: Write['done'],
  ): void {
    const nowMs = this.#options.clock.now();
    const write: Write = {
      client: call.account ?? call.sender ?? null,
      // The fixed cost per write also limits how many tiny writes fit in a batch, or in the log between snapshots.
      cost: command.length + requestOverheadBytes,
      startMs: nowMs - (call.elapsedMs ?? 0),
      deadlineMs: nowMs + timeoutMs,
      latestMs: nowMs + Math.max(timeoutMs, limitMs),
      call,
      isEssential: () => isRelease(command),
      command,
      done,
    };
    const lane = this.#laneOf(write);
    lane.queue.add(write);
    this.#scheduleFlush(lane);
  }

  /**
   * Chooses a write's queue (lane). Any write that fits into the next batch goes to the queue for small writes, which
   * preserves the order of writes while there is no backlog. Other writes are queued by size.
   */
  #laneOf({ cost }: Write): Lane<Write> {
    const [small] = this.#lanes.all;
    const fits = small.queue.cost + cost < this.#options.thresholds.batchBytes;
    return fits ? small : this.#lanes.at(sizeClassOf(cost));
  }

  #scheduleFlush(changed: Lane<Write>): void {
    if (this.#isFlushScheduled || !this.#maySend(changed)) return;
    this.#isFlushScheduled = true;
    this.#options.clock.defer(() => {
      this.#isFlushScheduled = false;
      for (const lane of this.#lanes.all) while (this.#maySend(lane)) void this.#sendBatch(lane);
    });
  }

  #maySend(lane: Lane<Write>): boolean {
    if (lane.queue.size === 0) return false;
    if (this.#busy.has(lane) && lane.queue.cost < this.#maxBytes(lane)) return false;
    if (!lane.inFlight.hasCapacity) this.#options.thresholds.onMode?.('a batch waits for the log');
    return lane.inFlight.hasCapacity;
  }

  #maxBytes({ inFlight }: Lane<Write>): number {
    return Math.min(this.#options.thresholds.batchBytes, inFlight.limit);
  }

  async #sendBatch(lane: Lane<Write>): Promise<void> {
    const { queue } = lane;
    const maxBytes = this.#maxBytes(lane);
    const isFull = queue.cost >= maxBytes;
    const writes: Write[] = [];
    let bytes = 0;
    for (let write = queue.take(); write !== null; write = queue.take(maxBytes - bytes)) {
      writes.push(write);
      bytes += write.cost;
    }
    if (writes.length === 0) return;
    if (isFull) this.#options.thresholds.onMode?.('a batch is full');
    else this.#busy.add(lane);
    const latest = writes.reduce((a, b) => (b.deadlineMs > a.deadlineMs ? b : a));
    const end = lane.begin(latest, bytes);
    const outcome = await this.#submit(writes, bytes);
    end(outcome);
    if (!isFull) this.#busy.delete(lane);
    completeWrites(writes, outcome);
    this.#scheduleFlush(lane);
  }

  #submit(writes: readonly Write[], bytes: number): Promise<Outcome<Uint8Array>> {
    const { clock, submit, thresholds } = this.#options;
    const nowMs = clock.now();
    let [deadlineMs, latestMs] = [nowMs, nowMs];
    // Use the latest deadline in the batch, so that one client's short timeout does not fail the other writes.
    for (const write of writes) {
      deadlineMs = Math.max(deadlineMs, write.deadlineMs);
      latestMs = Math.max(latestMs, write.latestMs);
    }
    if (writes.length > 1) thresholds.onMode?.('writes share a batch');
    const batch = batchOf(writes.map(({ command }) => command));
    return submit(batch, deadlineMs - nowMs, bytes, latestMs - nowMs);
  }
}

/** Splits a batch's outcome into per-write results, and passes each result to its write's callback. */
function completeWrites(writes: readonly Write[], outcome: Outcome<Uint8Array>): void {
  if (outcome.kind !== 'done') {
    for (const write of writes) write.done(outcome);
    return;
  }
  const results = resultsIn(outcome.result, writes.length);
  for (const [at, write] of writes.entries()) {
    const result = results[at];
    if (result) write.done({ kind: 'done', result, index: outcome.index });
    else write.done({ kind: 'unknown', reason: 'timedOut' });
  }
}
