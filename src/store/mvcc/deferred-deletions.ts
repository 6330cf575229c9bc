/** The deferred deletions of a keyspace. Their ranges do not overlap, so each can be carried out by itself. */

import { DeferredDeletion } from './deferred-deletion.ts';
import { oldEntry, type Remaining } from './deferred-views.ts';
import { everything, type KeyRange } from './ordered-map.ts';
import type { Steps } from './steps.ts';
import type { Version, Versions } from './versions.ts';

/** Each deletion makes reads a little slower. */
const maxDeletions = 64;

/** The names of rewritten keys are in memory and in snapshots. They may take this many bytes. */
const maxRewrittenBytes = 8 * 1024 * 1024;

/** How many keys are deleted in one step. */
export const stepKeys = 500;

/** The keyspace, as its deletions use it. */
export interface Owner {
  versions(): Versions;
  compactRevision(): number;
  noteTombstones(bytes: number): void;
  /** Drops a version that no map has any more. */
  forget(version: Version): void;
}

export class DeferredDeletions {
  readonly #owner: Owner;
  /** The oldest first. */
  #all: readonly DeferredDeletion[] = [];

  constructor(owner: Owner) {
    this.#owner = owner;
  }

  get isEmpty(): boolean {
    return this.#all.length === 0;
  }

  get oldestRevision(): number | undefined {
    return this.#all[0]?.revision;
  }

  get remaining(): Remaining[] {
    return this.#all.map(({ remaining }) => remaining);
  }

  /** Whether commands must wait until the deletions have passed some of the rewritten keys. */
  get isOverrun(): boolean {
    return this.#all.reduce((sum, each) => sum + each.rewrittenBytes, 0) > maxRewrittenBytes;
  }

  mayAdd(range: KeyRange): boolean {
    return this.#all.length < maxDeletions && !this.#all.some((each) => each.meets(range));
  }

  add(revision: number, range: KeyRange): void {
    this.#all = [...this.#all, new DeferredDeletion(revision, range)];
  }

  noteCreated(key: string): void {
    for (const each of this.#all) each.noteCreated(key);
  }

  noteDeleted(key: string): void {
    for (const each of this.#all) each.noteDeleted(key);
  }

  /**
   * Carries out a part of the oldest deletion. Commands may be applied between the steps.
   *
   * @param isCollected whether it is compacted, and all garbage before it is collected
   * @returns whether more can be done
   */
  *carryOut(limit: number = stepKeys, isCollected = false): Steps<boolean> {
    const [oldest] = this.#all;
    if (oldest !== undefined) yield* this.#carryOut(oldest, everything, limit, isCollected);
    return !this.isEmpty && !this.#owner.versions().hasEnded;
  }

  /** Carries out as much as the commands need that touch these ranges. */
  *makeWay(ranges: readonly KeyRange[]): Steps<void> {
    while (this.isOverrun && !this.#owner.versions().hasEnded) {
      const fullest = this.#all.reduce((a, b) => (b.rewrittenBytes > a.rewrittenBytes ? b : a));
      yield* this.#carryOut(fullest, everything, stepKeys, false);
    }
    for (const deletion of this.#all) {
      for (let rest of ranges as (KeyRange | null)[]) {
        while (rest !== null && deletion.meets(rest))
          rest = yield* this.#carryOut(deletion, rest, stepKeys, false);
      }
    }
  }

  /** Returns the part of the range that remains. */
  *#carryOut(
    deletion: DeferredDeletion,
    range: KeyRange,
    limit: number,
    isCollected: boolean,
  ): Steps<KeyRange | null> {
    const owner = this.#owner;
    const versions = owner.versions();
    const { taken, rest } = yield* deletion.take(versions, range, limit);
    // What is compacted already need not be written first. But the compacted revision itself can still be watched.
    if (isCollected) for (const version of taken) owner.forget(version);
    else versions.old.write(taken.map(oldEntry));
    if (!isCollected || deletion.revision === owner.compactRevision())
      owner.noteTombstones(deletion.writeTombstones(versions, taken));
    this.#all = this.#all.filter((each) => each.meets(everything));
    return rest;
  }
}
