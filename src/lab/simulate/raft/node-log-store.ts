/** A simulated node's log store and disk. Both survive the node's restarts. */

import type { LogStore, StoredState } from '../../../persistence/log-store.ts';
import type { SimulatedDiskFaults } from '../../model/disk/simulated-disk.ts';

/** The faults of file stores and of their disks. */
export interface FileFaults extends SimulatedDiskFaults {
  /** Set to 1 to run the production file store on a simulated disk, instead of a simplified log store. */
  readonly files: 0 | 1;
  /**
   * The probability that a crash kills only the process, so that unsynced data in the page cache survives.
   */
  readonly kills: number;
  /** The size of log segments; 0 means 64 KiB. */
  readonly segmentBytes: number;
  /**
   * The mean free space that a starting node finds on its disk; 0 means no limit. When the disk is full the node halts,
   * and is restarted later with more free space.
   */
  readonly diskRoomBytes: number;
}

export interface NodeLogStore<Command> extends Omit<LogStore<Command>, 'load'> {
  /** Replaces the fault settings. */
  setFaults(faults: FileFaults): void;
  /**
   * Loads the stored state for a new incarnation of the node.
   *
   * @param mayAct returns whether the node is still alive. A file store calls it before each disk operation, and
   * between a write and its sync, so that the node can crash at exactly that point.
   */
  load(mayAct: () => boolean): Promise<StoredState<Command>>;
  /** Corrupts the disk. */
  corrupt(): void;
  readonly isCorrupted: boolean;
  /** The node has detected that its disk is corrupted, and will not start again. */
  readonly isLost: boolean;
  /** Simulates a crash, which loses data that was not durable. */
  crash(): void;
}
