/**
 * Converts clock time into tick inputs for the core.
 *
 * Most ticks of a follower have no effect, and waking a process costs more CPU time than the
 * tick itself. So the timer waits for the next tick that may have an effect, and the core gets the
 * ticks that have passed before any other input. A leader with peers wakes for each tick, because
 * it measures how long its process stalls.
 *
 * When the process stalls, the timer fires late and ticks are missed. A follower skips the missed ticks, so that it
 * handles the messages queued during the stall before it can time out. Lease safety also requires a follower to refuse
 * votes for a full election timeout after it handles a leader's message. A leader that uses leases replays missed
 * ticks, at the latest before each read, because its lease expires in real time. (Dissertation 6.4.1)
 */

import type { HardState, Input, RaftView, Settings } from '../raft/index.ts';
import type { Cancel, Clock } from './clock.ts';

type TickInput = Extract<Input<never>, { kind: 'tick' }>;

export class Ticks {
  readonly #clock: Clock;
  readonly #tickMs: number;
  readonly #onTimer: () => void;
  readonly #startMs: number;
  /** The number of ticks delivered or skipped since startup. */
  #elapsedTicks = 0;
  /** The tick for which the timer is set. */
  #dueTick = Number.POSITIVE_INFINITY;
  #suspendedMs: number;
  #cancelTimer: Cancel = () => {};

  constructor(clock: Clock, tickMs: number, onTimer: () => void) {
    this.#clock = clock;
    this.#tickMs = tickMs;
    this.#onTimer = onTimer;
    this.#startMs = clock.now();
    this.#suspendedMs = clock.suspendedMs?.() ?? 0;
  }

  /** Whether the timer is set for the very next tick. */
  get isNextDue(): boolean {
    return this.#dueTick <= this.#elapsedTicks + 1;
  }

  /** Sets the timer to fire after this many ticks, or at `untilMs` if that is earlier. */
  wakeAfter(ticks: number, untilMs: number): void {
    const last = Math.ceil((untilMs - this.#startMs) / this.#tickMs);
    const due = Math.max(this.#elapsedTicks + 1, Math.min(this.#elapsedTicks + ticks, last));
    if (due >= this.#dueTick) return;
    this.#cancelTimer();
    this.#dueTick = due;
    const waitMs = this.#startMs + due * this.#tickMs - this.#clock.now();
    this.#cancelTimer = this.#clock.after(Math.max(0, waitMs), this.#onTimer);
  }

  /** How far the current time is past the timer's due time, in milliseconds. */
  get lateMs(): number {
    return Math.max(0, this.#clock.now() - this.#startMs - this.#dueTick * this.#tickMs);
  }

  /** The ticks to deliver when the timer fires. The first one reports how late the timer was. */
  atTimer(core: RaftView): TickInput[] {
    const lateTicks = Math.floor(this.lateMs / this.#tickMs);
    // A timer may fire slightly early.
    const now = Math.max(this.#currentTick, this.#dueTick);
    const last = holdsLease(core) ? now : this.#dueTick;
    const count = last - this.#elapsedTicks;
    this.#elapsedTicks = now;
    this.#dueTick = Number.POSITIVE_INFINITY;
    return ticks(count, core, lateTicks);
  }

  /** Returns the ticks that elapsed while the timer was waiting. The core must receive them before any other input. */
  beforeInput(core: RaftView): readonly TickInput[] {
    if (core.settings.leaseReads) this.#countSuspend(core);
    const hasLease = holdsLease(core);
    if (this.isNextDue && !hasLease) return noTicks;
    const now = hasLease ? this.#currentTick : Math.min(this.#currentTick, this.#dueTick - 1);
    const count = now - this.#elapsedTicks;
    if (count <= 0) return noTicks;
    this.#elapsedTicks = now;
    return ticks(count, core, 0);
  }

  /** Adds the ticks missed while the host was suspended, because a leader's lease expires in real time. */
  #countSuspend(core: RaftView): void {
    const totalMs = this.#clock.suspendedMs?.() ?? 0;
    if (holdsLease(core))
      this.#elapsedTicks -= Math.ceil((totalMs - this.#suspendedMs) / this.#tickMs);
    this.#suspendedMs = totalMs;
  }

  stop(): void {
    this.#cancelTimer();
  }

  /** The number of ticks since the start. */
  get #currentTick(): number {
    return Math.floor((this.#clock.now() - this.#startMs) / this.#tickMs);
  }
}

const noTicks: readonly TickInput[] = [];

/**
 * Builds `count` tick inputs. The count is capped at the maximum election timeout, because that many ticks without
 * contact are enough to make a leader step down.
 */
function ticks(count: number, { settings }: RaftView, lateTicks: number): TickInput[] {
  const inputs: TickInput[] = [];
  for (
    let remaining = Math.min(count, settings.electionTimeoutTicks.max);
    remaining > 0;
    remaining--
  ) {
    const isLate = inputs.length === 0 && lateTicks > 0;
    inputs.push(isLate ? { kind: 'tick', lateTicks } : { kind: 'tick' });
  }
  return inputs;
}

function holdsLease({ settings, role }: RaftView): boolean {
  return settings.leaseReads && role.kind === 'leader';
}

/**
 * The number of ticks by which to shorten a node's first election timeout. It is nonzero only in term 0, where the node
 * is part of a new cluster and there is no leader to disrupt.
 */
export function headStartTicks({ currentTerm }: HardState, settings: Settings): number {
  return currentTerm === 0 ? Math.floor((2 * settings.electionTimeoutTicks.min) / 3) : 0;
}
