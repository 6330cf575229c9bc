/** Compares two B+ trees. It skips the nodes that they share, so it is quick if little has changed. */

import type { Change } from './ordered-map.ts';
import { sorted, type Tree } from './tree.ts';

/** The changes that lead from one tree to another, in the order of their keys. */
export function* changesBetween<Value>(
  before: Tree<unknown>,
  after: Tree<Value>,
  isSame: (before: unknown, after: Value) => boolean = Object.is,
): Iterable<Change<Value>> {
  const old = new Walk(before);
  const now = new Walk(after);
  for (;;) {
    if (old.isBetweenLeaves && now.isBetweenLeaves) skipShared(old, now);
    const oldKey = old.key();
    const key = now.key();
    // `===` would load both texts from memory, also when they are one and the same.
    if (Object.is(oldKey, key)) {
      if (key === null) return;
      const value = now.take();
      if (!isSame(old.take(), value)) yield [key, value];
    } else if (key !== null && (oldKey === null || key < oldKey)) yield [key, now.take()];
    else {
      old.take();
      yield [oldKey as string, undefined];
    }
  }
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
  /** The nodes behind the current leaf, the next one last. */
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
    const { keys, values, children } = sorted(this.ahead.pop() as Tree<Value>);
    if (children !== null) return void this.ahead.push(...children.toReversed());
    this.#keys = keys;
    this.#values = values as readonly Value[];
    this.#at = 0;
  }
}
