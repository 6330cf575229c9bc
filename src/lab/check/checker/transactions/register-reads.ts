/**
 * Finds the anomalies that a single register read reveals, without any ordering between transactions: internal,
 * future-read, garbage-read, G1a and G1b. `list-reads.ts` defines them.
 */

import type { Findings } from './anomaly.ts';
import type { RegisterTransaction } from './transaction.ts';
import { showText, showVersion } from './values.ts';
import type { Writers } from './writers.ts';

/** Checks the register reads of one successful transaction. `transaction` is its index in `transactions`. */
export function checkRegisterReads(
  transactions: readonly RegisterTransaction[],
  transaction: number,
  writers: Writers,
  findings: Findings,
): void {
  const operations = transactions[transaction]?.operations ?? [];
  const known = new Map<string, string | null>();
  for (const [position, { kind, key, value }] of operations.entries()) {
    if (value === undefined) continue;
    const before = known.get(key);
    known.set(key, value);
    if (kind === 'write') continue;
    if (before !== undefined && before !== value) {
      const problem = (): string =>
        `T1 read ${showVersion(value)} of key ${key}, but its own earlier operations imply ${showVersion(before)}`;
      findings.addPlain('internal', [transaction], problem);
    }
    if (value === null) continue;
    const later = operations
      .slice(position + 1)
      .some((it) => it.kind === 'write' && it.key === key && it.value === value);
    if (later) {
      const problem = (): string =>
        `T1 saw ${showText(value)} in key ${key} before its own write of that value`;
      findings.addPlain('future-read', [transaction], problem);
    }
    checkSource(transactions, transaction, key, value, writers, findings);
  }
}

function checkSource(
  transactions: readonly RegisterTransaction[],
  reader: number,
  key: string,
  value: string,
  writers: Writers,
  findings: Findings,
): void {
  const shown = `T1 read ${showText(value)} of key ${key}`;
  const writer = writers.get(key)?.get(value);
  if (writer === undefined) {
    findings.addPlain('garbage-read', [reader], () => `${shown}; no transaction wrote that value`);
    return;
  }
  const { transaction, isFinal } = writer;
  if (transactions[transaction]?.outcome === 'fail') {
    findings.addPlain(
      'G1a',
      [reader, transaction],
      () => `${shown}, which T2 wrote, and T2 failed`,
    );
  } else if (!isFinal && transaction !== reader) {
    const problem = (): string => `${shown}, which T2 wrote and then overwrote`;
    findings.addPlain('G1b', [reader, transaction], problem);
  }
}
