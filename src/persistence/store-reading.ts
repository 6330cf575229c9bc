/**
 * Reads and validates a whole store. Startup and `examineStore` both use it, so that they always agree.
 */

import { pathIn, type ReadOnlyDisk } from './disk/disk.ts';
import { type Identity, identityFile, identityTempFile } from './identity.ts';
import {
  type Corruption,
  type LogReadResult,
  type OnRecord,
  readLog,
  type SegmentReadResult,
} from './log/log-reading.ts';
import type { CommandDecoder } from './log/log-record.ts';
import { Replay } from './log/replay.ts';
import { segmentName, segmentNumbers } from './log/segment-file.ts';
import { isSystemError, StoreRefusal } from './refusal.ts';
import { SnapshotReader, snapshotFileSuffix } from './snapshots/snapshot-file.ts';
import { corruptSnapshotError } from './snapshots/snapshot-files.ts';

export type DirectoryContents =
  | 'store'
  /** The directory contains no store, so startup creates one. */
  | 'nothing'
  /** The creation of a store was interrupted. Startup begins it again. */
  | 'unfinished'
  /** A store whose identity file is missing. */
  | 'withoutIdentity';

export function contentsOf(names: readonly string[]): DirectoryContents {
  if (names.includes(identityFile)) return 'store';
  const segments = segmentNumbers(names);
  const hasSnapshot = names.some((name) => name.endsWith(snapshotFileSuffix));
  // A store that is being created has at most its first segment.
  const isNew = !hasSnapshot && segments.every((number) => number === 1);
  if (names.includes(identityTempFile) && isNew) return 'unfinished';
  return hasSnapshot || segments.length > 0 ? 'withoutIdentity' : 'nothing';
}

export const missingIdentity: Corruption = {
  problem: 'missing',
  file: identityFile,
  offset: null,
  what: 'this file is missing',
};

export type StoreReadResult<Command> = {
  readonly log: LogReadResult;
  /** The contents of the log, up to the first corruption. */
  readonly replay: Replay<Command>;
} & (
  | {
      readonly kind: 'sound';
      /** The segment for the next write. */
      readonly current: SegmentReadResult;
    }
  | { readonly kind: 'damaged'; readonly corruption: Corruption }
);

/** @param onRecord called for each valid record, in order */
export async function readStore<Command>(
  disk: ReadOnlyDisk,
  identity: Identity,
  format: CommandDecoder<Command>,
  onRecord: OnRecord<Command> = () => {},
): Promise<StoreReadResult<Command>> {
  const replay = new Replay<Command>();
  const log = await readLog(disk, identity, format, (record, location) => {
    replay.apply(record);
    onRecord(record, location);
  });
  const corrupt = (corruption: Corruption): StoreReadResult<Command> => ({
    kind: 'damaged',
    log,
    replay,
    corruption,
  });
  const { current } = log;
  if (current === null) return corrupt(log.corruption);
  const gap = replay.gap();
  // A gap between the snapshot and the first entry means that old segments were lost. Report the segment that precedes
  // the oldest existing segment as missing.
  const before = segmentName(Math.max(1, (log.segments[0]?.number ?? 1) - 1));
  if (gap !== null) return corrupt({ problem: 'missing', file: before, offset: null, what: gap });
  const { snapshot: reference } = replay;
  if (reference === null) return { kind: 'sound', log, replay, current };
  try {
    await (await SnapshotReader.open(disk, reference)).verify();
    return { kind: 'sound', log, replay, current };
  } catch (error) {
    if (isSystemError(error)) throw error;
    const { problem, what } = corruptSnapshotError(disk, reference, error as Error);
    return corrupt({ problem, file: reference.file, offset: null, what });
  }
}

export function refusalOf(
  { problem, file, offset, what }: Corruption,
  disk: ReadOnlyDisk,
): StoreRefusal {
  const { path } = disk;
  const location = file === null ? path : pathIn(disk, file);
  return new StoreRefusal(
    problem,
    offset === null ? location : `${location}, byte ${offset}`,
    what,
    path,
  );
}
