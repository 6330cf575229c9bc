/**
 * The interface of sorted maps, which hold a keyspace's state. Keys are byte strings: strings with one
 * character for each byte, which sort as their bytes do.
 */

import { awaited, type Steps } from './steps.ts';

/** The keys from `from` (inclusive) to `to` (exclusive). A null `to` means no upper bound. */
export interface KeyRange {
  readonly from: string;
  readonly to: string | null;
}

export const everything: KeyRange = { from: '', to: null };

export const oneKey = (key: string): KeyRange => ({ from: key, to: `${key}\0` });

export const isOneKey = ({ from, to }: KeyRange): boolean =>
  to !== null && to.length === from.length + 1 && to.endsWith('\0') && to.startsWith(from);

export const isEmpty = ({ from, to }: KeyRange): boolean => to !== null && from >= to;

export const intersection = (one: KeyRange, other: KeyRange): KeyRange => ({
  from: one.from > other.from ? one.from : other.from,
  to: one.to === null || (other.to !== null && other.to < one.to) ? other.to : one.to,
});

export const isIn = ({ from, to }: KeyRange, key: string): boolean =>
  key >= from && (to === null || key < to);

/** Whether a range read may have been truncated by its entry limit or its byte limit. */
export const mayHaveMore = (found: Entries<unknown>, limit: number): boolean =>
  found.length >= limit || found.isCut === true;

/** Returns the part of a range that remains to be read after the entries in `found`, or null if nothing remains. */
export function restOf({ to }: KeyRange, found: Entries<unknown>, limit: number): KeyRange | null {
  const last = mayHaveMore(found, limit) ? found.at(-1) : undefined;
  return last === undefined ? null : { from: `${last[0]}\0`, to };
}

export type Entries<Value> = readonly (readonly [key: string, value: Value])[] & {
  /** Whether the read stopped at `maxBytes` before it reached the requested number of entries. */
  readonly isCut?: boolean;
};

/** An immutable snapshot of a map. Methods return a promise only if they must wait for the disk. */
export interface View<Value> {
  get(key: string): Value | undefined | Promise<Value | undefined>;
  /**
   * Reads the first entries of a range, or with `isReverse` the last ones in descending order.
   *
   * @param maxBytes a disk-backed map stops after this many bytes. `restOf` returns the remaining range
   */
  read(
    range: KeyRange,
    limit: number,
    isReverse?: boolean,
    maxBytes?: number,
  ): Entries<Value> | Promise<Entries<Value>>;
  count(range: KeyRange): number | Promise<number>;
}

/** A view that must be released. It pins obsolete files on disk until then, or until it is garbage-collected. */
export interface Releasable {
  release(): void;
}

/** Runs `work` on a view, and releases the view afterwards. */
export async function releasing<State extends Releasable, Result>(
  state: State,
  work: (state: State) => Promise<Result>,
): Promise<Result> {
  try {
    return await work(state);
  } finally {
    state.release();
  }
}

/** A mutable sorted map. Range reads need a `View`. */
export interface OrderedMap<Value> extends Pick<View<Value>, 'get'> {
  /**
   * Stores a value. `isNew` says that the key is not in the map yet, and is only needed by maps that count their keys.
   */
  set(key: string, value: Value, isNew?: boolean): void;
  delete(key: string): void;
}

/** Reads one key. Yields only if the read must wait. */
export function* valueAt<Value>(
  map: Pick<View<Value>, 'get'>,
  key: string,
): Steps<Value | undefined> {
  const found = map.get(key);
  return found instanceof Promise ? yield* awaited(found) : found;
}
