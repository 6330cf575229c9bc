/**
 * Routes a node's operations to its current replica. A self-healing node replaces its replica, and has none for a
 * while. Operations wait for the new replica until they time out.
 */

import type { ClusterReplica } from '../../cluster/replica/cluster-replica.ts';
import { statusWithHalt } from '../../raft/explaining/status.ts';
import type { NodeId, RaftStatus } from '../../raft/index.ts';
import type {
  Clock,
  ControlOutcome,
  LinkMeasures,
  Operation,
  Outcome,
} from '../../replica/index.ts';
import { type Text, textBytes } from '../machine/text.ts';
import type { QueryRequest } from '../machine/text-machine.ts';
import type { TimeLimits } from './time-limits.ts';

export type TextReplica<Query> = ClusterReplica<Text, QueryRequest<Query>, Text>;

const unavailable: Outcome<never> = { kind: 'refused', reason: 'noLeader' };

export interface CurrentReplicaOptions {
  readonly clock: Clock;
  /** The status of a node that has had no replica yet. */
  readonly initialStatus: RaftStatus;
  /** Whether the checks object to the state. Operations then wait until the node stops, or `wake` is called. */
  readonly hasDiverged: () => boolean;
}

export class CurrentReplica<Query> {
  readonly #options: CurrentReplicaOptions;
  #replica: TextReplica<Query> | null = null;
  /** What `status` returns while there is no replica. Its `haltReason` is set when the node has stopped. */
  #lastStatus: RaftStatus;
  /** Callbacks that wake the operations waiting for a replica, in order of arrival. */
  readonly #waiting = new Set<() => void>();

  constructor(options: CurrentReplicaOptions) {
    this.#options = options;
    this.#lastStatus = options.initialStatus;
  }

  /** The replica, or null while the node waits for a new one. */
  get replica(): TextReplica<Query> | null {
    return this.#replica;
  }

  set(replica: TextReplica<Query>): void {
    this.#replica = replica;
    const { haltReason } = this.#lastStatus;
    if (haltReason !== null) replica.stop(haltReason);
    this.wake();
  }

  /**
   * Stops the replica in order to replace it. Pending operations that definitely had no effect are resubmitted to the
   * next replica.
   */
  retire(): void {
    const replica = this.#replica;
    if (replica === null) return;
    this.#replica = null;
    replica.stop();
    this.#lastStatus = { ...replica.status(), haltReason: this.#lastStatus.haltReason };
  }

  stop(reason = 'a stop was requested'): void {
    this.#lastStatus = statusWithHalt(reason, this.#lastStatus);
    this.#replica?.stop(reason);
    this.wake();
  }

  /** Lets the waiting operations try again. */
  wake(): void {
    for (const wake of this.#waiting) wake();
  }

  /** Like `ClusterReplica.submit`, for an operation that began at `startMs`. Calls `done` once. */
  submit(
    operation: Operation<Text, QueryRequest<Query>>,
    limits: TimeLimits,
    startMs: number,
    done: (outcome: Outcome<Text>) => void,
  ): void {
    const { clock, hasDiverged } = this.#options;
    const deadlineMs = startMs + limits.timeoutMs;
    const replica = this.#replica;
    if (replica === null || hasDiverged()) {
      if (this.#lastStatus.haltReason !== null) return done({ kind: 'refused', reason: 'stopped' });
      return void this.#waitForReplica(deadlineMs - clock.now()).then((isInTime) =>
        isInTime ? this.submit(operation, limits, startMs, done) : done(unavailable),
      );
    }
    const settle = (outcome: Outcome<Text>): void => {
      // Check again: while the query waited, the node may have applied entries that prove its state has diverged.
      const isDisputed = operation.kind === 'query' && outcome.kind === 'done' && hasDiverged();
      const isRetired = replica !== this.#replica && isStoppedOutcome(outcome);
      if (!isDisputed && !isRetired) done(outcome);
      // Only the replica was stopped, not the node. Report a timeout, because the result will never arrive.
      else if (outcome.kind === 'unknown') done({ kind: 'unknown', reason: 'timedOut' });
      else this.submit(operation, limits, startMs, done);
    };
    const bytes = operation.kind === 'command' ? textBytes(operation.command) : 0;
    const latestMs = Math.max(deadlineMs, startMs + limits.limitMs);
    replica.dispatch({ operation, bytes, deadlineMs, latestMs, settle }, startMs);
  }

  /** Resolves with false if `wake` is not called within this time. */
  #waitForReplica(ms: number): Promise<boolean> {
    return new Promise((resolve) => {
      const end = (isInTime: boolean): void => {
        cancel();
        this.#waiting.delete(wake);
        resolve(isInTime);
      };
      const wake = (): void => end(true);
      const cancel = this.#options.clock.after(Math.max(0, ms), () => end(false));
      this.#waiting.add(wake);
    });
  }

  status(): RaftStatus {
    return this.#replica?.status() ?? this.#lastStatus;
  }

  explain(): string {
    const { id, haltReason } = this.#lastStatus;
    if (this.#replica !== null) return this.#replica.explain();
    return haltReason === null ? `${id} is repairing its data` : `${id} has stopped: ${haltReason}`;
  }

  responseTimeoutMs(): number {
    return this.#replica?.responseTimeoutMs() ?? 0;
  }

  measures(node: NodeId): LinkMeasures | null {
    return this.#replica?.measures(node) ?? null;
  }

  async changeMembership(
    voters: readonly NodeId[],
    learners?: readonly NodeId[],
  ): Promise<ControlOutcome> {
    return this.#replica?.changeMembership(voters, learners) ?? { kind: 'stopped' };
  }

  async transferLeadership(target?: NodeId | null): Promise<ControlOutcome> {
    return this.#replica?.transferLeadership(target) ?? { kind: 'stopped' };
  }
}

/** Whether an operation has ended because its replica has stopped. */
const isStoppedOutcome = (outcome: Outcome<unknown>): boolean =>
  outcome.kind !== 'done' && outcome.reason === 'stopped';
