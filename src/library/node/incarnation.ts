/**
 * An incarnation is a replica and the components that share its lifetime: sessions, log store, identity guard,
 * connection and background tasks. A node starts a new incarnation each time that it recovers from file corruption.
 */

import type { ForeignPeer, Guard, RepairApproval } from '../../cluster/identity/index.ts';
import { FileMonitor } from '../../cluster/startup/file-monitor.ts';
import { startReplica } from '../../cluster/startup/start-replica.ts';
import type { Connection } from '../../cluster/transport/index.ts';
import { Shutdown } from '../../common/shutdown.ts';
import { FileStore, type LogStore } from '../../persistence/index.ts';
import { withLoadStep } from '../../persistence/with-load-methods.ts';
import type { RaftView } from '../../raft/index.ts';
import { type Clock, joinObservers, type Observer, type PeerMessage } from '../../replica/index.ts';
import { initializedLog, isCampaignWithBackup } from '../backup/starting-state.ts';
import { MachineChecks } from '../divergence/machine-checks.ts';
import type { RestoreCheck } from '../divergence/restore-check.ts';
import type { NodeFormats } from '../formats.ts';
import { type Host, newIncarnation } from '../host.ts';
import type { Instruments } from '../instruments.ts';
import { CommandVersions } from '../machine/command-versions.ts';
import type { InitialState } from '../machine/initial-state.ts';
import { isInternalCommand } from '../machine/internal-commands.ts';
import {
  type LoggedCommand,
  type LoggedResult,
  loggedFormat,
  withSessions,
} from '../machine/logged-command.ts';
import { Maintenance } from '../machine/maintenance.ts';
import { RegistryMachine } from '../machine/registry-machine.ts';
import { SnapshotGate } from '../machine/snapshot-gate.ts';
import { type Text, textBytes } from '../machine/text.ts';
import type { AnyTextMachine, QueryRequest } from '../machine/text-machine.ts';
import { type CommonOptions, clusterOnNetwork, hasLeaseReads } from '../node-options.ts';
import type { CorruptionReporter } from '../repair/corruption-reporter.ts';
import type { Warnings } from '../warnings.ts';
import type { TextReplica } from './current-replica.ts';
import {
  type ClosableLogStore,
  createLogStore,
  readSnapshotPrefix,
  throwWithDirectory,
} from './log-store.ts';
import { settingsWithin } from './message-sizes.ts';
import type { NodeDirectory } from './node-directory.ts';
import { createGuard } from './node-guard.ts';
import { isLogFull, reportSnapshotFailure, reportSnapshotTaken } from './snapshot-failures.ts';

/** The components that all incarnations of a node share. */
export interface SharedNodeParts<Query> {
  readonly host: Host;
  readonly node: CommonOptions;
  readonly machine: AnyTextMachine<Query>;
  readonly formats: NodeFormats<unknown, unknown, unknown>;
  readonly initialState: InitialState;
  readonly restoreCheck: RestoreCheck | null;
  /** Called when the machine's state has been replaced by a snapshot. */
  readonly onSnapshotRestored: (index: number) => void;
  readonly warnings: Warnings;
  /** Null if the node keeps no files. */
  readonly directory: NodeDirectory | null;
  readonly reports: CorruptionReporter;
  readonly instruments: Instruments;
  readonly clock: Clock;
  /** Handles a control message from another node. */
  readonly onControlMessage: (from: string, bytes: Uint8Array) => void;
}

export interface IncarnationOptions<Query> extends SharedNodeParts<Query> {
  readonly seed: number;
  /** The path of the backup to restore if the log is empty, or null. */
  readonly backup: string | null;
  readonly observer: Observer;
  /** Called when the replica cannot continue. The callee must stop it. */
  readonly onHalted: (reason: string, cause?: unknown) => void;
  readonly onApproval: (approval: RepairApproval) => void;
  readonly onBackupObsolete: () => void;
  /** Called when the checks no longer object to this node's state. */
  readonly onResolved: () => void;
  readonly onPeerChecked: (peer: string, foreign: ForeignPeer | null) => void;
  /** Called each time that the file monitor has polled the health of the node's files. */
  readonly onFilesChecked: () => void;
}

export class Incarnation<Query> {
  readonly registry: RegistryMachine<Query>;
  /** Null with `compareStates: false`. */
  readonly checks: MachineChecks | null;
  readonly maintenance: Maintenance<Query>;
  readonly versions: CommandVersions;
  /** `guard` and `monitor` are null for a node without a directory. */
  readonly guard: Guard | null = null;
  readonly monitor: FileMonitor | null = null;
  connection: Connection<LoggedCommand, LoggedResult> | null = null;
  /** Resolves when the replica has stopped. */
  readonly stopped: Promise<void>;
  readonly #options: IncarnationOptions<Query>;
  readonly #number: number;
  readonly #snapshots: SnapshotGate;
  #core: RaftView | null = null;
  #store: ClosableLogStore | null = null;
  #onStopped = (): void => {};

  constructor(options: IncarnationOptions<Query>) {
    const { host, node, initialState, warnings, directory, instruments, clock } = options;
    const { id, machineVersion: version = 0, observer } = node;
    this.#options = options;
    this.#number = newIncarnation(host);
    this.stopped = new Promise((resolve) => {
      this.#onStopped = resolve;
    });
    const machine = withSessions(options.machine);
    const { restoreCheck } = options;
    const checks =
      restoreCheck &&
      new MachineChecks({
        ...options,
        id,
        machine,
        version,
        restoreCheck,
        onDiverged(divergence) {
          instruments.onDiverged();
          observer?.onDiverged?.(divergence);
        },
      });
    const onInternalCommand = (): void => this.maintenance.checkSoon();
    this.checks = checks;
    this.registry = new RegistryMachine({
      id,
      machine,
      version,
      initialState,
      checks,
      incarnation: this.#number,
      onInternalCommand,
    });
    const snapshots = new SnapshotGate({
      version,
      clusterVersion: () => this.versions.current,
      machine: this.registry,
      checks,
      isLogFull: () => this.#core !== null && isLogFull(this.#core, host),
      warnings,
    });
    this.#snapshots = snapshots;
    this.maintenance = new Maintenance({
      id,
      machine: this.registry,
      version,
      checks,
      snapshots,
      clock,
    });
    this.versions = new CommandVersions({
      version,
      machine: this.registry,
      core: () => this.#core,
      registration: this.maintenance,
    });
    if (directory === null) return;
    this.guard = createGuard(node, {
      disk: directory.disk,
      clock,
      createId: host.createId,
      halt: options.onHalted,
      onBackupObsolete: options.onBackupObsolete,
      onPeerChecked: options.onPeerChecked,
      checkFiles: async () => this.monitor?.scrub.checkNow(),
    });
    this.monitor = new FileMonitor({
      clock,
      diskOf: host.disk,
      files: directory.corruptFiles,
      isSupported: directory.isRepairable,
      mayRejoin: Boolean(node.rejoinAs),
      onApproval: options.onApproval,
      onRepaired: (corruption) => options.reports.repaired(corruption),
      // Ignore a failed scrub, because the next periodic scrub checks the files again.
      onFailure: () => {},
    });
    directory.repairableFiles?.watch((corruption) => this.monitor?.reportCorruption(corruption));
  }

  /**
   * Loads the log and starts the replica. The caller must call `close` even if this fails.
   *
   * @throws the same errors as `startNode`
   */
  async start(): Promise<TextReplica<Query>> {
    const { host, node, directory, instruments, clock, seed } = this.#options;
    const { id, nodes, network, maxOpenRequests } = node;
    const { registry, maintenance, guard, monitor } = this;
    const leaseReads = hasLeaseReads(node);
    const store = createLogStore(host, node, directory?.disk, instruments.wal, (corruption) =>
      monitor?.reportCorruption(corruption),
    );
    this.#store = store;
    const replica = await startReplica<Text, QueryRequest<Query>, Text>({
      node: id,
      first: nodes,
      guard,
      seed,
      incarnation: this.#number,
      clock,
      settings: { ...settingsWithin(network, node.settings), leaseReads, staggerSnapshots: true },
      machine: registry,
      sizeOf: textBytes,
      shedsLoad: true,
      ...this.#hooks(),
      store: this.#withStartup(store),
      links: this.#links(),
      onConnected: (connection) => {
        this.connection = connection;
      },
      onStopped: this.#onStopped,
      observer: joinObservers(this.#options.observer, this.#observer()),
      readConsistency: leaseReads ? 'linearizableByLease' : 'linearizable',
      ...(maxOpenRequests === undefined ? {} : { maxOpenRequests }),
    });
    maintenance.begin(replica);
    if (store instanceof FileStore && guard !== null) {
      const owners = [
        store,
        guard,
        ...(directory?.repairableFiles ? [directory.repairableFiles] : []),
      ];
      const checks = owners.map((owner) => (bytes: number) => owner.scrub(bytes));
      monitor?.begin({ guard, replica, checks, onPoll: this.#options.onFilesChecked });
    }
    return replica;
  }

  /** Makes loading the store check its contents, and restore the backup if it is empty. */
  #withStartup(store: LogStore<LoggedCommand>): LogStore<LoggedCommand> {
    const { registry } = this;
    return withLoadStep(
      store,
      async (log, data) => {
        const snapshot =
          log.snapshot && (data ?? (await readSnapshotPrefix(store, log.snapshot.index)));
        registry.checkStored(snapshot, log.entries);
        return initializedLog(store, log, { ...this.#options, registry });
      },
      (error) => throwWithDirectory(error, this.#options.node.storage),
    );
  }

  #hooks() {
    const { host, warnings } = this.#options;
    const { versions, checks } = this;
    const snapshots = this.#snapshots;
    return {
      isInternal: isInternalCommand,
      beforeSend: (text: Text) => (isInternalCommand(text) ? text : versions.beforeSend(text)),
      beforeAppend(text: Text) {
        if (isInternalCommand(text)) return text;
        return checks?.objection ? null : versions.beforeAppend(text);
      },
      admits: (message: PeerMessage<unknown, unknown>) =>
        snapshots.admits(message) && !(this.#core && isCampaignWithBackup(message, this.#core)),
      beforeApply: (index: number) => {
        // A received snapshot may have covered the entry that ends the replay.
        if (this.maintenance.hasCaughtUp) this.registry.endReplay();
        this.registry.appliedIndex = index;
      },
      mayLead: () => !checks?.objection && !snapshots.isAheadOfCluster,
      wantsSnapshot: () => snapshots.allowsSnapshot(),
      onSnapshotError: (error: unknown) => {
        if (this.#core === null) throw error;
        reportSnapshotFailure(error, this.#core, host, warnings);
      },
    };
  }

  #observer(): Observer {
    return {
      onLoaded: (core) => {
        this.#core = core;
      },
      onRoleChange: () => this.maintenance.checkSoon(),
      onSnapshotTaken: (bytes) => {
        reportSnapshotTaken(bytes, this.#options.formats.snapshot, this.#options.warnings);
        if (this.checks) this.checks.states.stateBytes = bytes;
        this.registry.snapshotVersion = this.#options.node.machineVersion ?? 0;
      },
      onSnapshotRestored: this.#options.onSnapshotRestored,
      onHalted: (reason, _, cause) => this.#options.onHalted(reason, cause),
    };
  }

  #links() {
    const { node, formats, instruments, onControlMessage } = this.#options;
    const { network, storage, relaying = true, observer } = node;
    return {
      ...(network && { network }),
      isDurable: storage !== 'memory',
      format: loggedFormat,
      cluster: clusterOnNetwork(node),
      relaying,
      checkCommand: (command: LoggedCommand) => {
        if (command.kind === 'command')
          this.registry.checkCommand(command.command, formats.command);
      },
      onOutOfBand: onControlMessage,
      onMalformed(from: string, problem: string) {
        instruments.onMalformedMessage();
        observer?.onMalformedMessage?.(from, problem);
      },
    };
  }

  /** Closes all open parts. Returns the first failure, or null. */
  close(): Promise<string | null> {
    return new Shutdown().end([
      async () => this.maintenance.stop(),
      async () => this.connection?.close(),
      () => this.monitor?.stop(),
      () => this.guard?.close(),
      () => this.#store?.close?.(),
    ]);
  }
}
