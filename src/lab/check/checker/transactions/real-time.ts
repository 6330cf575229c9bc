/**
 * Computes the real-time order of transactions: A precedes B if A completed before B began.
 *
 * The full relation has quadratic size, so only its transitive reduction is kept. A new transaction gets edges only
 * from the *frontier*: the completed transactions that precede no other completed transaction. The transactions in the
 * frontier overlap in time, so the number of concurrent clients bounds its size.
 */

import { addToGroup } from '../../../model/collections.ts';
import { type AnyTransaction, endOf } from './transaction.ts';

/**
 * Calls `link` for each edge in the transitive reduction of the transactions' real-time order.
 *
 * @param nodes the indexes of the transactions to include
 */
export function linkRealTime(
  transactions: readonly AnyTransaction[],
  nodes: readonly number[],
  link: (before: number, after: number) => void,
): void {
  const events: { readonly rank: number; readonly node: number; readonly isEnd: boolean }[] = [];
  const ends = new Set<number>();
  for (const node of nodes) {
    const transaction = transactions[node];
    if (transaction === undefined) continue;
    events.push({ rank: transaction.invoked.rank, node, isEnd: false });
    const end = endOf(transaction);
    if (end === Number.POSITIVE_INFINITY) continue;
    ends.add(node);
    events.push({ rank: end, node, isEnd: true });
  }
  events.sort((a, b) => a.rank - b.rank);

  let frontier: number[] = [];
  /** Maps each in-flight transaction that later succeeds to its direct real-time predecessors. */
  const beganAfter = new Map<number, ReadonlySet<number>>();
  for (const { node, isEnd } of events) {
    if (isEnd) {
      const before = beganAfter.get(node);
      beganAfter.delete(node);
      frontier = frontier.filter((it) => before?.has(it) !== true);
      frontier.push(node);
    } else {
      for (const it of frontier) link(it, node);
      if (ends.has(node)) beganAfter.set(node, new Set(frontier));
    }
  }
}

/** Like `linkRealTime`, but separately for each client, which gives the session order. */
export function linkProcesses(
  transactions: readonly AnyTransaction[],
  nodes: readonly number[],
  link: (before: number, after: number) => void,
): void {
  const byProcess = new Map<number | undefined, number[]>();
  for (const node of nodes) {
    const process = transactions[node]?.process;
    addToGroup(byProcess, process, node);
  }
  for (const same of byProcess.values()) linkRealTime(transactions, same, link);
}
