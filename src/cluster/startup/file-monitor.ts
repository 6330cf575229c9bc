/**
 * Monitors the files of a running node, for the library and the store. It tracks two conditions:
 *
 * - *Unreadable*: a read has failed. This clears when the file can be read again.
 * - *Damaged*: a read has returned corrupt data. This clears when a later scrub finds all files intact. Until then, the
 *   node transfers leadership away and, if it can heal itself, sends its peers a repair request.
 *
 * In both conditions, the node keeps voting and serving as far as it can, because checksums prevent the use of corrupt
 * data.
 */

import { type Disk, isDiskFull } from '../../persistence/disk/disk.ts';
import { type ReadError, readErrorOf } from '../../persistence/disk/read-error.ts';
import {
  corruptionOf,
  corruptionText,
  type FileCorruption,
} from '../../persistence/integrity/file-corruption.ts';
import type { Cancel, Replica } from '../../replica/index.ts';
import type { Guard, RepairApproval } from '../identity/index.ts';
import type { CorruptFiles } from './corrupt-files.ts';
import type { LifeCycleStep } from './life-cycle.ts';
import { type CorruptionStatus, type RepairConditions, repairabilityOf } from './repairability.ts';
import { type FileCheck, Scrubber, type ScrubOptions } from './scrubber.ts';
import { whenReadable } from './when-readable.ts';

export interface FileMonitorOptions
  extends Omit<ScrubOptions, 'onCorruption'>,
    Pick<RepairConditions, 'isSupported' | 'mayRejoin'> {
  readonly diskOf: (folder: string) => Disk;
  readonly files: Pick<CorruptFiles, 'mayRepair' | 'deleteAllExcept'>;
  /** Called when the peers approve this node's repair. It must stop the replica, so its files can be quarantined. */
  readonly onApproval: (approval: RepairApproval) => void;
  /** Called after old quarantined files have been deleted. */
  readonly onCleanedUp?: () => void;
}

export interface MonitoredNode {
  readonly guard: Guard;
  readonly replica: Pick<Replica<never, never, never>, 'status' | 'transferLeadership'>;
  readonly checks: readonly FileCheck[];
  /** Called on each periodic file health check, before the node transfers leadership or requests a repair. */
  readonly onPoll: () => void;
  /** Returns corruption that checksums cannot detect. */
  readonly otherCorruption?: () => FileCorruption | null;
}

const pollIntervalMs = 1000;

export class FileMonitor {
  readonly scrub: Scrubber;
  unreadable: ReadError | null = null;
  readonly #options: FileMonitorOptions;
  #node: MonitoredNode | null = null;
  /** The first corruption found since the last scrub in which all files were intact, or null. */
  #corruption: FileCorruption | null = null;
  /** When corruption was last seen; null if it never was. */
  #corruptionSeenMs: number | null = null;
  #mayRepair: boolean | null = null;
  #repairRequestedMs: number | null = null;
  #cleanup: Promise<unknown> | null = null;
  #isStopped = false;
  #stopPolling: Cancel = () => {};
  #stopRereading: Cancel = () => {};

  constructor(options: FileMonitorOptions) {
    this.#options = options;
    this.scrub = new Scrubber({
      ...options,
      onCorruption: (corruption) => this.reportCorruption(corruption),
      onFailure: (error) => this.reportFailure(error),
      onIntact: (beganMs) => {
        if (this.#corruptionSeenMs !== null && this.#corruptionSeenMs < beganMs)
          this.#corruption = null;
        this.#publishState();
        options.onIntact?.(beganMs);
      },
    });
  }

  /** Starts monitoring. Call it once all files are open. */
  begin(node: MonitoredNode): void {
    if (this.#isStopped) return;
    this.#node = node;
    this.scrub.begin(node.checks);
    this.#stopPolling = this.#options.clock.every(pollIntervalMs, () => this.#poll(node));
    this.#publishState();
  }

  /** Stops monitoring, and resolves once the monitor has finished all file access. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#stopPolling();
    this.#stopRereading();
    await this.scrub.stop();
    await this.#cleanup;
  }

  reportCorruption(corruption: FileCorruption): void {
    this.#corruptionSeenMs = this.#options.clock.now();
    if (this.#corruption !== null) return;
    this.#corruption = corruption;
    this.#publishState();
    // Start a full scrub now, because the next scheduled one could be an hour away.
    void this.scrub.checkNow();
  }

  reportFailure(error: unknown): void {
    const failure = readErrorOf(error);
    if (failure === null) return this.#options.onFailure(error);
    if (this.unreadable !== null || this.#isStopped) return;
    this.unreadable = failure;
    this.#stopRereading = whenReadable(failure.path, this.#options, () => {
      this.unreadable = null;
      this.#publishState();
    });
    this.#publishState();
  }

  get corruptionStatus(): CorruptionStatus | null {
    const corruption = this.#corruption ?? this.#node?.otherCorruption?.();
    if (!corruption || this.#node === null) return null;
    const { guard, replica } = this.#node;
    const { clock, isSupported, mayRejoin } = this.#options;
    const { id, membership } = replica.status();
    const repairability = repairabilityOf(corruption, {
      node: id,
      voters: membership.voters,
      isSupported: isSupported && guard.isRunning,
      isIdentified: true,
      mayRejoin,
      mayRepair: this.#mayRepair ?? true,
    });
    if (this.#repairRequestedMs === null) return { corruption, repairability, repairRequest: null };
    const waitedMs = clock.now() - this.#repairRequestedMs;
    return {
      corruption,
      repairability,
      repairRequest: { reason: guard.pendingApprovalReason, waitedMs },
    };
  }

  /** Decides how to recover after the replica has halted: wait for the disk, request a repair, restart, or stop. */
  stepAfter(cause: unknown): LifeCycleStep {
    const failure = readErrorOf(cause);
    if (failure !== null) return { kind: 'reread', failure };
    if (this.#corruption !== null) return { kind: 'requestRepair', corruption: this.#corruption };
    if (isDiskFull(cause)) return { kind: 'awaitSpace', error: cause };
    // If an SSTable merge hits corruption, the storage engine reports it only at the next write. A scrub may have found
    // all files intact in the meantime, and in that case a restart is enough.
    return {
      kind: this.#corruptionSeenMs !== null && corruptionOf(cause) !== null ? 'start' : 'stop',
    };
  }

  /**
   * Publishes this node's file health. The peers are informed immediately, because this node may be about to approve a
   * peer's repair on the assumption that its own files are intact. This node's recovery runs later, in `#poll`.
   */
  #publishState(): void {
    const node = this.#node;
    if (node === null) return;
    this.#updateGuard(node.guard);
    this.#options.clock.defer(() => this.#poll(node));
  }

  #updateGuard(guard: Guard): void {
    const { corruptionStatus } = this;
    guard.reportFileHealth(
      corruptionStatus && corruptionText(corruptionStatus.corruption),
      this.unreadable !== null,
    );
    if (corruptionStatus === null) this.#repairRequestedMs = null;
  }

  async #poll({ guard, replica, onPoll }: MonitoredNode): Promise<void> {
    const { clock, files, onApproval, onCleanedUp } = this.#options;
    if (this.#mayRepair === null || this.corruptionStatus !== null)
      this.#mayRepair = await files.mayRepair();
    if (this.#isStopped) return;
    this.#updateGuard(guard);
    onPoll();
    const { corruptionStatus } = this;
    if (corruptionStatus === null) {
      if (guard.admissionStatus.kind !== 'admitted') return;
      // Delete old quarantined files, but try only once per run. A failed deletion is retried after the next startup.
      this.#cleanup ??= files.deleteAllExcept(1).then(
        (hasDeleted) => hasDeleted && onCleanedUp?.(),
        () => {},
      );
      return;
    }
    const [successor] = guard.transferTargets;
    if (successor !== undefined) void replica.transferLeadership(successor);
    if (corruptionStatus.repairability !== 'heals' || this.#repairRequestedMs !== null) return;
    this.#repairRequestedMs = clock.now();
    guard.requestRepair(onApproval);
  }
}
