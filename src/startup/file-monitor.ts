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

import type { Guard, RepairApproval } from '../identity/index.ts';
import { type Disk, isDiskFull } from '../persistence/disk.ts';
import { damageOf, damageText, type FileDamage } from '../persistence/file-damage.ts';
import { type ReadFailure, readFailureOf } from '../persistence/read-failure.ts';
import type { Cancel, Replica } from '../replica/index.ts';
import type { DamagedFiles } from './damaged-files.ts';
import type { Step } from './life-cycle.ts';
import { type DamageStatus, type RepairConditions, repairabilityOf } from './repairability.ts';
import { type FileCheck, Scrub, type ScrubOptions } from './scrub.ts';
import { whenReadable } from './when-readable.ts';

export interface FileMonitorOptions
  extends Omit<ScrubOptions, 'onDamage'>,
    Pick<RepairConditions, 'isSupported' | 'mayRejoin'> {
  readonly diskOf: (folder: string) => Disk;
  readonly files: Pick<DamagedFiles, 'mayHeal' | 'deleteAllExcept'>;
  /** Called when the peers approve the repair. It must stop the incarnation, so that its files can be quarantined. */
  readonly onApproval: (consent: RepairApproval) => void;
  /** Called when the files of earlier healings have been deleted. */
  readonly onCleanedUp?: () => void;
}

export interface MonitoredNode {
  readonly guard: Guard;
  readonly replica: Pick<Replica<never, never, never>, 'status' | 'transferLeadership'>;
  readonly checks: readonly FileCheck[];
  /** Called after each check of the conditions, before the node reacts to them. */
  readonly onPoll: () => void;
  /** Returns corruption that checksums cannot detect. */
  readonly otherDamage?: () => FileDamage | null;
}

const pollIntervalMs = 1000;

export class FileMonitor {
  readonly scrub: Scrub;
  unreadable: ReadFailure | null = null;
  readonly #options: FileMonitorOptions;
  #watched: MonitoredNode | null = null;
  /** The first corruption since the files were last intact. */
  #damage: FileDamage | null = null;
  /** When corruption was last seen; null if it never was. */
  #damageSeenMs: number | null = null;
  #mayHeal: boolean | null = null;
  #repairRequestedMs: number | null = null;
  #cleanup: Promise<unknown> | null = null;
  #isStopped = false;
  #stopPolling: Cancel = () => {};
  #stopRereading: Cancel = () => {};

  constructor(options: FileMonitorOptions) {
    this.#options = options;
    this.scrub = new Scrub({
      ...options,
      onDamage: (damage) => this.noteDamage(damage),
      onFailure: (error) => this.noteFailure(error),
      onIntact: (beganMs) => {
        if (this.#damageSeenMs !== null && this.#damageSeenMs < beganMs) this.#damage = null;
        this.#publishState();
        options.onIntact?.(beganMs);
      },
    });
  }

  /** Starts monitoring. Call it once all files are open. */
  begin(watched: MonitoredNode): void {
    if (this.#isStopped) return;
    this.#watched = watched;
    this.scrub.begin(watched.checks);
    this.#stopPolling = this.#options.clock.every(pollIntervalMs, () => this.#poll(watched));
    this.#publishState();
  }

  /** Resolves when no file is in use any more. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#stopPolling();
    this.#stopRereading();
    await this.scrub.stop();
    await this.#cleanup;
  }

  noteDamage(damage: FileDamage): void {
    this.#damageSeenMs = this.#options.clock.now();
    if (this.#damage !== null) return;
    this.#damage = damage;
    this.#publishState();
    // Check now, because the next regular pass could be an hour away.
    void this.scrub.checkNow();
  }

  noteFailure(error: unknown): void {
    const failure = readFailureOf(error);
    if (failure === null) return this.#options.onFailure(error);
    if (this.unreadable !== null || this.#isStopped) return;
    this.unreadable = failure;
    this.#stopRereading = whenReadable(failure.path, this.#options, () => {
      this.unreadable = null;
      this.#publishState();
    });
    this.#publishState();
  }

  get damaged(): DamageStatus | null {
    const damage = this.#damage ?? this.#watched?.otherDamage?.();
    if (!damage || this.#watched === null) return null;
    const { guard, replica } = this.#watched;
    const { clock, isSupported, mayRejoin } = this.#options;
    const { id, membership } = replica.status();
    const prospect = repairabilityOf(damage, {
      node: id,
      voters: membership.voters,
      isSupported: isSupported && guard.isRunning,
      isIdentified: true,
      mayRejoin,
      mayHeal: this.#mayHeal ?? true,
    });
    if (this.#repairRequestedMs === null) return { damage, prospect, petition: null };
    const waitedMs = clock.now() - this.#repairRequestedMs;
    return { damage, prospect, petition: { obstacle: guard.obstacle, waitedMs } };
  }

  /** The next step of the life cycle after the replica has halted. */
  stepAfter(cause: unknown): Step {
    const failure = readFailureOf(cause);
    if (failure !== null) return { kind: 'reread', failure };
    if (this.#damage !== null) return { kind: 'petition', damage: this.#damage };
    if (isDiskFull(cause)) return { kind: 'awaitSpace', error: cause };
    // The engine reports a failed merge at the next write. A scrub may have found all files intact by then.
    return { kind: this.#damageSeenMs !== null && damageOf(cause) !== null ? 'start' : 'stop' };
  }

  /**
   * Notifies the peers immediately, because a check for a peer's repair request may be about to complete. The node's
   * own reaction is deferred.
   */
  #publishState(): void {
    const watched = this.#watched;
    if (watched === null) return;
    this.#updateGuard(watched.guard);
    this.#options.clock.defer(() => this.#poll(watched));
  }

  #updateGuard(guard: Guard): void {
    const { damaged } = this;
    guard.noteFiles(damaged && damageText(damaged.damage), this.unreadable !== null);
    if (damaged === null) this.#repairRequestedMs = null;
  }

  async #poll({ guard, replica, onPoll }: MonitoredNode): Promise<void> {
    const { clock, files, onApproval, onCleanedUp } = this.#options;
    if (this.#mayHeal === null || this.damaged !== null) this.#mayHeal = await files.mayHeal();
    if (this.#isStopped) return;
    this.#updateGuard(guard);
    onPoll();
    const { damaged } = this;
    if (damaged === null) {
      if (guard.standing.kind !== 'admitted') return;
      // After a failure, the next startup tries again.
      this.#cleanup ??= files.deleteAllExcept(1).then(
        (wereAny) => wereAny && onCleanedUp?.(),
        () => {},
      );
      return;
    }
    const [successor] = guard.successors;
    if (successor !== undefined) void replica.transferLeadership(successor);
    if (damaged.prospect !== 'heals' || this.#repairRequestedMs !== null) return;
    this.#repairRequestedMs = clock.now();
    guard.petition(onApproval);
  }
}
