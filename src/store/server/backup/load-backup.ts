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
import type { KeyValue } from '../../mvcc/requests.ts';
import { runSync } from '../../mvcc/steps.ts';
import { withValue } from '../../mvcc/values.ts';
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
import { newestFormat } from '../state/records.ts';
import { ExternalSort } from './external-sort.ts';
import { checkFreeSpace } from './free-space.ts';
import { maxCopiedBytes } from './limits.ts';
import type { Backup } from './read-backup.ts';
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
 * map, a tag and a payload. For a small key-value pair (`copied`), the payload is the encoded pair. For a `large` one,
 * it is the pair's offset and length in the backup file, followed by its metadata.
 */
const tags = { deletion: 'd', copied: 'c', large: 'l' } as const;

interface SortedEvent extends BackupEvent {
  /** The event's key in `changes`. */
  readonly at: string;
  /** The end of the sort record: its type tag and payload (see `tags`). */
  readonly rest: string;
}

/** A key of a map, and its encoded value. */
type MapEntry = readonly [key: string, value: Uint8Array];

const emptyValue = new Uint8Array(0);

/** The target size of a table, in bytes. */
const targetTableBytes = 8 * 2 ** 20;

/** While an SSTable is being written, the free disk space is checked each time this many bytes have been added. */
const spaceCheckBytes = 64 * 1024;

/** The length of a reference to a large key-value pair in the backup file: 1 tag byte, 8 for offset and 8 for size. */
const locationLength = 17;

/**
 * If a key-value pair's value is large enough to be stored separately, returns the pair's encoded metadata. Otherwise
 * returns an empty string. With the metadata, the loader can write the keys without random reads of their values.
 */
function encodedVersionOf(pair: Buffer): string {
  const kv = keyValue.decode(pair);
  if (kv.value.length < defaultThresholds.apartBytes) return '';
  return Buffer.from(newestFormat.encode(withValue(kv, kv.value.length))).toString('latin1');
}

class Loader {
  readonly keyspace: Keyspace;
  keyCount = 0;
  readonly #backup: Backup;
  readonly #engine: Engine;
  readonly #versions: EngineVersions;
  readonly #options: LoadOptions;
  readonly #events: ExternalSort;
  /** The maps `changes`, `leased` and `values` are not ordered by user key, so each needs its own external sort. */
  readonly #changes: ExternalSort;
  readonly #leased: ExternalSort;
  readonly #values: ExternalSort;
  readonly #counts = { events: 0, changes: 0, leased: 0, values: 0 };

  constructor(backup: Backup, { engine }: MachineEngine, options: LoadOptions) {
    const versions = new EngineVersions({ engine });
    this.#engine = engine;
    const { directory, sortBytes } = options;
    const createSort = (): ExternalSort => new ExternalSort(blockingTempFile(directory), sortBytes);
    this.keyspace = new Keyspace(versions);
    this.#backup = backup;
    this.#versions = versions;
    this.#options = options;
    this.#events = createSort();
    this.#changes = createSort();
    this.#leased = createSort();
    this.#values = createSort();
  }

  async load(): Promise<void> {
    const { keys, live, old, changes, leased, values } = this.#versions;
    try {
      await this.#sortEvents();
      await this.#write(keys, this.#keyEntries());
      await this.#write(live, this.#liveEntries());
      if (!this.#options.newestOnly) await this.#write(old, this.#oldEntries());
      await this.#events.close();
      await this.#write(changes, this.#changeRecords());
      await this.#write(leased, this.#leasedKeys());
      await this.#write(values, this.#largeValues());
    } finally {
      for (const sort of [this.#events, this.#changes, this.#leased, this.#values])
        await sort.close();
    }
    this.keyspace.restore(this.#backup.revision, this.#backup.compactRevision);
  }

  async #sortEvents(): Promise<void> {
    const pause = pauses(realLoop);
    let [last, position] = [0, 0];
    for (const { key, revision, isDeletion, entry, readBytes } of this.#backup.events()) {
      const { value, offset } = entry;
      position = revision === last ? position + 1 : 0;
      last = revision;
      const rest = isDeletion
        ? tags.deletion
        : value.length > maxCopiedBytes
          ? tags.large + sortable(offset) + sortable(value.length) + encodedVersionOf(value)
          : tags.copied + value.toString('latin1');
      runSync(this.#events.add(delimited(key), changeKey(revision, position), rest));
      this.#counts.events++;
      this.#options.onProgress('sorting the keys', readBytes, this.#backup.file.bytes);
      const waiting = pause();
      if (waiting !== null) await waiting;
    }
    runSync(this.#events.finish());
  }

  *#keyEntries(): Iterable<MapEntry> {
    const { compactRevision } = this.#backup;
    for (const [previous, event, next] of this.#sortedEvents('indexing the keys')) {
      if (!this.#options.newestOnly && event.revision >= compactRevision) {
        const change = changeOf(event, previous, (put) => this.#pairOf(put));
        if (change.hidden !== undefined) this.keyspace.sizes.add(change.hidden);
        const encoded = Buffer.from(this.#versions.changes.format.encode(change)).toString(
          'latin1',
        );
        runSync(this.#changes.add(event.at, encoded));
        this.#counts.changes++;
      }
      if (isLive(event, next)) yield [event.key, emptyValue];
    }
    runSync(this.#changes.finish());
  }

  *#liveEntries(): Iterable<MapEntry> {
    for (const [, event, next] of this.#sortedEvents('writing the keys')) {
      if (!isLive(event, next)) continue;
      const kv = this.#versionOf(event);
      this.keyCount++;
      this.keyspace.sizes.add(kv);
      if (kv.lease !== 0n) {
        runSync(this.#leased.add(encodeInt64(kv.lease), kv.key));
        this.#counts.leased++;
      }
      yield [kv.key, Buffer.from(this.#versions.live.format.encode(kv))];
    }
    runSync(this.#leased.finish());
  }

  *#oldEntries(): Iterable<MapEntry> {
    for (const [, event, next] of this.#sortedEvents('writing the history')) {
      if (!isOld(event, next, this.#backup.compactRevision)) continue;
      const kv = this.#versionOf(event);
      this.keyspace.sizes.add(kv);
      yield [oldKey(kv.key, event.revision), Buffer.from(this.#versions.old.format.encode(kv))];
    }
  }

  /** Returns the key version to store for a backup event. A large value is queued for `#largeValues` to write later. */
  #versionOf(event: SortedEvent): Version {
    const { key, revision, rest } = event;
    const [location, version] = [rest.slice(0, locationLength), rest.slice(locationLength)];
    if (rest[0] !== tags.large || version === '') return this.#pairOf(event);
    runSync(this.#values.add(sortable(revision), delimited(key), location));
    this.#counts.values++;
    return newestFormat.decode(key, Buffer.from(version, 'latin1'));
  }

  *#largeValues(): Iterable<MapEntry> {
    runSync(this.#values.finish());
    for (const text of this.#read(this.#values, 'writing the large values', this.#counts.values)) {
      const kv = this.#pairAt(text.slice(delimitedKeyIn(text, 8)[1]));
      yield [valueKey(kv), Buffer.from(this.#versions.values.format.encode(kv.value))];
    }
  }

  *#changeRecords(): Iterable<MapEntry> {
    for (const text of this.#read(this.#changes, 'indexing the history', this.#counts.changes)) {
      yield [text.slice(0, 16), Buffer.from(text.slice(16), 'latin1')];
    }
  }

  *#leasedKeys(): Iterable<MapEntry> {
    for (const text of this.#read(this.#leased, 'indexing the leases', this.#counts.leased)) {
      yield [text, emptyValue];
    }
  }

  /** Yields each event together with the previous and the next event of the same key. */
  *#sortedEvents(
    step: string,
  ): Iterable<readonly [SortedEvent | undefined, SortedEvent, SortedEvent | undefined]> {
    let previous: SortedEvent | undefined;
    let event: SortedEvent | undefined;
    for (const text of this.#read(this.#events, step, this.#counts.events)) {
      const [key, end] = delimitedKeyIn(text, 0);
      const [at, rest] = [text.slice(end, end + 16), text.slice(end + 16)];
      const next = { key, revision: revisionOf(at), isDeletion: rest === tags.deletion, at, rest };
      const isSameKey = event?.key === key;
      if (event !== undefined) yield [previous, event, isSameKey ? next : undefined];
      previous = isSameKey ? event : undefined;
      event = next;
    }
    if (event !== undefined) yield [previous, event, undefined];
  }

  *#read(sort: ExternalSort, step: string, total: number): Iterable<string> {
    const read = sort.reader();
    let done = 0;
    for (let records = runSync(read()); records.length > 0; records = runSync(read())) {
      for (const text of records) {
        this.#options.onProgress(step, done++, total);
        yield text;
      }
    }
  }

  #pairOf({ key, revision, isDeletion, rest }: SortedEvent): KeyValue {
    return isDeletion ? tombstoneOf(key, revision) : this.#pairAt(rest);
  }

  /** Decodes the key-value pair in a sort record's tag and payload, reading it from the backup file if it is large. */
  #pairAt(rest: string): KeyValue {
    if (rest[0] === tags.copied) return keyValue.decode(Buffer.from(rest.slice(1), 'latin1'));
    const [offset, length] = [revisionOf(rest.slice(1)), revisionOf(rest.slice(9))];
    return keyValue.decode(this.#backup.file.read(offset, length));
  }

  /** Writes a map's sorted entries to the storage engine, one SSTable at a time. */
  async #write(map: Pick<EngineMap<unknown>, 'keyOf'>, entries: Iterable<MapEntry>): Promise<void> {
    const iterator = entries[Symbol.iterator]();
    let step = iterator.next();
    let failure: unknown;
    const { directory } = this.#options;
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
          yield [map.keyOf(key), value];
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
