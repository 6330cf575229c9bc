/**
 * Runs reads in steps, within the memory for answers.
 *
 * A step may load half a megabyte, and a read keeps the state at which it began alive. So each read needs one of a
 * limited number of slots. It begins in a *quick* slot. Reads of one key have quick slots of their own. A read that
 * needs more steps moves to a *long* slot. Only in a *streaming* slot may it wait for its client. So reads of the whole
 * store do not hold up small ones, and slow clients do not hold up any answer that fits into memory.
 */

import type { EventLoop } from '../../../replica/event-loop.ts';
import type { Clock } from '../../../replica/index.ts';
import type { UnaryCall } from '../../../rpc/grpc/server.ts';
import { codes, GrpcError } from '../../../rpc/grpc/status.ts';
import type { Account } from '../../../rpc/shares.ts';
import type { Keyspace } from '../../mvcc/keyspace.ts';
import type { Held } from '../../mvcc/ordered-map.ts';
import type { RangeState } from '../../mvcc/ranges.ts';
import type { Thresholds } from '../../tuning/thresholds.ts';
import { progressBytes } from '../net/client.ts';
import { isUnread, nextCheckMs, sharedPauses, wait } from '../pauses.ts';
import { ReadSlots } from './read-slots.ts';

/** About how much memory a read takes in its slot, besides its answer. */
const oneKeyBytes = 2 * 1024 * 1024;
const rangeBytes = 5 * 1024 * 1024;

/** A read keeps replaced tables on the disk. So it ends after this time without progress, in milliseconds. */
const abandonedMs = 5 * 60_000;

/** These end a read that cannot go on in its slot. It begins again when it has another. */
const noLongSlot = new Error('the read needs a long slot');
const noStreamingSlot = new Error('the read needs a streaming slot');

/** What a read may use in its slot. */
export interface ReadSlot {
  /** For `stepByStep`. It throws when the read must end. */
  readonly pause: () => Promise<void> | null;
  /** The current state. It is released when the read ends. */
  view(keyspace: Keyspace): RangeState;
  /** Takes memory for the answer until the read ends, or gives some back. Returns false if there is no room. */
  hold(bytes: number): boolean;
  /** Gives all that memory back. */
  release(): void;
  /** Moves the read to a streaming slot. @throws if none is free. The read then begins again when it has one */
  beginStreaming(): void;
  /** Resolves when the client has read most of what was sent. Only for a streaming slot. */
  untilRead(): Promise<void>;
}

export class Reads {
  readonly #clock: Pick<Clock, 'after' | 'now'>;
  readonly #thresholds: Thresholds;
  readonly #loop: EventLoop;
  readonly #ofOneKey: ReadSlots;
  readonly #quick: ReadSlots;
  readonly #long: ReadSlots;
  readonly #streaming: ReadSlots;

  constructor(thresholds: Thresholds, clock: Pick<Clock, 'after' | 'now'>, loop: EventLoop) {
    const { answersBytes } = thresholds;
    this.#thresholds = thresholds;
    this.#loop = loop;
    this.#clock = clock;
    this.#ofOneKey = new ReadSlots(answersBytes / oneKeyBytes, clock);
    this.#quick = new ReadSlots(answersBytes / rangeBytes, clock);
    this.#long = new ReadSlots(answersBytes / rangeBytes, clock);
    this.#streaming = new ReadSlots(answersBytes / rangeBytes, clock);
  }

  /**
   * @param parts how many ranges and comparisons it has, or `oneKey`
   * @param read may be called again, unless it has had a streaming slot
   */
  async run(
    call: UnaryCall,
    parts: number | 'oneKey',
    read: (slot: ReadSlot) => Promise<void>,
  ): Promise<void> {
    const quickSteps = this.#thresholds.quickSteps * (2 + (parts === 'oneKey' ? 1 : parts));
    let slots = parts === 'oneKey' ? this.#ofOneKey : this.#quick;
    for (;;) {
      try {
        return await this.#runIn(slots, call, quickSteps, read);
      } catch (error) {
        if (error !== noLongSlot && error !== noStreamingSlot) throw error;
        const isLong = error === noLongSlot;
        slots = isLong ? this.#long : this.#streaming;
        this.#thresholds.onMode?.(`a read waits for a ${isLong ? 'long' : 'streaming'} slot`);
      }
    }
  }

  async #runIn(
    first: ReadSlots,
    call: UnaryCall,
    quickSteps: number,
    read: (slot: ReadSlot) => Promise<void>,
  ): Promise<void> {
    const { account } = call;
    if (!first.tryBegin(account)) await first.begin(call);
    let slots = first;
    let steps = 0;
    let heldBytes = 0;
    const pause = sharedPauses(this.#loop);
    let view: (RangeState & Held) | undefined;
    const moveTo = (next: ReadSlots, ifNoneIsFree: Error): void => {
      if (slots === next || slots === this.#streaming) return;
      if (!next.tryBegin(account)) throw ifNoneIsFree;
      slots.end(account);
      slots = next;
    };
    const slot: ReadSlot = {
      view: (keyspace) => (view ??= keyspace.view()),
      pause: () => {
        if (call.isOver) throw gone();
        if (++steps > quickSteps) moveTo(this.#long, noLongSlot);
        return pause();
      },
      hold: (bytes) => {
        if (bytes > 0 && !mayHold(account, bytes, heldBytes + bytes, this.#thresholds))
          return false;
        account.answers.add(bytes);
        heldBytes += bytes;
        return true;
      },
      release: () => void slot.hold(-heldBytes),
      beginStreaming: () => moveTo(this.#streaming, noStreamingSlot),
      untilRead: () => this.#untilRead(call),
    };
    try {
      if (!call.isOver) await read(slot);
    } finally {
      view?.release();
      slot.release();
      slots.end(account);
    }
  }

  /** A client that has stalled loses its slot to one that waits. */
  async #untilRead(call: UnaryCall): Promise<void> {
    let sinceMs = this.#clock.now();
    let waitingBytes = call.waitingBytes;
    while (isUnread(call, this.#thresholds.unreadBytes)) {
      this.#thresholds.onMode?.('a read waits for its client');
      if (call.waitingBytes <= waitingBytes - progressBytes) {
        sinceMs = this.#clock.now();
        waitingBytes = call.waitingBytes;
      }
      const waitedMs = this.#clock.now() - sinceMs;
      if (waitedMs >= (this.#streaming.isWaitedFor ? call.account.stalledMs : abandonedMs))
        throw call.account.refuse();
      await wait(this.#clock, nextCheckMs(waitedMs));
    }
    if (call.isOver) throw gone();
  }
}

/** Whether there is room for more bytes of an answer, which then has `wholeBytes`. */
export function mayHold(
  { answers }: Account,
  bytes: number,
  wholeBytes: number,
  { freeReadBytes, smallAnswerBytes }: Thresholds,
): boolean {
  if (wholeBytes <= freeReadBytes) return true;
  return wholeBytes <= smallAnswerBytes ? answers.hasRoomForSmall(bytes) : answers.hasRoom(bytes);
}

const gone = (): GrpcError => new GrpcError(codes.cancelled, 'the client is gone');
