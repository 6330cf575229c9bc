/**
 * The snapshot format of `SessionMachine`: a magic string, the sessions with their cached results, and then the
 * snapshot of the wrapped machine.
 *
 * Numbers are encoded as LEB128 varints.
 */

import { readLeb128, writeLeb128 } from '../common/leb128.ts';
import { TransientMap } from '../common/transient-map.ts';
import type { SnapshotFormat } from './encoded-snapshots.ts';
import { stringFormatOf } from './json-format.ts';

const encoder = new TextEncoder();

export interface CachedResult<Result> {
  readonly result: Result;
  /** The logical time (`SessionState.now`) at which the command was applied. */
  readonly appliedAt: number;
}

export interface Session<Result> {
  readonly id: number;
  readonly node: string;
  /** When the session was opened or last used. */
  usedAt: number;
  /** The session's low-water mark: commands with lower sequence numbers are rejected. */
  floor: number;
  /** Cached results by sequence number, in the order in which they were applied. */
  readonly results: TransientMap<number, CachedResult<Result>>;
}

export interface SessionState<Result> {
  /** The id of the next session. */
  nextSession: number;
  /** The number of applied commands, which serves as the clock. */
  now: number;
  /** The open sessions, by ID. */
  sessions: Map<number, Session<Result>>;
}

/** The magic string at the start of a snapshot. Its last character is the format version. */
const magic = 'sessions1';

export function encodeSessions<Result>(
  state: SessionState<Result>,
  machine: Uint8Array,
  format: SnapshotFormat<Result>,
): Uint8Array {
  // Nodes may differ in which objects their results share, so write each occurrence as a copy.
  const strings = stringFormatOf(format);
  const writer = new Writer(machine.length);
  writer.bytes(encoder.encode(magic));
  writer.number(state.nextSession);
  writer.number(state.now);
  writer.number(state.sessions.size);
  for (const { id, node, usedAt, floor, results } of state.sessions.values()) {
    writer.number(id);
    writer.lengthPrefixed(encoder.encode(node));
    writer.number(usedAt);
    writer.number(floor);
    writer.number(results.size);
    for (const [sequence, { result, appliedAt }] of results) {
      writer.number(sequence);
      writer.number(appliedAt);
      writer.lengthPrefixed(
        strings ? encoder.encode(strings.encode(result)) : format.encode(result),
      );
    }
  }
  writer.bytes(machine);
  return writer.written;
}

interface DecodedSessions<Result> {
  readonly state: SessionState<Result>;
  /** The bytes after the sessions: the wrapped machine's snapshot, or a prefix of it. */
  readonly machine: Uint8Array;
}

/** @throws Error when the bytes do not come from `encodeSessions` */
export function decodeSessions<Result>(
  data: Uint8Array,
  format: SnapshotFormat<Result>,
): DecodedSessions<Result> {
  const reader = new Reader(data);
  const begin = reader.bytes(Math.min(magic.length, data.length));
  if (new TextDecoder().decode(begin) !== magic) {
    throw new TypeError(
      `the snapshot does not begin with "${magic}": it was taken by a machine without sessions, ` +
        'or by another version',
    );
  }
  const [nextSession, now, count] = [reader.number(), reader.number(), reader.number()];
  const sessions = new Map<number, Session<Result>>();
  for (let at = 0; at < count; at++) {
    const session = readSession(reader, format);
    sessions.set(session.id, session);
  }
  return { state: { nextSession, now, sessions }, machine: reader.rest() };
}

/** Decodes the sessions from a prefix of a snapshot. Returns null if the prefix is too short. */
export function tryDecodeSessions<Result>(
  data: Uint8Array,
  format: SnapshotFormat<Result>,
): DecodedSessions<Result> | null {
  if (data.length < magic.length) return null;
  try {
    return decodeSessions(data, format);
  } catch (error) {
    if (error instanceof TruncatedSnapshotError) return null;
    throw error;
  }
}

function readSession<Result>(reader: Reader, format: SnapshotFormat<Result>): Session<Result> {
  const id = reader.number();
  // Preserve a leading byte order mark in the node ID. Stripping it could make two different IDs equal.
  const node = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(
    reader.lengthPrefixed(),
  );
  const [usedAt, floor, count] = [reader.number(), reader.number(), reader.number()];
  const results = new TransientMap<number, CachedResult<Result>>();
  for (let at = 0; at < count; at++) {
    const [sequence, appliedAt] = [reader.number(), reader.number()];
    results.set(sequence, { result: format.decode(reader.lengthPrefixed()), appliedAt });
  }
  return { id, node, usedAt, floor, results };
}

class TruncatedSnapshotError extends TypeError {}

class Writer {
  #data: Uint8Array;
  #length = 0;

  /** @param expected the approximate number of bytes to write */
  constructor(expected: number) {
    this.#data = new Uint8Array(expected + 1024);
  }

  get written(): Uint8Array {
    return this.#data.subarray(0, this.#length);
  }

  number(value: number): void {
    this.#ensureCapacity(8);
    this.#length = writeLeb128(this.#data, this.#length, value);
  }

  bytes(bytes: Uint8Array): void {
    this.#ensureCapacity(bytes.length);
    this.#data.set(bytes, this.#length);
    this.#length += bytes.length;
  }

  lengthPrefixed(bytes: Uint8Array): void {
    this.number(bytes.length);
    this.bytes(bytes);
  }

  #ensureCapacity(bytes: number): void {
    const needed = this.#length + bytes;
    if (needed <= this.#data.length) return;
    const larger = new Uint8Array(2 * needed);
    larger.set(this.#data.subarray(0, this.#length));
    this.#data = larger;
  }
}

class Reader {
  readonly #data: Uint8Array;
  #at = 0;

  constructor(data: Uint8Array) {
    this.#data = data;
  }

  number(): number {
    const cursor = { bytes: this.#data, at: this.#at };
    const value = readLeb128(cursor);
    if (Number.isNaN(value)) throw new TruncatedSnapshotError('the snapshot is truncated');
    if (!Number.isSafeInteger(value)) throw new TypeError('invalid snapshot: varint is too long');
    this.#at = cursor.at;
    return value;
  }

  bytes(length: number): Uint8Array {
    const end = this.#at + length;
    if (end > this.#data.length) throw new TruncatedSnapshotError('the snapshot is truncated');
    const bytes = this.#data.subarray(this.#at, end);
    this.#at = end;
    return bytes;
  }

  lengthPrefixed(): Uint8Array {
    return this.bytes(this.number());
  }

  rest(): Uint8Array {
    return this.bytes(this.#data.length - this.#at);
  }
}
