/**
 * The nodes of a B+ tree. New entries may wait at the end of a leaf until it is read or full. To find the
 * place of one entry, several keys must be loaded from all over the memory. For many, each is loaded once.
 */

/** A leaf has values, and an inner node has children. */
export interface Tree<Value> {
  /** For an inner node, a lower bound of the keys below each child. */
  readonly keys: string[];
  readonly values: Value[] | null;
  readonly children: readonly Tree<Value>[] | null;
  /** The number of entries below this node. */
  readonly size: number;
  /** So many entries at the end of a leaf are not in their place yet. */
  unsorted: number;
}

/** Puts all entries in their place, so that the node can be read. Views may share it meanwhile. */
export function sorted<Node extends Tree<unknown>>(node: Node): Node {
  const { keys, values } = node;
  for (; node.unsorted > 0; node.unsorted--) {
    const from = keys.length - node.unsorted;
    const to = firstFrom(keys, keys[from] as string, from);
    moveBack(keys, from, to);
    moveBack(values as unknown[], from, to);
  }
  return node;
}

/** The position of the first key that is not before `key`, among those before `end`. */
export function firstFrom(keys: readonly string[], key: string, end: number = keys.length): number {
  let low = 0;
  let high = end;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((keys[middle] as string) < key) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** The same as `splice`, which takes three times as long in such short arrays. */
export function insertAt<Item>(items: Item[], at: number, item: Item): void {
  moveBack(items, items.push(item) - 1, at);
}

function moveBack<Item>(items: Item[], from: number, to: number): void {
  const item = items[from] as Item;
  for (let at = from; at > to; at--) items[at] = items[at - 1] as Item;
  items[to] = item;
}
