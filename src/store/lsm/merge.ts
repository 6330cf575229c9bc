/**
 * A k-way merge of sorted cursors, used by range reads and compactions.
 *
 * The sources are kept sorted by their current keys, so the first one has the next entry. After it advances, it is
 * reinserted in order. If two sources have the same key, the older one is advanced past it, so each key is returned
 * once, with its newest value.
 */

import { keepHiddenClass } from '../../common/keep-hidden-class.ts';
import { compareBytes } from './bytes.ts';
import { Cursor } from './cursor.ts';

export class MergingCursor extends Cursor {
  /** The sources that are not exhausted. Between steps, their keys are sorted and distinct. */
  readonly #sources: Cursor[] = [];
  readonly #all: readonly Cursor[];
  readonly #isReverse: boolean;

  /** @param sources the cursors to merge, ordered from newest to oldest data */
  constructor(sources: readonly Cursor[], isReverse: boolean) {
    super();
    this.#all = sources;
    this.#isReverse = isReverse;
    for (const [age, source] of sources.entries()) source.age = age;
  }

  start(): Promise<void> | null {
    return this.#startFrom(0);
  }

  #startFrom(first: number): Promise<void> | null {
    for (let at = first; at < this.#all.length; at++) {
      const source = this.#all[at] as Cursor;
      const waiting = source.start();
      if (waiting !== null) {
        return waiting.then(async () => {
          await this.#insert(source);
          await this.#startFrom(at + 1);
        });
      }
      const inserting = this.#insert(source);
      if (inserting !== null) return inserting.then(() => this.#startFrom(at + 1) ?? undefined);
    }
    return null;
  }

  #insert(source: Cursor): Promise<void> | null {
    this.#sources.unshift(source);
    return this.#reposition(source, 0);
  }

  next(): Promise<void> | null {
    const first = this.#sources[0] as Cursor;
    const waiting = first.next();
    if (waiting !== null) return waiting.then(() => this.#reposition(first, 0) ?? undefined);
    return this.#reposition(first, 0);
  }

  /**
   * Moves a cursor that has advanced to its sorted position in `#sources`. `free` is the index of a vacant slot, and
   * all cursors before that slot have earlier keys.
   */
  #reposition(moved: Cursor, free: number): Promise<void> | null {
    const sources = this.#sources;
    let source = moved;
    let at = free;
    for (;;) {
      if (source.isAtEnd) {
        sources.splice(at, 1);
        return this.#loadEntry();
      }
      const other = sources[at + 1];
      const order = other === undefined ? -1 : this.#compare(source, other);
      if (order < 0) {
        sources[at] = source;
        return this.#loadEntry();
      }
      if (order > 0) {
        sources[at++] = other as Cursor;
        continue;
      }
      if (source.age < (other as Cursor).age) {
        sources[at++] = source;
        source = other as Cursor;
      }
      const waiting = source.next();
      if (waiting !== null) {
        const [older, place] = [source, at];
        return waiting.then(() => this.#reposition(older, place) ?? undefined);
      }
    }
  }

  #compare(a: Cursor, b: Cursor): number {
    const order = compareBytes(a.key, a.keyStart, a.keyEnd, b.key, b.keyStart, b.keyEnd);
    return this.#isReverse ? -order : order;
  }

  #loadEntry(): null {
    const first = this.#sources[0];
    this.isAtEnd = first === undefined;
    if (first === undefined) return null;
    this.key = first.key;
    this.keyStart = first.keyStart;
    this.keyEnd = first.keyEnd;
    this.value = first.value;
    this.valueStart = first.valueStart;
    this.valueEnd = first.valueEnd;
    this.isDeletion = first.isDeletion;
    return null;
  }
}

keepHiddenClass(new MergingCursor([], false));
