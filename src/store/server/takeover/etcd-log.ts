/**
 * Reads etcd's write-ahead log, a record at a time. (etcd, server/storage/wal)
 *
 * Each record has an eight-byte length prefix, and is padded to a multiple of eight bytes. Its rolling checksum covers
 * the data of all records so far. An entry replaces all earlier entries with the same or a higher index.
 */

import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { crc32c } from '../../../persistence/integrity/crc32c.ts';
import { realLoop } from '../../../replica/event-loop.ts';
import { bytes, int, unsigned } from '../../rpc/protobuf/fields.ts';
import { MessageType } from '../../rpc/protobuf/message-type.ts';
import { ProtobufError } from '../../rpc/protobuf/reader.ts';
import type { OnProgress } from '../backup/restore-types.ts';
import { DataError } from '../directory/data-error.ts';
import { pauses } from '../pauses.ts';

export interface Position {
  readonly term: number;
  readonly index: number;
}

export interface EtcdEntry extends Position {
  /** 0 for a request, 1 for a membership change. */
  readonly type: number;
  /** The entry's payload. Empty for the no-op entry that starts a leader's term. */
  readonly data: string;
}

const recordTypes = { metadata: 1, entry: 2, state: 3, crc: 4, snapshot: 5 } as const;

const record = new MessageType<{ type: number; crc: number; data: string }>({
  type: int(1),
  crc: int(2),
  data: bytes(3),
});
const entry = new MessageType<EtcdEntry>({
  type: int(1),
  term: int(2),
  index: int(3),
  data: bytes(4),
});
const metadata = new MessageType<{ member: bigint; cluster: bigint }>({
  member: unsigned(1),
  cluster: unsigned(2),
});
const hardState = new MessageType<{ commit: number }>({ commit: int(3) });
const snapshot = new MessageType<Position>({ index: int(1), term: int(2) });

const sectorBytes = 512;
const maxRecordBytes = 64 * 2 ** 20;
const partBytes = 2 ** 20;

/** The position of a record in the log, as one increasing number. */
const logOffsetOf = (segment: number, offset: number): number => segment * 2 ** 36 + offset;

interface VerifiedRecord {
  readonly type: number;
  readonly crc: number;
  readonly data: Buffer;
}

interface LogRecord extends VerifiedRecord {
  readonly logOffset: number;
}

export class EtcdLog {
  /** The IDs of the etcd member that wrote this log, and of its cluster. */
  owner: { readonly member: bigint; readonly cluster: bigint } = { member: 0n, cluster: 0n };
  /** The newest snapshot that is committed. */
  snapshot: Position = { term: 0, index: 0 };
  /** All snapshots that are committed, the oldest first. */
  snapshots: readonly Position[] = [];
  /** The last entry, or the snapshot if that is newer. */
  last: Position = this.snapshot;
  /** The commit index recorded in the log. etcd's actual commit index may have been higher. */
  commit = 0;
  /** Whether unreadable bytes follow the last record. */
  isTorn = false;
  readonly #segments: readonly string[];
  readonly #onProgress: OnProgress;
  readonly #isGrowing: () => boolean;
  /** The log truncations: at each `logOffset`, the entries from `index` onwards were dropped. */
  readonly #truncations: { readonly logOffset: number; readonly index: number }[] = [];
  /** The index ranges of consecutive non-empty entries with the same term. */
  #runs: { readonly term: number; readonly first: number; index: number }[] = [];

  private constructor(
    segments: readonly string[],
    onProgress: OnProgress,
    isGrowing: () => boolean,
  ) {
    this.#segments = segments;
    this.#onProgress = onProgress;
    this.#isGrowing = isGrowing;
  }

  /**
   * Scans and verifies etcd's WAL segments.
   *
   * @param isGrowing whether etcd is running, in which case the last segment may end in a partly written record
   * @throws DataError or ProtobufError when the log is corrupt
   */
  static async read(
    segments: readonly string[],
    onProgress: OnProgress,
    isGrowing = (): boolean => false,
  ): Promise<EtcdLog> {
    const log = new EtcdLog(segments, onProgress, isGrowing);
    await log.#scan();
    return log;
  }

  /** The last entry that has data. Two logs that agree on this entry produce the same state. */
  get lastChange(): Position {
    const { term, index } = this.#runs.at(-1) ?? this.last;
    return { term, index };
  }

  /** The index of the last non-empty entry at or before `index`. */
  lastChangeUntil(index: number): number {
    return Math.min(index, this.#runs.findLast(({ first }) => first <= index)?.index ?? 0);
  }

  /**
   * Whether etcdutl created this log and etcd never ran on it. etcdutl writes the members in term 1 and snapshots them;
   * etcd's first leader has term 2.
   */
  get isUnused(): boolean {
    return this.last.term === 1 && this.snapshot.index === this.last.index;
  }

  async #scan(): Promise<void> {
    const pause = pauses(realLoop);
    const snapshots: Position[] = [];
    for (const { type, data, logOffset } of this.#records(0, "checking etcd's log")) {
      if (type === recordTypes.metadata) this.owner = metadata.decode(data);
      else if (type === recordTypes.state) this.commit = hardState.decode(data).commit;
      else if (type === recordTypes.snapshot) snapshots.push(snapshot.decode(data));
      else if (type === recordTypes.entry) this.#append(entry.decode(data), logOffset);
      else throw new DataError(`unknown record type ${type} in etcd's log`);
      const newest = snapshots.at(-1) ?? this.snapshot;
      if (newest.index > this.snapshot.index && newest.index <= this.commit) {
        this.snapshot = newest;
        // If the log does not reach the snapshot's last entry, the snapshot came from the leader, and replaces the log.
        if (this.last.index < newest.index || this.last.term < newest.term) {
          this.#truncate(newest.index + 1, logOffset);
          this.#runs = [{ ...newest, first: newest.index }];
          this.last = newest;
        }
      }
      const waiting = pause();
      if (waiting !== null) await waiting;
    }
    this.snapshots = snapshots.filter(({ index }) => index <= this.commit);
  }

  #append({ term, index, data }: EtcdEntry, logOffset: number): void {
    if (index <= this.last.index) this.#truncate(index, logOffset);
    this.last = { term, index };
    if (data === '') return;
    const run = this.#runs.at(-1);
    if (run?.term === term && run.index === index - 1) run.index = index;
    else this.#runs.push({ term, first: index, index });
  }

  #truncate(index: number, logOffset: number): void {
    this.#truncations.push({ logOffset, index });
    this.#runs = this.#runs.filter(({ first }) => first < index);
    const run = this.#runs.at(-1);
    if (run !== undefined) run.index = Math.min(run.index, index - 1);
  }

  /**
   * Yields all entries after `index`, including those beyond the stored commit index, because etcd acknowledges a write
   * before it persists the new commit index.
   *
   * @throws MissingEntryError
   */
  *entriesAfter(index: number, step: string): Iterable<EtcdEntry> {
    let next = index + 1;
    if (next > this.last.index) return;
    // A segment's file name ends with the log index at which the segment starts.
    const first = this.#segments.findLastIndex(
      (path) => Number.parseInt(path.slice(-20, -4), 16) <= next,
    );
    for (const { type, data, logOffset } of this.#records(Math.max(0, first), step)) {
      const found = type === recordTypes.entry ? entry.decode(data) : null;
      if (found?.index !== next) continue;
      if (this.#truncations.some((cut) => cut.logOffset > logOffset && cut.index <= next)) continue;
      yield found;
      if (++next > this.last.index) return;
    }
    throw new MissingEntryError(
      `etcd's log lacks entry ${next}, which its database needs next. ${otherSourceAdvice}`,
    );
  }

  *#records(first: number, step: string): Iterable<LogRecord> {
    let crc: number | null = null;
    for (const [number, path] of this.#segments.entries()) {
      if (number < first) continue;
      const file = new Segment(path);
      const isLast = number === this.#segments.length - 1;
      try {
        for (let at = 0, end = 0; at < file.bytes; at = end) {
          this.#onProgress(step, number - first + at / file.bytes, this.#segments.length - first);
          const head = file.read(at, 8);
          const length = head.length < 8 ? file.bytes : head.readUIntLE(0, 6);
          end = at + 8 + length + ((head[7] ?? 0) & 7);
          const isWhole = length > 0 && end <= file.bytes;
          const found: VerifiedRecord | null = isWhole
            ? verifyRecord(file.read(at + 8, length), crc)
            : null;
          if (found === null) {
            if (file.isZero(at, file.bytes) || (isLast && this.#isGrowing())) break;
            if (!isLast || !file.isTornWrite(at, end)) throw corruptLogError(path, at);
            this.isTorn = true;
            break;
          }
          crc = found.crc;
          if (found.type !== recordTypes.crc)
            yield { logOffset: logOffsetOf(number, at), ...found };
        }
      } finally {
        closeSync(file.descriptor);
      }
    }
  }
}

export class MissingEntryError extends DataError {}

/** Advice for the operator when an etcd directory cannot be migrated. */
export const otherSourceAdvice: string =
  'You can also use the directory of another member, or a backup. If you can accept the loss of the last writes, restore ' +
  'member/snap/db with --skip-hash-check';

const corruptLogError = (path: string, offset: number): DataError =>
  new DataError(
    `${path} is damaged at byte ${offset}, or does not follow the file before it. After a power ` +
      `failure, start etcd once, so that it repairs its log. ${otherSourceAdvice}`,
  );

/**
 * Decodes a WAL record, or returns null if it is corrupt. `before` is the rolling checksum so far, or null at the
 * start.
 */
function verifyRecord(encoded: Buffer, before: number | null): VerifiedRecord | null {
  try {
    const { type, crc, data: text } = record.decode(encoded);
    const data = Buffer.from(text, 'latin1');
    const expected =
      type === recordTypes.crc ? (before ?? crc) : crc32c(data, 0, data.length, before ?? 0);
    return type !== 0 && crc === expected ? { type, crc, data } : null;
  } catch (error) {
    if (error instanceof ProtobufError) return null;
    throw error;
  }
}

/** A buffered reader for one of etcd's WAL segments. */
class Segment {
  readonly descriptor: number;
  readonly bytes: number;
  #part = Buffer.alloc(0);
  #partOffset = 0;

  constructor(path: string) {
    this.descriptor = openSync(path, 'r');
    this.bytes = fstatSync(this.descriptor).size;
  }

  /** Reads `length` bytes at `offset`, or fewer at the end of the file. */
  read(offset: number, length: number): Buffer {
    if (offset < this.#partOffset || offset + length > this.#partOffset + this.#part.length) {
      const part = Buffer.allocUnsafe(Math.max(length, partBytes));
      this.#part = part.subarray(0, readSync(this.descriptor, part, 0, part.length, offset));
      this.#partOffset = offset;
    }
    return this.#part.subarray(offset - this.#partOffset, offset - this.#partOffset + length);
  }

  isZero(from: number, to: number): boolean {
    for (let at = from; at < to; at += partBytes) {
      const part = this.read(at, Math.min(partBytes, to - at));
      if (part[0] !== 0 || !part.subarray(1).equals(part.subarray(0, -1))) return false;
    }
    return true;
  }

  /**
   * Whether this record is a torn write at the end of the log. This is stricter than etcd, which also accepts a zeroed
   * gap followed by more data. Such a gap may be corruption, and the data after it may hold acknowledged writes.
   */
  isTornWrite(from: number, to: number): boolean {
    if (to > this.bytes) return to - from < maxRecordBytes;
    return this.isZero(Math.max(from, to - 1 - ((to - 1) % sectorBytes)), this.bytes);
  }
}
