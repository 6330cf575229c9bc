/**
 * Keeps compacted history available to the watches that are still reading it. A watch can fall behind even if its
 * client is fast, because the member is slow, for example after a large deletion of other keys. A compaction must not
 * cancel such a watch.
 */

import type { Cancel, Clock } from '../../../replica/index.ts';
import type { Keyspace, KeyspaceView } from '../../mvcc/keyspace.ts';
import { RefCount } from '../../mvcc/ref-count.ts';
import type { Thresholds } from '../../tuning/thresholds.ts';
import type { KeyReader } from '../machine/readers.ts';

/** The part of the keyspace that watches use. */
export interface WatchedKeys extends KeyReader, Pick<Keyspace, 'thresholds'> {
  readonly sizes: { readonly writtenBytes: number };
  readonly recent: Pick<Keyspace['recent'], 'take'>;
}

interface RetainedView {
  readonly view: KeyspaceView;
  readonly uses: RefCount;
  readonly release: () => void;
  /** `writtenBytes` of the keyspace when the view was taken. */
  readonly writtenBytes: number;
  readonly cancelTimer: Cancel;
}

export class RetainedHistory {
  readonly #clock: Pick<Clock, 'after'>;
  readonly #thresholds: Thresholds;
  /** Keyspace views from before recent compactions, oldest first. Together they cover the history without gaps. */
  readonly #retained: RetainedView[] = [];

  constructor(clock: Pick<Clock, 'after'>, thresholds: Thresholds) {
    this.#clock = clock;
    this.#thresholds = thresholds;
  }

  /** The first revision that is kept; infinite if none is. */
  get firstRevision(): number {
    return this.#retained[0]?.view.compactRevision ?? Number.POSITIVE_INFINITY;
  }

  /** Keeps a view of the current history. Must be called before a compaction. */
  retain(keyspace: WatchedKeys): void {
    const { writtenBytes } = keyspace.sizes;
    const { revisionBytes, keptHistoryMs } = this.#thresholds;
    // Limit the memory: the views pin everything that was written between them.
    this.#dropWhile((oldest) => writtenBytes - oldest.writtenBytes > revisionBytes);
    const view = keyspace.view();
    const uses = new RefCount(view.release);
    const cancelTimer = this.#clock.after(keptHistoryMs, () =>
      this.#dropWhile((oldest) => oldest.view === view),
    );
    this.#retained.push({ view, uses, release: uses.add(), writtenBytes, cancelTimer });
  }

  /** Returns the newest keyspace view that still contains `revision`. The caller must release it. */
  viewFrom(revision: number, keyspace: WatchedKeys): KeyspaceView {
    const retained = this.#retained.findLast(({ view }) => view.compactRevision <= revision);
    if (retained === undefined || revision >= keyspace.compactRevision) return keyspace.view();
    this.#thresholds.onMode?.('history is retained for a watch');
    return { ...retained.view, release: retained.uses.add() };
  }

  /** Releases the views that end before `revision`, the oldest revision that any watch still needs. */
  dropBefore(revision: number): void {
    this.#dropWhile(({ view }) => view.revision < revision);
  }

  #dropWhile(isOver: (oldest: RetainedView) => boolean): void {
    for (let oldest = this.#retained[0]; oldest && isOver(oldest); oldest = this.#retained[0]) {
      this.#retained.shift();
      oldest.cancelTimer();
      oldest.release();
    }
  }
}
