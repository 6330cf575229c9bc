/**
 * Inspects a store read-only, and reports its contents and every detectable problem that would prevent startup.
 */

import type { HardState } from '../../raft/index.ts';
import type { ReadOnlyDisk } from '../disk/disk.ts';
import { formatVersion, type Identity, identityFile, readIdentity, seedOf } from '../identity.ts';
import type {
  Corruption,
  LogReadResult,
  RecordLocation,
  SegmentReadResult,
} from '../log/log-reading.ts';
import { type LogRecord, readRecord, type SnapshotReference } from '../log/log-record.ts';
import { headerBytes, isBodyIntact, readHeader, unverifiedHeader } from '../log/record.ts';
import type { Replay } from '../log/replay.ts';
import { segmentName, segmentNumbers } from '../log/segment-file.ts';
import type { SegmentEnding } from '../log/segment-scan.ts';
import type { StoreRepair } from '../open-store.ts';
import { readRequiredFile, StoreRefusal } from '../refusal.ts';
import { findSnapshot, isSnapshotFile, lengthOf } from '../snapshots/snapshot-file.ts';
import {
  contentsOf,
  type DirectoryContents,
  missingIdentity,
  readStore,
} from '../store-reading.ts';
import {
  type CorruptionPoint,
  extendRange,
  findLaterRecords,
  type LaterRecords,
  type OnFound,
  type Range,
} from './later-records.ts';
import { type OpaqueCommand, opaqueCommandDecoder } from './opaque-command.ts';

/** A summary of one segment. */
export interface SegmentInfo {
  readonly number: number;
  readonly file: string;
  readonly fileBytes: number;
  /** The number of records that recovery reads from this segment. */
  readonly records: number;
  readonly numbers: Range | null;
  /** The index range of the segment's log entries, including entries that were truncated later. */
  readonly indices: Range | null;
  /** Whether the segment ends with a `segmentEnd` record, meaning that the log continues in the next segment. */
  readonly hasEndRecord: boolean;
  /** The number of further records that were found after the corruption. */
  readonly found: number;
  /** How the segment ends (complete, open or corrupt), or null if recovery stops before reaching it. */
  readonly ending: SegmentEnding | null;
}

export interface SnapshotInfo {
  readonly file: string;
  readonly fileBytes: number;
  /** The snapshot's metadata, or null if the file is incomplete, corrupt, or belongs to another store. */
  readonly reference: SnapshotReference | null;
}

export interface Examination {
  readonly contents: DirectoryContents;
  /** The store's ID, node and cluster, or null if they cannot be read. */
  readonly identity: Identity | null;
  readonly segments: readonly SegmentInfo[];
  readonly snapshots: readonly SnapshotInfo[];
  /** The contents of the log, up to its end or the first corruption; null when it was not read. */
  readonly replay: Replay<OpaqueCommand> | null;
  readonly log: LogReadResult | null;
  /** The remains of a torn write, which the next startup discards. */
  readonly tornTail: StoreRepair | null;
  /** All problems that prevent startup, most important first. Empty if the store is intact. */
  readonly findings: readonly Corruption[];
  /** Where the log becomes unreadable; null when all of it can be read. */
  readonly point: CorruptionPoint | null;
  /** The intact records found after the corruption, or null if the log is not corrupt. */
  readonly later: LaterRecords | null;
}

/** Called for each record: first those that recovery reads, then those found after the corruption. */
export type OnExamined = (
  record: LogRecord<OpaqueCommand>,
  location: RecordLocation,
  isBeyondCorruption: boolean,
) => void;

/** @throws Error if a file system call fails */
export async function examineStore(
  disk: ReadOnlyDisk,
  onExamined: OnExamined = () => {},
): Promise<Examination> {
  const names = await disk.list();
  const contents = contentsOf(names);
  const isStore = contents === 'store' || contents === 'withoutIdentity';
  const { identity, corruption } = isStore ? await examineIdentity(disk, names) : unknownIdentity;
  const examined =
    identity === null
      ? { ...notRead, segments: await examineSegments(disk, names, null, new SegmentTallies()) }
      : await examineLog(disk, names, identity, onExamined);
  return {
    ...examined,
    contents,
    identity,
    snapshots: await examineSnapshots(disk, names, identity),
    findings: corruption === null ? examined.findings : [corruption, ...examined.findings],
  };
}

const notRead = { replay: null, log: null, tornTail: null, findings: [], point: null, later: null };

export interface ExaminedIdentity {
  readonly identity: Identity | null;
  readonly corruption: Corruption | null;
}

const unknownIdentity: ExaminedIdentity = { identity: null, corruption: null };

/** Reads the store's identity from its own file, or from the log if that file is lost. */
export async function examineIdentity(
  disk: ReadOnlyDisk,
  names: readonly string[],
): Promise<ExaminedIdentity> {
  if (!names.includes(identityFile)) {
    return { identity: await identityInLog(disk, names), corruption: missingIdentity };
  }
  try {
    return { identity: await readIdentity(disk), corruption: null };
  } catch (error) {
    if (!(error instanceof StoreRefusal)) throw error;
    const { problem, what } = error;
    const corruption: Corruption = { problem, file: identityFile, offset: null, what };
    if (problem === 'newerFormat') return { identity: null, corruption };
    return { identity: await identityInLog(disk, names), corruption };
  }
}

/**
 * Recovers the store's identity from the first record of a segment. Record checksums are seeded with the store ID, so a
 * valid checksum confirms the identity.
 */
async function identityInLog(
  disk: ReadOnlyDisk,
  names: readonly string[],
): Promise<Identity | null> {
  for (const number of segmentNumbers(names)) {
    const identity = identityAtStart(
      Buffer.from(await readRequiredFile(disk, segmentName(number))),
    );
    if (identity !== null && identity.format <= formatVersion) return identity;
  }
  return null;
}

function identityAtStart(bytes: Buffer): Identity | null {
  if (bytes.length < headerBytes) return null;
  try {
    const { kind, length } = unverifiedHeader(bytes, 0);
    const record = readRecord(
      kind,
      bytes.subarray(headerBytes, headerBytes + length),
      opaqueCommandDecoder,
    );
    if (record.kind !== 'segmentStart') return null;
    const { format, store, node, cluster } = record.start;
    const identity = { format, store, node, cluster };
    const header = readHeader(bytes, 0, seedOf(identity));
    return header !== null && isBodyIntact(bytes, 0, header) ? identity : null;
  } catch {
    return null;
  }
}

async function examineSegments(
  disk: ReadOnlyDisk,
  names: readonly string[],
  log: LogReadResult | null,
  tallies: SegmentTallies,
): Promise<SegmentInfo[]> {
  const infos: SegmentInfo[] = [];
  for (const number of segmentNumbers(names)) {
    const file = segmentName(number);
    const readResult = log?.segments.find((segment) => segment.number === number);
    const fileBytes = readResult?.fileBytes ?? (await disk.read(file)).length;
    infos.push({
      number,
      file,
      fileBytes,
      ...tallies.of(number),
      ending: readResult?.ending ?? null,
    });
  }
  return infos;
}

async function examineSnapshots(
  disk: ReadOnlyDisk,
  names: readonly string[],
  identity: Identity | null,
): Promise<SnapshotInfo[]> {
  const infos: SnapshotInfo[] = [];
  for (const file of names.filter(isSnapshotFile).sort()) {
    const fileBytes = await lengthOf(disk, file);
    const reference = identity === null ? null : await findSnapshot(disk, file, identity.store);
    infos.push({ file, fileBytes, reference });
  }
  return infos;
}

async function examineLog(
  disk: ReadOnlyDisk,
  names: readonly string[],
  identity: Identity,
  onExamined: OnExamined,
): Promise<Omit<Examination, 'contents' | 'identity' | 'snapshots'>> {
  const tallies = new SegmentTallies();
  const readResult = await readStore(disk, identity, opaqueCommandDecoder, (record, location) => {
    tallies.countRecord(record, location);
    onExamined(record, location, false);
  });
  const { log, replay } = readResult;
  const point =
    log.corruption === null ? null : corruptionPoint(log, log.corruption, replay.hardState);
  const onFound: OnFound = (record, location) => {
    tallies.countLaterRecord(location);
    onExamined(record, location, true);
  };
  const later = point === null ? null : await findLaterRecords(disk, identity, point, onFound);
  return {
    segments: await examineSegments(disk, names, log, tallies),
    replay,
    log,
    tornTail: readResult.kind === 'sound' ? tornTailOf(readResult.current) : null,
    findings: readResult.kind === 'sound' ? [] : [readResult.corruption],
    point,
    later,
  };
}

/** Finds the segment and offset at which the readable part of a corrupt log ends. */
function corruptionPoint(
  log: LogReadResult,
  corruption: Corruption,
  hardState: HardState,
): CorruptionPoint {
  const number = log.chainEnd?.number ?? 0;
  for (const { number: segment, ending } of log.segments) {
    // The readable log ends in the first segment that is still open, regardless of what later segments contain.
    const isOpen = ending.kind === 'open' && segmentName(segment) !== corruption.file;
    if (isOpen) return { segment, offset: ending.offset, number, hardState };
  }
  const [segment = 1] = segmentNumbers([corruption.file ?? '']);
  return { segment, offset: corruption.offset ?? 0, number, hardState };
}

function tornTailOf({ number, ending }: SegmentReadResult): StoreRepair | null {
  if (ending.kind !== 'open' || ending.tornBytes === 0) return null;
  const { offset, tornBytes: bytes } = ending;
  return { kind: 'tornTail', file: segmentName(number), offset, bytes };
}

type SegmentTally = Pick<SegmentInfo, 'records' | 'numbers' | 'indices' | 'found' | 'hasEndRecord'>;

/** Accumulates record counts and index ranges for each segment. */
class SegmentTallies {
  readonly #tallies = new Map<number, SegmentTally>();

  of(segment: number): SegmentTally {
    const emptyTally = { records: 0, numbers: null, indices: null, found: 0, hasEndRecord: false };
    return this.#tallies.get(segment) ?? emptyTally;
  }

  countRecord(record: LogRecord<OpaqueCommand>, { segment, number }: RecordLocation): void {
    const { records, numbers, indices, found } = this.of(segment);
    this.#tallies.set(segment, {
      records: records + 1,
      numbers: extendRange(numbers, number),
      indices: record.kind === 'entry' ? extendRange(indices, record.entry.index) : indices,
      found,
      hasEndRecord: record.kind === 'segmentEnd',
    });
  }

  countLaterRecord({ segment }: RecordLocation): void {
    const tally = this.of(segment);
    this.#tallies.set(segment, { ...tally, found: tally.found + 1 });
  }
}
