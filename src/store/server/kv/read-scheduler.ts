/**
 * Runs reads in steps, within the memory limit for responses.
 *
 * A step may load half a megabyte, and a read pins the state at which it began, so each read needs one of a limited
 * number of slots:
 *
 * - Every read begins in a *quick* slot. Single-key reads have their own quick slots.
 * - A read that outlasts its small first step moves to a *long* slot. There are few, so that long reads finish in turn
 *   instead of all timing out together.
 * - Only a read in a *streaming* slot may wait for its client.
 *
 * Full scans thus do not delay small reads, and slow clients do not delay any response that fits in memory.
 */

import type { EventLoop } from '../../../replica/event-loop.ts';
import type { Clock } from '../../../replica/index.ts';
import type { KeyspaceView } from '../../mvcc/keyspace.ts';
import type { RangeState } from '../../mvcc/ranges.ts';
import { awaited, type Pause, runSteps, type Steps, until } from '../../mvcc/steps.ts';
import type { UnaryCall } from '../../rpc/grpc/server.ts';
import { codes, GrpcError } from '../../rpc/grpc/status.ts';
import type { MemoryAccount } from '../../rpc/memory-shares.ts';
import type { Thresholds } from '../../tuning/thresholds.ts';
import type { KeyReader } from '../machine/readers.ts';
import { progressBytes } from '../net/client.ts';
import { hasBacklog, nextCheckMs, sharedPauses, wait } from '../pauses.ts';
import { ReadSlots, type Release } from './read-slots.ts';

/** The estimated working memory of a running read, excluding its response. */
const oneKeyBytes = 2 * 1024 * 1024;
const rangeBytes = 5 * 1024 * 1024;

/** A read is aborted after this time without progress, because it pins obsolete SSTables on disk. */
const stallTimeoutMs = 5 * 60_000;

/** The separate concurrency limit of each class of read. */
type Slots = { readonly [kind in 'oneKey' | 'quick' | 'long' | 'streaming']: ReadSlots };

interface ReadContext {
  readonly slots: Slots;
  readonly thresholds: Thresholds;
  readonly clock: Pick<Clock, 'after' | 'now'>;
  readonly pause: Pause;
}

/** A read, as a generator of steps. It may be restarted until it begins streaming to its client. */
type Read = (slot: ReadSlot) => Steps<void>;

export class ReadScheduler {
  readonly #context: ReadContext;

  constructor(thresholds: Thresholds, clock: Pick<Clock, 'after' | 'now'>, loop: EventLoop) {
    const slotsOf = (bytes: number): ReadSlots =>
      new ReadSlots(thresholds.answersBytes / bytes, clock);
    const longSlots = Math.min(thresholds.longReads, thresholds.answersBytes / rangeBytes);
    const slots = {
      oneKey: slotsOf(oneKeyBytes),
      quick: slotsOf(rangeBytes),
      long: new ReadSlots(longSlots, clock, true),
      streaming: slotsOf(rangeBytes),
    };
    this.#context = { slots, thresholds, clock, pause: sharedPauses(loop) };
  }

  /**
   * Runs a read within the concurrency limits. Returns a promise only if the read cannot finish synchronously.
   *
   * @param parts the number of ranges and comparisons in the read, or `oneKey`
   */
  run(call: UnaryCall, parts: number | 'oneKey', read: Read): void | Promise<void> {
    return runSteps(this.#attempts(call, parts, read), noPause);
  }

  *#attempts(call: UnaryCall, parts: number | 'oneKey', read: Read): Steps<void> {
    const { slots, thresholds } = this.#context;
    const quickSteps = thresholds.quickSteps * (2 + (parts === 'oneKey' ? 1 : parts));
    for (let first = parts === 'oneKey' ? slots.oneKey : slots.quick; ;) {
      const release = first.tryAcquire(call) ?? (yield* awaited(first.acquire(call)));
      const slot = new ReadSlot(this.#context, call, first, release, quickSteps);
      try {
        if (call.isOver) return;
        const steps = until(read(slot), () => slot.awaitedSlot !== null);
        yield runSteps(steps, () => slot.pause());
        if (slot.awaitedSlot === null) return;
        thresholds.onMode?.(`a read waits for a ${slot.awaitedSlot} slot`);
        first = slots[slot.awaitedSlot];
      } finally {
        slot.end();
      }
    }
  }
}

const noPause = (): null => null;

/** The resources that a read may use in its slot. */
export class ReadSlot {
  /**
   * The class of concurrency slot that the read needed but could not get. The read stops after its current step, and
   * restarts when such a slot is free.
   */
  awaitedSlot: 'long' | 'streaming' | null = null;
  readonly #context: ReadContext;
  readonly #call: UnaryCall;
  #slots: ReadSlots;
  #releaseSlot: Release;
  /** How many more steps the read may take before it counts towards the limit on concurrent long reads. */
  #quickSteps: number;
  #heldBytes = 0;
  #view: KeyspaceView | null = null;

  constructor(
    context: ReadContext,
    call: UnaryCall,
    slots: ReadSlots,
    release: Release,
    quickSteps: number,
  ) {
    this.#context = context;
    this.#call = call;
    this.#slots = slots;
    this.#releaseSlot = release;
    this.#quickSteps = quickSteps;
  }

  /** Pins a view of the current keyspace until the read ends. */
  view(keys: KeyReader): RangeState {
    this.#view ??= keys.view();
    return this.#view;
  }

  /** Classifies the read as long-running early, so that little work is lost if it must restart: see `VersionsView`. */
  readonly onLong = (): void => {
    this.#quickSteps = 0;
  };

  /** @throws GrpcError when the client is gone */
  pause(): Promise<void> | null {
    if (this.awaitedSlot !== null) return null;
    if (this.#call.isOver) throw disconnectedError();
    if (--this.#quickSteps < 0 && !this.#moveTo('long')) return null;
    return this.#context.pause();
  }

  /**
   * Reserves memory for the response, or releases some if `bytes` is negative. Returns false if there is not enough.
   */
  hold(bytes: number): boolean {
    const { account } = this.#call;
    const totalBytes = this.#heldBytes + bytes;
    if (bytes > 0 && !mayHold(account, bytes, totalBytes, this.#context.thresholds)) return false;
    account.answers.add(bytes);
    this.#heldBytes = totalBytes;
    return true;
  }

  /** Releases all memory reserved by `hold`. */
  release(): void {
    this.hold(-this.#heldBytes);
  }

  /**
   * Acquires a slot for streaming to the client. If none is free, returns false, and the read must yield without
   * sending.
   */
  beginStreaming(): boolean {
    return this.#moveTo('streaming');
  }

  #moveTo(kind: 'long' | 'streaming'): boolean {
    const { slots } = this.#context;
    if (this.#slots === slots[kind] || this.#slots === slots.streaming) return true;
    const release = slots[kind].tryAcquire(this.#call);
    if (release !== null) {
      this.#releaseSlot();
      this.#releaseSlot = release;
      this.#slots = slots[kind];
    } else this.awaitedSlot = kind;
    return this.awaitedSlot === null;
  }

  /**
   * Applies backpressure to a streaming read: resolves when the client has read most of what was sent. Rejects if the
   * client stalls, and does so sooner if other reads are waiting to stream.
   */
  async waitForDrain(): Promise<void> {
    const { slots, thresholds, clock } = this.#context;
    const call = this.#call;
    let sinceMs = clock.now();
    let waitingBytes = call.waitingBytes;
    while (hasBacklog(call, thresholds.unreadBytes)) {
      thresholds.onMode?.('a read waits for its client');
      if (call.waitingBytes <= waitingBytes - progressBytes) {
        sinceMs = clock.now();
        waitingBytes = call.waitingBytes;
      }
      const waitedMs = clock.now() - sinceMs;
      if (waitedMs >= (slots.streaming.hasWaiters ? call.account.stalledMs : stallTimeoutMs))
        throw call.account.refuse();
      await wait(clock, nextCheckMs(waitedMs));
    }
    if (call.isOver) throw disconnectedError();
  }

  end(): void {
    this.#view?.release();
    this.release();
    this.#releaseSlot();
  }
}

/** Whether there is memory to grow a response by `bytes`, to a total of `totalBytes`. */
export function mayHold(
  { answers }: MemoryAccount,
  bytes: number,
  totalBytes: number,
  { freeReadBytes, smallAnswerBytes }: Thresholds,
): boolean {
  if (totalBytes <= freeReadBytes) return true;
  return totalBytes <= smallAnswerBytes
    ? answers.hasCapacityForSmall(bytes)
    : answers.hasCapacity(bytes);
}

const disconnectedError = (): GrpcError =>
  new GrpcError(codes.cancelled, 'the client has disconnected');
