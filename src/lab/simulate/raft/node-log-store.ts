/** The store of a simulated node and its disk. Both survive the node's restarts. */

import type { LogStore, StoredState } from '../../../persistence/log-store.ts';
import type { SimulatedDiskFaults } from '../../ground/disk/simulated-disk.ts';

/** The faults of file stores and of their disks. */
export interface FileFaults extends SimulatedDiskFaults {
  /** 1: nodes use file stores. */
  readonly files: 0 | 1;
  /**
   * The chance that a crash kills only the process, so that unsynced data in the system's memory
   * survives.
   */
  readonly kills: number;
  /** The size of log segments; 0 means 64 KiB. */
  readonly segmentBytes: number;
  /**
   * The mean free space that a starting node finds on its disk; 0 means no limit. When the disk
   * is full the node halts, and is restarted later with new space.
   */
  readonly diskRoomBytes: number;
}

export interface NodeLogStore<Command> extends Omit<LogStore<Command>, 'load'> {
  /** Sets its faults from now on. */
  setFaults(faults: FileFaults): void;
  /**
   * Starts a life of the node.
   *
   * @param acts asked before each action on a disk with files, and between a write and its sync:
   *   whether the node is still alive. It may crash at exactly that point.
   */
  load(acts: () => boolean): Promise<StoredState<Command>>;
  /** Corrupts the disk. */
  rot(): void;
  readonly isRotten: boolean;
  /** The node has detected that its disk is corrupted, and will not start again. */
  readonly isLost: boolean;
  /** The node crashes and loses what was not durable. */
  crash(): void;
}
