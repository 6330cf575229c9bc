/**
 * Derives the dependencies between transactions that read and write registers. Each value is written at most once per
 * key.
 *
 * wr edges are certain, because a value identifies its writer. ww and rw edges follow from the version order, which is
 * partial (`register-order.ts`). So a history without a detected anomaly may still have no valid order. Deciding that
 * exactly is NP-complete (Papadimitriou 1979).
 */

import { addToGroup } from '../../../model/collections.ts';
import type { Findings, VersionCycle, VersionStep } from './anomaly.ts';
import { combineLabels, type GraphBuilder, label } from './graph.ts';
import type { Reason } from './reason.ts';
import { type Access, accessesOf } from './register-access.ts';
import {
  type AccessPair,
  type OrderOptions,
  orderVersions,
  type VersionEdge,
} from './register-order.ts';
import { checkRegisterReads } from './register-reads.ts';
import type { RegisterTransaction } from './transaction.ts';
import { showVersion } from './values.ts';
import type { UnorderedVersions } from './write-order.ts';
import { type Writers, writersOf } from './writers.ts';

/** The maximum number of rw edges from the readers of one version. Further edges would add little information. */
const maxRwEdgesPerVersion = 4096;

export class RegisterHistory {
  readonly #transactions: readonly RegisterTransaction[];
  readonly #writers: Writers;
  readonly #accesses: ReadonlyMap<string, readonly Access[]>;
  readonly #orders = new Map<string, readonly VersionEdge[]>();
  /** The indexes of the transactions that are known to have committed. */
  readonly committed: readonly number[];

  /** @throws MalformedHistory when a value is written to a key twice */
  constructor(
    transactions: readonly RegisterTransaction[],
    findings: Findings,
    options: OrderOptions,
  ) {
    this.#transactions = transactions;
    this.#writers = writersOf(transactions);
    for (const [reader, { outcome }] of transactions.entries()) {
      if (outcome === 'ok') checkRegisterReads(transactions, reader, this.#writers, findings);
    }
    this.committed = this.#findCommitted();
    this.#accesses = accessesOf(transactions, this.committed);
    const readFrom = options.serializable ? this.#readFrom() : new Map();
    for (const [key, accesses] of this.#accesses) {
      checkLostUpdates(key, accesses, findings);
      const pairs = readFrom.get(key) ?? [];
      const { edges, cycle } = orderVersions(transactions, accesses, pairs, options);
      this.#orders.set(key, edges);
      if (cycle !== null) findings.add(versionCycleOf(key, cycle));
    }
  }

  addEdges(graph: GraphBuilder<Reason>): void {
    for (const [key, accesses] of this.#accesses) {
      const readers = readersIn(accesses);
      for (const [read, versionReaders] of readers) {
        const writer = read === null ? undefined : this.#writerOf(key, read);
        if (writer === undefined) continue;
        const reason = { kind: 'wr', key, before: read, after: read } as const;
        for (const reader of versionReaders) graph.add(writer, reader, label.wr, reason);
      }
      this.#addOrder(key, readers, graph);
    }
  }

  /** Each key's written versions, for `write-order.ts` to put in order. Omits keys with fewer than two versions. */
  get unorderedVersions(): readonly UnorderedVersions[] {
    return Array.from(this.#accesses, ([key, accesses]) => {
      const readers = readersIn(accesses);
      const versions = accesses.flatMap(({ transaction: writer, written: value }) =>
        value === undefined ? [] : [{ value, writer, readers: readers.get(value) ?? [] }],
      );
      return { key, versions };
    }).filter(({ versions }) => versions.length > 1);
  }

  /**
   * For each key, finds the pairs of transactions that both access the key, and in which one transaction read a value
   * that the other wrote. That value may belong to any key.
   */
  #readFrom(): ReadonlyMap<string, readonly AccessPair[]> {
    const byTransaction = new Map<number, Map<string, Access>>();
    for (const [key, accesses] of this.#accesses) {
      for (const access of accesses) {
        const accessesByKey = byTransaction.get(access.transaction) ?? new Map<string, Access>();
        byTransaction.set(access.transaction, accessesByKey.set(key, access));
      }
    }
    const pairs = new Map<string, AccessPair[]>();
    for (const [transaction, accesses] of byTransaction) {
      const sources = Array.from(accesses, ([key, { read }]) =>
        typeof read === 'string' ? this.#writerOf(key, read) : undefined,
      );
      for (const source of new Set(sources)) {
        if (source === undefined || source === transaction) continue;
        for (const [key, later] of accesses) {
          const earlier = byTransaction.get(source)?.get(key);
          if (earlier === undefined) continue;
          addToGroup(pairs, key, { earlier, later });
        }
      }
    }
    return pairs;
  }

  /**
   * Returns the transactions known to have committed: the successful ones, and indeterminate ones whose writes were
   * read.
   */
  #findCommitted(): readonly number[] {
    const seen = new Set<number>();
    for (const { outcome, operations } of this.#transactions) {
      if (outcome !== 'ok') continue;
      for (const { kind, key, value } of operations) {
        if (kind !== 'read' || value === undefined || value === null) continue;
        const writer = this.#writers.get(key)?.get(value);
        if (writer !== undefined) seen.add(writer.transaction);
      }
    }
    return [...this.#transactions.keys()].filter((it) => {
      const outcome = this.#transactions[it]?.outcome;
      return outcome === 'ok' || (outcome === 'info' && seen.has(it));
    });
  }

  /** Returns the transaction that wrote a value, or undefined if there is none or it failed. */
  #writerOf(key: string, version: string): number | undefined {
    const writer = this.#writers.get(key)?.get(version)?.transaction;
    if (writer === undefined) return undefined;
    return this.#transactions[writer]?.outcome === 'fail' ? undefined : writer;
  }

  #addOrder(
    key: string,
    readers: ReadonlyMap<string | null, readonly number[]>,
    graph: GraphBuilder<Reason>,
  ): void {
    const edges = this.#orders.get(key) ?? [];
    const isAfterAnother = new Set(edges.flatMap((it) => (it.before === null ? [] : [it.after])));
    const pairs = new Map<string | null, number>();
    for (const { before, after, reason: order, label: orderLabel } of edges) {
      // Skip an edge from the initial state if it is implied: `after` follows a written version, which in turn follows
      // the initial state.
      if (before === null && isAfterAnother.has(after) && order.kind === 'initial') continue;
      const later = after === null ? undefined : this.#writerOf(key, after);
      if (later === undefined) continue;
      const add = (kind: 'ww' | 'rw', from: number): void =>
        graph.add(from, later, combineLabels(label[kind], orderLabel), {
          kind,
          key,
          before,
          after,
          order,
        });
      const earlier = before === null ? undefined : this.#writerOf(key, before);
      if (earlier !== undefined) add('ww', earlier);
      for (const reader of readers.get(before) ?? []) {
        const count = pairs.get(before) ?? 0;
        if (count >= maxRwEdgesPerVersion) break;
        pairs.set(before, count + 1);
        add('rw', reader);
      }
    }
  }
}

/** Maps each version of a key to the transactions that read it, excluding its writer. */
function readersIn(accesses: readonly Access[]): ReadonlyMap<string | null, readonly number[]> {
  const readers = new Map<string | null, number[]>();
  for (const { transaction, reads } of accesses) {
    for (const read of reads) {
      addToGroup(readers, read, transaction);
    }
  }
  return readers;
}

/**
 * Creates the anomaly for a cycle in a key's version order. Its name says whether the cycle relies on real-time order,
 * on serializability or on neither, which determines the models that it violates.
 */
function versionCycleOf(key: string, steps: readonly VersionStep[]): VersionCycle {
  const kinds = new Set(steps.map(({ reason }) => reason.kind));
  const isSerial = kinds.has('nothing-between') || kinds.has('read-from');
  const name = kinds.has('real-time')
    ? 'cyclic-versions-realtime'
    : isSerial
      ? 'cyclic-versions-serial'
      : 'cyclic-versions';
  const involved = steps.flatMap(({ reason }) => {
    if (reason.kind === 'initial') return [];
    return 'by' in reason ? [reason.by] : [reason.earlier, reason.later];
  });
  return { kind: 'versions', name, transactions: [...new Set(involved)], key, steps };
}

function checkLostUpdates(key: string, accesses: readonly Access[], findings: Findings): void {
  const updates = new Map<string | null, number[]>();
  for (const { transaction, read, written } of accesses) {
    if (read === undefined || written === undefined) continue;
    addToGroup(updates, read, transaction);
  }
  for (const [version, updaters] of updates) {
    if (updaters.length < 2) continue;
    findings.addPlain(
      'lost-update',
      updaters,
      () =>
        `each of ${updaters.length} transactions read ${showVersion(version)} of key ${key} and then ` +
        'wrote to it; the second to write should have seen the write of the first',
    );
  }
}
