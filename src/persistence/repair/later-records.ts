/**
 * Finds intact records after a corrupt region of the log. Recovery does not use them, because earlier records are lost.
 * But they show how much is lost, and some of them contain terms, votes and snapshots.
 *
 * A record's header and body have separate checksums, and the header's is seeded with the store ID. Bytes that pass
 * both checks are therefore a real record of this store, not command data that happens to look like one.
 */

import type { HardState } from '../../raft/index.ts';
import type { ReadOnlyDisk } from '../disk/disk.ts';
import { type Identity, seedOf } from '../identity.ts';
import type { RecordLocation } from '../log/log-reading.ts';
import { type LogRecord, readRecord } from '../log/log-record.ts';
import { headerBytes, isBodyIntact, overheadBytes, readHeader } from '../log/record.ts';
import { segmentName, segmentNumbers } from '../log/segment-file.ts';
import { lastNonZero } from '../log/segment-scan.ts';
import { type OpaqueCommand, opaqueCommandDecoder } from './opaque-command.ts';

export interface Range {
  readonly first: number;
  readonly last: number;
}

export interface LaterRecords {
  /** The number of intact records found after the corruption. */
  readonly found: number;
  /** The number of lost records, derived from gaps in the record sequence numbers. */
  readonly lost: number;
  readonly numbers: Range | null;
  /** The index range of the log entries found after the corruption. */
  readonly indices: Range | null;
  /** The newest known term and vote, from these records or from those before the corruption. */
  readonly hardState: HardState;
  /** True if `hardState` is certainly the latest, because no lost record can contain a newer term or vote. */
  readonly isTermKnown: boolean;
}

export type OnFound = (record: LogRecord<OpaqueCommand>, location: RecordLocation) => void;

/** Where the log becomes unreadable, and the state before that point. */
export interface CorruptionPoint {
  readonly segment: number;
  readonly offset: number;
  /** The number of the last readable record; 0 when there is none. */
  readonly number: number;
  readonly hardState: HardState;
}

export async function findLaterRecords(
  disk: ReadOnlyDisk,
  identity: Identity,
  from: CorruptionPoint,
  onFound: OnFound,
): Promise<LaterRecords> {
  const tally = new LaterRecordTally(from);
  const numbers = segmentNumbers(await disk.list()).filter((number) => number >= from.segment);
  for (const segment of numbers) {
    const bytes = Buffer.from(await disk.read(segmentName(segment)));
    const start = segment === from.segment ? from.offset : 0;
    let end = start;
    for (const found of recordsIn(bytes, start, seedOf(identity))) {
      end = found.end;
      const { record, offset, number } = found;
      if (number <= tally.lastNumber) continue;
      tally.add(record, number);
      if (record !== null) onFound(record, { segment, offset, number });
    }
    if (lastNonZero(bytes, end) !== -1) tally.isEndKnown = false;
  }
  return tally.result();
}

interface FoundRecord {
  /** The decoded record, or null if its body cannot be decoded. */
  readonly record: LogRecord<OpaqueCommand> | null;
  readonly offset: number;
  readonly end: number;
  readonly number: number;
}

function* recordsIn(bytes: Buffer, start: number, seed: number): Generator<FoundRecord> {
  for (let offset = start; offset < bytes.length;) {
    const header = readHeader(bytes, offset, seed);
    if (header === null || !isBodyIntact(bytes, offset, header)) {
      offset++;
      continue;
    }
    const body = bytes.subarray(offset + headerBytes, offset + headerBytes + header.length);
    const end = offset + overheadBytes + header.length;
    yield { record: recordOf(header.kind, body), offset, end, number: header.number };
    offset = end;
  }
}

function recordOf(kind: number, body: Buffer): LogRecord<OpaqueCommand> | null {
  try {
    return readRecord(kind, body, opaqueCommandDecoder);
  } catch {
    return null;
  }
}

class LaterRecordTally {
  #found = 0;
  #lost = 0;
  #firstNumber: number | null = null;
  #indices: Range | null = null;
  #hardState: HardState;
  #hardStateNumber: number;
  #lastLostNumber = 0;
  lastNumber: number;
  /** True if the last record found is certainly the end of the log. */
  isEndKnown = false;

  constructor({ number, hardState }: CorruptionPoint) {
    this.#hardState = hardState;
    this.#hardStateNumber = number;
    this.lastNumber = number;
  }

  add(record: LogRecord<OpaqueCommand> | null, number: number): void {
    if (number > this.lastNumber + 1) {
      // Count the gap only if an earlier record was read, because a compacted log can start at any sequence number.
      if (this.lastNumber > 0) this.#lost += number - this.lastNumber - 1;
      this.#lastLostNumber = number - 1;
    }
    this.#found++;
    this.#firstNumber ??= number;
    this.lastNumber = number;
    // A `segmentEnd` record implies a following segment, so it cannot be the end of the log.
    this.isEndKnown = record !== null && record.kind !== 'segmentEnd';
    if (record?.kind === 'entry') this.#indices = extendRange(this.#indices, record.entry.index);
    const hardState =
      record?.kind === 'hardState'
        ? record.hardState
        : record?.kind === 'segmentStart'
          ? record.start.hardState
          : null;
    if (hardState === null) return;
    this.#hardState = newer(this.#hardState, hardState);
    this.#hardStateNumber = number;
  }

  result(): LaterRecords {
    const first = this.#firstNumber;
    return {
      found: this.#found,
      lost: this.#lost,
      numbers: first === null ? null : { first, last: this.lastNumber },
      indices: this.#indices,
      hardState: this.#hardState,
      isTermKnown: this.isEndKnown && this.#lastLostNumber < this.#hardStateNumber,
    };
  }
}

/** Returns the newer of two hard states: the one with the higher term or, in the same term, the one with a vote. */
function newer(one: HardState, other: HardState): HardState {
  if (one.currentTerm !== other.currentTerm) {
    return one.currentTerm > other.currentTerm ? one : other;
  }
  return other.votedFor === null ? one : other;
}

export function extendRange(range: Range | null, value: number): Range {
  if (range === null) return { first: value, last: value };
  return { first: Math.min(range.first, value), last: Math.max(range.last, value) };
}
