/** Stores with seeded bugs that appear only with crashes, failures or pending operations. */

import { partsOf } from '../../src/persistence/stored-contents.ts';
import type { SnapshotMeta } from '../../src/raft/index.ts';
import type { Done, Read, Write } from './buggy-store.ts';
import { DelayedStore, type Medium } from './delayed-store.ts';

function delayedStoreBug(
  defect: string,
  create: (medium: Medium) => DelayedStore,
): { readonly defect: string; readonly create: (medium: Medium) => DelayedStore } {
  return { defect, create };
}

export const buggyDelayedStores: readonly ReturnType<typeof delayedStoreBug>[] = [
  delayedStoreBug(
    'acknowledges a write before it is durable',
    (medium) =>
      new (class extends DelayedStore {
        override write(write: Write, done: Done): void {
          super.write(write, () => {});
          done(null);
        }
      })(medium),
  ),
  delayedStoreBug(
    'loses only the first pending write in a crash',
    (medium) =>
      new (class extends DelayedStore {
        override crash(): void {
          this.waiting.shift();
          super.crash();
        }
      })(medium),
  ),
  delayedStoreBug(
    'writes entries before term and vote',
    (medium) =>
      new (class extends DelayedStore {
        override crash(): void {
          const nothing = { snapshotChunk: null, truncateFrom: null, entries: [] };
          this.waiting = this.waiting.flatMap(({ write, done }) => [
            { write: { ...write, hardState: null }, done },
            { write: { ...nothing, hardState: write.hardState }, done },
          ]);
          super.crash();
        }
      })(medium),
  ),
  delayedStoreBug('keeps a partly received snapshot after a crash', (medium) => {
    medium.discardPartialSnapshot = () => {};
    return new (class extends DelayedStore {
      override crash(): void {
        const { waiting } = this;
        const half = waiting.find(({ write }) => write.snapshotChunk?.isLast === false);
        super.crash();
        if (half?.write.snapshotChunk?.isLast !== false) return;
        const chunk = { ...half.write.snapshotChunk, isLast: true };
        this.commit({ ...half.write, hardState: null, snapshotChunk: chunk, entries: [] });
      }
    })(medium);
  }),
  delayedStoreBug(
    'acknowledges writes in reverse order',
    (medium) =>
      new (class extends DelayedStore {
        protected override sync(): void {
          const { waiting } = this;
          const reports: (() => void)[] = [];
          this.waiting = waiting.map(({ write, done }) => ({
            write,
            done: (failure) => void reports.unshift(() => done(failure)),
          }));
          super.sync();
          for (const report of reports) report();
        }
      })(medium),
  ),
  delayedStoreBug(
    'lets a write from a callback overtake queued writes',
    (medium) =>
      new (class extends DelayedStore {
        #isReporting = false;

        override write(write: Write, done: Done): void {
          if (!this.#isReporting) return super.write(write, done);
          this.commit(write);
          done(null);
        }

        protected override sync(): void {
          this.#isReporting = true;
          const [first, ...rest] = this.waiting;
          if (first !== undefined) {
            this.waiting = [first];
            super.sync();
          }
          this.#isReporting = false;
          this.waiting.push(...rest);
          if (this.waiting.length > 0) setImmediate(() => this.sync());
        }
      })(medium),
  ),
  delayedStoreBug(
    'reports a failed write as successful',
    (medium) =>
      new (class extends DelayedStore {
        override write(write: Write, done: Done): void {
          super.write(write, () => done(null));
        }
      })(medium),
  ),
  delayedStoreBug(
    'accepts writes again after a failure',
    (medium) =>
      new (class extends DelayedStore {
        protected override sync(): void {
          this.hasFailed = false;
          super.sync();
        }
      })(medium),
  ),
  delayedStoreBug(
    'acknowledges a barrier after a failure',
    (medium) =>
      new (class extends DelayedStore {
        override write(write: Write, done: Done): void {
          const isBarrier = partsOf(write).length === 0;
          super.write(write, (failure) => done(isBarrier ? null : failure));
        }
      })(medium),
  ),
  delayedStoreBug(
    'acknowledges a snapshot that it has not saved',
    (medium) =>
      new (class extends DelayedStore {
        override saveSnapshot(meta: SnapshotMeta, data: Uint8Array, done: Done): void {
          super.saveSnapshot(meta, data, () => done(null));
        }
      })(medium),
  ),
  delayedStoreBug(
    'removes the older snapshot before it saves the newer one',
    (medium) =>
      new (class extends DelayedStore {
        #isGone = false;

        override saveSnapshot(meta: SnapshotMeta, data: Uint8Array, done: Done): void {
          this.#isGone = true;
          super.saveSnapshot(meta, data, (failure) => {
            this.#isGone = failure !== null;
            done(failure);
          });
        }

        override readSnapshot(...read: Read): void {
          if (this.#isGone) read[3](null);
          else super.readSnapshot(...read);
        }
      })(medium),
  ),
];
