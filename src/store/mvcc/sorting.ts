/** Sorts in steps, so that other work can be done in between. */

import type { Steps } from './steps.ts';

/** Compares two items, as for `Array.sort`. */
type Compare<Item> = (one: Item, other: Item) => number;

const ascending = <Item>(one: Item, other: Item): number =>
  one < other ? -1 : one > other ? 1 : 0;

/**
 * A stable sort, in steps.
 *
 * @param stepItems how many items one step sorts or merges
 * @param compare optional for strings
 */
export function* sortSteps<Item>(
  items: readonly Item[],
  stepItems: number,
  compare?: Compare<Item>,
): Steps<readonly Item[]> {
  let runs: Item[][] = [];
  for (let at = 0; at < items.length; at += stepItems) {
    runs.push(items.slice(at, at + stepItems).sort(compare));
    yield;
  }
  while (runs.length > 1) {
    const longer: Item[][] = [];
    for (let at = 0; at < runs.length; at += 2) {
      longer.push(
        yield* merge(runs[at] ?? [], runs[at + 1] ?? [], stepItems, compare ?? ascending),
      );
    }
    runs = longer;
  }
  return runs[0] ?? [];
}

function* merge<Item>(
  first: Item[],
  second: readonly Item[],
  stepItems: number,
  compare: Compare<Item>,
): Steps<Item[]> {
  if (second.length === 0) return first;
  const merged: Item[] = [];
  let [a, b] = [0, 0];
  while (a < first.length || b < second.length) {
    const [one, other] = [first[a] as Item, second[b] as Item];
    const isFirst = b === second.length || (a < first.length && compare(one, other) <= 0);
    merged.push(isFirst ? one : other);
    if (isFirst) a++;
    else b++;
    if (merged.length % stepItems === 0) yield;
  }
  return merged;
}
