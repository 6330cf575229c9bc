/** Compares two B+ trees. It skips the nodes that they share, so it is quick if little has changed. */

import type { Tree } from './tree.ts';

/** Some keys in their order, and the new value of each. Undefined removes it. */
export interface ChangeBatch<Value> {
  readonly keys: readonly string[];
  readonly values: readonly (Value | undefined)[];
}

type IsSame<Value> = (before: unknown, after: Value) => boolean;

const batchChanges = 64;

/** The changes that lead from one tree to another, in the order of their keys. */
export function* changesBetween<Value>(
  before: Tree<unknown>,
  after: Tree<Value>,
  isSame: IsSame<Value> = Object.is,
): Iterable<ChangeBatch<Value>> {
  const old = new Walk(before);
  const now = new Walk(after);
  for (;;) {
    const batch = nextChanges(old, now, isSame);
    if (batch.keys.length === 0) return;
    yield batch;
  }
}

function nextChanges<Value>(
  old: Walk<unknown>,
  now: Walk<Value>,
  isSame: IsSame<Value>,
): ChangeBatch<Value> {
  const keys: string[] = [];
  const values: (Value | undefined)[] = [];
  while (keys.length < batchChanges) {
    if (old.isBetweenLeaves && now.isBetweenLeaves) skipShared(old, now);
    const oldKey = old.key();
    const key = now.key();
    // `===` would load both strings from memory, even when they are the same object.
    const isInBoth = Object.is(oldKey, key);
    if (key !== null && (isInBoth || oldKey === null || key < oldKey)) {
      const value = now.take();
      if (isInBoth && isSame(old.take(), value)) continue;
      keys.push(key);
      values.push(value);
    } else if (oldKey !== null) {
      old.take();
      keys.push(oldKey);
      values.push(undefined);
    } else break;
  }
  return { keys, values };
}

function skipShared(one: Walk<unknown>, other: Walk<unknown>): void {
  for (;;) {
    const [first, second] = [one.ahead.at(-1), other.ahead.at(-1)];
    if (first === undefined || second === undefined) return;
    if (first === second) {
      one.ahead.pop();
      other.ahead.pop();
    } else if (first.children === null || second.children === null) {
      if (first.children === second.children) return;
      (first.children === null ? other : one).enter();
    } else (first.size >= second.size ? one : other).enter();
  }
}

/** Goes through the entries of a tree. */
class Walk<Value> {
  /** The nodes after the current leaf, the next one last. */
  readonly ahead: Tree<Value>[];
  #keys: readonly string[] = [];
  #values: readonly Value[] = [];
  #at = 0;

  constructor(root: Tree<Value>) {
    this.ahead = [root];
  }

  get isBetweenLeaves(): boolean {
    return this.#at === this.#keys.length;
  }

  /** The next key, or null at the end. */
  key(): string | null {
    while (this.isBetweenLeaves) {
      if (this.ahead.length === 0) return null;
      this.enter();
    }
    return this.#keys[this.#at] as string;
  }

  /** Returns the value of that key, and moves on. */
  take(): Value {
    return this.#values[this.#at++] as Value;
  }

  /** Goes down into the next node. */
  enter(): void {
    const { keys, values, children } = this.ahead.pop() as Tree<Value>;
    if (children !== null) return void this.ahead.push(...children.toReversed());
    this.#keys = keys;
    this.#values = values as readonly Value[];
    this.#at = 0;
  }
}
