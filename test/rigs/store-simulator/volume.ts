/**
 * The file system of a simulated host, which survives process restarts. Each directory is a separate `SimulatedDisk`,
 * so that syncing one directory does not make another durable. All directories share the volume's capacity.
 */

import { basename, dirname, join } from 'node:path';
import {
  SimulatedDisk,
  type SimulatedDiskOptions,
} from '../../../src/lab/model/disk/simulated-disk.ts';
import { SimulatedFile } from '../../../src/lab/model/disk/simulated-file.ts';
import { NodeClock } from '../../../src/lab/model/time/node-clock.ts';
import type { Clock } from '../../../src/replica/index.ts';
import {
  reserveDirectory,
  stateDirectory,
} from '../../../src/store/server/directory/state-directory.ts';

/** The default capacity, which is so large that no simulation can fill it. */
const hugeBytes = 2 ** 41;

const isWithin = (path: string, folder: string): boolean => `${path}/`.startsWith(`${folder}/`);

export class Volume {
  readonly dataDir: string;
  /** The disk's clock. Pausing it freezes all fsyncs and SSTable reads. */
  readonly clock: NodeClock;
  /** The chance that a read fails. */
  readFailure = 0;
  /** The number of SSTable reads that are waiting, because the disk is frozen. */
  hungReads = 0;
  /** When a read last failed. */
  failedReadMs: number = Number.NEGATIVE_INFINITY;
  /** When a write or a sync last failed. Lack of space does not count. */
  failedWriteMs: number = Number.NEGATIVE_INFINITY;
  /** When the volume last returned ENOSPC. */
  enospcMs: number = Number.NEGATIVE_INFINITY;
  capacityBytes: number = hugeBytes;
  /** Whether the volume is smaller than the minimum supported size in docs/store/disk-space.md. */
  isTiny = false;
  /** When the volume last returned ENOSPC although it reported free space. */
  unexpectedEnospcMs: number = Number.NEGATIVE_INFINITY;
  /** When another (simulated) program stopped filling the volume, or Infinity if that program is still filling it. */
  filledUntilMs: number = Number.NEGATIVE_INFINITY;
  /** Whether `fill` simulates an exhausted disk quota, so that writes fail although free space is reported. */
  #isHidden = false;
  readonly #now: () => number;
  #options: SimulatedDiskOptions;
  /**
   * The space that `fill` leaves for the member's files, or null if the disk is not being filled. With 'nothing', the
   * other program also takes any space that the member frees.
   */
  #fillLimit: number | 'nothing' | null = null;
  /** The folders by path. */
  readonly #folders = new Map<string, SimulatedDisk>();

  constructor(dataDir: string, options: SimulatedDiskOptions & { readonly clock: Clock }) {
    this.dataDir = dataDir;
    this.clock = new NodeClock({ clock: options.clock, rate: 1, deferMs: 0 });
    this.#now = () => options.clock.now();
    this.#options = {
      ...options,
      clock: this.clock,
      freeBytes: () => this.freeBytes,
      onFailure: (code, isInjected) => {
        if (code === 'EIO') this.failedWriteMs = this.#now();
        else {
          this.enospcMs = this.#now();
          if (isInjected || this.#isHidden) this.unexpectedEnospcMs = this.enospcMs;
        }
      },
    };
  }

  get log(): SimulatedDisk {
    return this.folder(this.dataDir);
  }

  get tables(): SimulatedDisk {
    return this.folder(join(this.dataDir, stateDirectory));
  }

  /** The total size of all files. Hard links count once. */
  get usedBytes(): number {
    const counted = new Set<SimulatedFile>();
    let bytes = 0;
    for (const { files } of this.#folders.values())
      for (const file of files.values()) counted.add(file);
    for (const { length } of counted) bytes += length;
    return bytes;
  }

  get freeBytes(): number {
    const limitBytes = this.#fillLimit ?? this.capacityBytes;
    if (limitBytes === 'nothing') return 0;
    // On an unlimited volume, skip adding up the file sizes, which would slow down every write.
    return limitBytes === hugeBytes ? hugeBytes : Math.max(0, limitBytes - this.usedBytes);
  }

  get reportedBytes(): number {
    return this.#isHidden ? this.capacityBytes - this.usedBytes : this.freeBytes;
  }

  /** The free space, plus the space that the member has reserved for emergencies. */
  get writableBytes(): number {
    return (
      this.freeBytes + (this.#folders.get(join(this.dataDir, reserveDirectory))?.usedBytes ?? 0)
    );
  }

  get isLimited(): boolean {
    return this.capacityBytes < hugeBytes;
  }

  /** The size of the largest file whose name matches. */
  largestBytes(pattern: RegExp): number {
    let bytes = 0;
    for (const { files } of this.#folders.values())
      for (const [name, { length }] of files)
        if (length > bytes && pattern.test(name)) bytes = length;
    return bytes;
  }

  /** Simulates another program that fills the disk. If `isGreedy`, it also takes all space that the member frees. */
  fill(isGreedy: boolean, isHidden = false): void {
    this.#isHidden = isHidden;
    this.filledUntilMs = Number.POSITIVE_INFINITY;
    this.#fillLimit = isGreedy ? 'nothing' : this.usedBytes;
  }

  /** Frees the space that `fill` has taken. */
  release(): void {
    this.#fillLimit = null;
    this.#isHidden = false;
    this.filledUntilMs = Math.min(this.filledUntilMs, this.#now());
  }

  /**
   * Returns the result of a read, or injects a failure.
   * @param path the directory, if the read is a listing
   * @throws Error when the read fails
   */
  read<Result>(result: Result, path?: string): Result {
    if (this.readFailure === 0 || this.#options.rng.fraction() >= this.readFailure) return result;
    this.failedReadMs = this.#now();
    const syscall = path === undefined ? 'read' : 'scandir';
    throw Object.assign(new Error(`EIO: i/o error, ${syscall}`), {
      code: 'EIO',
      errno: -5,
      syscall,
      path,
    });
  }

  // The next three methods return a function that ends the fault.

  failReads(chance: number): () => void {
    this.readFailure = chance;
    return () => void this.failReads(0);
  }

  /** Sets the mean fsync duration to `diskMs`. Returns a function that restores the previous value. */
  slowDown(diskMs: number): () => void {
    const { faults } = this.#options;
    this.#options = { ...this.#options, faults: { ...faults, diskMs } };
    this.resetFaults();
    return () => void this.slowDown(faults.diskMs);
  }

  freeze(): () => void {
    // Give fsyncs a nonzero duration, because instant ones would not be blocked by pausing the clock.
    const speedUp = this.slowDown(1);
    this.clock.pause();
    return () => {
      speedUp();
      this.clock.resume();
    };
  }

  /** Returns the simulated disk that holds a directory, creating the directory if necessary. */
  folder(path: string): SimulatedDisk {
    const disk = this.#folders.get(path) ?? new SimulatedDisk(this.#options);
    this.#folders.set(path, disk);
    return disk;
  }

  file(path: string): SimulatedFile | undefined {
    return this.#folders.get(dirname(path))?.files.get(basename(path));
  }

  /** Lists both files and folders. */
  namesIn(folder: string): string[] {
    const below = this.#within(folder).map((path) => path.slice(folder.length + 1).split('/')[0]);
    const names = [...(this.#folders.get(folder)?.files.keys() ?? []), ...below];
    return [...new Set(names.flatMap((name) => name || []))];
  }

  #within(folder: string): string[] {
    return [...this.#folders.keys()].filter((path) => isWithin(path, folder));
  }

  // `replace`, `rename` and `remove` are durable immediately. This loses no coverage, because a crash that undoes such
  // an operation is equivalent to a crash just before it.

  /** Atomically replaces a file's contents. @throws Error if the disk is full or the write fails */
  replace(path: string, data: Uint8Array): void {
    const file = new SimulatedFile();
    const { failure } = this.folder(dirname(path)).decideWrite(file, data.length, 0);
    if (failure !== null) throw failure;
    file.write(data, 0);
    file.sync(file.writes);
    this.#link(path, file);
  }

  /** Moves a file or a folder. */
  rename(from: string, to: string): void {
    const file = this.file(from);
    if (file !== undefined) this.#link(to, file);
    for (const path of this.#within(from))
      this.#folders.set(to + path.slice(from.length), this.folder(path));
    this.remove(from);
  }

  /** Removes a file or a folder. */
  remove(path: string): void {
    if (this.file(path) !== undefined) this.#link(path, null);
    for (const folder of this.#within(path)) this.#folders.delete(folder);
  }

  #link(path: string, file: SimulatedFile | null): void {
    const disk = this.folder(dirname(path));
    disk.changeNames([basename(path), file]);
    disk.syncNames(disk.nameChanges);
  }

  /** Called when the process has ended. */
  kill(isPowerCut: boolean): void {
    this.failedReadMs = Number.NEGATIVE_INFINITY;
    this.failedWriteMs = Number.NEGATIVE_INFINITY;
    for (const disk of this.#folders.values()) {
      // Make deletions durable first, or deleted files could reappear and exceed the capacity. A real file system also
      // reuses blocks only after their release is durable.
      if (this.isLimited) disk.syncNames(disk.nameChanges);
      if (isPowerCut) disk.crash();
      else disk.kill();
    }
  }

  /** Stops injecting write and fsync failures. */
  resetFaults(): void {
    for (const disk of this.#folders.values()) disk.faults = this.#options.faults;
  }
}
