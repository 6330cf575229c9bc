/**
 * The snapshot format of a keyspace: a format name, the two revisions, and then all versions and changes, each as
 * a tag and its fields. Numbers and byte strings are encoded as in protobuf.
 */

import { ProtobufFault, Reader } from '../../../rpc/protobuf/reader.ts';
import { Writer } from '../../../rpc/protobuf/writer.ts';
import type { Remaining } from '../../mvcc/deferred-views.ts';
import type { Keyspace } from '../../mvcc/keyspace.ts';
import type { Lease } from '../../mvcc/leases.ts';
import {
  type Entries,
  everything,
  type KeyRange,
  restOf,
  type View,
} from '../../mvcc/ordered-map.ts';
import type { KeyValue } from '../../mvcc/requests.ts';
import { atOnce } from '../../mvcc/steps.ts';
import { findPair } from '../../mvcc/values.ts';
import type { Version } from '../../mvcc/versions.ts';
import { defaultThresholds, type Thresholds } from '../../tuning/thresholds.ts';

/** Releases without cluster levels refuse the second form, and do not know `kept`. */
const forms = ['mvcc1', 'mvcc2'] as const;

/** The tags of entries. `kept` holds the size of the versions, if they are stored outside the snapshot. */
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

/** The flags of a change, combined into one number. */
const marks = { isDeletion: 1, hasHidden: 2 } as const;

/**
 * The snapshot of the state at the time of the call, part by part. Versions that are stored separately are left out.
 *
 * @param isLevelled whether only releases with cluster levels will read it. If not, it includes all versions
 */
export function snapshotParts(keyspace: Keyspace, isLevelled = false): Iterable<Uint8Array> {
  const header = headerOf(keyspace, isLevelled);
  // Leases come before their keys.
  const { versions, bytes, thresholds } = keyspace;
  const leases = [...leaseParts(keyspace.leases.all(), thresholds)];
  if (isLevelled && versions.leasedKeys !== undefined) {
    const size = new Writer();
    size.varint(tags.kept);
    // Versions up to 0.3.0 could subtract too much, and the reader cannot decode a negative number.
    size.varint(Math.max(0, bytes));
    const deferred = keyspace.deferred.remaining.flatMap((each) => [
      ...deferredParts(each, thresholds),
    ]);
    return [header, ...leases, size.finish(), ...deferred];
  }
  thresholds.onMode?.('a snapshot has all keys in itself');
  const live = versions.live.view();
  const old = versions.old.view();
  const changes = versions.changes.view();
  const values = versions.values.view();
  const pairOf = (version: Version): KeyValue => findPair(values, version) as KeyValue;
  return (function* parts(): Iterable<Uint8Array> {
    yield header;
    yield* leases;
    yield* encoded(entriesOf(live, thresholds), thresholds, (writer, [, kv]) => {
      writer.varint(tags.live);
      writeKeyValue(writer, pairOf(kv));
    });
    yield* encoded(entriesOf(old, thresholds), thresholds, (writer, [key, kv]) => {
      writer.varint(tags.old);
      writer.byteString(key);
      writeKeyValue(writer, pairOf(kv));
    });
    yield* encoded(
      entriesOf(changes, thresholds),
      thresholds,
      (writer, [at, { key, replaced, isDeletion, hidden }]) => {
        writer.varint(tags.changes);
        writer.byteString(at);
        writer.byteString(key);
        writer.varint(replaced);
        writer.varint((isDeletion ? marks.isDeletion : 0) + (hidden ? marks.hasHidden : 0));
        if (hidden !== undefined) writeKeyValue(writer, hidden);
      },
    );
  })();
}

/** The entries of leases. If the versions are stored outside the snapshot, they may also follow all its other parts. */
export function leaseParts(
  leases: Iterable<Pick<Lease, 'id' | 'ttl'>>,
  thresholds: Thresholds = defaultThresholds,
): Iterable<Uint8Array> {
  return encoded(leases, thresholds, (writer, { id, ttl }) => {
    writer.varint(tags.lease);
    writer.byteString(String(id));
    writer.varint(ttl);
  });
}

function* deferredParts(
  { revision, position, awaitsCompaction, rest, rewritten }: Remaining,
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
  yield* encoded(entriesOf(rewritten, thresholds), thresholds, (writer, [key]) => {
    writer.varint(tags.rewritten);
    writer.byteString(key);
  });
}

function headerOf(keyspace: Keyspace, isLevelled: boolean): Uint8Array {
  const writer = new Writer();
  writer.byteString(forms[isLevelled ? 1 : 0]);
  writer.varint(keyspace.revision);
  writer.varint(keyspace.compactRevision);
  writer.varint(tags.leaseTerm);
  writer.varint(keyspace.leases.term);
  return writer.finish();
}

function* entriesOf<Value>(
  view: View<Value>,
  { stepEntries }: Thresholds,
): Iterable<Entries<Value>[number]> {
  for (let rest: KeyRange | null = everything; rest !== null; ) {
    const entries = view.read(rest, stepEntries) as Entries<Value>;
    yield* entries;
    rest = restOf(rest, entries, stepEntries);
  }
}

function* encoded<Item>(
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

function writeKeyValue(writer: Writer, kv: KeyValue): void {
  writer.byteString(kv.key);
  writer.byteString(kv.value);
  writer.varint(kv.createRevision);
  writer.varint(kv.modRevision);
  writer.varint(kv.version);
  writer.byteString(kv.lease === 0n ? '' : String(kv.lease));
}

/** Fills an empty keyspace from the parts of a snapshot. */
export class SnapshotReader {
  readonly #keyspace: Keyspace;
  #rest: Uint8Array = new Uint8Array(0);
  #hasBegun = false;
  /** Whether the versions are stored outside the snapshot. */
  #isKept = false;
  /** Their size, from the snapshot's header. */
  databaseBytes: number | undefined;

  constructor(keyspace: Keyspace) {
    this.#keyspace = keyspace;
  }

  add(part: Uint8Array): void {
    const reader = new Reader(Buffer.concat([this.#rest, part]));
    let complete = 0;
    try {
      for (; reader.at < reader.bytes.length; complete = reader.at) this.#takeOne(reader);
    } catch (error) {
      // The end of this entry is in the next part.
      if (!(error instanceof ProtobufFault)) throw error;
    }
    this.#rest = reader.bytes.subarray(complete);
  }

  /** @throws Error when the snapshot is cut off */
  finish(): void {
    if (this.#rest.length > 0 || !this.#hasBegun)
      throw new Error('the snapshot of the store is cut off');
    if (!this.#isKept) return;
    const { versions, leases } = this.#keyspace;
    for (const [key, lease] of versions.leasedKeys?.() ?? []) leases.restoreKey(key, lease);
    // This member may have more memory than the one that took the snapshot.
    if (!this.#keyspace.isOnDisk) while (atOnce(this.#keyspace.deferred.carryOut()));
  }

  /** @throws ProtobufFault when the entry is cut off. Nothing has changed in that case */
  #takeOne(reader: Reader): void {
    const { leases, versions, sizes } = this.#keyspace;
    if (!this.#hasBegun) {
      const found = text(reader);
      const [revision, compactRevision] = [number(reader), number(reader)];
      if (!forms.some((form) => form === found))
        throw new Error('this is not a snapshot of a store, or a newer version has written it');
      this.#hasBegun = true;
      return this.#keyspace.restore(revision, compactRevision);
    }
    const tag = number(reader);
    switch (tag) {
      case tags.live: {
        const kv = keyValue(reader);
        versions.live.write([[kv.key, kv]]);
        leases.move(kv.key, 0n, kv.lease);
        return sizes.add(kv);
      }
      case tags.old: {
        const [key, kv] = [text(reader), keyValue(reader)];
        versions.old.write([[key, kv]]);
        return sizes.add(kv);
      }
      case tags.changes: {
        const [at, key, replaced] = [text(reader), text(reader), number(reader)];
        const marked = number(reader);
        const change = { key, replaced, isDeletion: (marked & marks.isDeletion) !== 0 };
        if ((marked & marks.hasHidden) === 0) return versions.changes.write([[at, change]]);
        const hidden = keyValue(reader);
        versions.changes.write([[at, { ...change, hidden }]]);
        return sizes.add(hidden);
      }
      case tags.lease:
        return void leases.grant(BigInt(text(reader)), number(reader));
      case tags.leaseTerm:
        leases.term = number(reader);
        return;
      case tags.kept: {
        const bytes = number(reader);
        if (versions.leasedKeys === undefined)
          throw new Error('the keys of this snapshot are stored apart from it');
        this.#isKept = true;
        return sizes.restore(bytes, this.databaseBytes);
      }
      case tags.deferred: {
        const place = { revision: number(reader), position: number(reader) };
        const awaitsCompaction = number(reader) === 1;
        const [from, to] = [text(reader), text(reader)];
        return this.#keyspace.deferred.add(place, { from, to: to || null }, awaitsCompaction);
      }
      case tags.rewritten:
        return this.#keyspace.deferred.noteCreated(text(reader));
      default:
        throw new Error(`a snapshot has the unknown entry ${tag}`);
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
