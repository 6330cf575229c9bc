/** Checks a segment in parts while the log writes to it: its records, the zeros after them, and its length. */

import { crc32c } from './crc32c.ts';
import { type DiskReading, pathIn } from './disk.ts';
import type { ScrubStep } from './file-damage.ts';
import { endsSegment } from './log-record.ts';
import { type ChainEnd, endMark, headerBytes, type RecordHeader, readHeader } from './record.ts';
import { readOrRefuse, StoreRefusal } from './refusal.ts';
import { segmentName } from './segment-file.ts';
import { isNext } from './segment-scan.ts';
import type { SegmentExtent } from './segmented-log.ts';

interface CheckedSegment {
  readonly disk: DiskReading;
  readonly segment: number;
  /** Null when the log has given the segment up. */
  readonly extent: () => SegmentExtent | null;
  /** The checksum of the store's id. */
  readonly seed: number;
  /** The record before the first one; null when it is not known. */
  readonly after: ChainEnd | null;
}

/** A record whose header was read. Its body may be longer than a step. */
interface OpenRecord {
  readonly header: RecordHeader;
  readonly offset: number;
  /** The checksum of the body so far. */
  checksum: number;
}

const zeros = Buffer.alloc(64 * 1024);

export class SegmentCheck {
  readonly #of: CheckedSegment;
  /** The next byte to check. */
  #offset = 0;
  #record: OpenRecord | null = null;
  #last: ChainEnd | null;
  #isComplete = false;

  constructor(segment: CheckedSegment) {
    this.#of = segment;
    this.#last = segment.after;
  }

  /** The record that has ended the segment, or null. */
  get chainEnd(): ChainEnd | null {
    return this.#isComplete ? this.#last : null;
  }

  /** @throws StoreRefusal when the segment is damaged */
  async *steps(stepBytes: number): AsyncIterable<ScrubStep> {
    const extent = this.#of.extent();
    if (extent === null) return;
    try {
      yield* this.#records(extent, Math.max(stepBytes, headerBytes));
      yield* this.#zeros(extent, stepBytes);
    } catch (error) {
      // Otherwise it was removed meanwhile.
      if (this.#of.extent() !== null) throw error;
    }
  }

  async *#records({ durableBytes }: SegmentExtent, stepBytes: number): AsyncIterable<ScrubStep> {
    const end = durableBytes ?? Number.POSITIVE_INFINITY;
    while (!this.#isComplete && this.#offset < end) {
      const start = this.#offset;
      this.#check(await this.#read(Math.min(stepBytes, end - start)));
      if (this.#offset === start) throw this.#damaged(start, 'the file ends too early');
      yield { bytes: this.#offset - start };
    }
  }

  /** Checks the bytes from `#offset` on, except for a header that they end in. */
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
    const header = readHeader(bytes, at, this.#of.seed);
    if (header === null) throw this.#changed(offset);
    if (this.#last !== null && !isNext(header, this.#last)) {
      const what = `record ${header.number} does not follow record ${this.#last.number}`;
      throw this.#damaged(offset, what);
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
      throw this.#changed(offset);
    }
    this.#record = null;
    this.#last = header;
    this.#isComplete = endsSegment(header.kind);
  }

  async *#zeros(before: SegmentExtent, stepBytes: number): AsyncIterable<ScrubStep> {
    for (;;) {
      const start = this.#offset;
      const bytes = await this.#read(stepBytes);
      // The log may have written here since the check began. The next pass checks those records.
      const now = this.#of.extent();
      if (now === null || (now.durableBytes === null && !this.#isComplete)) return;
      const changed = firstNonZero(bytes, Math.max(0, now.touchedBytes - start));
      if (changed !== null) throw this.#damaged(start + changed, 'its unused space has changed');
      this.#offset += bytes.length;
      yield { bytes: bytes.length };
      if (bytes.length === stepBytes) continue;
      if (this.#offset >= before.fileBytes) return;
      throw this.#damaged(this.#offset, 'the file ends too early');
    }
  }

  async #read(length: number): Promise<Buffer> {
    const { disk, segment } = this.#of;
    const bytes = await readOrRefuse(disk, segmentName(segment), this.#offset, length);
    return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  }

  #changed(offset: number): StoreRefusal {
    return this.#damaged(offset, 'a record has changed: its checksum is wrong');
  }

  #damaged(offset: number, what: string): StoreRefusal {
    const { disk, segment } = this.#of;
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
