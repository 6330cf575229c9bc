/**
 * A node's background tasks for its state machine. The node reports its machine version, and its results and state for the
 * latest checkpoints. The leader also opens checkpoints. Each task is retried until it appears in the log.
 */

import type { ClusterReplica } from '../../cluster/replica/cluster-replica.ts';
import type { Cancel, Clock } from '../../replica/index.ts';
import type { MachineChecks } from '../divergence/machine-checks.ts';
import { encodeInternalCommand, type InternalCommand } from './internal-commands.ts';
import type { RegistryMachine } from './registry-machine.ts';
import type { SnapshotGate } from './snapshot-gate.ts';
import type { Text } from './text.ts';
import type { QueryRequest } from './text-machine.ts';

/** How often to check for tasks, and so to compare results, in milliseconds. */
const intervalMs = 1000;

/** The poll interval until the node has registered its version. It is short because commands may be waiting. */
const startupIntervalMs = 10;

/** How long a new cluster waits for the versions of absent members, in election timeouts. */
const graceTimeouts = 2;

type AnyReplica<Query> = Pick<
  ClusterReplica<Text, QueryRequest<Query>, Text>,
  'status' | 'submit' | 'hasCaughtUp' | 'responseTimeoutMs' | 'transferLeadership' | 'snapshotSoon'
>;

export interface MaintenanceOptions<Query> {
  readonly id: string;
  readonly machine: RegistryMachine<Query>;
  /** The version of this node's machine; 0 for none. */
  readonly version: number;
  readonly checks: MachineChecks | null;
  readonly snapshots: Pick<SnapshotGate, 'postpone' | 'isPostponedDue' | 'successorIn'>;
  readonly clock: Clock;
}

export class Maintenance<Query> {
  readonly #options: MaintenanceOptions<Query>;
  #replica: AnyReplica<Query> | null = null;
  #stopPolling: Cancel = () => {};
  #hasStopped = false;
  /**
   * The log index of the last internal command that this node submitted, which it may not have applied yet. Infinity
   * while that command is in flight.
   */
  #lastSubmittedIndex = 0;
  #graceEndMs: number | null = null;
  /** Whether this node has requested a snapshot of a state that began as its machine's own initial state. */
  #hasEarlySnapshot = false;

  constructor(options: MaintenanceOptions<Query>) {
    this.#options = options;
  }

  /** Starts the tasks once the replica is running. Does nothing if the node has already been stopped. */
  begin(replica: AnyReplica<Query>): void {
    if (this.#hasStopped) return;
    this.#replica = replica;
    this.checkSoon();
  }

  /** Checks for tasks now, instead of at the next interval. */
  checkSoon(): void {
    this.#schedule(0);
  }

  #schedule(ms: number): void {
    const replica = this.#replica;
    if (replica === null) return;
    this.#stopPolling();
    this.#stopPolling = this.#options.clock.after(ms, () => {
      this.#schedule(this.isRegistered ? intervalMs : startupIntervalMs);
      if (replica.hasCaughtUp) this.#poll(replica);
    });
  }

  stop(): void {
    this.#hasStopped = true;
    this.#replica = null;
    this.#stopPolling();
  }

  get hasCaughtUp(): boolean {
    return this.#replica?.hasCaughtUp === true;
  }

  /**
   * Whether this node has caught up since it started, and the log records both the node's state machine version and the
   * cluster's initial state.
   */
  get isRegistered(): boolean {
    if (this.#options.machine.awaitsInitialState && !this.isGracePeriodOver) return false;
    return this.hasCaughtUp && !this.#mustReportVersion();
  }

  /** Whether the other members, if started at the same time, have had time to report their state machine versions. */
  get isGracePeriodOver(): boolean {
    return this.#graceEndMs !== null && this.#options.clock.now() >= this.#graceEndMs;
  }

  #mustReportVersion(): boolean {
    const { id, machine, version } = this.#options;
    const { versions, isNew } = machine.registry;
    if (machine.missingInitialState !== null) return true;
    if (versions.has(id)) return versions.get(id) !== version;
    // In a new cluster with versioned members, an unversioned node must report version 0. Otherwise its peers could not
    // distinguish it from a node that is down.
    return version > 0 || (isNew && [...versions.values()].some((other) => other > 0));
  }

  #poll(replica: AnyReplica<Query>): void {
    const { machine, snapshots } = this.#options;
    if (this.#graceEndMs === null) this.#onCaughtUp(replica);
    // The other nodes have since recorded an initial state, which replaces the one in the snapshot.
    if (this.#hasEarlySnapshot && !machine.dependsOnProgram) {
      this.#hasEarlySnapshot = false;
      snapshots.postpone();
    }
    if (snapshots.isPostponedDue) replica.snapshotSoon();
    const status = replica.status();
    const { leader, membership, appliedIndex } = status;
    const successor = snapshots.successorIn(status);
    if (successor !== null) void replica.transferLeadership(successor);
    if (appliedIndex < this.#lastSubmittedIndex) return;
    const internal = leader === null ? null : this.#nextInternalCommand(leader, membership.voters);
    if (internal === null) return;
    this.#lastSubmittedIndex = Number.POSITIVE_INFINITY;
    const operation = { kind: 'command', command: encodeInternalCommand(internal) } as const;
    void replica.submit(operation, Number.POSITIVE_INFINITY).then((outcome) => {
      this.#lastSubmittedIndex = outcome.kind === 'done' ? outcome.index : 0;
    });
  }

  #onCaughtUp(replica: AnyReplica<Query>): void {
    const { machine, checks, snapshots, clock } = this.#options;
    this.#graceEndMs = clock.now() + graceTimeouts * replica.responseTimeoutMs();
    // A snapshot keeps a later program from replaying the log from another initial state. It would also make a wrong
    // replay permanent, so the state must not contradict the hashes in the log.
    this.#hasEarlySnapshot = machine.dependsOnProgram && checks?.matchesLog !== false;
    if (this.#hasEarlySnapshot) snapshots.postpone();
  }

  /** Returns the next internal command that this node must submit, or null. */
  #nextInternalCommand(leader: string, voters: readonly string[]): InternalCommand | null {
    const { id, machine, version, checks } = this.#options;
    if (this.#mustReportVersion()) {
      return { kind: 'version', node: id, version, initialState: machine.missingInitialState };
    }
    const kind = leader === id ? checks?.dueCheckpoint : null;
    return checks?.missingReport ?? (kind ? { kind, voters } : null);
  }
}
