/**
 * Verifies the files of an open store in the background (a scrub). Unlike crash recovery, this knows where the log
 * ends, so it never mistakes corruption for a torn write.
 */

import type { Disk } from '../disk/disk.ts';
import { encodeIdentity, type Identity, identityFile, seedOf } from '../identity.ts';
import { type ChainEnd, headerBytes } from '../log/record.ts';
import type { SegmentedLog } from '../log/segmented-log.ts';
import type { SnapshotFiles } from '../snapshots/snapshot-files.ts';
import type { ScrubStep } from './file-corruption.ts';
import { SegmentCheck } from './segment-check.ts';
import { scrubLock, scrubSmallFile } from './small-file.ts';

interface OpenStore {
  readonly disk: Disk;
  readonly identity: Identity;
  readonly log: Pick<SegmentedLog<unknown>, 'segments' | 'extentOf'>;
  readonly snapshots: SnapshotFiles;
}

/** Verifies the lock, segments, snapshots and identity file, one step at a time. See `FileStore.scrub`. */
export async function* scrubStore(
  { disk, identity, log, snapshots }: OpenStore,
  stepBytes: number,
): AsyncIterable<ScrubStep> {
  yield scrubLock(disk);
  const buffer = Buffer.allocUnsafeSlow(Math.max(stepBytes, headerBytes));
  let after: ChainEnd | null = null;
  for (const segment of log.segments) {
    const extent = () => log.extentOf(segment);
    const check: SegmentCheck = new SegmentCheck({
      disk,
      segment,
      extent,
      seed: seedOf(identity),
      after,
    });
    yield* check.steps(buffer);
    after = check.chainEnd;
  }
  yield* snapshots.scrub(stepBytes);
  // Check the identity file last. That check may rewrite it, which must not happen in a wiped or replaced directory.
  yield await scrubSmallFile(disk, identityFile, encodeIdentity(identity));
}
