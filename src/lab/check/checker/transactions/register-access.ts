/** The externally visible reads and writes of transactions, by register. */

import { addToGroup } from '../../../model/collections.ts';
import type { RegisterTransaction } from './transaction.ts';

/**
 * A transaction's externally visible access to one key. `read` is the value it read before writing; undefined if there
 * was no such read or the result is unknown. `reads` has all values it read except its own writes; an isolated
 * transaction has at most one such value. `written` is its last write, if any.
 */
export interface Access {
  readonly transaction: number;
  readonly read: string | null | undefined;
  readonly reads: ReadonlySet<string | null>;
  readonly written: string | undefined;
}

/** Groups the reads and writes of the committed transactions by key, in invocation order. */
export function accessesOf(
  transactions: readonly RegisterTransaction[],
  committed: readonly number[],
): ReadonlyMap<string, readonly Access[]> {
  const accesses = new Map<string, Access[]>();
  for (const transaction of committed) {
    for (const [key, access] of accessesIn(transactions, transaction)) {
      addToGroup(accesses, key, access);
    }
  }
  return accesses;
}

type Reads = Set<string | null>;

function accessesIn(
  transactions: readonly RegisterTransaction[],
  transaction: number,
): ReadonlyMap<string, Access> {
  const accesses = new Map<string, Access & { readonly reads: Reads }>();
  const ownWrites = new Map<string, Set<string>>();
  for (const { kind, key, value } of transactions[transaction]?.operations ?? []) {
    if (value === undefined) continue;
    const before = accesses.get(key);
    const { read, reads = new Set() as Reads, written } = before ?? {};
    if (kind === 'write') {
      accesses.set(key, { transaction, read, reads, written: value });
      ownWrites.set(key, (ownWrites.get(key) ?? new Set()).add(value));
      continue;
    }
    if (value === null || ownWrites.get(key)?.has(value) !== true) reads.add(value);
    accesses.set(key, { transaction, read: before === undefined ? value : read, reads, written });
  }
  return accesses;
}

/** The version that the transaction read first, or otherwise the version it wrote. */
export function firstVersion({ read, written }: Access): string | null {
  return read !== undefined ? read : (written ?? null);
}

/** The key's version after the transaction. */
export function lastVersion({ read, written }: Access): string | null {
  return written ?? read ?? null;
}
