/**
 * Lets the writes of a member share commands of the log. A command costs a session's entry, messages, a record
 * and a sync, however many writes it holds.
 *
 * The rule is that of LevelDB's `BuildBatchGroup`: the writes that arrive while a batch is under way are the
 * next batch. A full batch cannot grow, so it leaves at once, and other writes do not wait for it.
 */

import type { Clock, Outcome } from '../../../replica/index.ts';
import { endOfWait } from '../../../replica/requests.ts';
import type { Thresholds } from '../../tuning/thresholds.ts';
import { batchOf, resultsIn } from '../machine/batch.ts';

/**
 * A write counts as its length and this many bytes, for the work of applying it. That limits the writes in a
 * batch, and in the log behind a snapshot.
 */
export const writeOverheadBytes = 256;

export interface WriteBatchesOptions {
  /** Replicates a command that counts as `bytes`. */
  readonly submit: (
    command: Uint8Array,
    timeoutMs: number,
    bytes: number,
    limitMs: number,
  ) => Promise<Outcome<Uint8Array>>;
  /** See `Replica`. */
  readonly slowUntilMs: () => number;
  /** Whether all members understand batches. Until then, each write is sent alone, at once. */
  readonly isSupported: () => boolean;
  /** A batch begins by `defer`, so that it has all requests that were read together. */
  readonly clock: Pick<Clock, 'now' | 'defer'>;
  readonly thresholds: Thresholds;
}

/** How long a write waits: see `Replica.submit`. */
export interface Wait {
  readonly timeoutMs: number;
  readonly limitMs: number;
}

interface Write {
  readonly command: Uint8Array;
  readonly deadlineMs: number;
  readonly latestMs: number;
  readonly done: (outcome: Outcome<Uint8Array>) => void;
}

const sizeOf = ({ command }: Write): number => command.length + writeOverheadBytes;

export class WriteBatches {
  readonly #options: WriteBatchesOptions;
  #next: Write[] = [];
  #nextBytes = 0;
  /** Whether a batch that is not full is under way, or about to begin. */
  #isBusy = false;

  constructor(options: WriteBatchesOptions) {
    this.#options = options;
  }

  /** Calls `done` once, with the write's own result and the log index of its batch. It must not throw. */
  add(command: Uint8Array, { timeoutMs, limitMs }: Wait, done: Write['done']): void {
    const { clock, isSupported, thresholds } = this.#options;
    const nowMs = clock.now();
    const latestMs = nowMs + Math.max(timeoutMs, limitMs);
    const write = { command, deadlineMs: nowMs + timeoutMs, latestMs, done };
    const bytes = sizeOf(write);
    if (bytes >= thresholds.batchBytes || !isSupported()) return void this.#send([write]);
    if (this.#nextBytes + bytes > thresholds.batchBytes) {
      thresholds.onMode?.('a batch is full');
      void this.#send(this.#takeNext());
    }
    this.#next.push(write);
    this.#nextBytes += bytes;
    if (!this.#isBusy) this.#beginNext();
  }

  #beginNext(): void {
    this.#isBusy = this.#next.length > 0;
    if (!this.#isBusy) return;
    this.#options.clock.defer(async () => {
      await this.#send(this.#takeNext());
      this.#beginNext();
    });
  }

  #takeNext(): readonly Write[] {
    const writes = this.#next;
    this.#next = [];
    this.#nextBytes = 0;
    return writes;
  }

  /** Resolves when all these writes have their outcome. */
  async #send(waiting: readonly Write[]): Promise<void> {
    const { clock, submit, slowUntilMs, thresholds } = this.#options;
    const nowMs = clock.now();
    const writes: Write[] = [];
    let bytes = 0;
    let [deadlineMs, latestMs] = [nowMs, nowMs];
    for (const write of waiting) {
      const endMs = write.deadlineMs > nowMs ? write.deadlineMs : endOfWait(write, slowUntilMs());
      if (endMs <= nowMs) {
        write.done({ kind: 'refused', reason: 'timedOut' });
        continue;
      }
      writes.push(write);
      bytes += sizeOf(write);
      // One client's short deadline must not end the wait of the others.
      deadlineMs = Math.max(deadlineMs, endMs);
      latestMs = Math.max(latestMs, write.latestMs);
    }
    if (writes.length === 0) return;
    if (writes.length > 1) thresholds.onMode?.('writes share a batch');
    const batch = batchOf(writes.map(({ command }) => command));
    const outcome = await submit(batch, deadlineMs - nowMs, bytes, latestMs - nowMs);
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
}
