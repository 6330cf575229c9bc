/** The steps of a graceful shutdown. */

import type { Clock, Replica } from '../../replica/index.ts';
import { PendingCount } from './pending-count.ts';

/** How long a leaving node waits for forwarded commands. After that, their senders retry them at the next leader. */
const maxDrainMs = 5000;

export class Departure<Command, Query, Result> {
  /** The operations of this node's clients, without internal commands. */
  readonly operations: PendingCount = new PendingCount();
  /** Whether the node is waiting for the commands that were forwarded to it, and must reject further ones. */
  isDraining = false;
  readonly #clock: Pick<Clock, 'after'>;
  readonly #replica: Replica<Command, Query, Result>;
  #leaving: Promise<void> | null = null;
  #onSuccessor = (): void => {};
  #onDrained = (): void => {};

  constructor(clock: Pick<Clock, 'after'>, replica: Replica<Command, Query, Result>) {
    this.#clock = clock;
    this.#replica = replica;
  }

  get hasBegun(): boolean {
    return this.#leaving !== null;
  }

  /** See `ClusterReplica.prepareToLeave`. */
  begin(): Promise<void> {
    this.#leaving ??= this.operations.whenZero().then(async () => {
      if (this.#replica.leader === this.#replica.view.id) await this.#resign();
      await this.#drain();
    });
    return this.#leaving;
  }

  /** Call this when the node learns of a leader, or stops. */
  endSuccessorWait(): void {
    this.#onSuccessor();
  }

  /** Call this when a forwarded command has been answered. */
  recordForwardedEnd(): void {
    if (this.#replica.forwarded.size === 0) this.#onDrained();
  }

  /** Transfers leadership. The transfer only starts an election, so this node stays to vote until there is a winner. */
  async #resign(): Promise<void> {
    const replica = this.#replica;
    await replica.transferLeadership();
    if (replica.leader !== null || replica.isStopped) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    const cancel = this.#clock.after(2 * replica.responseTimeoutMs(null), resolve);
    this.#onSuccessor = resolve;
    await promise;
    cancel();
  }

  async #drain(): Promise<void> {
    const { forwarded } = this.#replica;
    this.isDraining = true;
    if (forwarded.size === 0) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    const cancel = this.#clock.after(maxDrainMs, () => forwarded.stop());
    this.#onDrained = resolve;
    await promise;
    cancel();
  }
}
