/** How the reserve and the size of files follow the space that a member has. */

import type { Thresholds } from '../../tuning/thresholds.ts';

/** What a member has on a file system, in bytes. */
export interface Usage {
  /** All its files, without the reserve. */
  readonly ownBytes: number;
  /** Those that have its data. */
  readonly dataBytes: number;
  /** The most that one step needs which gives space back. */
  readonly stepBytes: number;
  /** The files that the next flush and the next snapshot write again, beside the present ones. */
  readonly renewedBytes: number;
  /** What the end of all leases would write. Nobody can refuse that. */
  readonly leasedBytes: number;
}

export const noUsage: Usage = {
  ownBytes: 0,
  dataBytes: 0,
  stepBytes: 0,
  renewedBytes: 0,
  leasedBytes: 0,
};

/** In bytes. */
export interface Margins {
  /** The space that this member has, or could have. */
  readonly shareBytes: number;
  /** The size of new segments, memtables and tables, unless their thresholds are lower. */
  readonly fileBytes: number;
  readonly reserveBytes: number;
  /** The space that puts must leave: the reserve, and more if many keys have leases. */
  readonly putFloorBytes: number;
  /** The space that deletions must leave. */
  readonly deletionFloorBytes: number;
  /** The space that the collector must leave for the step that removes its garbage. */
  readonly collectorFloorBytes: number;
  /** No work takes these last bytes, because the log and the small files need them. */
  readonly floorBytes: number;
}

/** @param writableBytes the free bytes, and those in the files of the reserve */
export function marginsFor(usage: Usage, writableBytes: number, thresholds: Thresholds): Margins {
  const { ownBytes, dataBytes, stepBytes, leasedBytes } = usage;
  const { leastFileBytes, reserveBytes: mostBytes } = thresholds;
  const shareBytes = ownBytes + writableBytes;
  const fileBytes = Math.floor(
    Math.max(leastFileBytes, Math.min(shareBytes / 64, writableBytes / 8)),
  );
  // One deletion can need a megabyte, however small the disk is.
  const ofShare = Math.max(shareBytes / 8, Math.min(shareBytes / 4, 64 * leastFileBytes));
  const usualBytes = Math.min(mostBytes, ofShare, dataBytes + 16 * leastFileBytes);
  const floorBytes = 2 * leastFileBytes;
  const deletionFloorBytes = Math.max(usualBytes / 2, floorBytes);
  const keptStepBytes = Math.min(stepBytes, shareBytes / 3);
  const reserveBytes = Math.max(usualBytes, deletionFloorBytes + keptStepBytes);
  const collectorFloorBytes = Math.max(deletionFloorBytes / 2, keptStepBytes + 2 * floorBytes);
  const putFloorBytes = Math.max(reserveBytes, deletionFloorBytes + leasedBytes);
  return {
    shareBytes,
    fileBytes,
    reserveBytes,
    putFloorBytes,
    deletionFloorBytes,
    collectorFloorBytes,
    floorBytes,
  };
}
