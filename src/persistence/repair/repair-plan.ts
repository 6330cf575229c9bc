/**
 * Plans the repair of a store that fails to open. Each repair is tried in memory, and proposed only if the result would
 * open. Lossless repairs are preferred.
 */

import type { ReadOnlyDisk } from '../disk/disk.ts';
import { encodeIdentity, formatVersion, identityFile, seedOf } from '../identity.ts';
import { addSegmentEnd, addSegmentStart, readRecord } from '../log/log-record.ts';
import { headerBytes, isBodyIntact, RecordBatch, readHeader } from '../log/record.ts';
import { segmentName, segmentNumbers } from '../log/segment-file.ts';
import { snapshotFileSuffix } from '../snapshots/snapshot-file.ts';
import { readStore } from '../store-reading.ts';
import { type Examination, examineStore } from './examine.ts';
import type { CorruptionPoint } from './later-records.ts';
import { opaqueCommandDecoder } from './opaque-command.ts';
import { type FileChange, plannedDisk } from './planned-disk.ts';
import { changesOf, type RepairContext, type RepairStep, zeroPadded } from './repair-step.ts';
import { planTruncation } from './repair-truncate.ts';

export type RepairPlan =
  | { readonly kind: 'notNeeded' }
  | { readonly kind: 'possible'; readonly repairSteps: readonly RepairStep[] }
  /** The store cannot be repaired. `why` gives the reason, without a final full stop. */
  | { readonly kind: 'impossible'; readonly why: string };

/** Planning gives up after this many repair steps, because a disk with that much corruption should be replaced. */
const maxRepairSteps = 16;

/** @throws Error if a file system call fails */
export async function planRepair(disk: ReadOnlyDisk): Promise<RepairPlan> {
  const repairSteps: RepairStep[] = [];
  for (;;) {
    const planned = plannedDisk(disk, changesOf(repairSteps));
    const examination = await examineStore(planned);
    if (examination.findings.length === 0) {
      return repairSteps.length === 0 ? { kind: 'notNeeded' } : { kind: 'possible', repairSteps };
    }
    const step =
      repairSteps.length < maxRepairSteps
        ? await planNextStep(planned, examination)
        : 'too much of the data directory is damaged';
    if (typeof step === 'string') return { kind: 'impossible', why: step };
    repairSteps.push(step);
  }
}

/** Plans the next repair step, or returns the reason why the store cannot be repaired. */
async function planNextStep(
  disk: ReadOnlyDisk,
  examination: Examination,
): Promise<RepairStep | string> {
  const { identity, findings, point } = examination;
  const [finding] = findings;
  if (finding?.problem === 'newerFormat')
    return 'it was written by a newer version of this program';
  if (identity === null) return 'no remaining segment identifies the owner of this store';
  if (finding?.file === identityFile) {
    const bytes = encodeIdentity(identity);
    return {
      kind: 'identity',
      changes: [{ kind: 'write', file: identityFile, bytes }],
      loss: null,
    };
  }
  const context = { disk, examination, identity };
  const lossless = (await clearAfterEnd(context)) ?? (await quarantineOldSegments(context));
  if (lossless !== null) return lossless;
  if (point !== null) {
    const isFromNewer = await isFromNewerVersion(context, point);
    return isFromNewer ? newerRecordReason : planTruncation(context, point);
  }
  const lostTail = findLostTail(context);
  if (lostTail !== null) return planTruncation(context, lostTail);
  return (await dropSnapshot(context)) ?? explainUnrepairable(context);
}

/**
 * Detects a log that looks complete but has lost its tail. A snapshot is deleted only after a log record references a
 * newer one. If the referenced snapshot is missing and a newer one exists, that later record must have been lost.
 */
function findLostTail({ examination }: RepairContext): CorruptionPoint | null {
  const { replay, log, snapshots } = examination;
  if (replay === null || log === null || log.current === null) return null;
  const { snapshot, hardState } = replay;
  const index = snapshot?.meta.index ?? 0;
  const hasNewer = snapshots.some(({ reference }) => (reference?.meta.index ?? 0) > index);
  const { number: segment, ending } = log.current;
  if (snapshot === null || !hasNewer || ending.kind !== 'open') return null;
  return { segment, offset: ending.offset, number: log.chainEnd?.number ?? 0, hardState };
}

/** Whether all existing segments are readable, but entries are missing between the snapshot and the oldest segment. */
const hasGap = ({ point, replay }: Examination): boolean =>
  point === null && Boolean(replay?.gap());

function explainUnrepairable({ examination }: RepairContext): string {
  const { replay } = examination;
  if (hasGap(examination)) return 'no remaining segment or snapshot contains the missing entries';
  const [first] = replay?.entries ?? [];
  const rest = first === undefined ? 'no entry' : `no entry before ${first.index}`;
  return `the snapshot cannot be rebuilt from the log, which has ${rest}`;
}

const newerRecordReason =
  'the record at that offset is intact, but cannot be decoded; a newer version may have written it';

/** Whether the record at `point` has valid checksums but an unknown format, which suggests a newer writer. */
async function isFromNewerVersion(
  { disk, identity }: RepairContext,
  point: CorruptionPoint,
): Promise<boolean> {
  const file = segmentName(point.segment);
  if (!(await disk.list()).includes(file)) return false;
  const bytes = Buffer.from(await disk.read(file));
  const header = readHeader(bytes, point.offset, seedOf(identity));
  if (header === null || !isBodyIntact(bytes, point.offset, header)) return false;
  const start = point.offset + headerBytes;
  try {
    const body = bytes.subarray(start, start + header.length);
    const record = readRecord(header.kind, body, opaqueCommandDecoder);
    return record.kind === 'segmentStart' && record.start.format > formatVersion;
  } catch {
    return true;
  }
}

/** Plans to zero any garbage after a segment's end record. This loses nothing, as no data is ever written there. */
async function clearAfterEnd({ disk, examination }: RepairContext): Promise<RepairStep | null> {
  const { point, segments } = examination;
  const segment = segments.find(({ number }) => number === point?.segment);
  if (point === null || segment?.ending?.kind !== 'damaged' || !segment.hasEndRecord) return null;
  const { file, fileBytes } = segment;
  const retained = (await disk.read(file)).subarray(0, point.offset);
  const changes: FileChange[] = [{ kind: 'write', file, bytes: zeroPadded([retained], fileBytes) }];
  return { kind: 'afterEnd', changes, loss: null };
}

/**
 * Plans to drop corrupt old segments without data loss. Each segment begins with a copy of the term, vote and snapshot
 * reference, so old segments are redundant if the remaining ones contain every entry after the snapshot.
 */
async function quarantineOldSegments(context: RepairContext): Promise<RepairStep | null> {
  const { disk, identity, examination } = context;
  const { segments, point } = examination;
  let lastQuarantined = hasGap(examination) ? segments[0]?.number : point?.segment;
  while (lastQuarantined !== undefined) {
    const last = lastQuarantined;
    if (!segments.some(({ number }) => number > last)) return null;
    const changes = segments
      .filter(({ number }) => number <= last)
      .map(({ file }): FileChange => ({ kind: 'setAside', file }));
    const reading = await readStore(plannedDisk(disk, changes), identity, opaqueCommandDecoder);
    if (reading.kind === 'sound') return { kind: 'oldSegments', changes, loss: null };
    // Retry only if a later segment is also corrupt. If entries are missing, dropping more segments cannot help.
    lastQuarantined = segmentNumbers([reading.log.corruption?.file ?? '']).find(
      (number) => number > last,
    );
  }
  return null;
}

/**
 * Plans to drop a corrupt snapshot, which is possible if the log still starts at index 1. The repair adds a new
 * segment whose start record references no snapshot.
 */
async function dropSnapshot({
  disk,
  examination,
  identity,
}: RepairContext): Promise<RepairStep | null> {
  const { findings, replay, log } = examination;
  const file = findings[0]?.file ?? '';
  if (replay === null || log === null || log.current === null) return null;
  const { entries, snapshot, hardState, lastIndex } = replay;
  const isCovered = entries[0]?.index === 1 && lastIndex >= (snapshot?.meta.index ?? 0);
  const { number, fileBytes, ending } = log.current;
  if (!file.endsWith(snapshotFileSuffix) || !isCovered || ending.kind !== 'open') return null;

  const batch = new RecordBatch(seedOf(identity));
  batch.begin(log.chainEnd ?? { number: 0, checksum: 0 }, ending.offset);
  const changes: FileChange[] = [];
  let segment = number;
  if (ending.offset > 0) {
    const retained = (await disk.read(segmentName(number))).subarray(0, ending.offset);
    addSegmentEnd(batch);
    const bytes = zeroPadded([retained, batch.bytes], fileBytes);
    changes.push({ kind: 'write', file: segmentName(number), bytes });
    batch.begin(batch.end, 0);
    segment++;
  }
  addSegmentStart(batch, { ...identity, segment, hardState, lastIndex, snapshot: null });
  const bytes = zeroPadded([batch.bytes], fileBytes);
  // Write the new segment first, because the old segment's end record implies that the next segment exists.
  changes.unshift({ kind: 'write', file: segmentName(segment), bytes });
  const isPresent = examination.snapshots.some((snapshot) => snapshot.file === file);
  if (isPresent) changes.push({ kind: 'setAside', file });
  return { kind: 'withoutSnapshot', changes, loss: null };
}
