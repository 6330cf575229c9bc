/**
 * The order of transactions in real time: which ended before which began.
 *
 * The number of all pairs would be quadratic, so only the transitive reduction is kept. A new
 * transaction is linked only from the *frontier*: the transactions that have ended, and after
 * whose end no other one has begun and ended. Members of a frontier overlap, so there are at most
 * as many as there were clients at a time. All other pairs follow from these.
 */

import { addToGroup } from '../../../ground/collections.ts';
import { type AnyTransaction, endOf } from './transaction.ts';

/**
 * Calls `link` for each pair of the reduction.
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
  /** For each open transaction that will end: the transactions after which it began. */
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
