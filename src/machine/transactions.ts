import { estimateJsonSize } from './fields.ts';
import { canonicalJson, type Json } from './json.ts';
import type { StateMachine } from './machine.ts';

/** One step of a transaction: reads a key, appends to its list, or writes its value. */
export type MicroOperation =
  | { readonly kind: 'read'; readonly key: Json }
  /** Appends to the key's list. A missing key has an empty list. */
  | { readonly kind: 'append'; readonly key: Json; readonly value: Json }
  | { readonly kind: 'write'; readonly key: Json; readonly value: Json };

/** A list of micro-operations that take effect atomically. */
export type Transaction = readonly MicroOperation[];

/** The result of a transaction. */
export type TransactionResult =
  /** The results of the reads, in order; null for a missing key. */
  | { readonly kind: 'committed'; readonly reads: readonly Json[] }
  /** Nothing was changed, because an append targeted a non-list, or a value or the reads exceeded the size limit. */
  | { readonly kind: 'aborted'; readonly reason: 'notAList' | 'tooLarge' };

/** All keys and their values. */
export type TransactionsSnapshot = readonly Item[];

/** A key and its value. Items are immutable: an update replaces the item. */
export type Item = {
  readonly key: Json;
  /** The approximate size in bytes. */
  readonly weight: number;
} & (
  | { readonly kind: 'value'; readonly value: Json }
  /**
   * A list, stored as the first `length` entries of a shared array. Any further entries were appended by later or
   * aborted transactions.
   */
  | {
      readonly kind: 'list';
      readonly elements: Json[];
      /** The number of elements that belong to this item. */
      readonly length: number;
    }
);

/**
 * The maximum size of one transaction's reads, in bytes, because the result is cached and
 * sent between nodes. The same limit applies to each key, so that every key can be read.
 */
export const maxReadBytes: number = 2 * 1024 * 1024;

/**
 * Transactions over keys that hold a value or a list. They are strictly serializable: each one
 * takes effect as a whole, at one place in the order of all transactions, or not at all.
 */
export class TransactionsMachine
  implements StateMachine<Transaction, Transaction, TransactionResult, TransactionsSnapshot>
{
  /** The key-value pairs, indexed by the key's canonical JSON, so that 1, "1", [1] and null are different keys. */
  readonly #items = new Map<string, Item>();

  apply(transaction: Transaction): TransactionResult {
    const written = new Map<string, Item>();
    const result = this.#run(transaction, written);
    if (result.kind === 'aborted') return result;
    for (const [name, item] of written) this.#items.set(name, item);
    return result;
  }

  /** Returns the same result as `apply` without changing the state. Use it for read-only transactions. */
  query(transaction: Transaction): TransactionResult {
    return this.#run(transaction, new Map());
  }

  #run(transaction: Transaction, written: Map<string, Item>): TransactionResult {
    const reads: Json[] = [];
    let readBytes = 0;
    for (const operation of transaction) {
      const name = canonicalJson(operation.key);
      const item = written.get(name) ?? this.#items.get(name);
      if (operation.kind === 'read') {
        readBytes += item?.weight ?? 8;
        if (readBytes > maxReadBytes) return { kind: 'aborted', reason: 'tooLarge' };
        reads.push(item === undefined ? null : contentOf(item));
      } else {
        const next = operation.kind === 'write' ? write(operation) : append(item, operation);
        if (next === null) return { kind: 'aborted', reason: 'notAList' };
        if (next.weight > maxReadBytes) return { kind: 'aborted', reason: 'tooLarge' };
        written.set(name, next);
      }
    }
    return { kind: 'committed', reads };
  }

  snapshot(): TransactionsSnapshot {
    return [...this.#items.values()];
  }

  restore(snapshot: TransactionsSnapshot): void {
    this.#items.clear();
    for (const item of snapshot) {
      const copy = item.kind === 'list' ? { ...item, elements: elementsOf(item) } : item;
      this.#items.set(canonicalJson(item.key), copy);
    }
  }
}

type WriteOperation = Exclude<MicroOperation, { readonly kind: 'read' }>;

function write({ key, value }: WriteOperation): Item {
  return { kind: 'value', key, value, weight: 8 + estimateJsonSize(value) };
}

/** Appends to a key's list without copying it. Older versions share the array, but read only up to their `length`. */
function append(item: Item | undefined, { key, value }: WriteOperation): Item | null {
  if (item?.kind === 'value' && !Array.isArray(item.value)) return null;
  const elements = item?.kind === 'list' ? item.elements : [...((item?.value ?? []) as Json[])];
  const length = item?.kind === 'list' ? item.length : elements.length;
  elements.length = length; // drop elements left by an aborted transaction
  elements.push(value);
  const weight = (item?.weight ?? 8) + 8 + estimateJsonSize(value);
  return { kind: 'list', key, elements, length: length + 1, weight };
}

export function contentOf(item: Item): Json {
  return item.kind === 'value' ? item.value : elementsOf(item);
}

function elementsOf({ elements, length }: Extract<Item, { readonly kind: 'list' }>): Json[] {
  return elements.slice(0, length);
}
