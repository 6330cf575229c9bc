/**
 * Decides whether a snapshot that is due is worth its cost. (Paper 7)
 *
 * The store keeps every version until it is compacted. While it only grows, a snapshot is as large as the log
 * that it replaces, and a start loads it no faster than it applies that log. So a small store skips it. One that
 * fills half of its memory may soon move to the disk, and then needs its tables anyway.
 */

import type { LogIndex, RaftView } from '../../../raft/index.ts';
import type { Observer } from '../../../replica/index.ts';
import type { KeyValueStore } from '../../mvcc/key-value-store.ts';

type StoreSize = Pick<KeyValueStore, 'bytes' | 'isOnDisk'>;

export class SnapshotPolicy {
  readonly #machine: { readonly store: StoreSize };
  readonly #memoryBytes: number;
  #core: RaftView | null = null;
  /** The last snapshot that was wanted. */
  #last = { index: 0, storeBytes: 0 };
  /** Must be given to the replica. */
  readonly observer: Required<Pick<Observer, 'onLoaded'>> = {
    onLoaded: (core) => {
      this.#core = core;
    },
  };

  /** @param memoryBytes a store up to this size is in memory */
  constructor(machine: { readonly store: StoreSize }, memoryBytes: number) {
    this.#machine = machine;
    this.#memoryBytes = memoryBytes;
  }

  /** See `ReplicaOptions.wantsSnapshot`. */
  readonly wants = (index: LogIndex): boolean => {
    if (this.#core !== null && this.#maySkip(this.#core, index)) return false;
    this.#last = { index, storeBytes: this.#machine.store.bytes };
    return true;
  };

  #maySkip({ log, snapshots, settings }: RaftView, index: LogIndex): boolean {
    const { store } = this.#machine;
    const last = this.#last;
    if (store.isOnDisk || store.bytes > this.#memoryBytes / 2) return false;
    // The size of the store is not known for a snapshot that was loaded or received.
    if ((snapshots.latest?.index ?? 0) !== last.index) return false;
    if (index - last.index >= settings.snapshotEntries) return false;
    const entries = log.entries.slice(last.index - log.baseIndex, index - log.baseIndex);
    return store.bytes - last.storeBytes >= entries.reduce((sum, { bytes }) => sum + bytes, 0);
  }
}
