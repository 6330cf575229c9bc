/** What the state and the account of its disk know of each other: see ../space. */

import type { Engine, EngineSpace } from '../../../lsm/index.ts';
import { endlessSpace } from '../../../lsm/space.ts';

export interface StateSpace extends EngineSpace {
  /** The space that is left when all changes are written. */
  readonly availableBytes: number;
  /** The part of it that is for puts. */
  readonly spareBytes: number;
  /** Whether work that can wait must not take space. */
  readonly isTight: boolean;
  /** Whether only the log may take more. */
  readonly isAtFloor: boolean;
  /** Brings these figures up to date. */
  look(): Promise<void>;
}

export const endlessStateSpace: StateSpace = {
  ...endlessSpace,
  availableBytes: Number.POSITIVE_INFINITY,
  spareBytes: Number.POSITIVE_INFINITY,
  isTight: false,
  isAtFloor: false,
  look: async () => {},
};

export type StateTables = Pick<
  Engine,
  | 'replacedBytes'
  | 'replacedInSnapshotsBytes'
  | 'largestTableBytes'
  | 'manifestBytes'
  | 'waitsForSpace'
  | 'isThinning'
  | 'compacted'
>;
