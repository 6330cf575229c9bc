/**
 * A brute-force checker for a handful of transactions. A history satisfies a model if some version order of every key
 * produces no forbidden cycle. The rules are Adya's (1999), and Cerone and Gotsman's (2016) for snapshot isolation,
 * expressed as compositions of relations.
 */

import {
  endOf,
  type Transaction,
} from '../../../../../src/lab/check/checker/transactions/transaction.ts';

export type Kind = 'list' | 'register';

/** The kind of cycle that is forbidden. */
export type Rule = 'writes' | 'reads' | 'one-missed' | 'none-missed-in-a-row' | 'any';

/** The order that transactions must respect in addition to their data dependencies. */
export type Order = 'none' | 'process' | 'realtime';

type History = readonly Transaction<unknown>[];

/** For each transaction, the bitset of its successors. */
type Relation = readonly number[];

interface Version {
  readonly value: string;
  readonly writer: number;
}

export function hasOrderOfVersions(
  kind: Kind,
  history: History,
  rule: Rule,
  order: Order,
): boolean {
  const committed = committedIn(history);
  const keys = [...new Set(history.flatMap(({ operations }) => operations.map(({ key }) => key)))];
  const choices = keys.map((key) =>
    ordersOf(kind, history, committed, key).map((it) =>
      dependencies(kind, history, committed, key, it),
    ),
  );
  const before = relation(history, (a, b) => {
    if (order === 'none' || !committed.has(a) || !committed.has(b)) return false;
    const [first, second] = [history[a], history[b]];
    if (first === undefined || second === undefined) return false;
    return (
      endOf(first) < second.invoked.rank &&
      (order === 'realtime' || first.process === second.process)
    );
  });
  const choose = (at: number, chosen: Dependencies): boolean => {
    // Adding dependencies never removes a cycle.
    if (!isAllowed(chosen, before, rule)) return false;
    if (at === keys.length) return true;
    return (choices[at] ?? []).some(({ ww, wr, rw }) => {
      const all = { ww: union(chosen.ww, ww), wr: union(chosen.wr, wr), rw: union(chosen.rw, rw) };
      return choose(at + 1, all);
    });
  };
  const nothing = history.map(() => 0);
  return choose(0, { ww: nothing, wr: nothing, rw: nothing });
}

function committedIn(history: History): ReadonlySet<number> {
  const seen = (key: string, value: string): boolean =>
    history.some(({ outcome, operations }) =>
      operations.some(
        (it) =>
          outcome === 'ok' &&
          it.kind === 'read' &&
          it.key === key &&
          [it.value].flat().includes(value),
      ),
    );
  return new Set(
    [...history.keys()].filter((at) => {
      const { outcome, operations } = history[at] ?? { outcome: 'fail', operations: [] };
      if (outcome !== 'info') return outcome === 'ok';
      return operations.some((it) => it.kind === 'write' && seen(it.key, it.value));
    }),
  );
}

/** Returns all version orders of a key that are consistent with each single transaction's reads. */
function ordersOf(
  kind: Kind,
  history: History,
  committed: ReadonlySet<number>,
  key: string,
): readonly (readonly Version[])[] {
  const written = [...committed].flatMap((writer) => {
    const values = (history[writer]?.operations ?? []).flatMap((it) =>
      it.kind === 'write' && it.key === key ? [{ value: it.value, writer }] : [],
    );
    return kind === 'list' ? values : values.slice(-1);
  });
  const reads = history.flatMap(({ outcome, operations }) =>
    outcome !== 'ok'
      ? []
      : operations.flatMap((it) => (it.kind === 'read' && it.key === key ? [it.value] : [])),
  );
  const isPossible = (order: readonly Version[]): boolean => {
    const values = order.map(({ value }) => value);
    if (kind === 'list')
      return reads.every((read) => (read as string[]).every((it, at) => values[at] === it));
    // A transaction that reads a value and then writes the key replaces that value.
    return order.every(({ value, writer }) => {
      const first = history[writer]?.operations.find((it) => it.key === key);
      const read = history[writer]?.outcome === 'ok' && first?.kind === 'read' ? first.value : null;
      return (
        read === null || read === value || values.indexOf(read as string) < values.indexOf(value)
      );
    });
  };
  return permutations(written).filter(isPossible);
}

function permutations(versions: readonly Version[]): readonly (readonly Version[])[] {
  if (versions.length === 0) return [[]];
  return versions.flatMap((first) =>
    permutations(versions.filter((it) => it !== first)).map((rest) => [first, ...rest]),
  );
}

interface Dependencies {
  readonly ww: Relation;
  readonly wr: Relation;
  readonly rw: Relation;
}

function dependencies(
  kind: Kind,
  history: History,
  committed: ReadonlySet<number>,
  key: string,
  order: readonly Version[],
): Dependencies {
  const empty = (): number[] => history.map(() => 0);
  const [ww, wr, rw] = [empty(), empty(), empty()];
  const link = (to: number[], a: number | undefined, b: number | undefined): void => {
    if (a !== undefined && b !== undefined && a !== b) to[a] = (to[a] ?? 0) | (1 << b);
  };
  for (const [position, { writer }] of order.entries()) {
    link(ww, order[position - 1]?.writer, writer);
  }
  for (const reader of committed) {
    const { outcome, operations } = history[reader] ?? { outcome: 'fail', operations: [] };
    for (const it of operations) {
      if (outcome !== 'ok' || it.kind !== 'read' || it.key !== key) continue;
      const last = kind === 'list' ? (it.value as string[]).at(-1) : it.value;
      const isOwn = operations.some(
        (own) => own.kind === 'write' && own.key === key && own.value === last,
      );
      const position = order.findIndex(({ value }) => value === last);
      link(wr, order[position]?.writer, reader);
      if (kind === 'list' || !isOwn) link(rw, reader, order[position + 1]?.writer);
    }
  }
  return { ww, wr, rw };
}

function isAllowed({ ww, wr, rw }: Dependencies, before: Relation, rule: Rule): boolean {
  const depends = union(ww, wr, before);
  switch (rule) {
    case 'writes':
      return !hasLoop(transitiveClosure(union(ww, before)));
    case 'reads':
      return !hasLoop(transitiveClosure(depends));
    case 'one-missed':
      return (
        !hasLoop(transitiveClosure(depends)) && !hasLoop(compose(rw, transitiveClosure(depends)))
      );
    case 'none-missed-in-a-row':
      return !hasLoop(transitiveClosure(union(depends, compose(depends, rw))));
    case 'any':
      return !hasLoop(transitiveClosure(union(depends, rw)));
  }
}

function relation(history: History, holds: (a: number, b: number) => boolean): Relation {
  return history.map((_, a) =>
    history.reduce((set, __, b) => (holds(a, b) ? set | (1 << b) : set), 0),
  );
}

function union(...relations: readonly Relation[]): Relation {
  return (relations[0] ?? []).map((_, at) => relations.reduce((set, it) => set | (it[at] ?? 0), 0));
}

/** The composition of two relations: one step of `first`, then one of `second`. */
function compose(first: Relation, second: Relation): Relation {
  return first.map((set) => second.reduce((all, it, at) => ((set >> at) & 1 ? all | it : all), 0));
}

function transitiveClosure(relation: Relation): Relation {
  let all = relation;
  for (let it = 0; it < relation.length; it++) all = union(all, compose(all, relation));
  return all;
}

function hasLoop(relation: Relation): boolean {
  return relation.some((set, at) => ((set >> at) & 1) === 1);
}
