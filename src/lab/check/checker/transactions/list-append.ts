/**
 * Histories of transactions that read lists and append to them, after Kingsbury and Alvaro, "Elle:
 * Inferring Isolation Anomalies from Experimental Observations" (VLDB 2020).
 *
 * A read of a list reveals the order of its appends, and thus the key's version order. The longest read defines that
 * order, and every other read must be a prefix of it. The order gives these edges:
 *
 * - ww from the transaction of an element to that of the next;
 * - wr from the transaction of the last element of a read to the reader;
 * - rw from a reader to the transaction of the first element that it did not see.
 *
 * An append that took effect and that the longest read does not show comes after all that this read
 * shows, since lists only grow: there is a ww edge to its transaction from that of the last element,
 * and an rw edge from each transaction that read the whole list. The order of such appends is unknown.
 *
 * This is sufficient for strict serializability: if the graph is acyclic, any topological order of its transactions
 * explains every read.
 */

import { addToGroup } from '../../../model/collections.ts';
import type { Findings } from './anomaly.ts';
import { type GraphBuilder, label } from './graph.ts';
import { checkListReads, isPrefix } from './list-reads.ts';
import type { Reason } from './reason.ts';
import { endOf, type ListRead, type ListTransaction } from './transaction.ts';
import { showList, showText } from './values.ts';
import type { UnorderedVersions } from './write-order.ts';
import { type Writers, writersOf } from './writers.ts';

/** All reads of one key. */
interface KeyReads {
  readonly key: string;
  readonly reads: { readonly reader: number; readonly elements: ListRead }[];
  longest: { readonly reader: number; readonly elements: ListRead };
}

/**
 * The maximum number of dependency edges from one read to appends that no client ever read. The appends that were
 * acknowledged first get the edges. Workloads append only a few values per key. Without this limit, a store whose reads
 * are always empty would need an edge for every combination of a read and an append.
 */
const maxUnseenAppends = 16;

export class ListHistory {
  readonly #transactions: readonly ListTransaction[];
  readonly #findings: Findings;
  readonly #writers: Writers;
  readonly #keys = new Map<string, KeyReads>();
  /**
   * The transactions that appended an element which a client later read. Such a transaction must have committed, even
   * if its outcome is indeterminate (`info`).
   */
  readonly #seen = new Set<number>();
  /** For each key, the committed appends that its longest read lacks, in completion order. */
  readonly #unseen: ReadonlyMap<string, readonly UnseenAppend[]>;

  /** @throws MalformedHistory when an element is appended to a key twice */
  constructor(transactions: readonly ListTransaction[], findings: Findings) {
    this.#transactions = transactions;
    this.#findings = findings;
    this.#writers = writersOf(transactions);
    for (const [reader, { outcome, operations }] of transactions.entries()) {
      if (outcome !== 'ok') continue;
      checkListReads(transactions, reader, this.#writers, findings);
      for (const operation of operations) {
        if (operation.kind !== 'read' || operation.value === undefined) continue;
        this.#recordRead(reader, operation.key, operation.value);
      }
    }
    for (const reads of this.#keys.values()) this.#checkOrder(reads);
    this.#checkLostUpdates();
    this.#unseen = this.#unseenAppends();
  }

  /** The indexes of the transactions that are known to have committed. */
  get committed(): readonly number[] {
    return [...this.#transactions.keys()].filter((it) => this.#isCommitted(it));
  }

  addEdges(graph: GraphBuilder<Reason>): void {
    for (const reads of this.#keys.values()) {
      this.#addEdgesOfKey(reads, this.#unseen.get(reads.key) ?? [], graph);
    }
  }

  /** The unobserved appends of each key, whose relative order is unknown. */
  get unorderedVersions(): readonly UnorderedVersions[] {
    return Array.from(this.#unseen, ([key, unseen]) => {
      const last = new Map(unseen.map(({ element, transaction }) => [transaction, element]));
      const versions = Array.from(last, ([writer, value]) => ({ value, writer, readers: [] }));
      return { key, versions };
    }).filter(({ versions }) => versions.length > 1);
  }

  #isCommitted(transaction: number): boolean {
    const outcome = this.#transactions[transaction]?.outcome;
    return outcome === 'ok' || (outcome === 'info' && this.#seen.has(transaction));
  }

  #recordRead(reader: number, key: string, elements: ListRead): void {
    const read = { reader, elements };
    const reads = this.#keys.getOrInsertComputed(key, () => ({ key, reads: [], longest: read }));
    reads.reads.push(read);
    if (elements.length > reads.longest.elements.length) reads.longest = read;
    const writers = this.#writers.get(key);
    for (const element of elements) {
      const writer = writers?.get(element)?.transaction;
      if (writer !== undefined) this.#seen.add(writer);
    }
  }

  /**
   * Checks that every read of a key is a prefix of the longest read, and that no append follows an aborted append in
   * the list.
   */
  #checkOrder({ key, reads, longest }: KeyReads): void {
    for (const { reader, elements } of reads) {
      if (isPrefix(elements, longest.elements)) continue;
      this.#findings.addPlain(
        'incompatible-order',
        [reader, longest.reader],
        () =>
          `T1 read ${showList(elements)} of key ${key}, and T2 read ${showList(longest.elements)}: ` +
          'neither is a prefix of the other',
      );
    }
    const writers = this.#writers.get(key);
    let aborted: { readonly element: string; readonly writer: number } | undefined;
    for (const element of longest.elements) {
      const writer = writers?.get(element)?.transaction;
      if (writer === undefined) continue;
      if (this.#transactions[writer]?.outcome === 'fail') {
        aborted = { element, writer };
      } else if (aborted !== undefined) {
        const { element: first, writer: failed } = aborted;
        this.#findings.addPlain(
          'dirty-update',
          [failed, writer],
          () =>
            `T1 failed, but ${showText(first)}, which it appended to key ${key}, stayed in the list, and T2 ` +
            `appended ${showText(element)} after it`,
        );
        aborted = undefined;
      }
    }
  }

  /** Finds lost updates: several transactions read the same version of a list and then appended to it. */
  #checkLostUpdates(): void {
    const updates = new Map<string, Map<number, number[]>>();
    for (const [transaction, { outcome, operations }] of this.#transactions.entries()) {
      if (outcome !== 'ok') continue;
      for (const [key, length] of this.#updatesOf(operations)) {
        const updatersByLength = updates.getOrInsertComputed(
          key,
          () => new Map<number, number[]>(),
        );
        addToGroup(updatersByLength, length, transaction);
      }
    }
    for (const [key, updatersByLength] of updates) {
      for (const [length, updaters] of updatersByLength) {
        if (updaters.length < 2) continue;
        const version = this.#keys.get(key)?.longest.elements.slice(0, length) ?? [];
        this.#findings.addPlain(
          'lost-update',
          updaters,
          () =>
            `each of ${updaters.length} transactions read ${showList(version)} of key ${key} and then ` +
            'appended to it; the second to append should have seen the append of the first',
        );
      }
    }
  }

  /** For each key that a transaction first read and then appended to, returns the length of the list that it read. */
  #updatesOf(operations: ListTransaction['operations']): ReadonlyMap<string, number> {
    const read = new Map<string, number>();
    const updated = new Map<string, number>();
    const written = new Set<string>();
    for (const { kind, key, value } of operations) {
      if (kind === 'write') {
        written.add(key);
        const length = read.get(key);
        if (length !== undefined) updated.set(key, length);
      } else if (value !== undefined && !written.has(key) && !read.has(key)) {
        if (isPrefix(value, this.#keys.get(key)?.longest.elements ?? [])) {
          read.set(key, value.length);
        }
      }
    }
    return updated;
  }

  #unseenAppends(): ReadonlyMap<string, readonly UnseenAppend[]> {
    const unseen = new Map<string, UnseenAppend[]>();
    for (const [key, writers] of this.#writers) {
      const shown = new Set(this.#keys.get(key)?.longest.elements);
      const appends: UnseenAppend[] = [];
      for (const [element, { transaction }] of writers) {
        if (shown.has(element) || !this.#isCommitted(transaction)) continue;
        appends.push({ element, transaction });
      }
      const end = ({ transaction }: UnseenAppend): number => {
        const it = this.#transactions[transaction];
        return it === undefined
          ? Number.MAX_SAFE_INTEGER
          : Math.min(endOf(it), Number.MAX_SAFE_INTEGER);
      };
      appends.sort((a, b) => end(a) - end(b));
      unseen.set(key, appends.slice(0, maxUnseenAppends));
    }
    return unseen;
  }

  #addEdgesOfKey(
    { key, reads, longest }: KeyReads,
    unseen: readonly UnseenAppend[],
    graph: GraphBuilder<Reason>,
  ): void {
    const order = longest.elements;
    const writers = this.#writers.get(key);
    /** The transaction that appended each element; undefined if it did not commit. */
    const writer = order.map((element) => {
      const transaction = writers?.get(element)?.transaction;
      return transaction !== undefined && this.#isCommitted(transaction) ? transaction : undefined;
    });
    /** Returns the index of the last committed element among the first `length` list elements, or -1. */
    const previous = (length: number): number => {
      let it = length - 1;
      while (it >= 0 && writer[it] === undefined) it--;
      return it;
    };
    const next = (length: number): number => {
      let it = length;
      while (it < order.length && writer[it] === undefined) it++;
      return it;
    };
    const link = (kind: Reason['kind'], from: number, to: number, before: number, after: string) =>
      graph.add(from, to, label[kind], { kind, key, before: order[before] ?? null, after });

    for (const [position, transaction] of writer.entries()) {
      const before = previous(position);
      const earlier = writer[before];
      if (transaction === undefined || earlier === undefined) continue;
      link('ww', earlier, transaction, before, order[position] ?? '');
    }
    const last = previous(order.length);
    const lastWriter = writer[last];
    if (lastWriter !== undefined) {
      for (const it of unseen) link('ww', lastWriter, it.transaction, last, it.element);
    }
    for (const { reader, elements } of reads) {
      const length = elements.length;
      if (!isPrefix(elements, order)) continue;
      const before = previous(length);
      const source = writer[before];
      if (source !== undefined) link('wr', source, reader, before, order[before] ?? '');
      const after = next(length);
      const overwriter = writer[after];
      if (overwriter !== undefined) {
        link('rw', reader, overwriter, length - 1, order[after] ?? '');
      } else {
        for (const it of unseen) link('rw', reader, it.transaction, length - 1, it.element);
      }
    }
  }
}

interface UnseenAppend {
  readonly element: string;
  readonly transaction: number;
}
