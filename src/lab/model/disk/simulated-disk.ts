/**
 * A simulated disk. Synced data is durable, and unsynced data is held in a page cache, which a power failure loses in
 * whole or in part. The disk can be configured to be slow, full, failing or corrupted.
 */

import type { Clock } from '../../../replica/index.ts';
import type { Rng } from '../rng.ts';
import type { SimulatedFile } from './simulated-file.ts';
import { randomSurvival, type Survival, type SurvivalChances } from './survival.ts';

/** The disk's latency and faults. Times are in simulated milliseconds, and probabilities from 0 to 1. */
export interface SimulatedDiskFaults extends SurvivalChances {
  /** The mean duration of an fsync. With 0, it completes immediately. */
  readonly diskMs: number;
  /** The chance that a write fails. A part of it may have been written. */
  readonly diskFailure: number;
  /** The chance that a sync fails. A part of its data may be durable. */
  readonly syncFailure: number;
}

export interface SimulatedDiskOptions {
  readonly clock: Pick<Clock, 'after'>;
  readonly rng: Rng;
  readonly faults: SimulatedDiskFaults;
  /** Returns the free space in bytes, if this disk shares its capacity with other simulated disks. */
  readonly freeBytes?: () => number;
  /** Called when a write or a sync fails. */
  readonly onFailure?: (code: 'EIO' | 'ENOSPC', isInjected: boolean) => void;
  /** Called whenever a disk operation completes, so that the simulator can let promise callbacks run. */
  readonly onOperationDone?: () => void;
}

/** An atomic directory change: each name is linked to a file, or unlinked (null). A rename does both. */
type NameChange = readonly (readonly [name: string, file: SimulatedFile | null])[];

/** The outcome of a write: the number of bytes written, and the error if the write was incomplete. */
interface WriteOutcome {
  readonly bytes: number;
  readonly failure: Error | null;
}

type Names = Map<string, SimulatedFile>;

export class SimulatedDisk {
  /** The current fault settings. `code` is the error code of injected failures, EIO by default. */
  faults: SimulatedDiskFaults & { readonly code?: 'EIO' | 'ENOSPC' };
  /** The maximum total size of all files. */
  capacityBytes: number = Number.POSITIVE_INFINITY;
  readonly #options: SimulatedDiskOptions;
  #names: Names = new Map();
  readonly #durableNames: Names = new Map();
  /** Directory changes since the last sync, in order. */
  readonly #changes: NameChange[] = [];
  /** The number of earlier directory changes, which have already been removed from `#changes`. */
  #changesBefore = 0;
  /** Directory changes whose fsync failed. */
  readonly #failedChanges: NameChange[] = [];
  #isLocked = false;
  #hasFailed = false;
  #crashes = 0;

  constructor(options: SimulatedDiskOptions) {
    this.#options = options;
    this.faults = options.faults;
  }

  /** Whether an injected failure has happened since the last crash. */
  get hasFailed(): boolean {
    return this.#hasFailed;
  }

  /** Sets the disk's capacity so that a random amount of space, up to the given number of bytes, remains free. */
  limitFreeSpace(maxBytes: number): void {
    this.capacityBytes = this.usedBytes + this.#options.rng.below(maxBytes + 1);
  }

  get usedBytes(): number {
    return sumOf(this.#names.values(), ({ length }) => length);
  }

  /** The disk's files, by name. */
  get files(): ReadonlyMap<string, SimulatedFile> {
    return this.#names;
  }

  /** The number of directory changes that are not yet durable. */
  get pendingNameChanges(): number {
    return this.#changes.length;
  }

  /** The number of crashes so far. */
  get crashes(): number {
    return this.#crashes;
  }

  /**
   * Kills only the process: unsynced data stays in the page cache. The OS does not retry failed data writes. It does
   * retry directory changes, because a file system cannot continue without writing its journal.
   */
  kill(): void {
    this.#crashes++;
    this.#isLocked = false;
    this.#hasFailed = false;
    for (const file of this.#names.values()) file.detach();
    this.#changes.unshift(...this.#failedChanges.splice(0));
  }

  /**
   * Simulates a power failure. Pending operations never complete. `survival` decides which unsynced data survives, and
   * is random by default.
   */
  crash(survival: Survival = randomSurvival(this.#options.rng, this.faults)): void {
    this.#failedChanges.length = 0;
    this.kill();
    const files = new Set([...this.#names.values(), ...this.#durableNames.values()]);
    for (const file of files) file.crash(survival);
    this.#keepNames(this.#takeChanges(this.nameChanges), survival);
    this.#names = new Map(this.#durableNames);
  }

  /**
   * Flips one bit in one of the files whose names `mayCorrupt` accepts.
   *
   * @returns the name of the file, or null when these files have no durable data
   */
  flipRandomBit(mayCorrupt: (name: string) => boolean): string | null {
    const files = [...this.#names].filter(([name]) => mayCorrupt(name));
    const bits = 8 * sumOf(files, ([, file]) => file.durableLength);
    if (bits === 0) return null;
    let bit = this.#options.rng.below(bits);
    for (const [name, file] of files) {
      if (bit < 8 * file.durableLength) {
        file.flip(bit);
        return name;
      }
      bit -= 8 * file.durableLength;
    }
    return null;
  }

  /** Copies the disk, including its unsynced data. No process holds the lock on the copy. */
  copy(): SimulatedDisk {
    const copy = new SimulatedDisk({ ...this.#options, faults: this.faults });
    const copies = new Map<SimulatedFile, SimulatedFile>();
    const copyOf = (file: SimulatedFile): SimulatedFile =>
      copies.getOrInsertComputed(file, () => file.copy());
    for (const [name, file] of this.#names) copy.#names.set(name, copyOf(file));
    for (const [name, file] of this.#durableNames) copy.#durableNames.set(name, copyOf(file));
    for (const change of this.#changes) {
      copy.#changes.push(change.map(([name, file]) => [name, file && copyOf(file)]));
    }
    return copy;
  }

  // The methods below are used by mounted-disk.ts.

  lock(): void {
    if (this.#isLocked) throw new Error('the simulated disk is used by another process');
    this.#isLocked = true;
    // Reopening the directory counts as starting a new process, so failed directory changes are retried, as in `kill`.
    this.#changes.unshift(...this.#failedChanges.splice(0));
  }

  unlock(): void {
    this.#isLocked = false;
  }

  /** @throws Error when there is no such file */
  file(name: string): SimulatedFile {
    const file = this.#names.get(name);
    if (file === undefined) {
      throw Object.assign(new Error(`ENOENT: no such file: ${name}`), { code: 'ENOENT' });
    }
    return file;
  }

  changeNames(...change: NameChange): void {
    applyChange(change, this.#names);
    this.#changes.push(change);
  }

  /** The total number of directory changes so far. */
  get nameChanges(): number {
    return this.#changesBefore + this.#changes.length;
  }

  /** Makes the first `changes` directory changes durable. */
  syncNames(changes: number): void {
    for (const change of this.#takeChanges(changes)) applyChange(change, this.#durableNames);
  }

  /** Fails the sync of the first `changes` directory changes. Some may be durable anyway; none is retried. */
  failDirectorySync(changes: number): void {
    const failed = this.#takeChanges(changes);
    this.#failedChanges.push(...failed);
    this.#keepNames(failed, this.#randomSurvival());
  }

  #takeChanges(upTo: number): NameChange[] {
    const taken = this.#changes.splice(0, Math.max(0, upTo - this.#changesBefore));
    this.#changesBefore += taken.length;
    return taken;
  }

  #keepNames(changes: readonly NameChange[], survival: Survival): void {
    if (changes.length === 0) return;
    const kept = changes.slice(0, survival.names(changes.length));
    for (const change of kept) applyChange(change, this.#durableNames);
  }

  failFileSync(file: SimulatedFile, writes: number): void {
    file.failSync(writes, this.#randomSurvival());
  }

  #randomSurvival(): Survival {
    return randomSurvival(this.#options.rng, this.faults);
  }

  /** Decides the outcome of a write, which an injected failure or a full disk may cut short. */
  decideWrite(file: SimulatedFile, bytes: number, position: number): WriteOutcome {
    const { rng } = this.#options;
    if (this.#occurs(this.faults.diskFailure)) {
      return { bytes: rng.below(bytes), failure: this.#inject('write') };
    }
    const growth = Math.max(0, position + bytes - file.length);
    const free = growth === 0 ? 0 : this.#freeBytes;
    if (growth <= free) return { bytes, failure: null };
    this.#options.onFailure?.('ENOSPC', false);
    const fits = Math.max(0, bytes - (growth - free));
    const written = rng.chance(0.5) ? 0 : rng.below(fits + 1);
    return { bytes: written, failure: this.#fail('ENOSPC', 'no space left') };
  }

  get #freeBytes(): number {
    if (Number.isFinite(this.capacityBytes))
      return Math.max(0, this.capacityBytes - this.usedBytes);
    return this.#options.freeBytes?.() ?? Number.POSITIVE_INFINITY;
  }

  /** Decides at random whether an fsync fails. Returns the injected error, or null for success. */
  syncFailure(): Error | null {
    return this.#occurs(this.faults.syncFailure) ? this.#inject('sync') : null;
  }

  #occurs(chance: number): boolean {
    return chance > 0 && this.#options.rng.chance(chance);
  }

  #inject(call: 'write' | 'sync'): Error {
    const { code = 'EIO' } = this.faults;
    this.#options.onFailure?.(code, true);
    return Object.assign(
      this.#fail(code, `${call} failed`),
      call === 'sync' && { syscall: 'fsync' },
    );
  }

  #fail(code: string, what: string): Error {
    this.#hasFailed = true;
    return Object.assign(new Error(`${code}: ${what}`), { code });
  }

  /** Runs the action after a simulated fsync delay, unless the process crashes first. */
  afterSync(action: () => void): void {
    const { clock, rng } = this.#options;
    const { diskMs } = this.faults;
    if (diskMs === 0) return action();
    const incarnation = this.#crashes;
    clock.after(rng.around(diskMs), () => {
      if (incarnation === this.#crashes) action();
    });
  }

  notifyOperationDone(): void {
    this.#options.onOperationDone?.();
  }
}

function applyChange(change: NameChange, names: Names): void {
  for (const [name, file] of change) {
    if (file === null) names.delete(name);
    else names.set(name, file);
  }
}

function sumOf<Item>(items: Iterable<Item>, bytesOf: (item: Item) => number): number {
  let sum = 0;
  for (const item of items) sum += bytesOf(item);
  return sum;
}
