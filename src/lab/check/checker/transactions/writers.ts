/** The writer of each value. A value is written at most once to a key, so a read identifies its writer. */

import { MalformedHistory } from '../history.ts';
import type { Transaction } from './transaction.ts';

export interface Writer {
  /** The index of the writing transaction in the history. */
  readonly transaction: number;
  /** Whether this is the transaction's last write to the key. */
  readonly isFinal: boolean;
}

/** Maps each key and value to its writer. */
export type Writers = ReadonlyMap<string, ReadonlyMap<string, Writer>>;

/**
 * Maps each written key and value to the transaction that wrote it.
 *
 * @throws MalformedHistory when a value is written to a key twice
 */
export function writersOf(transactions: readonly Transaction<unknown>[]): Writers {
  const writers = new Map<string, Map<string, Writer>>();
  for (const [transaction, { operations, invoked }] of transactions.entries()) {
    const written = new Set<string>();
    for (const operation of [...operations].reverse()) {
      if (operation.kind === 'read') continue;
      const { key, value } = operation;
      const keyWriters = writers.getOrInsertComputed(key, () => new Map<string, Writer>());
      if (keyWriters.has(value)) {
        throw new MalformedHistory(
          invoked.line,
          `${value} is written to key ${key} a second time; values must be unique per key, so that a read identifies its writer`,
        );
      }
      keyWriters.set(value, { transaction, isFinal: !written.has(key) });
      written.add(key);
    }
  }
  return writers;
}
