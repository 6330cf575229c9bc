/**
 * Runs a node's replica, and replaces it after file corruption, while the application keeps using the same `RaftNode`
 * object: see cluster/startup/life-cycle.ts.
 */

import type { OwnCluster } from '../../cluster/identity/index.ts';
import { LifeCycle, type LifeCycleStep } from '../../cluster/startup/life-cycle.ts';
import { messageOf, stackOf } from '../../common/message-of.ts';
import { isError } from '../../common/realm.ts';
import { Shutdown } from '../../common/shutdown.ts';
import { nodeHealth } from '../../observe/instruments/health.ts';
import { corruptionOf } from '../../persistence/integrity/file-corruption.ts';
import { asNodeId, membershipOf, Raft, type RoleChange } from '../../raft/index.ts';
import { joinObservers, type Observer } from '../../replica/index.ts';
import { defaultMaxOpenRequests } from '../../replica/replica-options.ts';
import { isRestoredTerm } from '../backup/starting-state.ts';
import { checkRecoveryOptions } from '../backup/survivor.ts';
import type { Readiness } from '../instruments.ts';
import { Recovery } from '../repair/recovery.ts';
import { repairRequesterOf } from '../repair/repair-requester.ts';
import { CurrentReplica } from './current-replica.ts';
import { ForeignPeers } from './foreign-peers.ts';
import { Incarnation, type SharedNodeParts } from './incarnation.ts';
import { exclusionOf } from './node-guard.ts';
import { Operations } from './operations.ts';

export interface NodeSupervisorOptions<Query> extends SharedNodeParts<Query> {
  readonly seed: number;
  /** Returns the machine to its initial state. */
  readonly resetMachine: () => void;
  /** Called at shutdown, to stop the administrative requests and backups that use the replica. */
  readonly onShutdown: () => Promise<void> | undefined;
}

const readyPollMs = 20;

export class NodeSupervisor<Query> {
  readonly replica: CurrentReplica<Query>;
  readonly operations: Operations<Query>;
  readonly ending: Shutdown = new Shutdown();
  readonly recovery: Recovery;
  /** The current incarnation, or the last one. */
  incarnation: Incarnation<Query> | null = null;
  readonly #options: NodeSupervisorOptions<Query>;
  readonly #lifeCycle: LifeCycle;
  readonly #foreignPeers: ForeignPeers;
  /** The life cycle step to run after the current replica has stopped; null if the node stops with it. */
  #nextStep: LifeCycleStep | null = null;
  #incarnations = 0;
  #running: Promise<void> | undefined;
  /** The last change of role that the replica has reported. */
  #role: RoleChange | null = null;
  #hasStarted = false;
  #onStarted = (): void => {};

  constructor(options: NodeSupervisorOptions<Query>) {
    const { host, node, clock, seed, reports, directory } = options;
    const membership = membershipOf(node.nodes.map(asNodeId));
    const initialStatus = Raft.create({ id: asNodeId(node.id), membership, seed }).status();
    this.#options = options;
    this.replica = new CurrentReplica({
      clock,
      initialStatus,
      hasDiverged: () => this.wrongState !== null,
    });
    this.operations = new Operations({
      clock,
      replica: this.replica,
      machine: options.machine,
      maxOpenRequests: node.maxOpenRequests ?? defaultMaxOpenRequests,
      observer: joinObservers(options.instruments.observer, node.observer ?? {}),
      onObserverError: (error) => this.#halt(stackOf(error)),
    });
    this.recovery = new Recovery(clock, reports);
    this.#foreignPeers = new ForeignPeers({
      warnings: options.warnings,
      ownCluster: () => this.#ownCluster(),
      abandonCluster: () => {
        this.incarnation?.guard?.abandonCluster();
        this.#retire({ kind: 'start' });
      },
      halt: (reason) => this.#halt(reason),
    });
    this.#lifeCycle = new LifeCycle({
      clock,
      diskOf: host.disk,
      runIncarnation: (onStarted) => this.#runIncarnation(onStarted),
      repairRequester: async () => directory && repairRequesterOf(node, directory, host.createId()),
      async quarantine(approval) {
        if (directory !== null) reports.quarantined(await directory.quarantine(approval));
      },
      onCorrupt: (corrupt) => {
        reports.corrupt(corrupt);
        if (corrupt.repairRequest !== null) this.#onStarted();
      },
      onUnreadable: (failure) => reports.unreadable(failure),
      createUnrepairableError(corruption, repairability, error) {
        const description = reports.corrupt({ corruption, repairability, repairRequest: null });
        if (!isError(error)) return new Error(description);
        const verify = `\`raftwright wal verify ${directory?.disk.path}\` shows which data is still readable`;
        return withMessage(error, `${description}. Nothing was changed, and ${verify}`);
      },
    });
  }

  /**
   * Resolves when a replica runs, or the node waits for approval of its repair request.
   *
   * @throws see `startNode`. Everything is closed by then
   */
  start(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#onStarted = () => {
        this.#hasStarted = true;
        resolve();
      };
      this.#running = this.#run().catch((error: unknown) => {
        if (this.#hasStarted) return this.#halt(messageOf(error));
        this.stop();
        void this.ending.ended.then(() => reject(error));
      });
    });
  }

  /** Begins to shut the node down. `reason` describes the failure, and is omitted for a normal stop. */
  stop(reason?: string): void {
    if (this.ending.hasBegun) return;
    const { onShutdown, instruments } = this.#options;
    void this.ending.end([onShutdown, () => this.#running, async () => instruments.end()]);
    this.replica.stop(reason);
    this.operations.stop();
    this.recovery.stop();
    this.#lifeCycle.stop();
  }

  /** Why the node is excluded from its cluster, and how to fix that; null if it is participating or has stopped. */
  get exclusion(): string | null {
    if (this.ending.hasBegun) return null;
    const corruption = this.recovery.hasState ? undefined : this.#options.reports.current?.message;
    return (
      corruption ??
      this.wrongState ??
      exclusionOf(this.incarnation?.guard ?? null, this.#options.node)
    );
  }

  /** Why the checks object to this node's state; null if they do not. */
  get wrongState(): string | null {
    return this.incarnation?.checks?.objection ?? null;
  }

  /** Whether the machine has applied the log with which the node started. */
  get hasState(): boolean {
    return this.incarnation?.registry.isReplayOver === true && this.recovery.hasState;
  }

  /** Whether the node has stopped because its state is wrong, or `apply` has thrown. */
  get hasMachineFailed(): boolean {
    const { registry, checks } = this.incarnation ?? {};
    return this.ending.hasBegun && Boolean(registry?.isApplying || checks?.wrongState);
  }

  /** The library's additional readiness checks. Each value is the reason for failure, or null if the check passes. */
  get readiness(): Readiness {
    const guard = this.incarnation?.guard;
    const hasNoHealthierPeer = this.recovery.hasState && guard?.isCorruptionWidespread;
    return {
      consistent: this.wrongState,
      undamaged: hasNoHealthierPeer ? null : (this.#options.reports.current?.message ?? null),
      rejoined: guard?.isRejoining
        ? 'this node is rejoining, and has not regained its role yet'
        : null,
    };
  }

  /**
   * Whether this node has caught up, and its state machine version is in the log. The second condition ensures that a
   * rolling upgrade is in effect once the last node is ready.
   */
  get hasCaughtUp(): boolean {
    return this.incarnation?.maintenance.isRegistered ?? false;
  }

  /** See `RaftNode.ready`. */
  whenReady(): Promise<boolean> {
    const { readyz } = nodeHealth(
      () => this.replica.status(),
      () => this.hasCaughtUp,
      () => this.replica.replica?.isStalled ?? false,
    );
    return new Promise((resolve) => {
      const end = (isReady: boolean): void => {
        cancel();
        resolve(isReady);
      };
      const cancel = this.#options.clock.every(readyPollMs, () => {
        const hasReason = Object.values(this.readiness).some(Boolean);
        if (!hasReason && readyz.every(({ check }) => check().ok)) end(true);
      });
      void this.ending.ended.then(() => end(false));
    });
  }

  /** The index of the command that was applied last, or is being applied. */
  get appliedIndex(): number {
    return this.incarnation?.registry.appliedIndex ?? 0;
  }

  /** See `RaftNode.commandVersion`. */
  get commandVersion(): number {
    return Math.max(this.recovery.commandVersion, this.incarnation?.versions.current ?? 0);
  }

  async #run(): Promise<void> {
    const { host, node, machine, directory, reports } = this.#options;
    await checkRecoveryOptions(host, node, machine.files);
    const folder = directory && (await directory.unfinishedRepair());
    if (folder !== null) {
      this.recovery.begin(0);
      reports.quarantined(folder);
    }
    await this.#lifeCycle.run();
  }

  async #runIncarnation(onStarted: () => void): Promise<LifeCycleStep> {
    const { node, directory, seed, resetMachine } = this.#options;
    const count = this.#incarnations++;
    if (count > 0) resetMachine();
    // A backup only bootstraps a cluster. A member whose log is empty gets its state from the leader.
    const isMember = Boolean((await directory?.guardState())?.cluster);
    const incarnation: Incarnation<Query> = new Incarnation({
      ...this.#options,
      seed: seed + count,
      backup: isMember ? null : (node.backup ?? null),
      onBackupObsolete: () => this.#restartWithoutBackup(),
      onResolved: () => this.replica.wake(),
      onPeerChecked: (peer, foreign) => this.#foreignPeers.record(peer, foreign),
      observer: this.#observer(),
      onHalted: (reason, cause) => this.#onHalted(incarnation, reason, cause),
      onApproval: (approval) => this.#retire({ kind: 'setAside', approval }),
      onFilesChecked: () => incarnation.monitor && this.recovery.report(incarnation.monitor),
    });
    this.incarnation = incarnation;
    this.#nextStep = null;
    try {
      const replica = await incarnation.start();
      this.replica.set(replica);
      this.recovery.follow(incarnation, replica);
      onStarted();
      this.#onStarted();
      await incarnation.stopped;
    } catch (error) {
      // `LifeCycle` examines the rethrown error to decide whether to start the replica again.
      this.#retire({ kind: 'start' });
      throw error;
    } finally {
      const failure = await incarnation.close();
      // Report a failure to close only at shutdown. During recovery, corrupt files may well fail to close.
      if (this.#nextStep !== null) await directory?.repairableFiles?.close();
      else if (failure !== null) this.ending.note(failure);
    }
    return this.#nextStep ?? { kind: 'stop' };
  }

  #ownCluster(): OwnCluster | null {
    const status = this.replica.replica?.status();
    if (status === undefined || this.incarnation === null || this.ending.hasBegun) return null;
    const { guard, registry } = this.incarnation;
    return {
      initialNodes: this.#options.node.nodes,
      cluster: guard?.cluster ?? null,
      status,
      hasClientData: !registry.registry.isNew || isRestoredTerm(status.currentTerm),
    };
  }

  #restartWithoutBackup(): void {
    const { node, warnings } = this.#options;
    warnings.raise(
      'RAFTWRIGHT_BACKUP_IGNORED',
      `the cluster already exists, so this node gets its state from the leader instead of from ${node.backup ?? 'a backup'}`,
    );
    this.#retire({ kind: 'start' });
  }

  /**
   * Combines the metrics observer and the application's observer for a replica. A halted replica is reported only if
   * the whole node stops. `CommandEvents` reports restored snapshots.
   */
  #observer(): Observer {
    const { node, instruments } = this.#options;
    const {
      onHalted: _,
      onSnapshotRestored: __,
      ...rest
    } = joinObservers(instruments.observer, node.observer ?? {}, {
      onRoleChange: (change) => {
        this.#role = change;
      },
    });
    return rest;
  }

  #onHalted(
    { monitor, registry, checks }: Incarnation<Query>,
    reason: string,
    cause: unknown,
  ): void {
    const { node, directory, reports, initialState } = this.#options;
    if (this.#nextStep !== null) return;
    const isReplaying = node.storage !== 'memory' && this.replica.replica?.hasCaughtUp !== true;
    // A log that has checkpoints of results was always replayed from its recorded initial state.
    const hasFailed = registry.isApplying || (checks?.wrongState && !checks.results.checkpoint);
    if (isReplaying && hasFailed && initialState.retriesWithoutRecord(reason))
      return this.#retire({ kind: 'start' });
    if (!directory || !monitor || !this.replica.replica) return this.#halt(reason);
    const { corruptionStatus } = monitor;
    const next = monitor.stepAfter(cause);
    // Retry a failed read only for a file in the node's own directories. The node cannot reopen other files that the
    // state machine may use.
    const keepsRunning =
      next.kind === 'reread'
        ? directory.isRepairable && directory.has(next.failure.path)
        : corruptionStatus?.repairability === 'heals' ||
          (next.kind === 'start' && directory.isRepairable);
    if (keepsRunning) return this.#retire(next);
    const description = corruptionStatus && reports.corrupt(corruptionStatus);
    this.#halt((corruptionOf(cause) && description) ?? reason);
  }

  #halt(reason: string): void {
    const { node, instruments } = this.#options;
    this.ending.note(reason);
    if (this.ending.hasBegun) return;
    try {
      instruments.observer.onHalted?.(reason, null);
      node.observer?.onHalted?.(reason);
    } finally {
      this.stop(reason); // also when the observer throws
    }
  }

  /** Stops the current replica, if there is one. The node itself keeps running. */
  #retire(next: LifeCycleStep): void {
    const { node, instruments } = this.#options;
    this.#nextStep = next;
    this.recovery.begin(this.commandVersion);
    if (this.replica.replica === null) return;
    instruments.observer.onHalted?.('it is repairing its data', null);
    this.replica.retire();
    if (this.#role === null) return;
    const { role: previousRole } = this.#role;
    this.#role = { ...this.#role, role: 'follower', leader: null, previousRole, reason: 'removed' };
    node.observer?.onRoleChange?.(this.#role);
  }
}

/** Replaces an error's message in place, preserving its class and fields, which applications may inspect. */
function withMessage(error: Error, message: string): Error {
  const stack = error.stack?.replace(error.message, () => message);
  return Object.assign(error, { message, stack });
}
