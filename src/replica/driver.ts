/**
 * Runs the Raft core: gives it inputs and ticks, and drains its effects.
 *
 * Each input is passed to the core at once. The effects are drained later, once for all inputs that arrived together
 * (`Clock.defer`). A busy node therefore batches its writes and messages.
 */

import { messageOf } from '../common/message-of.ts';
import type { SessionCommand } from '../machine/session-command.ts';
import type { Effect, Input, Raft, RaftView } from '../raft/index.ts';
import { haltReasonOf } from './applier.ts';
import { defaultTickMs, type ReplicaOptions } from './replica-options.ts';
import { Ticks } from './ticks.ts';

type DriverOptions = Pick<
  ReplicaOptions<never, never, never>,
  'clock' | 'tickMs' | 'isHeld' | 'observer'
>;

/** What a `Driver` needs from the rest of its replica. */
interface DriverHost<Command> {
  execute(effect: Effect<SessionCommand<Command>>): void;
  /** Throws if another process has taken over this node's storage. */
  checkOwnership(): void;
  /** The earliest time at which a request may have to be retried or timed out. */
  dueMs(): number;
  /** Retries and times out the requests that are due. */
  onTimer(): void;
  /** Stops the whole replica, including this driver. */
  stop(reason: string): void;
}

/** Whether an effect answers a read or may confirm one, which would be stale if another process now runs this node. */
const speaksForNode = ({ kind }: Effect<unknown>): boolean =>
  kind === 'readReady' || kind === 'send';

export class Driver<Command> {
  readonly #core: Raft<SessionCommand<Command>>;
  readonly #options: DriverOptions;
  readonly #host: DriverHost<Command>;
  readonly #ticks: Ticks;
  #isDrainDue = false;
  #isStopped = false;
  #stopReason: string | null = null;

  constructor(
    options: DriverOptions,
    core: Raft<SessionCommand<Command>>,
    host: DriverHost<Command>,
  ) {
    const { clock, tickMs = defaultTickMs, isHeld } = options;
    this.#options = options;
    this.#core = core;
    this.#host = host;
    this.#ticks = new Ticks(clock, tickMs, () => this.#onTimer(), isHeld);
  }

  /** A live, read-only view of the core's state. */
  get view(): RaftView {
    return this.#core.state;
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  get stopReason(): string | null {
    return this.#stopReason;
  }

  /** Passes an input to the core, and schedules a drain. Does nothing after a stop. */
  step(input: Input<SessionCommand<Command>>): void {
    if (this.#isStopped) return;
    for (const tick of this.#ticks.beforeInput(this.#core.state)) this.step(tick);
    try {
      this.#core.step(input);
      this.#options.observer?.onStep?.(input, this.#core.state);
    } catch (error) {
      // After a broken invariant, this replica must stop.
      this.halt(haltReasonOf(error), error, input);
    }
    if (this.#isDrainDue) return;
    this.#isDrainDue = true;
    this.#options.clock.defer(this.#drain);
  }

  readonly #drain = (): void => {
    try {
      // Drain until nothing is left, because executing effects can cause new ones.
      while (!this.#isStopped) {
        const effects = this.#core.drain();
        if (effects.length === 0) {
          this.#options.observer?.onIdle?.();
          break;
        }
        if (effects.some(speaksForNode) && !this.#ownsStorage()) break;
        this.#options.observer?.onDrain?.(effects, this.#core.state);
        for (const effect of effects) this.#host.execute(effect);
      }
    } catch (error) {
      this.halt(haltReasonOf(error), error);
    }
    this.#isDrainDue = false;
    this.setTimer();
  };

  /** Halts the replica, and returns false, if another process has taken over its storage. */
  #ownsStorage(): boolean {
    try {
      this.#host.checkOwnership();
      return true;
    } catch (error) {
      this.halt(messageOf(error), error);
      return false;
    }
  }

  /** Sets the timer for the next tick that may have an effect, or for an earlier retry or deadline of a request. */
  setTimer(): void {
    if (this.#isStopped || this.#ticks.isNextDue) return;
    this.#ticks.wakeAfter(this.#core.idleTicks, this.#host.dueMs());
  }

  #onTimer(): void {
    this.#options.observer?.onTimer?.(this.#ticks.lateMs);
    for (const tick of this.#ticks.atTimer(this.#core.state)) this.step(tick);
    this.#host.onTimer();
    this.setTimer();
  }

  /** Reports a fatal error to the observer, and stops the replica. */
  halt(
    reason: string,
    cause?: unknown,
    during: Input<SessionCommand<Command>> | null = null,
  ): void {
    try {
      this.#options.observer?.onHalted?.(reason, during, cause);
    } finally {
      this.#host.stop(reason); // even if an observer throws
    }
  }

  stop(reason: string): void {
    this.#isStopped = true;
    this.#stopReason = reason;
    this.#ticks.stop();
  }
}
