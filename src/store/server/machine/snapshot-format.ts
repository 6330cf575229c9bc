/**
 * The snapshot format of a keyspace: a format name, the two revisions, and then entries, each as a tag and its fields.
 * Numbers and byte strings are encoded as in protobuf. The versions of keys are in the engine's tables.
 */

import type { DeletionProgress } from '../../mvcc/deferred-views.ts';
import type { Keyspace } from '../../mvcc/keyspace.ts';
import type { Lease } from '../../mvcc/leases.ts';
import { everything } from '../../mvcc/ordered-map.ts';
import type { KeyValue } from '../../mvcc/requests.ts';
import { ProtobufError, Reader } from '../../rpc/protobuf/reader.ts';
import { Writer } from '../../rpc/protobuf/writer.ts';
import { defaultThresholds, type Thresholds } from '../../tuning/thresholds.ts';

/**
 * The snapshot format names. `mvcc1` occurs only in snapshots that 0.3.0 or older has stored. It contains all key
 * versions and changes inline.
 */
const formats = ['mvcc1', 'mvcc2'] as const;

/** The entry tags. The first three occur only in `mvcc1`. `kept` holds the size of the versions in the tables. */
const tags = {
  live: 1,
  old: 2,
  changes: 3,
  lease: 4,
  leaseTerm: 5,
  kept: 6,
  rewritten: 8,
  deferred: 9,
} as const;

/** The bit flags of a change record. */
const changeFlags = { isDeletion: 1, hasHidden: 2 } as const;

/** The snapshot of the state at the time of the call, part by part. */
export function snapshotParts(keyspace: Keyspace): Iterable<Uint8Array> {
  const { leases, deferred, bytes, thresholds } = keyspace;
  const size = new Writer();
  size.varint(tags.kept);
  // Clamp the size at 0: it can be negative for data that 0.3.0 or older has stored, and a varint cannot encode that.
  size.varint(Math.max(0, bytes));
  return [
    headerOf(keyspace),
    ...leaseParts(leases.all(), thresholds),
    size.finish(),
    ...deferred.remaining.flatMap((each) => [...deferredParts(each, thresholds)]),
  ];
}

/** Encodes the leases as snapshot entries. These entries may also be appended at the end of a snapshot. */
export function leaseParts(
  leases: Iterable<Pick<Lease, 'id' | 'ttl'>>,
  thresholds: Thresholds = defaultThresholds,
): Iterable<Uint8Array> {
  return encodeInParts(leases, thresholds, (writer, { id, ttl }) => {
    writer.varint(tags.lease);
    writer.byteString(String(id));
    writer.varint(ttl);
  });
}

function* deferredParts(
  { revision, position, awaitsCompaction, rest, rewritten }: DeletionProgress,
  thresholds: Thresholds,
): Iterable<Uint8Array> {
  thresholds.onMode?.('a snapshot has a deferred deletion');
  const first = new Writer();
  first.varint(tags.deferred);
  first.varint(revision);
  first.varint(position);
  first.varint(awaitsCompaction ? 1 : 0);
  first.byteString(rest.from);
  first.byteString(rest.to ?? '');
  yield first.finish();
  yield* encodeInParts(
    rewritten.read(everything, Number.POSITIVE_INFINITY),
    thresholds,
    (writer, [key]) => {
      writer.varint(tags.rewritten);
      writer.byteString(key);
    },
  );
}

function headerOf(keyspace: Keyspace): Uint8Array {
  const writer = new Writer();
  writer.byteString(formats[1]);
  writer.varint(keyspace.revision);
  writer.varint(keyspace.compactRevision);
  writer.varint(tags.leaseTerm);
  writer.varint(keyspace.leases.term);
  return writer.finish();
}

function* encodeInParts<Item>(
  items: Iterable<Item>,
  { snapshotPartBytes }: Thresholds,
  write: (writer: Writer, item: Item) => void,
): Iterable<Uint8Array> {
  let writer = new Writer();
  for (const item of items) {
    write(writer, item);
    if (writer.length <= snapshotPartBytes) continue;
    yield writer.finish();
    writer = new Writer();
  }
  if (writer.length > 0) yield writer.finish();
}

/** Fills an empty keyspace from the parts of a snapshot. */
export class SnapshotReader {
  readonly #keyspace: Keyspace;
  #rest: Uint8Array = new Uint8Array(0);
  #hasBegun = false;
  /** The size of all key versions, from the snapshot's header. */
  databaseBytes: number | undefined;

  constructor(keyspace: Keyspace) {
    this.#keyspace = keyspace;
  }

  add(part: Uint8Array): void {
    const reader = new Reader(Buffer.concat([this.#rest, part]));
    let complete = 0;
    try {
      for (; reader.at < reader.bytes.length; complete = reader.at) this.#readEntry(reader);
    } catch (error) {
      // A `ProtobufError` means that this entry continues in the next part of the snapshot.
      if (!(error instanceof ProtobufError)) throw error;
    }
    this.#rest = reader.bytes.subarray(complete);
  }

  /** @throws Error when the snapshot is truncated */
  finish(): void {
    if (this.#rest.length > 0 || !this.#hasBegun)
      throw new Error('the store snapshot is truncated');
    const { versions, leases } = this.#keyspace;
    for (const [key, lease] of versions.leasedKeys?.() ?? []) leases.restoreKey(key, lease);
  }

  /** @throws ProtobufError when the entry is truncated. Nothing has changed in that case */
  #readEntry(reader: Reader): void {
    const { leases, versions, sizes } = this.#keyspace;
    if (!this.#hasBegun) {
      const formatName = text(reader);
      const [revision, compactRevision] = [number(reader), number(reader)];
      if (!formats.some((format) => format === formatName))
        throw new Error(
          'unknown snapshot format: not a store snapshot, or written by a newer version',
        );
      this.#hasBegun = true;
      return this.#keyspace.restore(revision, compactRevision);
    }
    const tag = number(reader);
    switch (tag) {
      case tags.live: {
        const kv = keyValue(reader);
        versions.live.set(kv.key, kv, true);
        leases.move(kv.key, 0n, kv.lease);
        return sizes.add(kv);
      }
      case tags.old: {
        const [key, kv] = [text(reader), keyValue(reader)];
        versions.old.set(key, kv);
        return sizes.add(kv);
      }
      case tags.changes: {
        const [at, key, replaced] = [text(reader), text(reader), number(reader)];
        const flags = number(reader);
        const change = { key, replaced, isDeletion: (flags & changeFlags.isDeletion) !== 0 };
        if ((flags & changeFlags.hasHidden) === 0) return versions.changes.set(at, change);
        const hidden = keyValue(reader);
        versions.changes.set(at, { ...change, hidden });
        return sizes.add(hidden);
      }
      case tags.lease:
        return void leases.grant(BigInt(text(reader)), number(reader));
      case tags.leaseTerm:
        leases.term = number(reader);
        return;
      case tags.kept:
        return sizes.restore(number(reader), this.databaseBytes);
      case tags.deferred: {
        const origin = { revision: number(reader), position: number(reader) };
        const awaitsCompaction = number(reader) === 1;
        const [from, to] = [text(reader), text(reader)];
        return this.#keyspace.deferred.add(origin, { from, to: to || null }, awaitsCompaction);
      }
      case tags.rewritten:
        return this.#keyspace.deferred.recordCreated(text(reader));
      default:
        throw new Error(`unknown snapshot entry tag ${tag}`);
    }
  }
}

const number = (reader: Reader): number => reader.int53(reader.bytes.length);
const text = (reader: Reader): string => reader.text(reader.bytes.length, 'latin1');

function keyValue(reader: Reader): KeyValue {
  const [key, value] = [text(reader), text(reader)];
  const [createRevision, modRevision, version] = [number(reader), number(reader), number(reader)];
  return { key, value, createRevision, modRevision, version, lease: BigInt(text(reader) || 0) };
}
