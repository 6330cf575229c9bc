/**
 * Converts clock time into tick inputs for the core.
 *
 * Most ticks of a follower have no effect, and waking a process costs more CPU time than the
 * tick itself. So the timer waits for the next tick that may have an effect, and the core gets the
 * ticks that have passed before any other input. A leader with peers wakes for each tick, because
 * it measures how long its process stalls.
 *
 * A timer that fires late, because the process stalled, has missed some ticks. A follower skips them: it was not
 * reading messages during the stall either, so it should first handle those that have arrived. For leases, it must also
 * withhold its vote for a full timeout from when it handles a message. A leader that uses leases does replay missed
 * ticks, at the latest before each read, because its lease depends on real elapsed time. (Dissertation 6.4.1)
 */

import type { HardState, Input, RaftView, Settings } from '../raft/index.ts';
import type { Cancel, Clock } from './clock.ts';

type TickInput = Extract<Input<never>, { kind: 'tick' }>;

export class Ticks {
  readonly #clock: Clock;
  readonly #tickMs: number;
  readonly #onTimer: () => void;
  readonly #isHeld: (core: RaftView) => boolean;
  readonly #startMs: number;
  /** The number of ticks delivered or skipped since startup. */
  #passed = 0;
  /** The tick for which the timer is set. */
  #due = Number.POSITIVE_INFINITY;
  #suspendedMs: number;
  #cancelTimer: Cancel = () => {};

  /** @param isHeld whether the core gets no ticks at the moment */
  constructor(clock: Clock, tickMs: number, onTimer: () => void, isHeld = (_: RaftView) => false) {
    this.#clock = clock;
    this.#tickMs = tickMs;
    this.#onTimer = onTimer;
    this.#isHeld = isHeld;
    this.#startMs = clock.now();
    this.#suspendedMs = clock.suspendedMs?.() ?? 0;
  }

  /** Whether the timer is set for the very next tick. */
  get isNextDue(): boolean {
    return this.#due <= this.#passed + 1;
  }

  /** Sets the timer to fire after this many ticks, or at `untilMs` if that is earlier. */
  wakeAfter(ticks: number, untilMs: number): void {
    const last = Math.ceil((untilMs - this.#startMs) / this.#tickMs);
    const due = Math.max(this.#passed + 1, Math.min(this.#passed + ticks, last));
    if (due >= this.#due) return;
    this.#cancelTimer();
    this.#due = due;
    const waitMs = this.#startMs + due * this.#tickMs - this.#clock.now();
    this.#cancelTimer = this.#clock.after(Math.max(0, waitMs), this.#onTimer);
  }

  /** How late the timer fires, in milliseconds. */
  get lateMs(): number {
    return Math.max(0, this.#clock.now() - this.#startMs - this.#due * this.#tickMs);
  }

  /** The ticks to deliver when the timer fires. The first one reports how late the timer was. */
  atTimer(core: RaftView): TickInput[] {
    const lateTicks = Math.floor(this.lateMs / this.#tickMs);
    // A timer may fire slightly early.
    const now = Math.max(this.#now, this.#due);
    const last = holdsLease(core) ? now : this.#due;
    const count = last - this.#passed;
    this.#passed = now;
    this.#due = Number.POSITIVE_INFINITY;
    return this.#isHeld(core) ? [] : ticks(count, core, lateTicks);
  }

  /** The elapsed ticks to deliver before any other input. */
  beforeInput(core: RaftView): readonly TickInput[] {
    if (core.settings.leaseReads) this.#countSuspend(core);
    const isLeased = holdsLease(core);
    if (this.isNextDue && !isLeased) return none;
    const now = isLeased ? this.#now : Math.min(this.#now, this.#due - 1);
    const count = now - this.#passed;
    if (count <= 0) return none;
    this.#passed = now;
    return this.#isHeld(core) ? none : ticks(count, core, 0);
  }

  /** A leader's lease keeps expiring while its host is suspended, so those ticks must be delivered too. */
  #countSuspend(core: RaftView): void {
    const totalMs = this.#clock.suspendedMs?.() ?? 0;
    if (holdsLease(core)) this.#passed -= Math.ceil((totalMs - this.#suspendedMs) / this.#tickMs);
    this.#suspendedMs = totalMs;
  }

  stop(): void {
    this.#cancelTimer();
  }

  /** The number of ticks since the start. */
  get #now(): number {
    return Math.floor((this.#clock.now() - this.#startMs) / this.#tickMs);
  }
}

const none: readonly TickInput[] = [];

/** More ticks than the longest timeout make no difference: a leader has then stepped down. */
function ticks(count: number, { settings }: RaftView, lateTicks: number): TickInput[] {
  const inputs: TickInput[] = [];
  for (let left = Math.min(count, settings.electionTimeoutTicks.max); left > 0; left--) {
    const isLate = inputs.length === 0 && lateTicks > 0;
    inputs.push(isLate ? { kind: 'tick', lateTicks } : { kind: 'tick' });
  }
  return inputs;
}

function holdsLease({ settings, role }: RaftView): boolean {
  return settings.leaseReads && role.kind === 'leader';
}

/**
 * The number of ticks that a core gets at its start. A node that has never seen a term belongs to a
 * new cluster. It must wait for a leader like any other node, but can skip a part of the wait,
 * because there is no leader to disrupt yet.
 */
export function headStartTicks({ currentTerm }: HardState, settings: Settings): number {
  return currentTerm === 0 ? Math.floor((2 * settings.electionTimeoutTicks.min) / 3) : 0;
}
