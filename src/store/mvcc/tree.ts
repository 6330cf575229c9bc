/** The nodes of a B+ tree. */

/** A leaf has values, and an inner node has children. */
export interface Tree<Value> {
  /** For an inner node, a lower bound of the keys below each child. */
  readonly keys: string[];
  readonly values: Value[] | null;
  readonly children: readonly Tree<Value>[] | null;
  /** The number of entries below this node. */
  readonly size: number;
}

/** The position of the first key that is not before `key`. */
export function firstFrom(keys: readonly string[], key: string): number {
  let low = 0;
  let high = keys.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((keys[middle] as string) < key) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** The same as `splice`, which takes three times as long in such short arrays. */
export function insertAt<Item>(items: Item[], at: number, item: Item): void {
  for (let from = items.push(item) - 1; from > at; from--) items[from] = items[from - 1] as Item;
  items[at] = item;
}
