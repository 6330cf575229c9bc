/**
 * The snapshot of a keyspace: a mark, the two revisions, and then all entries of its three maps, each
 * as a letter and its fields. Numbers and byte strings are written as in protobuf.
 */

import { ProtobufFault, Reader } from '../../../rpc/protobuf/reader.ts';
import { Writer } from '../../../rpc/protobuf/writer.ts';
import type { Keyspace } from '../../mvcc/keyspace.ts';
import {
  type Entries,
  everything,
  type KeyRange,
  restOf,
  type View,
} from '../../mvcc/ordered-map.ts';
import type { KeyValue } from '../../mvcc/requests.ts';

/** Versions that know no levels of members refuse the second form, and do not know `kept`. */
const forms = ['mvcc1', 'mvcc2'] as const;

/** A part ends behind the entry that makes it longer than this. */
const partBytes = 128 * 1024;

/** How many entries are read at a time. */
const partEntries = 1000;

/** `kept` is the size of the versions, if they are stored by themselves. */
const letters = { live: 1, old: 2, changes: 3, lease: 4, leaseTerm: 5, kept: 6 } as const;

/** Of a change, as one number. */
const marks = { isDeletion: 1, hasHidden: 2 } as const;

/**
 * The snapshot, part by part, of the state at the time of the call. Versions that are stored by
 * themselves are left out.
 *
 * @param isLevelled whether only versions of this program may read it that know levels of members.
 * Otherwise it has everything
 */
export function snapshotParts(keyspace: Keyspace, isLevelled = false): Iterable<Uint8Array> {
  const beginning = beginningOf(keyspace, isLevelled);
  // Leases come before their keys.
  const leases = [
    ...encoded(keyspace.leases.all(), (writer, { id, ttl }) => {
      writer.varint(letters.lease);
      writer.byteString(String(id));
      writer.varint(ttl);
    }),
  ];
  const { versions, bytes } = keyspace;
  if (isLevelled && versions.leasedKeys !== undefined) {
    const size = new Writer();
    size.varint(letters.kept);
    // Earlier versions of this program have subtracted too much, and a negative number cannot be read.
    size.varint(Math.max(0, bytes));
    return [beginning, ...leases, size.finish()];
  }
  const live = versions.live.view();
  const old = versions.old.view();
  const changes = versions.changes.view();
  return (function* parts(): Iterable<Uint8Array> {
    yield beginning;
    yield* leases;
    yield* encoded(entriesOf(live), (writer, [, kv]) => {
      writer.varint(letters.live);
      writeKeyValue(writer, kv);
    });
    yield* encoded(entriesOf(old), (writer, [key, kv]) => {
      writer.varint(letters.old);
      writer.byteString(key);
      writeKeyValue(writer, kv);
    });
    yield* encoded(entriesOf(changes), (writer, [at, { key, replaced, isDeletion, hidden }]) => {
      writer.varint(letters.changes);
      writer.byteString(at);
      writer.byteString(key);
      writer.varint(replaced);
      writer.varint((isDeletion ? marks.isDeletion : 0) + (hidden ? marks.hasHidden : 0));
      if (hidden !== undefined) writeKeyValue(writer, hidden);
    });
  })();
}

function beginningOf(keyspace: Keyspace, isLevelled: boolean): Uint8Array {
  const writer = new Writer();
  writer.byteString(forms[isLevelled ? 1 : 0]);
  writer.varint(keyspace.revision);
  writer.varint(keyspace.compactRevision);
  writer.varint(letters.leaseTerm);
  writer.varint(keyspace.leases.term);
  return writer.finish();
}

function* entriesOf<Value>(view: View<Value>): Iterable<Entries<Value>[number]> {
  for (let rest: KeyRange | null = everything; rest !== null; ) {
    const entries = view.read(rest, partEntries) as Entries<Value>;
    yield* entries;
    rest = restOf(rest, entries, partEntries);
  }
}

function* encoded<Item>(
  items: Iterable<Item>,
  write: (writer: Writer, item: Item) => void,
): Iterable<Uint8Array> {
  let writer = new Writer();
  for (const item of items) {
    write(writer, item);
    if (writer.length <= partBytes) continue;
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
  /** Whether the versions are there already. */
  #isKept = false;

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
  }

  /** @throws ProtobufFault when the entry is cut off. Then nothing has changed */
  #takeOne(reader: Reader): void {
    const { leases, versions } = this.#keyspace;
    if (!this.#hasBegun) {
      const found = text(reader);
      const [revision, compactRevision] = [number(reader), number(reader)];
      if (!forms.some((form) => form === found))
        throw new Error('this is no snapshot of a store, or one of a newer version');
      this.#hasBegun = true;
      return this.#keyspace.restore(revision, compactRevision);
    }
    const letter = number(reader);
    switch (letter) {
      case letters.live: {
        const kv = keyValue(reader);
        versions.live.write([[kv.key, kv]]);
        leases.move(kv.key, 0n, kv.lease);
        return this.#keyspace.noteRestored(kv);
      }
      case letters.old: {
        const [key, kv] = [text(reader), keyValue(reader)];
        versions.old.write([[key, kv]]);
        return this.#keyspace.noteRestored(kv);
      }
      case letters.changes: {
        const [at, key, replaced] = [text(reader), text(reader), number(reader)];
        const marked = number(reader);
        const change = { key, replaced, isDeletion: (marked & marks.isDeletion) !== 0 };
        const isWhole = (marked & marks.hasHidden) === 0;
        const record = isWhole ? change : { ...change, hidden: keyValue(reader) };
        return versions.changes.write([[at, record]]);
      }
      case letters.lease:
        return void leases.grant(BigInt(text(reader)), number(reader));
      case letters.leaseTerm:
        leases.term = number(reader);
        return;
      case letters.kept: {
        const bytes = number(reader);
        if (versions.leasedKeys === undefined)
          throw new Error('the keys of this snapshot are stored apart from it');
        this.#isKept = true;
        return this.#keyspace.noteRestored(bytes);
      }
      default:
        throw new Error(`a snapshot has the unknown entry ${letter}`);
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
