/**
 * Loads the keys of a backup into a storage engine, using bounded memory.
 *
 * The backup's puts and deletions are first sorted by key. Each of the engine's maps is then written directly to
 * SSTables in its own key order, which avoids both lookups and table merges.
 */

import { realLoop } from '../../../replica/event-loop.ts';
import { keyValue } from '../../api/kv.ts';
import { type Change, type Engine, MachineEngine, nodeDisk } from '../../lsm/index.ts';
import { type BackupEvent, changeOf, isLive, isOld } from '../../mvcc/backup.ts';
import { tombstoneOf } from '../../mvcc/history.ts';
import { Keyspace } from '../../mvcc/keyspace.ts';
import type { Bytes, KeyValue } from '../../mvcc/requests.ts';
import { runSync } from '../../mvcc/steps.ts';
import { hasInlineValue, textOf, withValue } from '../../mvcc/values.ts';
import {
  changeKey,
  delimited,
  delimitedKeyIn,
  oldKey,
  revisionOf,
  sortable,
  type Version,
  valueKey,
} from '../../mvcc/versions.ts';
import { defaultThresholds } from '../../tuning/thresholds.ts';
import { StoreMachine } from '../machine/store-machine.ts';
import { pauses } from '../pauses.ts';
import type { EngineMap } from '../state/engine-map.ts';
import { EngineVersions } from '../state/engine-versions.ts';
import {
  changeFormat,
  newestFormat,
  oldFormat,
  valueFormat,
  writeLatin1,
} from '../state/records.ts';
import { Scratch } from '../state/scratch.ts';
import { ExternalSort } from './external-sort.ts';
import { checkFreeSpace } from './free-space.ts';
import type { Backup, ReadEvent } from './read-backup.ts';
import { type OnProgress, type RestoredState, restoreEngineOptions } from './restore-types.ts';
import { encodeInt64 } from './schema.ts';
import { blockingTempFile } from './temp-file.ts';

export interface LoadOptions {
  /** The directory in which to create the storage engine's files. */
  readonly directory: string;
  /** Whether to load only the latest revision, without the history. */
  readonly newestOnly: boolean;
  readonly onProgress: OnProgress;
  /** The buffer size of each external sort, in bytes. */
  readonly sortBytes: number;
}

/** @throws BoltError or ProtobufError when the backup is corrupt, EngineFault, or the file system's error */
export async function loadBackup(backup: Backup, options: LoadOptions): Promise<RestoredState> {
  const files = new MachineEngine(nodeDisk(options.directory), restoreEngineOptions);
  try {
    (await files.open(null)).release();
    const loader = new Loader(backup, files, options);
    await loader.load();
    await files.engine.compacted();
    const { keyspace, keyCount } = loader;
    const machine = new StoreMachine(() => keyspace);
    const { access, wasEnabledInStore, sha256 } = backup;
    return {
      machine,
      files,
      leases: backup.leases(),
      access,
      wasEnabledInStore,
      keyCount,
      source: sha256.slice(0, 12),
    };
  } catch (error) {
    await files.close();
    throw error;
  }
}

/**
 * The type tags of the external sort's records. A record consists of the user key, the event's key in the `changes`
 * map, and a tag. For a put, the version follows, encoded as the engine stores it. If its value is stored separately,
 * the version is preceded by the offset and the length of the key-value pair in the backup file.
 */
const tags = { deletion: 'd', inline: 'i', separate: 's' } as const;

interface SortedEvent extends BackupEvent {
  /** The event's key in `changes`. */
  readonly at: string;
  /** The encoded version of a put. */
  readonly version: string;
  /** Where the key-value pair is in the backup file. Empty unless the value is stored separately. */
  readonly location: string;
}

/** A key of a map, and its encoded value. */
type MapEntry = readonly [key: string, value: Bytes];

/** The target size of a table, in bytes. */
const targetTableBytes = 8 * 2 ** 20;

/** While an SSTable is being written, the free disk space is checked each time this many bytes have been added. */
const spaceCheckBytes = 64 * 1024;

/** The length of a `location`: 8 bytes for the offset, and 8 for the size. */
const locationLength = 16;

/** The length of a key in `changes`. */
const changeKeyLength = 16;

/** Progress is reported once for this many records. */
const progressRecords = 64;

/** Returns the end of an event's sort record: see `tags`. */
function payloadOf({ isDeletion, kv, entry }: ReadEvent): string {
  if (isDeletion) return tags.deletion;
  if (kv.value.length < defaultThresholds.apartBytes)
    return tags.inline + textOf(newestFormat.encode(kv));
  const location = sortable(entry.offset) + sortable(entry.value.length);
  return tags.separate + location + textOf(newestFormat.encode(withValue(kv, kv.value.length)));
}

function parseEvent(text: string): SortedEvent {
  const [key, keyEnd] = delimitedKeyIn(text, 0);
  const tagAt = keyEnd + changeKeyLength;
  const versionAt = tagAt + 1 + (text[tagAt] === tags.separate ? locationLength : 0);
  const at = text.slice(keyEnd, tagAt);
  return {
    key,
    revision: revisionOf(at),
    isDeletion: text[tagAt] === tags.deletion,
    at,
    version: text.slice(versionAt),
    location: text.slice(tagAt + 1, versionAt),
  };
}

/** Begins the records of maps without values. A record with one part would keep its whole event in memory. */
const keyTag = 'k';

const keyEntry = (text: string): MapEntry => [text.slice(keyTag.length), ''];

const entryIn = (text: string, keyLength: number): MapEntry => [
  text.slice(0, keyLength),
  text.slice(keyLength),
];

const changeEntry = (text: string): MapEntry => entryIn(text, changeKeyLength);

/** A key in `old` is a delimited key, followed by a revision of 8 bytes. */
const oldEntry = (text: string): MapEntry => entryIn(text, delimitedKeyIn(text, 0)[1] + 8);

/** Returns `bytes` in the scratch buffer, unless it is a buffer already. */
function bytesIn(scratch: Scratch, bytes: Bytes): Uint8Array {
  if (typeof bytes !== 'string') return bytes;
  const buffer = scratch.take(bytes.length);
  writeLatin1(buffer, 0, bytes);
  return buffer;
}

class Loader {
  readonly keyspace: Keyspace;
  keyCount = 0;
  readonly #backup: Backup;
  readonly #engine: Engine;
  readonly #versions: EngineVersions;
  readonly #options: LoadOptions;
  readonly #scratch = new Scratch();
  /** One pass over the sorted `events` writes the map `live`, and fills the sorts for the other maps. */
  readonly #sorts: Record<
    'events' | 'keys' | 'old' | 'changes' | 'leased' | 'values',
    ExternalSort
  >;

  constructor(backup: Backup, { engine }: MachineEngine, options: LoadOptions) {
    const versions = new EngineVersions({ engine });
    this.#engine = engine;
    const { directory, sortBytes } = options;
    const createSort = (bytes: number): ExternalSort =>
      new ExternalSort(blockingTempFile(directory), bytes, Number.POSITIVE_INFINITY);
    this.keyspace = new Keyspace(versions);
    this.#backup = backup;
    this.#versions = versions;
    this.#options = options;
    // The last five sorts are filled at the same time, so each gets less memory.
    this.#sorts = {
      events: createSort(sortBytes),
      keys: createSort(sortBytes / 2),
      old: createSort(sortBytes / 2),
      changes: createSort(sortBytes / 2),
      leased: createSort(sortBytes / 2),
      values: createSort(sortBytes / 2),
    };
  }

  async load(): Promise<void> {
    const { keys, live, old, changes, leased, values } = this.#versions;
    const sorts = this.#sorts;
    try {
      await this.#sortEvents();
      await this.#write(live, this.#liveEntries());
      await sorts.events.close();
      await this.#write(keys, this.#read(sorts.keys, 'indexing the keys', keyEntry));
      await this.#write(old, this.#read(sorts.old, 'writing the history', oldEntry));
      await this.#write(changes, this.#read(sorts.changes, 'indexing the history', changeEntry));
      await this.#write(leased, this.#read(sorts.leased, 'indexing the leases', keyEntry));
      const valueEntry = (text: string): MapEntry => this.#valueEntry(text);
      await this.#write(values, this.#read(sorts.values, 'writing the large values', valueEntry));
    } finally {
      for (const sort of Object.values(sorts)) await sort.close();
    }
    this.keyspace.restore(this.#backup.revision, this.#backup.compactRevision);
  }

  async #sortEvents(): Promise<void> {
    const pause = pauses(realLoop);
    const { events } = this.#sorts;
    let [last, position] = [0, 0];
    for (const event of this.#backup.events()) {
      const { key, revision, readBytes } = event;
      position = revision === last ? position + 1 : 0;
      last = revision;
      runSync(events.add(delimited(key), changeKey(revision, position), payloadOf(event)));
      if (events.count % progressRecords !== 1) continue;
      this.#options.onProgress('sorting the keys', readBytes, this.#backup.file.bytes);
      await pause();
    }
  }

  *#liveEntries(): Iterable<MapEntry> {
    let previous: SortedEvent | undefined;
    let event: SortedEvent | undefined;
    for (const next of this.#read(this.#sorts.events, 'writing the keys', parseEvent)) {
      const isSameKey = event?.key === next.key;
      if (event && this.#distribute(previous, event, isSameKey ? next : undefined))
        yield [event.key, event.version];
      previous = isSameKey ? event : undefined;
      event = next;
    }
    if (event && this.#distribute(previous, event, undefined)) yield [event.key, event.version];
  }

  /**
   * Adds an event to the sorts of the maps that it belongs in. `previous` and `next` are its neighbours with the same key.
   *
   * @returns whether it belongs in `live`
   */
  #distribute(
    previous: SortedEvent | undefined,
    event: SortedEvent,
    next: SortedEvent | undefined,
  ): boolean {
    if (!this.#options.newestOnly) this.#addToHistory(previous, event, next);
    if (!isLive(event, next)) return false;
    const { key, lease } = this.#keep(event);
    this.keyCount++;
    runSync(this.#sorts.keys.add(keyTag, key));
    if (lease !== 0n) runSync(this.#sorts.leased.add(keyTag, encodeInt64(lease), key));
    return true;
  }

  #addToHistory(
    previous: SortedEvent | undefined,
    event: SortedEvent,
    next: SortedEvent | undefined,
  ): void {
    const { compactRevision } = this.#backup;
    if (event.revision >= compactRevision) {
      const change = changeOf(event, previous, (put) => this.#pairOf(put));
      if (change.hidden !== undefined) this.keyspace.sizes.add(change.hidden);
      runSync(this.#sorts.changes.add(event.at, textOf(changeFormat.encode(change))));
    }
    if (!isOld(event, next, compactRevision)) return;
    const version = textOf(oldFormat.encode(this.#keep(event)));
    runSync(this.#sorts.old.add(oldKey(event.key, event.revision), version));
  }

  /** Counts the size of an event's version, and queues a separately stored value to be written later. */
  #keep(event: SortedEvent): Version {
    const { key, revision, location } = event;
    const version = this.#versionOf(event);
    this.keyspace.sizes.add(version);
    if (location !== '')
      runSync(this.#sorts.values.add(sortable(revision), delimited(key), location));
    return version;
  }

  #versionOf({ key, revision, isDeletion, version }: SortedEvent): Version {
    if (isDeletion) return tombstoneOf(key, revision);
    return newestFormat.decode(key, bytesIn(this.#scratch, version));
  }

  #pairOf(event: SortedEvent): KeyValue {
    const version = this.#versionOf(event);
    return hasInlineValue(version) ? version : this.#pairAt(event.location);
  }

  #pairAt(location: string): KeyValue {
    const [offset, length] = [revisionOf(location), revisionOf(location.slice(8))];
    return keyValue.decode(this.#backup.file.read(offset, length));
  }

  #valueEntry(text: string): MapEntry {
    const kv = this.#pairAt(text.slice(-locationLength));
    return [valueKey(kv), Buffer.from(valueFormat.encode(kv.value))];
  }

  /** Finishes a sort, and yields its parsed records. */
  *#read<Item>(sort: ExternalSort, step: string, parse: (text: string) => Item): Iterable<Item> {
    runSync(sort.finish());
    const read = sort.reader();
    let done = 0;
    for (let records = runSync(read()); records.length > 0; records = runSync(read())) {
      for (const text of records) {
        if (done % progressRecords === 0) this.#options.onProgress(step, done, sort.count);
        done++;
        yield parse(text);
      }
    }
  }

  /** Writes a map's sorted entries to the storage engine, one SSTable at a time. */
  async #write(map: Pick<EngineMap<unknown>, 'keyOf'>, entries: Iterable<MapEntry>): Promise<void> {
    const iterator = entries[Symbol.iterator]();
    let step = iterator.next();
    let failure: unknown;
    const { directory } = this.#options;
    const [keyMemory, valueMemory] = [new Scratch(), new Scratch()];
    function* table(): Iterable<Change> {
      let checkedUntil = 0;
      try {
        for (
          let bytes = 0;
          bytes < targetTableBytes && step.done !== true;
          step = iterator.next()
        ) {
          const [key, value] = step.value;
          bytes += key.length + value.length;
          if (bytes > checkedUntil) {
            checkedUntil = bytes + spaceCheckBytes;
            // Require free space for all bytes added to this SSTable so far, because the engine may not have written
            // any of them to disk yet.
            checkFreeSpace(directory, checkedUntil);
          }
          yield [map.keyOf(key, keyMemory.take(1 + key.length)), bytesIn(valueMemory, value)];
        }
      } catch (error) {
        // Rethrow the error later, outside the storage engine, which would mistake it for a disk failure.
        failure = error;
      }
    }
    while (step.done !== true) {
      await this.#engine.room();
      await this.#engine.writeSorted(table());
      if (failure !== undefined) throw failure;
    }
  }
}
