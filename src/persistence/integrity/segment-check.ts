/** Incrementally verifies a WAL segment that may be in use: its records, its zero-filled tail, and its length. */

import { type Disk, openToRead, pathIn } from '../disk/disk.ts';
import { endsSegment } from '../log/log-record.ts';
import {
  type ChainEnd,
  endMark,
  headerBytes,
  type RecordHeader,
  readHeader,
} from '../log/record.ts';
import { segmentName } from '../log/segment-file.ts';
import { isNext } from '../log/segment-scan.ts';
import type { SegmentExtent } from '../log/segmented-log.ts';
import { StoreRefusal, withReadErrors } from '../refusal.ts';
import { crc32c } from './crc32c.ts';
import type { ScrubStep } from './file-corruption.ts';

interface CheckedSegment {
  readonly disk: Disk;
  readonly segment: number;
  /** Returns how much of the segment has been written so far, or null once the segment has been compacted away. */
  readonly extent: () => SegmentExtent | null;
  /** The seed for record header checksums, derived from the store ID. */
  readonly seed: number;
  /** The last record of the previous segment, or null if unknown. */
  readonly after: ChainEnd | null;
}

/** A partly verified record: its header has been read, but its body may span several reads. */
interface OpenRecord {
  readonly header: RecordHeader;
  readonly offset: number;
  /** The checksum of the body so far. */
  checksum: number;
}

/** Reads from the segment at the current verification offset. The returned buffer is reused by the next call. */
type Read = (length: number) => Promise<Buffer>;

const zeros = Buffer.alloc(64 * 1024);

export class SegmentCheck {
  readonly #target: CheckedSegment;
  /** The next byte to check. */
  #offset = 0;
  #record: OpenRecord | null = null;
  #last: ChainEnd | null;
  #isComplete = false;

  constructor(segment: CheckedSegment) {
    this.#target = segment;
    this.#last = segment.after;
  }

  /** The sequence number and checksum of the segment's end record, or null if verification has not reached one. */
  get chainEnd(): ChainEnd | null {
    return this.#isComplete ? this.#last : null;
  }

  /**
   * @param buffer reused by all steps, to avoid frequent garbage collections
   * @throws StoreRefusal when the segment is corrupt
   */
  async *steps(buffer: Uint8Array): AsyncIterable<ScrubStep> {
    const { disk, segment } = this.#target;
    const name = segmentName(segment);
    const extent = this.#target.extent();
    if (extent === null) return;
    try {
      const file = await withReadErrors(disk, name, () => openToRead(disk, name));
      const read: Read = async (length) => {
        const bytes = await withReadErrors(disk, name, () =>
          file.read(this.#offset, length, buffer),
        );
        return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
      };
      try {
        yield* this.#checkRecords(read, extent, buffer.length);
        yield* this.#checkUnusedSpace(read, extent, buffer.length);
      } finally {
        await file.close();
      }
    } catch (error) {
      // Ignore the error if the segment was removed meanwhile.
      if (this.#target.extent() !== null) throw error;
    }
  }

  async *#checkRecords(
    read: Read,
    { durableBytes }: SegmentExtent,
    stepBytes: number,
  ): AsyncIterable<ScrubStep> {
    const end = durableBytes ?? Number.POSITIVE_INFINITY;
    while (!this.#isComplete && this.#offset < end) {
      const start = this.#offset;
      this.#check(await read(Math.min(stepBytes, end - start)));
      if (this.#offset === start) throw this.#corruptionError(start, 'the file is truncated');
      yield { bytes: this.#offset - start };
    }
  }

  /** Verifies a chunk that was read at `#offset`. An incomplete header at its end is left for the next read. */
  #check(bytes: Buffer): void {
    const start = this.#offset;
    while (!this.#isComplete) {
      const at = this.#offset - start;
      if (this.#record !== null && at < bytes.length) this.#checkBody(this.#record, bytes, at);
      else if (at + headerBytes <= bytes.length) this.#checkHeader(bytes, at);
      else return;
    }
  }

  #checkHeader(bytes: Buffer, at: number): void {
    const offset = this.#offset;
    const header = readHeader(bytes, at, this.#target.seed);
    if (header === null) throw this.#checksumError(offset);
    if (this.#last !== null && !isNext(header, this.#last)) {
      const what = `record ${header.number} does not follow record ${this.#last.number}`;
      throw this.#corruptionError(offset, what);
    }
    this.#record = { header, offset, checksum: 0 };
    this.#offset += headerBytes;
  }

  #checkBody(record: OpenRecord, bytes: Buffer, at: number): void {
    const { header, offset } = record;
    const bodyEnd = at + offset + headerBytes + header.length - this.#offset;
    record.checksum = crc32c(bytes, at, Math.min(bodyEnd, bytes.length), record.checksum);
    this.#offset += Math.min(bodyEnd + 1, bytes.length) - at;
    if (bodyEnd >= bytes.length) return;
    if (record.checksum !== header.bodyChecksum || bytes[bodyEnd] !== endMark) {
      throw this.#checksumError(offset);
    }
    this.#record = null;
    this.#last = header;
    this.#isComplete = endsSegment(header.kind);
  }

  async *#checkUnusedSpace(
    read: Read,
    before: SegmentExtent,
    stepBytes: number,
  ): AsyncIterable<ScrubStep> {
    for (;;) {
      const start = this.#offset;
      const bytes = await read(stepBytes);
      // Skip any range that the log has written since this check began. The next scrub verifies those records.
      const now = this.#target.extent();
      if (now === null || (now.durableBytes === null && !this.#isComplete)) return;
      const changed = firstNonZero(bytes, Math.max(0, now.touchedBytes - start));
      if (changed !== null)
        throw this.#corruptionError(start + changed, 'the unused space of the segment has changed');
      this.#offset += bytes.length;
      yield { bytes: bytes.length };
      if (bytes.length === stepBytes) continue;
      if (this.#offset >= before.fileBytes) return;
      throw this.#corruptionError(this.#offset, 'the file is truncated');
    }
  }

  #checksumError(offset: number): StoreRefusal {
    return this.#corruptionError(offset, 'a record has changed: its checksum is wrong');
  }

  #corruptionError(offset: number, what: string): StoreRefusal {
    const { disk, segment } = this.#target;
    const where = `${pathIn(disk, segmentName(segment))}, byte ${offset}`;
    return new StoreRefusal('damaged', where, what, disk.path);
  }
}

function firstNonZero(bytes: Buffer, from: number): number | null {
  for (let at = from; at < bytes.length; at += zeros.length) {
    const part = bytes.subarray(at, at + zeros.length);
    if (!part.equals(zeros.subarray(0, part.length))) return at + part.findIndex(Boolean);
  }
  return null;
}
