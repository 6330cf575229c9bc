/**
 * A sorted map in memory: a copy-on-write B+ tree. A view shares the tree's nodes, so a later write copies each shared
 * node before changing it.
 */

import type { Entries, KeyRange, OrderedMap, View } from './ordered-map.ts';

const maxItems = 64;

/** A tree node with fewer items than this is merged with its neighbour, if their items fit into one node. */
const minItems = 16;

/** A leaf has values, and an inner node has children. */
interface Node<Value> {
  /** The copy-on-write token. If it differs from the map's, a view may share this node, so a write must copy it. */
  readonly owner: object;
  /** In a leaf, the keys of its entries. In an inner node, a lower bound for the keys in each child's subtree. */
  readonly keys: string[];
  readonly values: Value[] | null;
  readonly children: Node<Value>[] | null;
  /** The number of entries below this node. */
  size: number;
}

type Leaf<Value> = Node<Value> & { readonly values: Value[] };

/** A synchronous view. */
export interface MemoryView<Value> extends View<Value> {
  get(key: string): Value | undefined;
  read(range: KeyRange, limit: number, isReverse?: boolean): Entries<Value>;
  count(range: KeyRange): number;
}

export class MemoryMap<Value> implements OrderedMap<Value> {
  #owner: object = {};
  #root: Node<Value> = emptyLeaf(this.#owner);

  get size(): number {
    return this.#root.size;
  }

  get(key: string): Value | undefined {
    return get(this.#root, key);
  }

  read(range: KeyRange, limit: number, isReverse = false): Entries<Value> {
    return read(this.#root, range, limit, isReverse);
  }

  count(range: KeyRange): number {
    return count(this.#root, range);
  }

  view(): MemoryView<Value> {
    this.#owner = {};
    const root = this.#root;
    return {
      get: (key) => get(root, key),
      read: (range, limit, isReverse = false) => read(root, range, limit, isReverse),
      count: (range) => count(root, range),
    };
  }

  set(key: string, value: Value): void {
    this.#root = this.#owned(this.#root);
    const added = this.#insert(this.#root, key, value);
    if (added === null) return;
    const children = [this.#root, added];
    const keys = [this.#root.keys[0] as string, added.keys[0] as string];
    const size = this.#root.size + added.size;
    this.#root = { owner: this.#owner, keys, values: null, children, size };
  }

  /** Inserts an entry into a subtree. Returns the new right sibling if `node` had to be split, and otherwise null. */
  #insert(node: Node<Value>, key: string, value: Value): Node<Value> | null {
    const { keys, values, children } = node;
    if (children === null) {
      const at = firstFrom(keys, key);
      if (at < keys.length && keys[at] === key) {
        (values as Value[])[at] = value;
        return null;
      }
      insertAt(keys, at, key);
      insertAt(values as Value[], at, value);
      node.size++;
    } else {
      const at = childAt(keys, key);
      const child = this.#owned(children[at] as Node<Value>);
      children[at] = child;
      const sizeBefore = child.size;
      const added = this.#insert(child, key, value);
      if (at === 0 && key < (keys[0] as string)) keys[0] = key;
      node.size += child.size - sizeBefore + (added?.size ?? 0);
      if (added !== null) {
        insertAt(keys, at + 1, added.keys[0] as string);
        insertAt(children, at + 1, added);
      }
    }
    if (keys.length <= maxItems) return null;
    // Split at the end when appending. Otherwise ascending inserts would leave all nodes half empty.
    const isAppended = key >= (keys[maxItems] as string);
    return this.#split(node, isAppended ? maxItems : keys.length >>> 1);
  }

  /** Moves the items at index `middle` and above into a new node. */
  #split(node: Node<Value>, middle: number): Node<Value> {
    const keys = node.keys.splice(middle);
    const values = node.values?.splice(middle) ?? null;
    const children = node.children?.splice(middle) ?? null;
    const size = sizeOf(keys, children);
    node.size -= size;
    return { owner: this.#owner, keys, values, children, size };
  }

  delete(key: string): void {
    if (this.get(key) === undefined) return;
    this.#root = this.#owned(this.#root);
    this.#remove(this.#root, key);
    const { children } = this.#root;
    if (children?.length === 1) this.#root = children[0] as Node<Value>;
    else if (children?.length === 0) this.#root = emptyLeaf(this.#owner);
  }

  /** Removes a key from a subtree. The key must exist. */
  #remove(node: Node<Value>, key: string): void {
    const { keys, values, children } = node;
    node.size--;
    if (children === null) {
      const at = firstFrom(keys, key);
      keys.splice(at, 1);
      values?.splice(at, 1);
      return;
    }
    const at = childAt(keys, key);
    const child = this.#owned(children[at] as Node<Value>);
    children[at] = child;
    this.#remove(child, key);
    if (child.size === 0) {
      keys.splice(at, 1);
      children.splice(at, 1);
    } else if (child.keys.length < minItems) this.#merge(node, Math.max(0, at - 1));
  }

  /** Merges a child with the next one, if both fit into one node. */
  #merge({ keys, children }: Node<Value>, at: number): void {
    const first = children?.[at];
    const second = children?.[at + 1];
    if (!children || !first || !second) return;
    if (first.keys.length + second.keys.length > maxItems) return;
    const merged = this.#owned(first);
    merged.keys.push(...second.keys);
    merged.values?.push(...(second.values ?? []));
    merged.children?.push(...(second.children ?? []));
    merged.size += second.size;
    children.splice(at, 2, merged);
    keys.splice(at + 1, 1);
  }

  /** Returns a tree node that is safe to modify: `node` itself, or a copy if a view may share it. */
  #owned(node: Node<Value>): Node<Value> {
    if (node.owner === this.#owner) return node;
    const { keys, values, children, size } = node;
    return {
      owner: this.#owner,
      keys: keys.slice(),
      values: values?.slice() ?? null,
      children: children?.slice() ?? null,
      size,
    };
  }
}

function emptyLeaf<Value>(owner: object): Node<Value> {
  return { owner, keys: noItems(), values: noItems(), children: null, size: 0 };
}

/**
 * Creates an empty array that V8 expects to hold any type of element. With a plain `[]`, V8 assumes integers, and
 * deoptimizes when the first string is added.
 */
const noItems = <Item>(): Item[] => [null as Item].slice(1);

function sizeOf(keys: readonly string[], children: readonly Node<unknown>[] | null): number {
  return children === null ? keys.length : children.reduce((sum, { size }) => sum + size, 0);
}

/** Returns the index of the child whose subtree contains `key`, or would contain it. */
function childAt(keys: readonly string[], key: string): number {
  // Search from index 1, because keys below the first child's lower bound also belong to the first child.
  let low = 1;
  let high = keys.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (key < (keys[middle] as string)) high = middle;
    else low = middle + 1;
  }
  return low - 1;
}

/** Returns the leaf that contains `key`, or into which `key` would be inserted. */
function leafFor<Value>(root: Node<Value>, key: string): Leaf<Value> {
  let node = root;
  while (node.children !== null) node = node.children[childAt(node.keys, key)] as Node<Value>;
  return node as Leaf<Value>;
}

function get<Value>(root: Node<Value>, key: string): Value | undefined {
  const { keys, values } = leafFor(root, key);
  const at = firstFrom(keys, key);
  return keys[at] === key ? values[at] : undefined;
}

function read<Value>(
  root: Node<Value>,
  range: KeyRange,
  limit: number,
  isReverse: boolean,
): Entries<Value> {
  const found: (readonly [string, Value])[] = [];
  if (range.to === null || range.from < range.to) collect(root, range, limit, isReverse, found);
  return found;
}

function collect<Value>(
  node: Node<Value>,
  range: KeyRange,
  limit: number,
  isReverse: boolean,
  found: (readonly [string, Value])[],
): void {
  const { keys, values, children } = node;
  const { from, to } = range;
  const first = children === null ? firstFrom(keys, from) : childAt(keys, from);
  const end = to === null ? keys.length : firstFrom(keys, to);
  const step = isReverse ? -1 : 1;
  for (let at = isReverse ? end - 1 : first; at >= first && at < end; at += step) {
    if (found.length >= limit) return;
    if (children === null) found.push([keys[at] as string, (values as Value[])[at] as Value]);
    else collect(children[at] as Node<Value>, range, limit, isReverse, found);
  }
}

function count(root: Node<unknown>, { from, to }: KeyRange): number {
  if (to !== null && from >= to) return 0;
  return (to === null ? root.size : countBefore(root, to)) - countBefore(root, from);
}

/** The number of entries before a key. */
function countBefore(root: Node<unknown>, key: string): number {
  let before = 0;
  let node = root;
  while (node.children !== null) {
    const at = childAt(node.keys, key);
    for (let child = 0; child < at; child++) before += (node.children[child] as Node<unknown>).size;
    const next = node.children[at];
    if (next === undefined) return before;
    node = next;
  }
  return before + firstFrom(node.keys, key);
}

/** The position of the first key that is not before `key`. */
function firstFrom(keys: readonly string[], key: string): number {
  let low = 0;
  let high = keys.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((keys[middle] as string) < key) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Inserts an item into an array. `splice` takes three times as long for arrays as short as a tree node's. */
function insertAt<Item>(items: Item[], at: number, item: Item): void {
  for (let from = items.push(item) - 1; from > at; from--) items[from] = items[from - 1] as Item;
  items[at] = item;
}
