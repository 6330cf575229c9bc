/** The externally visible reads and writes of transactions, by register. */

import { addToGroup } from '../../../ground/collections.ts';
import type { RegisterTransaction } from './transaction.ts';

/**
 * What of a transaction's steps on one key touches others. `read` is what it saw before it wrote;
 * undefined when it did not read, or its client was not told. `reads` is all that it saw and had not
 * written itself: one version, where transactions are isolated. `written` is the last that it wrote;
 * undefined when it did not write.
 */
export interface Access {
  readonly transaction: number;
  readonly read: string | null | undefined;
  readonly reads: ReadonlySet<string | null>;
  readonly written: string | undefined;
}

/** By key, the accesses of these transactions, in the order of their invocations. */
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
  const own = new Map<string, Set<string>>();
  for (const { kind, key, value } of transactions[transaction]?.operations ?? []) {
    if (value === undefined) continue;
    const before = accesses.get(key);
    const { read, reads = new Set() as Reads, written } = before ?? {};
    if (kind === 'write') {
      accesses.set(key, { transaction, read, reads, written: value });
      own.set(key, (own.get(key) ?? new Set()).add(value));
      continue;
    }
    if (value === null || own.get(key)?.has(value) !== true) reads.add(value);
    accesses.set(key, { transaction, read: before === undefined ? value : read, reads, written });
  }
  return accesses;
}

/** The version of the key when the transaction begins to touch it, or the first that it makes. */
export function firstVersion({ read, written }: Access): string | null {
  return read !== undefined ? read : (written ?? null);
}

/** The version of the key that the transaction leaves behind. */
export function lastVersion({ read, written }: Access): string | null {
  return written ?? read ?? null;
}
