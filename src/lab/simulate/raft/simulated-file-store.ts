/**
 * Runs the production file store on a simulated disk. Each incarnation of a node creates a new store on the same disk.
 * A model tracks the writes and their acknowledgements, and checks the data that is loaded after a crash.
 */

import { isError } from '../../../common/realm.ts';
import { FileStore } from '../../../persistence/file-store.ts';
import type { SnapshotPart, StoredState, StoreWrite } from '../../../persistence/log-store.ts';
import type { FileStoreOptions } from '../../../persistence/open-store.ts';
import type { SnapshotMeta } from '../../../raft/index.ts';
import type { Clock } from '../../../replica/index.ts';
import { mountDisk } from '../../model/disk/mounted-disk.ts';
import { SimulatedDisk } from '../../model/disk/simulated-disk.ts';
import type { Rng } from '../../model/rng.ts';
import { LogStoreModel } from './log-store-model.ts';
import type { FileFaults, NodeLogStore } from './node-log-store.ts';
import { type DiskObserver, writeFailure } from './simulated-log-store.ts';

/** Delays the report of a failed start, so that a restart loop still advances virtual time. */
const failedStartMs = 10;

const defaultSegmentBytes = 64 * 1024;

type Done = (failure: Error | null) => void;

export interface SimulatedFileStoreOptions<Command> {
  readonly node: string;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly observer: DiskObserver<Command>;
  readonly format: FileStoreOptions<Command>['format'];
  readonly faults: FileFaults;
  /** Called when the store violates its contract, or fails although no fault was injected. */
  readonly onBroken: (rule: string, detail: string) => void;
  /** Called when the disk fails during loading, so that the node does not start. */
  readonly onFailedStart: () => void;
  /** Notifies the simulator that promise callbacks may be pending, and must run before the next event. */
  readonly onTurn: () => void;
}

export class SimulatedFileStore<Command> implements NodeLogStore<Command> {
  readonly #options: SimulatedFileStoreOptions<Command>;
  readonly #disk: SimulatedDisk;
  readonly #model = new LogStoreModel<Command>();
  #faults: FileFaults;
  /** The store of the current incarnation. */
  #store: FileStore<Command> | null = null;
  #isCorrupted = false;
  #isLost = false;

  constructor(options: SimulatedFileStoreOptions<Command>) {
    const { clock, rng, faults, onTurn } = options;
    this.#options = options;
    this.#faults = faults;
    this.#disk = new SimulatedDisk({ clock, rng, faults, onOperationDone: onTurn });
  }

  setFaults(faults: FileFaults): void {
    this.#faults = faults;
    this.#disk.faults = faults;
    if (faults.diskRoomBytes === 0) this.#disk.capacityBytes = Number.POSITIVE_INFINITY;
  }

  async load(mayAct: () => boolean): Promise<StoredState<Command>> {
    const { node, format, onTurn } = this.#options;
    const { segmentBytes, diskRoomBytes } = this.#faults;
    const disk = this.#disk;
    if (diskRoomBytes > 0) disk.limitFreeSpace(2 * diskRoomBytes);
    const store = new FileStore<Command>({
      disk: mountDisk(disk, mayAct),
      node,
      format,
      segmentBytes: segmentBytes === 0 ? defaultSegmentBytes : segmentBytes,
      createId: () => node,
    });
    const { crashes } = disk;
    const loaded = await store.load().catch((error) => error as Error);
    onTurn();
    // If the node has crashed meanwhile, its load never completes.
    if (crashes !== disk.crashes) return await new Promise(() => {});
    if (isError(loaded)) return await this.#failLoad(loaded);
    this.#checkLoaded(loaded);
    this.#store = store;
    return loaded;
  }

  async #failLoad(error: Error): Promise<StoredState<Command>> {
    const { clock, onBroken, onFailedStart } = this.#options;
    const { crashes } = this.#disk;
    if (this.#disk.hasFailed) {
      clock.after(failedStartMs, () => {
        if (crashes === this.#disk.crashes) onFailedStart();
      });
      return await new Promise(() => {});
    }
    if (this.#isCorrupted) this.#isLost = true;
    else onBroken('a store opens after a crash', error.message);
    throw error;
  }

  /** Checks that the loaded data includes every acknowledged write. It may also include unacknowledged writes. */
  #checkLoaded(loaded: StoredState<Command>): void {
    const { observer, onBroken } = this.#options;
    const found = this.#model.checkLoaded(loaded);
    if (found.kind === 'wrong') {
      return onBroken('a store recovers every acknowledged write', found.problem);
    }
    for (const part of found.parts) observer.onDurable(part);
    this.#model.restart(loaded, found.parts);
  }

  write(write: StoreWrite<Command>, done: Done): void {
    this.#model.write(write);
    this.#open().write(
      write,
      this.#inThisIncarnation((failure) => {
        if (failure !== null) return done(this.#checkFailure(failure));
        if (this.#model.acknowledge() !== write) {
          this.#options.onBroken('writes are acknowledged in order', '');
        }
        this.#options.observer.onDurable(write);
        done(null);
      }),
    );
  }

  saveSnapshot(meta: SnapshotMeta, data: Uint8Array, done: Done): void {
    this.#options.observer.onSnapshot(meta.index, data.length);
    const acknowledge = this.#model.saveSnapshot(meta, data);
    this.#open().saveSnapshot(
      meta,
      data,
      this.#inThisIncarnation((failure) => {
        if (failure === null) acknowledge();
        done(failure === null ? null : this.#checkFailure(failure));
      }),
    );
  }

  readSnapshot(
    index: SnapshotMeta['index'],
    offset: number,
    maxBytes: number,
    done: (part: SnapshotPart | null) => void,
  ): void {
    this.#open().readSnapshot(index, offset, maxBytes, this.#inThisIncarnation(done));
  }

  compact(index: SnapshotMeta['index']): void {
    this.#model.compact(index);
    this.#open().compact(index);
  }

  corrupt(): void {
    if (this.#disk.flipRandomBit(() => true) !== null) this.#isCorrupted = true;
  }

  get isCorrupted(): boolean {
    return this.#isCorrupted;
  }

  get isLost(): boolean {
    return this.#isLost;
  }

  crash(): void {
    this.#store = null;
    const { kills } = this.#faults;
    if (kills > 0 && this.#options.rng.chance(kills)) this.#disk.kill();
    else this.#disk.crash();
  }

  #open(): FileStore<Command> {
    if (this.#store === null) throw new Error('the store is not loaded');
    // The store makes progress only when its microtasks run.
    this.#options.onTurn();
    return this.#store;
  }

  /** Drops callbacks that arrive after a crash, so that the next incarnation does not get them. */
  #inThisIncarnation<Argument>(action: (argument: Argument) => void): (argument: Argument) => void {
    const store = this.#store;
    return (argument) => {
      if (store !== this.#store) return;
      this.#options.onTurn();
      action(argument);
    };
  }

  /** Reports a violation unless an injected disk fault explains the error. */
  #checkFailure(failure: Error): Error {
    if (this.#disk.hasFailed || this.#isCorrupted) return new Error(writeFailure);
    this.#options.onBroken('a store fails only after a disk fault', failure.message);
    return failure;
  }
}
