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

import type { Consent, Guard } from '../identity/index.ts';
import { type Disk, isDiskFull } from '../persistence/disk.ts';
import { damageOf, damageText, type FileDamage } from '../persistence/file-damage.ts';
import { type ReadFailure, readFailureOf } from '../persistence/read-failure.ts';
import type { Cancel, Replica } from '../replica/index.ts';
import type { DamagedFiles } from './damaged-files.ts';
import type { Step } from './life-cycle.ts';
import { type Circumstances, type Damaged, prospectOf } from './prospect.ts';
import { type FileCheck, Scrub, type ScrubOptions } from './scrub.ts';
import { whenReadable } from './when-readable.ts';

export interface FileWatchOptions
  extends Omit<ScrubOptions, 'onDamage'>,
    Pick<Circumstances, 'isSupported' | 'mayRejoin'> {
  readonly diskOf: (folder: string) => Disk;
  readonly files: Pick<DamagedFiles, 'mayHeal' | 'deleteBut'>;
  /** Called when the peers approve the repair. It must stop the incarnation, so that its files can be quarantined. */
  readonly onConsent: (consent: Consent) => void;
  /** Called when the files of earlier healings have been deleted. */
  readonly onTidied?: () => void;
}

export interface Watched {
  readonly guard: Guard;
  readonly replica: Pick<Replica<never, never, never>, 'status' | 'transferLeadership'>;
  readonly checks: readonly FileCheck[];
  /** Called after each check of the conditions, before the node reacts to them. */
  readonly onLook: () => void;
  /** Returns corruption that checksums cannot detect. */
  readonly otherDamage?: () => FileDamage | null;
}

const lookMs = 1000;

export class FileWatch {
  readonly scrub: Scrub;
  unreadable: ReadFailure | null = null;
  readonly #options: FileWatchOptions;
  #watched: Watched | null = null;
  /** The first corruption since the files were last intact. */
  #found: FileDamage | null = null;
  /** When corruption was last seen; null if it never was. */
  #foundMs: number | null = null;
  #mayHeal: boolean | null = null;
  #petitionedMs: number | null = null;
  #tidying: Promise<unknown> | null = null;
  #isStopped = false;
  #stopLooking: Cancel = () => {};
  #stopRereading: Cancel = () => {};

  constructor(options: FileWatchOptions) {
    this.#options = options;
    this.scrub = new Scrub({
      ...options,
      onDamage: (damage) => this.noteDamage(damage),
      onFailure: (error) => this.noteFailure(error),
      onIntact: (beganMs) => {
        if (this.#foundMs !== null && this.#foundMs < beganMs) this.#found = null;
        this.#tell();
        options.onIntact?.(beganMs);
      },
    });
  }

  /** Starts monitoring. Call it once all files are open. */
  begin(watched: Watched): void {
    if (this.#isStopped) return;
    this.#watched = watched;
    this.scrub.begin(watched.checks);
    this.#stopLooking = this.#options.clock.every(lookMs, () => this.#look(watched));
    this.#tell();
  }

  /** Resolves when no file is in use any more. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#stopLooking();
    this.#stopRereading();
    await this.scrub.stop();
    await this.#tidying;
  }

  noteDamage(damage: FileDamage): void {
    this.#foundMs = this.#options.clock.now();
    if (this.#found !== null) return;
    this.#found = damage;
    this.#tell();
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
      this.#tell();
    });
    this.#tell();
  }

  get damaged(): Damaged | null {
    const damage = this.#found ?? this.#watched?.otherDamage?.();
    if (!damage || this.#watched === null) return null;
    const { guard, replica } = this.#watched;
    const { clock, isSupported, mayRejoin } = this.#options;
    const { id, membership } = replica.status();
    const prospect = prospectOf(damage, {
      node: id,
      voters: membership.voters,
      isSupported: isSupported && guard.isRunning,
      isIdentified: true,
      mayRejoin,
      mayHeal: this.#mayHeal ?? true,
    });
    if (this.#petitionedMs === null) return { damage, prospect, petition: null };
    const waitedMs = clock.now() - this.#petitionedMs;
    return { damage, prospect, petition: { obstacle: guard.obstacle, waitedMs } };
  }

  /** The next step of the life cycle after the replica has halted. */
  stepAfter(cause: unknown): Step {
    const failure = readFailureOf(cause);
    if (failure !== null) return { kind: 'reread', failure };
    if (this.#found !== null) return { kind: 'petition', damage: this.#found };
    if (isDiskFull(cause)) return { kind: 'awaitSpace', error: cause };
    // The engine reports a failed merge at the next write. A scrub may have found all files intact by then.
    return { kind: this.#foundMs !== null && damageOf(cause) !== null ? 'start' : 'stop' };
  }

  /**
   * Notifies the peers immediately, because a check for a peer's repair request may be about to complete. The node's
   * own reaction is deferred.
   */
  #tell(): void {
    const watched = this.#watched;
    if (watched === null) return;
    this.#inform(watched.guard);
    this.#options.clock.defer(() => this.#look(watched));
  }

  #inform(guard: Guard): void {
    const { damaged } = this;
    guard.noteFiles(damaged && damageText(damaged.damage), this.unreadable !== null);
    if (damaged === null) this.#petitionedMs = null;
  }

  async #look({ guard, replica, onLook }: Watched): Promise<void> {
    const { clock, files, onConsent, onTidied } = this.#options;
    if (this.#mayHeal === null || this.damaged !== null) this.#mayHeal = await files.mayHeal();
    if (this.#isStopped) return;
    this.#inform(guard);
    onLook();
    const { damaged } = this;
    if (damaged === null) {
      if (guard.standing.kind !== 'admitted') return;
      // After a failure, the next startup tries again.
      this.#tidying ??= files.deleteBut(1).then(
        (wereAny) => wereAny && onTidied?.(),
        () => {},
      );
      return;
    }
    const [successor] = guard.successors;
    if (successor !== undefined) void replica.transferLeadership(successor);
    if (damaged.prospect !== 'heals' || this.#petitionedMs !== null) return;
    this.#petitionedMs = clock.now();
    guard.petition(onConsent);
  }
}
