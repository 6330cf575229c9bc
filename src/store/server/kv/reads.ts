/**
 * Runs reads in steps, within the memory for answers.
 *
 * A step may load half a megabyte, and a read keeps the state at which it began alive. So each read needs one of a
 * limited number of slots. It begins in a *quick* slot, where it never waits for a client. A read that needs more steps
 * moves to a *long* slot. Reads of one key have quick slots of their own. So reads of the whole store do not hold up
 * small ones.
 */

import type { EventLoop } from '../../../replica/event-loop.ts';
import type { Clock } from '../../../replica/index.ts';
import type { UnaryCall } from '../../../rpc/grpc/server.ts';
import { codes, GrpcError } from '../../../rpc/grpc/status.ts';
import type { Keyspace } from '../../mvcc/keyspace.ts';
import type { Held } from '../../mvcc/ordered-map.ts';
import type { RangeState } from '../../mvcc/ranges.ts';
import type { Thresholds } from '../../tuning/thresholds.ts';
import { progressBytes } from '../net/client.ts';
import { stalledMs } from '../net/clients.ts';
import { isUnread, nextCheckMs, sharedPauses, wait } from '../pauses.ts';
import { ReadSlots } from './read-slots.ts';

/** About how much memory a read takes in its slot, besides its answer. */
const oneKeyBytes = 2 * 1024 * 1024;
const rangeBytes = 5 * 1024 * 1024;

/** A read keeps replaced tables on the disk. So it ends after this time without progress, in milliseconds. */
const abandonedMs = 5 * 60_000;

/** An earlier version of a key may take this many steps. */
const oneKeySteps = 6;

/** Ends a read that cannot go on in its quick slot. */
const notQuick = new Error('the read needs a long slot');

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
  /** Moves the read to a long slot. @throws if none is free. The read then begins again when it has one */
  prolong(): void;
  /** Resolves when the client has read most of what was sent. Only for a long slot. */
  untilRead(): Promise<void>;
}

export class Reads {
  readonly #clock: Pick<Clock, 'after' | 'now'>;
  readonly #thresholds: Thresholds;
  readonly #loop: EventLoop;
  readonly #ofOneKey: ReadSlots;
  readonly #quick: ReadSlots;
  readonly #long: ReadSlots;

  constructor(thresholds: Thresholds, clock: Pick<Clock, 'after' | 'now'>, loop: EventLoop) {
    const { answersBytes } = thresholds;
    this.#thresholds = thresholds;
    this.#loop = loop;
    this.#clock = clock;
    this.#ofOneKey = new ReadSlots(answersBytes / oneKeyBytes, clock);
    this.#quick = new ReadSlots(answersBytes / rangeBytes, clock);
    this.#long = new ReadSlots(answersBytes / rangeBytes, clock);
  }

  /**
   * @param parts how many ranges and comparisons it has, or `oneKey`
   * @param read may be called a second time, unless it has had a long slot
   */
  async run(
    call: UnaryCall,
    parts: number | 'oneKey',
    read: (slot: ReadSlot) => Promise<void>,
  ): Promise<void> {
    try {
      if (parts === 'oneKey') await this.#runIn(this.#ofOneKey, call, oneKeySteps, read);
      else await this.#runIn(this.#quick, call, 1 + 2 * parts, read);
    } catch (error) {
      if (error !== notQuick) throw error;
      this.#thresholds.onMode?.('a read waits for a long slot');
      await this.#runIn(this.#long, call, 0, read);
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
    const { freeReadBytes } = this.#thresholds;
    const pause = sharedPauses(this.#loop);
    let view: (RangeState & Held) | undefined;
    const slot: ReadSlot = {
      view: (keyspace) => (view ??= keyspace.view()),
      pause: () => {
        if (call.isOver) throw gone();
        if (++steps > quickSteps) slot.prolong();
        return pause();
      },
      hold(bytes) {
        const isFree = bytes <= 0 || heldBytes + bytes <= freeReadBytes;
        if (!isFree && !account.answers.hasRoom(bytes)) return false;
        account.answers.add(bytes);
        heldBytes += bytes;
        return true;
      },
      release: () => void slot.hold(-heldBytes),
      prolong: () => {
        if (slots === this.#long) return;
        if (!this.#long.tryBegin(account)) throw notQuick;
        slots = this.#long;
        first.end(account);
      },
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
      if (waitedMs >= (this.#long.isWaitedFor ? stalledMs : abandonedMs))
        throw call.account.refuse();
      await wait(this.#clock, nextCheckMs(waitedMs));
    }
    if (call.isOver) throw gone();
  }
}

const gone = (): GrpcError => new GrpcError(codes.cancelled, 'the client is gone');
