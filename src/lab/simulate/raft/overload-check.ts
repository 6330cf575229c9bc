/**
 * Checks for congestion collapse on a network of limited capacity. If delays trigger extra messages, those add further
 * delay, and the cluster stays overloaded after the original cause has gone.
 */

import type { RaftView } from '../../../raft/index.ts';
import type { Clock } from '../../../replica/index.ts';
import type { OnViolation } from '../../check/invariants/cluster-invariants.ts';
import type { Plan } from './plan.ts';

interface Dependencies {
  readonly clock: Clock;
  readonly network: { readonly congestion: number; readonly sentAmongServers: number };
  readonly nodes: readonly { readonly view: RaftView | null; readonly isCorrupted: boolean }[];
}

/** The part of `Recovery` that the overload check uses. */
interface RecoveryStatus {
  readonly isServing: boolean;
  readonly isOver: boolean;
  describeNodes(): string;
}

const pollIntervalMs = 100;

/** The maximum backlog, expressed as the time needed to drain it at normal capacity. */
const maxBacklogMs = 5000;

/** A cluster is idle when it has sent only heartbeats and their responses for this long. */
const idleWindowMs = 2000;

/**
 * The time limit for recovering from an overload. It allows for responding to the queued messages, and for one failed
 * and one successful election on the slowest clock.
 */
export function recoveryLimitMs({ settings, tickMs, faults }: Plan): number {
  return 3000 + (2 * settings.electionTimeoutTicks.max * tickMs) / (1 - faults.clockSpread);
}

export class OverloadCheck {
  /**
   * Whether this check has failed. That ends the run even if liveness checks are disabled, because a message storm
   * would exhaust memory.
   */
  hasFailed = false;
  isIdle = false;
  readonly #plan: Plan;
  readonly #dependencies: Dependencies;
  readonly #onBroken: OnViolation;
  /** The cluster must serve clients again within this time, and must then become idle within the same time. */
  readonly #limitMs: number;
  #recovery: RecoveryStatus | null = null;
  #recoveringMs = 0;
  #hasRecovered = false;
  /** The total message count at each poll since the cluster converged. */
  readonly #sent: number[] = [];

  constructor(plan: Plan, dependencies: Dependencies, onBroken: OnViolation) {
    this.#plan = plan;
    this.#dependencies = dependencies;
    this.#onBroken = onBroken;
    const { capacity } = plan.faults;
    this.#limitMs = recoveryLimitMs(plan);
    if (capacity) dependencies.clock.every(pollIntervalMs, () => this.#poll(capacity));
  }

  /** Starts the recovery deadline. Called when the faults end. */
  startRecoveryDeadline(recovery: RecoveryStatus): void {
    this.#recovery = recovery;
    // Extend the deadline by the time that the network needs to deliver the queued messages.
    this.#recoveringMs = -this.#backlogMs;
  }

  get #backlogMs(): number {
    return (1000 * this.#dependencies.network.congestion) / (this.#plan.faults.capacity || 1);
  }

  #poll(capacity: number): void {
    const { congestion } = this.#dependencies.network;
    const backlogMs = this.#backlogMs;
    if (backlogMs > maxBacklogMs) {
      const detail = `${congestion} messages are queued, and the network delivers ${capacity} per second`;
      return this.#fail('network delay does not cause a message storm', detail);
    }
    if (this.#recovery === null || this.isIdle) return;
    if (!this.#hasRecovered) this.#expectRecovery(this.#recovery, backlogMs);
    else if (this.#sent.length > 0 || this.#recovery.isOver) this.#expectIdle();
  }

  #expectRecovery(recovery: RecoveryStatus, backlogMs: number): void {
    // Tolerate a short backlog, which also occurs whenever a healthy leader broadcasts a message.
    this.#hasRecovered = recovery.isServing && backlogMs <= pollIntervalMs;
    if (this.#hasRecovered || this.#isSendingSnapshot()) return;
    this.#recoveringMs += pollIntervalMs;
    if (this.#recoveringMs <= this.#limitMs) return;
    const waiting = `${this.#dependencies.network.congestion} messages are queued`;
    const serving = `${recovery.isServing ? 'every' : 'not every'} node has served a client`;
    const detail = `${waiting}, and ${serving}\n${recovery.describeNodes()}`;
    this.#fail('a cluster recovers from an overload within seconds', detail);
  }

  /**
   * Whether a leader is sending a snapshot. The recovery timer pauses meanwhile, because some runs use 10-byte chunks,
   * which make the transfer very slow.
   */
  #isSendingSnapshot(): boolean {
    return this.#dependencies.nodes.some(
      ({ view }) =>
        view?.role.kind === 'leader' &&
        view.role.progress.some(({ mode }) => mode.kind === 'snapshot'),
    );
  }

  #expectIdle(): void {
    const { nodes, settings, tickMs, faults } = this.#plan;
    const now = this.#dependencies.network.sentAmongServers;
    const idleMs = pollIntervalMs * (this.#sent.push(now) - 1);
    const before = this.#sent.at(-1 - idleWindowMs / pollIntervalMs);
    if (before === undefined) return;
    const heartbeats =
      (idleWindowMs * (1 + faults.clockSpread)) / (settings.heartbeatTicks * tickMs);
    const maxMessages = 2 * (nodes - 1) * Math.ceil(heartbeats + 1);
    this.isIdle = now - before <= maxMessages;
    // The others keep probing a node that is lost for good. Their backoff must first exceed the idle window.
    const backoffMs = this.#dependencies.nodes.some((it) => it.isCorrupted) ? 2 * idleWindowMs : 0;
    if (this.isIdle || idleMs <= this.#limitMs + backoffMs) return;
    const detail = `${now - before} messages were sent in ${idleWindowMs} ms, but heartbeats need at most ${maxMessages}`;
    this.#fail('an idle cluster sends only heartbeats and their responses', detail);
  }

  #fail(rule: string, detail: string): void {
    this.hasFailed = true;
    this.#onBroken(rule, '', detail);
  }
}
