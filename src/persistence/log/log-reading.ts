/** Reads a whole write-ahead log without changing it. Used both to open a store and to inspect a store. */

import type { ReadOnlyDisk } from '../disk/disk.ts';
import { formatVersion, type Identity, seedOf } from '../identity.ts';
import { readRequiredFile, type StoreProblem } from '../refusal.ts';
import {
  type CommandDecoder,
  type LogRecord,
  readRecord,
  type SegmentStart,
} from './log-record.ts';
import { type ChainEnd, overheadBytes } from './record.ts';
import { segmentName, segmentNumbers } from './segment-file.ts';
import { type SegmentEnding, scanSegment } from './segment-scan.ts';

/** Corruption: durable data that can no longer be read. */
export interface Corruption {
  readonly problem: StoreProblem;
  /** The corrupt file; null when the whole store is affected. */
  readonly file: string | null;
  /** Where the corruption is in the file; null when the whole file is affected. */
  readonly offset: number | null;
  readonly what: string;
}

export interface SegmentReadResult {
  readonly number: number;
  readonly fileBytes: number;
  readonly ending: SegmentEnding;
  /** The offset and data of the last write to the segment, which may have reached only the page cache. */
  readonly lastWrite: { readonly from: number; readonly bytes: Uint8Array };
}

export type LogReadResult = {
  readonly segments: readonly SegmentReadResult[];
  /** The sequence number and checksum of the last readable record, or null if there is none. */
  readonly chainEnd: ChainEnd | null;
} & (
  | {
      readonly corruption: null;
      /** The segment for the next write. */
      readonly current: SegmentReadResult;
    }
  /** The first corruption found in the log. Reading stops there. */
  | { readonly corruption: Corruption; readonly current: null }
);

/** Called for each log record, in order. If the callback throws, the record is treated as corrupt. */
export type OnRecord<Command> = (record: LogRecord<Command>, location: RecordLocation) => void;

export interface RecordLocation {
  readonly segment: number;
  readonly offset: number;
  /** The record's sequence number in the log, starting at 1. */
  readonly number: number;
}

export async function readLog<Command>(
  disk: ReadOnlyDisk,
  identity: Identity,
  format: CommandDecoder<Command>,
  onRecord: OnRecord<Command>,
): Promise<LogReadResult> {
  const segments: SegmentReadResult[] = [];
  let chainEnd: ChainEnd | null = null;
  let current: SegmentReadResult | null = null;
  const corruptResult = (corruption: Corruption): LogReadResult => ({
    segments,
    chainEnd,
    corruption,
    current: null,
  });

  const numbers = segmentNumbers(await disk.list());
  for (const number of numbers) {
    const file = segmentName(number);
    const expected = (segments.at(-1)?.number ?? number - 1) + 1;
    if (number !== expected) return corruptResult(missingSegment(expected));
    const { buffer, byteOffset, length } = await readRequiredFile(disk, file);
    const bytes = Buffer.from(buffer, byteOffset, length);
    let preallocatedBytes = 0;
    let last = { from: 0, to: 0 };
    const scan = scanSegment(bytes, {
      seed: seedOf(identity),
      after: chainEnd,
      onRecord: (code, body, offset, header) => {
        const record = readRecord(code, body, format);
        checkLocation(record, offset, number, identity);
        if (record.kind === 'segmentStart') preallocatedBytes = record.start.fileBytes ?? 0;
        onRecord(record, { segment: number, offset, number: header.number });
        last = { from: header.durableBytes, to: offset + overheadBytes + header.length };
        return record.kind === 'segmentEnd';
      },
    });
    const ending = detectTruncation(
      scan.ending,
      bytes.length,
      preallocatedBytes,
      current === null && number < (numbers.at(-1) ?? 0),
    );
    const lastWrite = { from: last.from, bytes: Buffer.from(bytes.subarray(last.from, last.to)) };
    const readResult = { number, fileBytes: bytes.length, ending, lastWrite };
    segments.push(readResult);
    // An empty preallocated segment always follows a used one, so if it is the only file, its predecessor was lost.
    if (number > 1 && numbers.length === 1 && isBlank(ending))
      return corruptResult(missingSegment(number - 1));
    const corruption = corruptionOf(readResult, scan.chainEnd !== null, current);
    // Do not advance the end of the readable log into a segment that should not have records at all.
    if (corruption === null || ending.kind === 'damaged') chainEnd = scan.chainEnd;
    if (corruption !== null) return corruptResult({ ...corruption, file });
    if (ending.kind === 'open') current ??= readResult;
  }
  if (current === null) return corruptResult(missingSegment((segments.at(-1)?.number ?? 0) + 1));
  return { segments, chainEnd, corruption: null, current };
}

/**
 * Detects that a segment file was truncated. This differs from a torn write, because a crash never shortens a file.
 *
 * @param preallocatedBytes the preallocated length of the file, according to its first record
 * @param hasNext whether a later segment exists, which proves that this segment once had a durable record
 */
function detectTruncation(
  ending: SegmentEnding,
  fileBytes: number,
  preallocatedBytes: number,
  hasNext: boolean,
): SegmentEnding {
  if (ending.kind !== 'open') return ending;
  const { offset, tornBytes } = ending;
  if (offset === 0 && hasNext)
    return { kind: 'damaged', offset, problem: 'the beginning of the segment is missing' };
  // If zeros still follow the last record, the truncation removed only unused space.
  const isLossless = tornBytes === 0 && offset < fileBytes;
  if (fileBytes >= preallocatedBytes || isLossless) return ending;
  return {
    kind: 'damaged',
    offset,
    problem: `the file is truncated: expected ${preallocatedBytes} bytes`,
  };
}

const isBlank = (ending: SegmentEnding): boolean =>
  ending.kind === 'open' && ending.offset === 0 && ending.tornBytes === 0;

function missingSegment(segment: number): Corruption {
  const what = 'this segment of the log is missing';
  return { problem: 'missing', file: segmentName(segment), offset: null, what };
}

/** @throws Error if the record at offset 0 is not a valid `segmentStart`, or a `segmentStart` is at another offset */
function checkLocation(
  record: LogRecord<unknown>,
  offset: number,
  segment: number,
  identity: Identity,
): void {
  if ((record.kind === 'segmentStart') !== (offset === 0)) {
    throw new Error('the segment start record is missing or misplaced');
  }
  if (record.kind === 'segmentStart') checkStart(record.start, segment, identity);
}

function checkStart(start: SegmentStart, segment: number, { store, node }: Identity): void {
  if (start.format > formatVersion) throw new Error(`unsupported format ${start.format}`);
  if (start.segment !== segment) throw new Error(`the file belongs to segment ${start.segment}`);
  if (start.store !== store || start.node !== node)
    throw new Error('the segment belongs to another store');
}

/**
 * Checks that a segment is valid at its position in the log, and returns the problem or null. Only an empty,
 * preallocated segment may follow the segment that is being written.
 */
function corruptionOf(
  { ending }: SegmentReadResult,
  hasRecords: boolean,
  current: SegmentReadResult | null,
): Omit<Corruption, 'file'> | null {
  const problem = 'damaged';
  if (ending.kind === 'damaged') return { problem, offset: ending.offset, what: ending.problem };
  if (current !== null && !isBlank(ending)) {
    const what = `this segment has records, although segment ${current.number} is not complete`;
    return { problem, offset: 0, what };
  }
  if (!hasRecords) {
    // The oldest segment always has a start record. The first segment gets its start record while the store is being
    // created, and compaction removes a segment only after the next segment has a start record.
    return { problem, offset: 0, what: 'the beginning of the segment is missing' };
  }
  return null;
}
