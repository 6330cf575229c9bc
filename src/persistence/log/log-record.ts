/**
 * Encodes and decodes the record types of the write-ahead log. Hard state, truncation and entry records come from a
 * `PersistEffect`; the other types are the store's own bookkeeping. docs/internals/log-on-disk.md gives the byte
 * layouts.
 */

import type {
  Entry,
  HardState,
  LogIndex,
  Membership,
  SnapshotMeta,
  Term,
} from '../../raft/index.ts';
import type { StoreWrite } from '../log-store.ts';
import { type RecordBatch, readU64, writeU64 } from './record.ts';

/** Converts commands to bytes and back. */
export interface CommandFormat<Command> {
  /** Returns the bytes of a command. `decode` must turn them into an equal command. */
  encode(command: Command): Uint8Array;
  /**
   * Converts bytes to a command.
   *
   * @param bytes an immutable view into a larger buffer. Retaining the view keeps that whole buffer in memory
   * @throws Error if the bytes were not produced by `encode`
   */
  decode(bytes: Uint8Array): Command;
}

/** The decoding half of a `CommandFormat`. */
export type CommandDecoder<Command> = Pick<CommandFormat<Command>, 'decode'>;

/** The name and the expected contents of a snapshot file. */
export interface SnapshotReference {
  readonly file: string;
  readonly meta: SnapshotMeta;
  /** The size of the data without the file's footer. */
  readonly bytes: number;
  /** The checksum of the footer, which contains the checksums of the data. */
  readonly checksum: number;
}

/** The first record of each segment. It repeats all state except the entries, so older segments can be deleted. */
export interface SegmentStart {
  readonly format: number;
  /** The store's id and owner. */
  readonly store: string;
  readonly node: string;
  readonly cluster: string;
  readonly segment: number;
  /** The preallocated length of the segment file. Absent in segments written by a repair or by an older version. */
  readonly fileBytes?: number;
  readonly hardState: HardState;
  /** The index of the last log entry in the earlier segments, or 0 if none of their entries is still in the log. */
  readonly lastIndex: LogIndex;
  readonly snapshot: SnapshotReference | null;
}

export type LogRecord<Command> =
  | { readonly kind: 'segmentStart'; readonly start: SegmentStart }
  | { readonly kind: 'hardState'; readonly hardState: HardState }
  | { readonly kind: 'entry'; readonly entry: Entry<Command> }
  | { readonly kind: 'truncate'; readonly from: LogIndex }
  /** Records a locally created snapshot. The existing log entries are kept. */
  | { readonly kind: 'snapshotSaved'; readonly snapshot: SnapshotReference }
  /** A snapshot from the leader replaces all entries. */
  | { readonly kind: 'snapshotInstalled'; readonly snapshot: SnapshotReference }
  /** The last record of a segment. The log continues in the next one. */
  | { readonly kind: 'segmentEnd' };

const codes = {
  segmentStart: 1,
  hardState: 2,
  command: 3,
  noop: 4,
  membership: 5,
  truncate: 6,
  snapshotSaved: 7,
  snapshotInstalled: 8,
  segmentEnd: 9,
} as const;

/** The encoded size of an entry's index and term together, in bytes. */
const positionBytes = 16;

export function addSegmentStart(batch: RecordBatch, start: SegmentStart): void {
  addJson(batch, codes.segmentStart, start);
}

/** Whether a record of this kind is the last one of its segment. */
export const endsSegment = (code: number): boolean => code === codes.segmentEnd;

export function addSegmentEnd(batch: RecordBatch): void {
  batch.add(codes.segmentEnd, 0, () => {});
}

export function addSnapshot(
  batch: RecordBatch,
  kind: 'snapshotSaved' | 'snapshotInstalled',
  snapshot: SnapshotReference,
): void {
  addJson(batch, codes[kind], snapshot);
}

/**
 * Adds the records of one `StoreWrite` to `batch`. If the write contains the last chunk of a received snapshot,
 * `installed` is that snapshot.
 */
export function addWrite<Command>(
  batch: RecordBatch,
  write: StoreWrite<Command>,
  installed: SnapshotReference | null,
  format: CommandFormat<Command>,
): void {
  const { hardState, truncateFrom, entries } = write;
  if (hardState !== null) addHardState(batch, hardState);
  if (installed !== null) addSnapshot(batch, 'snapshotInstalled', installed);
  if (truncateFrom !== null) {
    batch.add(codes.truncate, 8, (_, at, view) => writeU64(view, at, truncateFrom));
  }
  for (const entry of entries) addEntry(batch, entry, format);
}

export function addHardState(batch: RecordBatch, { currentTerm, votedFor }: HardState): void {
  const vote = Buffer.from(JSON.stringify(votedFor));
  batch.add(codes.hardState, 8 + vote.length, (buffer, at, view) => {
    writeU64(view, at, currentTerm);
    vote.copy(buffer, at + 8);
  });
}

function addEntry<Command>(
  batch: RecordBatch,
  entry: Entry<Command>,
  format: CommandFormat<Command>,
): void {
  const { index, term } = entry;
  const writePosition = (_: Buffer, at: number, view: DataView): void => {
    writeU64(view, at, index);
    writeU64(view, at + 8, term);
  };
  switch (entry.kind) {
    case 'noop':
      return batch.add(codes.noop, positionBytes, writePosition);
    case 'membership': {
      const json = Buffer.from(JSON.stringify(entry.membership));
      return batch.add(codes.membership, positionBytes + json.length, (buffer, at, view) => {
        writePosition(buffer, at, view);
        json.copy(buffer, at + positionBytes);
      });
    }
    case 'command': {
      const command = format.encode(entry.command);
      return batch.add(codes.command, positionBytes + 8 + command.length, (buffer, at, view) => {
        writePosition(buffer, at, view);
        writeU64(view, at + positionBytes, entry.bytes);
        buffer.set(command, at + positionBytes + 8);
      });
    }
  }
}

function addJson(batch: RecordBatch, code: number, value: unknown): void {
  const json = Buffer.from(JSON.stringify(value));
  batch.add(code, json.length, (buffer, at) => json.copy(buffer, at));
}

/**
 * Decodes a record body. The caller must already have verified its checksum.
 *
 * @throws Error when the body is invalid despite its checksum
 */
export function readRecord<Command>(
  code: number,
  body: Buffer,
  format: CommandDecoder<Command>,
): LogRecord<Command> {
  switch (code) {
    case codes.segmentStart:
      return { kind: 'segmentStart', start: json(body) as SegmentStart };
    case codes.hardState:
      return { kind: 'hardState', hardState: readHardState(body) };
    case codes.command:
    case codes.noop:
    case codes.membership:
      return { kind: 'entry', entry: readEntry(code, body, format) };
    case codes.truncate:
      return { kind: 'truncate', from: readU64(body, 0) as LogIndex };
    case codes.snapshotSaved:
      return { kind: 'snapshotSaved', snapshot: json(body) as SnapshotReference };
    case codes.snapshotInstalled:
      return { kind: 'snapshotInstalled', snapshot: json(body) as SnapshotReference };
    case codes.segmentEnd:
      return { kind: 'segmentEnd' };
    default:
      throw new Error(`unknown record kind ${code}`);
  }
}

function readHardState(body: Buffer): HardState {
  const votedFor = json(body.subarray(8)) as HardState['votedFor'];
  return { currentTerm: readU64(body, 0) as Term, votedFor };
}

function readEntry<Command>(
  code: 3 | 4 | 5,
  body: Buffer,
  format: CommandDecoder<Command>,
): Entry<Command> {
  const index = readU64(body, 0) as LogIndex;
  const term = readU64(body, 8) as Term;
  const rest = body.subarray(positionBytes);
  switch (code) {
    case codes.noop:
      return { kind: 'noop', index, term, bytes: 0 };
    case codes.membership:
      return { kind: 'membership', index, term, membership: json(rest) as Membership, bytes: 0 };
    case codes.command: {
      const command = format.decode(rest.subarray(8));
      return { kind: 'command', index, term, command, bytes: readU64(rest, 0) };
    }
  }
}

function json(bytes: Buffer): unknown {
  return JSON.parse(bytes.toString('utf8'));
}
