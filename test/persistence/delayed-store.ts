/**
 * A store with delayed writes, like one on a disk. Pending writes are written together, and a
 * crash loses them. Failures can be injected. It is backed by a MemoryStore.
 */

import {
  type FailingStoreHarness,
  type LogStore,
  MemoryStore,
} from '../../src/persistence/index.ts';
import type { StoredState, StoreWrite } from '../../src/persistence/log-store.ts';
import { partsOf } from '../../src/persistence/stored-contents.ts';
import type { SnapshotMeta } from '../../src/raft/index.ts';

type Done = (failure: Error | null) => void;
type Write = StoreWrite<string>;

/** Chunks of an incomplete snapshot are volatile. Starting a snapshot with this dummy metadata discards them. */
const dummyMeta = { index: 1, term: 1, membership: { index: 0, membership: {} } };

export class Medium {
  readonly durable: MemoryStore<string> = new MemoryStore();
  isFailing = false;
  /** How many parts of the pending writes survive a crash. */
  survivingParts = 0;

  discardPartialSnapshot(): void {
    const meta = dummyMeta as unknown as SnapshotMeta;
    const snapshotChunk = { snapshot: meta, offset: 0, data: new Uint8Array(0), isLast: false };
    const nothing = { hardState: null, truncateFrom: null, entries: [] };
    this.durable.write({ ...nothing, snapshotChunk }, () => {});
  }
}

export class DelayedStore implements LogStore<string> {
  protected readonly medium: Medium;
  protected waiting: { readonly write: Write; readonly done: Done }[] = [];
  protected hasFailed = false;
  protected hasCrashed = false;
  #isSyncScheduled = false;

  constructor(medium: Medium) {
    this.medium = medium;
  }

  load(): Promise<StoredState<string>> {
    return this.medium.durable.load();
  }

  write(write: Write, done: Done): void {
    this.waiting.push({ write, done });
    if (this.#isSyncScheduled) return;
    this.#isSyncScheduled = true;
    setImmediate(() => {
      this.#isSyncScheduled = false;
      if (!this.hasCrashed) this.sync();
    });
  }

  protected sync(): void {
    const group = this.waiting.splice(0);
    this.hasFailed ||= this.medium.isFailing;
    if (!this.hasFailed) for (const { write } of group) this.commit(write);
    const failure = this.hasFailed ? new Error('the medium fails') : null;
    for (const { done } of group) done(failure);
  }

  protected commit(write: Write): void {
    this.medium.durable.write(write, () => {});
  }

  saveSnapshot(meta: SnapshotMeta, data: Uint8Array, done: Done): void {
    setImmediate(() => {
      if (this.hasCrashed) return;
      if (this.medium.isFailing) return done(new Error('the medium fails'));
      this.medium.durable.saveSnapshot(meta, data, done);
    });
  }

  readSnapshot(
    ...[index, offset, maxBytes, done]: Parameters<LogStore<string>['readSnapshot']>
  ): void {
    this.medium.durable.readSnapshot(index, offset, maxBytes, (part) =>
      setImmediate(() => done(part)),
    );
  }

  compact(index: SnapshotMeta['index']): void {
    this.medium.durable.compact(index);
  }

  /** Simulates a crash, in which only some parts of the pending writes reach the medium. */
  crash(): void {
    this.hasCrashed = true;
    const parts = this.waiting.splice(0).flatMap(({ write }) => partsOf(write));
    for (const part of parts.slice(0, this.medium.survivingParts)) this.commit(part);
    this.medium.survivingParts = (this.medium.survivingParts + 3) % 20;
    this.medium.discardPartialSnapshot();
  }
}

/** A conformance harness that opens stores of the given class on one medium. */
export function delayedHarness(
  create: (medium: Medium) => DelayedStore = (medium) => new DelayedStore(medium),
): FailingStoreHarness {
  const medium = new Medium();
  let store: DelayedStore | null = null;
  return {
    async open() {
      medium.isFailing = false;
      store = create(medium);
      return store;
    },
    async close() {
      medium.discardPartialSnapshot();
    },
    async crash() {
      store?.crash();
    },
    async destroy() {},
    fail() {
      medium.isFailing = true;
    },
    recover() {
      medium.isFailing = false;
    },
  };
}
