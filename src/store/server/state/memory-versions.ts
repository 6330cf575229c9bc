/** The versions of a small store's keys: all in memory, and written to the engine for snapshots. */

import { type Cell, HashedMap } from '../../mvcc/hashed-map.ts';
import { bytesOf } from '../../mvcc/key-value-store.ts';
import { MemoryMap } from '../../mvcc/memory-map.ts';
import { everything } from '../../mvcc/ordered-map.ts';
import type { KeyValue } from '../../mvcc/requests.ts';
import type { Tree } from '../../mvcc/tree.ts';
import { type ChangeBatch, changesBetween } from '../../mvcc/tree-changes.ts';
import type { ChangeRecord, Versions } from '../../mvcc/versions.ts';
import type { EngineVersions } from './engine-versions.ts';
import { type LeasedKey, leasedIn, moveKey } from './leased-keys.ts';
import type { MapChanges } from './stored-changes.ts';

/** What an entry costs besides its key and value, in memory or in time, counted as bytes. */
export const entryBytes = 100;

/**
 * One in so many unchanged entries is written again. The engine only pauses between entries, and to
 * compare a million of them at once would block the event loop.
 */
const maxSkipped = 128;

/**
 * So many changes are made together, in a lull. Then the upper nodes of the trees stay in the processor's
 * cache, which other work would have emptied between two commands.
 */
const enoughPostponed = 256;

/** So many do not wait for a lull. They take some milliseconds. */
const maxPostponed = 640;

/** The versions at one moment. */
export interface Checkpoint {
  readonly live: Tree<Cell<KeyValue>>;
  readonly old: Tree<KeyValue>;
  readonly changes: Tree<ChangeRecord>;
  readonly leased: Tree<true>;
  /** The size of all writes until then. */
  readonly changedBytes: number;
}

const valueBytes = ({ value }: KeyValue): number => value.length;

export class MemoryVersions implements Versions {
  readonly #cells = new TrackedMap<Cell<KeyValue>>(({ value }) => valueBytes(value));
  readonly #live = new HashedMap({
    tree: this.#cells,
    onReplaced: (key, cell) => this.#cells.noteChange(key, cell),
  });
  readonly #old = new TrackedMap(valueBytes);
  readonly #changes = new TrackedMap<ChangeRecord>(({ key }) => key.length);
  readonly #leased = new TrackedMap<true>(() => 0);
  /** `changedBytes` of the checkpoint that the engine has. */
  #writtenBytes = 0;
  #postponed: (() => void)[] = [];
  #postponedChanges = 0;
  #isCatchUpDue = false;

  get live(): HashedMap<KeyValue> {
    this.#catchUp();
    return this.#live;
  }

  get old(): TrackedMap<KeyValue> {
    this.#catchUp();
    return this.#old;
  }

  get changes(): TrackedMap<ChangeRecord> {
    this.#catchUp();
    return this.#changes;
  }

  postpone(write: () => void, changes: number): void {
    this.#postponed.push(write);
    this.#postponedChanges += changes;
    if (this.#postponedChanges >= maxPostponed) this.#catchUp();
  }

  noteLull(): void {
    if (this.#isCatchUpDue || this.#postponedChanges < enoughPostponed) return;
    this.#isCatchUpDue = true;
    // What has arrived meanwhile is read in the next turn of the event loop, and passed on at its end.
    setImmediate(() =>
      setImmediate(() => {
        this.#isCatchUpDue = false;
        this.#catchUp();
      }),
    );
  }

  #catchUp(): void {
    const writes = this.#postponed;
    if (writes.length === 0) return;
    this.#postponed = [];
    this.#postponedChanges = 0;
    for (const write of writes) write();
  }

  /** Loads all from the engine. False if that takes more than so many bytes of memory. */
  async fill(source: EngineVersions, maxBytes: number): Promise<boolean> {
    let left = maxBytes;
    for (const name of ['live', 'old'] as const) {
      for await (const entries of source[name].parts()) {
        for (const [, kv] of entries) left -= bytesOf(kv);
        if (left < 0) return false;
        this[name].write(entries);
      }
    }
    for await (const entries of source.changes.parts()) this.changes.write(entries);
    for await (const entries of source.leased.parts()) this.#leased.write(entries);
    this.noteWritten(this.checkpoint());
    return true;
  }

  leasedKeys(): readonly LeasedKey[] {
    return leasedIn(this.#leased.read(everything, Number.POSITIVE_INFINITY));
  }

  noteLease(key: string, before: bigint, after: bigint): void {
    moveKey(this.#leased, key, before, after);
  }

  /** The size of all writes so far, except postponed ones. */
  get changedBytes(): number {
    const maps = [this.#cells, this.#old, this.#changes, this.#leased];
    return maps.reduce((sum, { changedBytes }) => sum + changedBytes, 0);
  }

  /** The size of the writes that the engine does not have. */
  get unwrittenBytes(): number {
    this.#catchUp();
    return this.changedBytes - this.#writtenBytes;
  }

  checkpoint(): Checkpoint {
    this.#catchUp();
    return {
      live: this.#cells.share(),
      old: this.old.share(),
      changes: this.changes.share(),
      leased: this.#leased.share(),
      changedBytes: this.changedBytes,
    };
  }

  /** What the engine lacks to be at this checkpoint, in the order of its keys. */
  changesFor(target: EngineVersions, checkpoint: Checkpoint): readonly MapChanges[] {
    const { live, old, changes, leased } = checkpoint;
    let skipped = 0;
    const maySkip = (): boolean => ++skipped % maxSkipped !== 0;
    const isSame = (one: unknown, other: unknown): boolean => Object.is(one, other) && maySkip();
    return [
      [target.changes, changesBetween(this.changes.written, changes, isSame)],
      [target.leased, changesBetween(this.#leased.written, leased, isSame)],
      [target.keys, changesBetween(this.#cells.written, live, maySkip)],
      [target.live, valuesOf(changesBetween(this.#cells.written, live, isSame))],
      [target.old, changesBetween(this.old.written, old, isSame)],
    ];
  }

  /** The engine is at this checkpoint now. */
  noteWritten({ live, old, changes, leased, changedBytes }: Checkpoint): void {
    this.#cells.noteWritten(live);
    this.old.noteWritten(old);
    this.changes.noteWritten(changes);
    this.#leased.noteWritten(leased);
    this.#writtenBytes = changedBytes;
  }
}

function* valuesOf<Value>(
  batches: Iterable<ChangeBatch<Cell<Value>>>,
): Iterable<ChangeBatch<Value>> {
  for (const { keys, values } of batches) yield { keys, values: values.map((cell) => cell?.value) };
}

/** A map in memory that knows what the disk has of it. The two trees share all unchanged nodes. */
export class TrackedMap<Value> extends MemoryMap<Value> {
  readonly #sizeOf: (value: Value) => number;
  #written = new MemoryMap<Value | null>();
  /** The size of all writes so far. */
  changedBytes = 0;

  constructor(sizeOf: (value: Value) => number) {
    super();
    this.#sizeOf = sizeOf;
  }

  override set(key: string, value: Value): void {
    super.set(key, value);
    this.noteChange(key, value);
  }

  override add(key: string, value: Value): void {
    super.add(key, value);
    this.noteChange(key, value);
  }

  noteChange(key: string, value: Value): void {
    this.changedBytes += entryBytes + key.length + this.#sizeOf(value);
  }

  override delete(key: string): void {
    super.delete(key);
    this.changedBytes += entryBytes + key.length;
    // A compaction frees memory at once. Only the key is needed, to delete it on the disk too.
    if (this.#written.get(key) !== undefined) this.#written.set(key, null);
  }

  get written(): Tree<unknown> {
    return this.#written.share();
  }

  noteWritten(tree: Tree<Value>): void {
    this.#written = new MemoryMap<Value | null>(tree);
  }
}
