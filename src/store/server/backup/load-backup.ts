/**
 * Loads the keys of a backup into a storage engine, using bounded memory.
 *
 * The backup's puts and deletions are first sorted by key. Each of the engine's maps is then written directly to
 * SSTables in its own key order, which avoids both lookups and table merges.
 */

import { realLoop } from '../../../replica/event-loop.ts';
import { keyValue } from '../../api/kv.ts';
import { type Change, type Engine, MachineEngine, nodeDisk } from '../../lsm/index.ts';
import { changeOf, isLive, isOld } from '../../mvcc/backup.ts';
import { tombstoneOf } from '../../mvcc/history.ts';
import { Keyspace } from '../../mvcc/keyspace.ts';
import type { KeyValue } from '../../mvcc/requests.ts';
import { runSync } from '../../mvcc/steps.ts';
import { hasInlineValue } from '../../mvcc/values.ts';
import { changeKey, oldKey, type Version, valueKey } from '../../mvcc/versions.ts';
import { StoreMachine } from '../machine/store-machine.ts';
import { pauses } from '../pauses.ts';
import type { EngineMap } from '../state/engine-map.ts';
import { EngineVersions } from '../state/engine-versions.ts';
import { changeFormat, newestFormat, oldFormat, valueFormat } from '../state/records.ts';
import { Scratch } from '../state/scratch.ts';
import { ExternalSort, type SortRecord } from './external-sort.ts';
import { checkFreeSpace } from './free-space.ts';
import type { Backup } from './read-backup.ts';
import { type OnProgress, type RestoredState, restoreEngineOptions } from './restore-types.ts';
import { encodeInt64 } from './schema.ts';
import {
  addEvent,
  locationOf,
  parseEvent,
  parseLocation,
  type SortedEvent,
} from './sorted-events.ts';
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

/** A key of a map, and its encoded value. */
type MapEntry = readonly [key: string, value: Uint8Array];

/** The target size of a table, in bytes. */
const targetTableBytes = 8 * 2 ** 20;

/** While an SSTable is being written, the free disk space is checked each time this many bytes have been added. */
const spaceCheckBytes = 64 * 1024;

/** Progress is reported once for this many records. */
const progressRecords = 64;

const noValue = new Uint8Array(0);

const entryOf = ({ key, bytes, start, end }: SortRecord): MapEntry => [
  key,
  start === end ? noValue : bytes.subarray(start, end),
];

class Loader {
  readonly keyspace: Keyspace;
  keyCount = 0;
  readonly #backup: Backup;
  readonly #engine: Engine;
  readonly #versions: EngineVersions;
  readonly #options: LoadOptions;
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
      await this.#write(keys, this.#read(sorts.keys, 'indexing the keys', entryOf));
      await this.#write(old, this.#read(sorts.old, 'writing the history', entryOf));
      await this.#write(changes, this.#read(sorts.changes, 'indexing the history', entryOf));
      await this.#write(leased, this.#read(sorts.leased, 'indexing the leases', entryOf));
      const valueEntry = (record: SortRecord): MapEntry => this.#valueEntry(record);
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
      const { revision, readBytes } = event;
      position = revision === last ? position + 1 : 0;
      last = revision;
      runSync(addEvent(events, event, position));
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
    runSync(this.#sorts.keys.add(key));
    if (lease !== 0n) runSync(this.#sorts.leased.add(encodeInt64(lease) + key));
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
      const at = changeKey(event.revision, event.position);
      runSync(this.#sorts.changes.add(at, changeFormat.encode(change)));
    }
    if (!isOld(event, next, compactRevision)) return;
    const version = oldFormat.encode(this.#keep(event));
    runSync(this.#sorts.old.add(oldKey(event.key, event.revision), version));
  }

  /** Counts the size of an event's version, and queues a separately stored value to be written later. */
  #keep(event: SortedEvent): Version {
    const version = this.#versionOf(event);
    this.keyspace.sizes.add(version);
    if (!hasInlineValue(version))
      runSync(this.#sorts.values.add(valueKey(version), locationOf(event)));
    return version;
  }

  #versionOf({ key, revision, isDeletion, version }: SortedEvent): Version {
    if (isDeletion) return tombstoneOf(key, revision);
    return newestFormat.decode(key, version);
  }

  #pairOf(event: SortedEvent): KeyValue {
    const version = this.#versionOf(event);
    return hasInlineValue(version) ? version : this.#pairAt(locationOf(event));
  }

  #pairAt(location: Buffer): KeyValue {
    const { offset, length } = parseLocation(location);
    return keyValue.decode(this.#backup.file.read(offset, length));
  }

  #valueEntry({ key, bytes, start, end }: SortRecord): MapEntry {
    const { value } = this.#pairAt(bytes.subarray(start, end));
    return [key, Buffer.from(valueFormat.encode(value))];
  }

  /** Finishes a sort, and yields its parsed records. */
  *#read<Item>(
    sort: ExternalSort,
    step: string,
    parse: (record: SortRecord) => Item,
  ): Iterable<Item> {
    runSync(sort.finish());
    const read = sort.reader();
    let done = 0;
    for (let records = runSync(read()); records.length > 0; records = runSync(read())) {
      for (const record of records) {
        if (done % progressRecords === 0) this.#options.onProgress(step, done, sort.count);
        done++;
        yield parse(record);
      }
    }
  }

  /** Writes a map's sorted entries to the storage engine, one SSTable at a time. */
  async #write(map: Pick<EngineMap<unknown>, 'keyOf'>, entries: Iterable<MapEntry>): Promise<void> {
    const iterator = entries[Symbol.iterator]();
    let step = iterator.next();
    let failure: unknown;
    const { directory } = this.#options;
    const keyMemory = new Scratch();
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
          yield [map.keyOf(key, keyMemory.take(1 + key.length)), value];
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
