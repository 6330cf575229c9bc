/** Maelstrom's txn-rw-register: transactions that read and write registers. */

import { checkRwRegister, MalformedHistory, type RegisterTransaction } from '../checker/index.ts';
import { transactionWorkload } from './transactions.ts';
import { textOf } from './value-text.ts';
import type { WorkloadDefinition } from './workload-definition.ts';

export const txnRwRegister: WorkloadDefinition = transactionWorkload<string | null>({
  name: 'txn-rw-register',
  writeVerb: 'w',
  readOf: (value) => (value === null ? null : textOf(value)),
  expected: 'a value',
  check: (transactions, models) => checkRwRegister(treatDefaultZerosAsNull(transactions), models),
  // Register reads reveal only part of the version order, so passing the check does not prove that the models hold.
  claimOf: (models) => `nothing in the history contradicts that it is ${models}`,
});

/**
 * Some nodes return 0 for a key that was never written, which is the default of a Go map.
 * Maelstrom accepts this. If no client writes 0 to a key, reading 0 counts as reading nothing.
 *
 * @throws MalformedHistory when null is written, because a read of null means that the key was never written
 */
function treatDefaultZerosAsNull(
  transactions: readonly RegisterTransaction[],
): RegisterTransaction[] {
  const written = new Set<string>();
  for (const { operations, invoked } of transactions) {
    for (const { kind, key, value } of operations) {
      if (kind === 'write' && value === 'null') {
        const problem = `null is written to key ${key}, which a read cannot distinguish from a missing key`;
        throw new MalformedHistory(invoked.line, problem);
      }
      if (kind === 'write' && value === '0') written.add(key);
    }
  }
  return transactions.map((transaction) => ({
    ...transaction,
    operations: transaction.operations.map((it) =>
      it.kind === 'read' && it.value === '0' && !written.has(it.key) ? { ...it, value: null } : it,
    ),
  }));
}
