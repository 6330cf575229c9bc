/**
 * Batches a member's writes into shared log commands (group commit). Each command costs a session entry, messages, a
 * log record and an fsync, however many writes it holds.
 *
 * As in LevelDB's `BuildBatchGroup`, the writes that arrive while a batch is in flight form the next batch. A full
 * batch is sent immediately, unless the log already holds as much as the cluster can apply soon. Writes that would then
 * wait too long are shed: see replica/overload.
 */

import type { Clock, MachineLoad, Outcome } from '../../../replica/index.ts';
import type { Queued } from '../../../replica/overload/deadline-queue.ts';
import { requestOverheadBytes } from '../../../replica/overload/in-flight-limit.ts';
import { type Lane, Lanes } from '../../../replica/overload/lanes.ts';
import { sizeClassOf } from '../../../replica/send-queues.ts';
import type { Thresholds } from '../../tuning/thresholds.ts';
import { batchOf, resultsIn } from '../machine/batch.ts';

export interface WriteBatchesOptions {
  /** Replicates a command. `bytes` is its cost for flow control. */
  readonly submit: (
    command: Uint8Array,
    timeoutMs: number,
    bytes: number,
    limitMs: number,
  ) => Promise<Outcome<Uint8Array>>;
  /** See `Replica`. */
  readonly slowUntilMs: () => number;
  /** See `Replica`. */
  readonly machineLoad: () => MachineLoad;
  /** Whether all members understand batches. Until then, each write is sent alone. */
  readonly isSupported: () => boolean;
  /** Batches are sent through `defer`, so that they include all requests that were received together. */
  readonly clock: Pick<Clock, 'now' | 'after' | 'defer'>;
  readonly thresholds: Thresholds;
}

/** How long a write waits: see `Replica.submit`. */
export interface Wait {
  readonly timeoutMs: number;
  readonly limitMs: number;
}

/** The origin of a write: see `RequestContext`. The member's own writes have neither an account nor a sender. */
interface Origin {
  readonly account?: object;
  readonly sender?: object | undefined;
  readonly elapsedMs?: number;
  readonly isOver?: boolean;
}

interface Write extends Queued {
  readonly command: Uint8Array;
  readonly done: (outcome: Outcome<Uint8Array>) => void;
}

export class WriteBatches {
  readonly #options: WriteBatchesOptions;
  readonly #lanes: Lanes<Write>;
  /** The lanes that have a batch in flight that is not full. */
  readonly #busy = new Set<Lane<Write>>();
  #isFlushDue = false;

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

  /** Calls `done` once, with the write's own result and the log index of its batch. It must not throw. */
  add(command: Uint8Array, { timeoutMs, limitMs }: Wait, call: Origin, done: Write['done']): void {
    const nowMs = this.#options.clock.now();
    const write: Write = {
      client: call.account ?? call.sender ?? null,
      // The overhead also bounds the number of writes in a batch, and in the log since the last snapshot.
      cost: command.length + requestOverheadBytes,
      startMs: nowMs - (call.elapsedMs ?? 0),
      deadlineMs: nowMs + timeoutMs,
      latestMs: nowMs + Math.max(timeoutMs, limitMs),
      call,
      command,
      done,
    };
    const lane = this.#laneOf(write);
    lane.queue.add(write);
    this.#flushSoon(lane);
  }

  /** Any write may join the next batch of small ones, so that writes keep their order while there is no backlog. */
  #laneOf({ cost }: Write): Lane<Write> {
    const [small] = this.#lanes.all;
    const fits = small.queue.cost + cost < this.#options.thresholds.batchBytes;
    return fits ? small : this.#lanes.at(sizeClassOf(cost));
  }

  #flushSoon(changed: Lane<Write>): void {
    if (this.#isFlushDue || !this.#maySend(changed)) return;
    this.#isFlushDue = true;
    this.#options.clock.defer(() => {
      this.#isFlushDue = false;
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
    const { isSupported, thresholds } = this.#options;
    return isSupported() ? Math.min(thresholds.batchBytes, inFlight.limit) : 0;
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
    answer(writes, outcome);
    this.#flushSoon(lane);
  }

  #submit(writes: readonly Write[], bytes: number): Promise<Outcome<Uint8Array>> {
    const { clock, submit, thresholds } = this.#options;
    const nowMs = clock.now();
    let [deadlineMs, latestMs] = [nowMs, nowMs];
    // One client's short deadline must not end the wait of the others.
    for (const write of writes) {
      deadlineMs = Math.max(deadlineMs, write.deadlineMs);
      latestMs = Math.max(latestMs, write.latestMs);
    }
    if (writes.length > 1) thresholds.onMode?.('writes share a batch');
    const batch = batchOf(writes.map(({ command }) => command));
    return submit(batch, deadlineMs - nowMs, bytes, latestMs - nowMs);
  }
}

/** Gives each write its part of the batch's outcome. */
function answer(writes: readonly Write[], outcome: Outcome<Uint8Array>): void {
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
