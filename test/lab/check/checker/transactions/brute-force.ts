/** Checks strict serializability by trying every order. Usable only for a handful of transactions. */

import {
  endOf,
  type Transaction,
} from '../../../../../src/lab/check/checker/transactions/transaction.ts';

type State = ReadonlyMap<string, readonly string[]>;

/**
 * Whether some order of all ok transactions, and any subset of the indeterminate ones, respects real time and explains
 * every read. A register is modelled as a list whose reads return only the last element.
 */
export function hasStrictOrder(
  kind: 'list' | 'register',
  transactions: readonly Transaction<unknown>[],
): boolean {
  const mayHappen = transactions.filter((it) => it.outcome !== 'fail');
  const isBefore = (a: Transaction<unknown>, b: Transaction<unknown>): boolean =>
    endOf(a) < b.invoked.rank;

  const search = (rest: readonly Transaction<unknown>[], state: State): boolean => {
    if (rest.every((it) => it.outcome === 'info')) return true;
    return rest.some((next) => {
      if (rest.some((it) => isBefore(it, next))) return false;
      const after = execute(kind, next, state);
      return (
        after !== undefined &&
        search(
          rest.filter((it) => it !== next),
          after,
        )
      );
    });
  };
  return search(mayHappen, new Map());
}

function execute(
  kind: 'list' | 'register',
  { outcome, operations }: Transaction<unknown>,
  before: State,
): State | undefined {
  const state = new Map(before);
  for (const { kind: verb, key, value } of operations) {
    const list = state.get(key) ?? [];
    if (verb === 'write') {
      state.set(key, [...list, value]);
    } else if (outcome === 'ok') {
      const visible = kind === 'list' ? list : (list.at(-1) ?? null);
      if (JSON.stringify(visible) !== JSON.stringify(value)) return undefined;
    }
  }
  return state;
}
