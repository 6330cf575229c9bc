/** A cache of the latest changes and their versions, which saves lookups for watches that are up to date. */

import type { Bytes } from './requests.ts';
import { bytesOf, type ChangeRecord, type Version } from './versions.ts';

export interface CachedChange extends ChangeRecord {
  /** The version that the change has replaced. */
  readonly before?: Version | undefined;
  /** The new version, and its value. */
  readonly after?: Version | undefined;
  readonly value?: Bytes | undefined;
}

export interface RevisionChanges {
  readonly revision: number;
  readonly changes: CachedChange[];
  bytes: number;
}

export class RecentChanges {
  readonly #maxBytes: number;
  #revisions: RevisionChanges[] = [];
  #bytes = 0;
  /** Changes up to this revision may be missing. */
  #droppedUntil = 0;

  /** @param maxBytes all changes are dropped when their size exceeds this */
  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  add(revision: number, change: CachedChange): void {
    if (revision <= this.#droppedUntil) return;
    const { before, after } = change;
    const bytes = (before ? bytesOf(before) : 0) + (after ? bytesOf(after) : 0);
    this.#bytes += bytes;
    if (this.#bytes > this.#maxBytes) return this.dropUntil(revision);
    const last = this.#revisions.at(-1);
    if (last?.revision !== revision)
      return void this.#revisions.push({ revision, changes: [change], bytes });
    last.changes.push(change);
    last.bytes += bytes;
  }

  /** Marks the changes up to `revision` as lost, so that they are read from the history. */
  dropUntil(revision: number): void {
    this.#droppedUntil = revision;
    this.#revisions = [];
    this.#bytes = 0;
  }

  /**
   * Removes the cached changes up to revision `until`, and returns those at revision `from` or later. Returns null if
   * the cache has dropped some of the requested changes.
   */
  take(from: number, until: number): readonly RevisionChanges[] | null {
    const end = this.#revisions.findLastIndex(({ revision }) => revision <= until) + 1;
    const taken = this.#revisions.splice(0, end);
    for (const { bytes } of taken) this.#bytes -= bytes;
    return from <= this.#droppedUntil ? null : taken.filter(({ revision }) => revision >= from);
  }
}
