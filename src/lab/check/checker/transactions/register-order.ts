/**
 * The order of the versions of one register, as far as it can be inferred.
 *
 * A register's value does not reveal its predecessor, so the version order is only partial. Each inference rule is
 * sound under the models for which it is used:
 *
 * 1. *initial*: the empty state precedes every written version.
 * 2. *written-after-read*: if a transaction read v and then wrote w, then v < w.
 * 3. *nothing-between* (serializable and stronger): no other write occurs between that read of v and
 *    that write of w, so every other successor of v also follows w.
 * 4. *read-from* (serializable and stronger): if T1 and T2 both access the key, and T2 read a write of
 *    T1 to any key, then T1 is serialized first. So T1's last version ≤ T2's first version.
 * 5. *real-time* (strict serializability): if T1 and T2 both access the key, and T1 completed before T2
 *    began, then T1 is serialized first. So T1's last version ≤ T2's first version.
 *
 * The rules are applied in turn. If a rule would create a cycle, the cycle is reported and the rule's edges are
 * dropped. Real-time edges between writers are added before those that involve readers, so that a stale read does not
 * discard the write order that proves it stale.
 */

import type { VersionStep } from './anomaly.ts';
import { componentsOf, noComponent } from './components.ts';
import { CycleSearch } from './cycle-search.ts';
import { combineLabels, GraphBuilder, label } from './graph.ts';
import { linkRealTime } from './real-time.ts';
import type { VersionReason } from './reason.ts';
import { type Access, firstVersion, lastVersion } from './register-access.ts';
import type { AnyTransaction } from './transaction.ts';

export interface VersionEdge extends VersionStep {
  /** The label bits (see `graph.ts`) to add to any transaction dependency that relies on this version order. */
  readonly label: number;
}

export interface RegisterOrder {
  readonly edges: readonly VersionEdge[];
  /** The first version cycle found, or null. */
  readonly cycle: readonly VersionStep[] | null;
}

export interface OrderOptions {
  readonly serializable: boolean;
  readonly realTime: boolean;
}

/** Two accesses to one key, by transactions with a known order. */
export interface AccessPair {
  readonly earlier: Access;
  readonly later: Access;
}

/**
 * @param accesses the accesses to one key by committed transactions
 * @param readFrom the pairs of accesses in which the later transaction read a write of the earlier one
 */
export function orderVersions(
  transactions: readonly AnyTransaction[],
  accesses: readonly Access[],
  readFrom: readonly AccessPair[],
  options: OrderOptions,
): RegisterOrder {
  let edges: readonly VersionEdge[] = [];
  const between = (): readonly VersionEdge[] => nothingBetweenEdges(accesses, edges);
  const sources: readonly (() => readonly VersionEdge[])[] = [
    () => [...initialEdges(accesses), ...readEdges(accesses)],
    ...(options.serializable ? [between, () => readFrom.flatMap(readFromEdge)] : []),
    ...(options.realTime ? realTimeSources(transactions, accesses) : []),
    ...(options.serializable ? [between] : []),
  ];
  let cycle: readonly VersionStep[] | null = null;
  for (const source of sources) {
    const added = newEdges(source(), edges);
    if (added.length === 0) continue;
    const more = [...edges, ...added];
    const steps = shortestVersionCycle(more);
    if (steps === undefined) edges = more;
    else cycle ??= steps;
  }
  return { edges, cycle };
}

/**
 * Removes duplicate edges. Keeps the first for each pair of versions, because it needs the weakest assumptions.
 *
 * @param known the existing edges
 */
function newEdges(
  added: readonly VersionEdge[],
  known: readonly VersionEdge[],
): readonly VersionEdge[] {
  if (added.length === 0) return added;
  const seen = new Map<string | null, Set<string | null>>();
  const isNew = ({ before, after }: VersionEdge): boolean => {
    const later = seen.getOrInsertComputed(before, () => new Set());
    const { size } = later;
    return later.add(after).size > size;
  };
  for (const edge of known) isNew(edge);
  return added.filter(isNew);
}

function initialEdges(accesses: readonly Access[]): readonly VersionEdge[] {
  return accesses.flatMap(({ written }) =>
    written === undefined
      ? []
      : [{ before: null, after: written, reason: { kind: 'initial' }, label: label.ww } as const],
  );
}

function readEdges(accesses: readonly Access[]): readonly VersionEdge[] {
  return accesses.flatMap(({ transaction, read, written }) =>
    read === undefined || written === undefined
      ? []
      : [
          {
            before: read,
            after: written,
            reason: { kind: 'written-after-read', by: transaction },
            label: label.ww,
          } as const,
        ],
  );
}

/** A chain of versions linked by read-modify-write transactions, and the last access in it. */
interface Chain {
  readonly versions: Set<string | null>;
  end: Access;
}

/**
 * If a transaction read version v and wrote w, every other version that follows v must also follow w. Returns these
 * edges. They count as rw, because the transaction's read would have missed a write between v and w.
 */
function nothingBetweenEdges(
  accesses: readonly Access[],
  edges: readonly VersionEdge[],
): readonly VersionEdge[] {
  const chains = chainsOf(accesses);
  return edges.flatMap(({ before, after, label: edgeLabel }): readonly VersionEdge[] => {
    const chain = chains.get(before);
    const end = chain?.end.written;
    if (chain === undefined || end === undefined || chain.versions.has(after)) return [];
    if (before === end) return [];
    const reason: VersionReason = { kind: 'nothing-between', by: chain.end.transaction };
    return [{ before: end, after, reason, label: combineLabels(edgeLabel, label.rw) }];
  });
}

function chainsOf(accesses: readonly Access[]): ReadonlyMap<string | null, Chain> {
  const successors = new Map<string | null, Access>();
  const madeFromAnother = new Set<string | null>();
  for (const access of accesses) {
    const { read, written } = access;
    if (read === undefined || written === undefined || successors.has(read)) continue;
    successors.set(read, access);
    madeFromAnother.add(written);
  }
  const chains = new Map<string | null, Chain>();
  for (const [first, access] of successors) {
    if (madeFromAnother.has(first)) continue;
    const chain: Chain = { versions: new Set([first]), end: access };
    chains.set(first, chain);
    for (let it: Access | undefined = access; it?.written !== undefined;) {
      chain.versions.add(it.written);
      chain.end = it;
      chains.set(it.written, chain);
      it = successors.get(it.written);
    }
  }
  return chains;
}

function realTimeSources(
  transactions: readonly AnyTransaction[],
  accesses: readonly Access[],
): readonly (() => readonly VersionEdge[])[] {
  const writes = accesses
    .filter(({ written }) => written !== undefined)
    .map((it) => ({ ...it, read: undefined }));
  const all = (isKept: (access: Access) => boolean) => () =>
    realTimeEdges(transactions, accesses)
      .filter(({ later }) => isKept(later))
      .map(({ edge }) => edge);
  return [
    () => realTimeEdges(transactions, writes).map(({ edge }) => edge),
    all(({ read }) => read === undefined),
    all(({ read }) => read !== undefined),
  ];
}

function realTimeEdges(
  transactions: readonly AnyTransaction[],
  accesses: readonly Access[],
): readonly { readonly later: Access; readonly edge: VersionEdge }[] {
  const byTransaction = new Map(accesses.map((it) => [it.transaction, it]));
  const edges: { readonly later: Access; readonly edge: VersionEdge }[] = [];
  linkRealTime(transactions, [...byTransaction.keys()], (a, b) => {
    const earlier = byTransaction.get(a);
    const later = byTransaction.get(b);
    if (earlier === undefined || later === undefined) return;
    const reason = { kind: 'real-time', ...precedenceOf({ earlier, later }) } as const;
    const edge = edgeOf({ earlier, later }, reason, label.realTime);
    if (edge !== undefined) edges.push({ later, edge });
  });
  return edges;
}

function readFromEdge(pair: AccessPair): readonly VersionEdge[] {
  const edge = edgeOf(pair, { kind: 'read-from', ...precedenceOf(pair) }, label.ww);
  return edge === undefined ? [] : [edge];
}

function precedenceOf({
  earlier,
  later,
}: AccessPair): Pick<
  Extract<VersionReason, { readonly earlier: number }>,
  'earlier' | 'later' | 'hasEarlierWritten' | 'hasLaterRead'
> {
  return {
    earlier: earlier.transaction,
    later: later.transaction,
    hasEarlierWritten: earlier.written !== undefined,
    hasLaterRead: later.read !== undefined,
  };
}

/**
 * Returns the edge from the earlier transaction's last version to the later one's first version. The edge's label
 * starts as the label `known`, and adds the dependencies (wr or rw) of the cycle that the opposite version order would
 * create.
 */
function edgeOf(
  { earlier, later }: AccessPair,
  reason: VersionReason,
  known: number,
): VersionEdge | undefined {
  const before = lastVersion(earlier);
  const after = firstVersion(later);
  // The initial state already precedes every version, so skip edges from it. Keep edges to it, which reveal a lost
  // write.
  if (before === after || (before === null && after !== null)) return undefined;
  const isRead = earlier.written === undefined || reason.kind === 'read-from';
  let edgeLabel = isRead ? combineLabels(known, label.wr) : known;
  if (later.read !== undefined) edgeLabel = combineLabels(edgeLabel, label.rw);
  return { before, after, reason, label: edgeLabel };
}

/** Returns a shortest cycle through the first version that is on a cycle, or undefined if there is none. */
function shortestVersionCycle(edges: readonly VersionStep[]): readonly VersionStep[] | undefined {
  const numbers = new Map<string | null, number>();
  const numberOf = (version: string | null): number => {
    const known = numbers.get(version);
    if (known !== undefined) return known;
    numbers.set(version, numbers.size);
    return numbers.size - 1;
  };
  const ends = edges.map(({ before, after }) => [numberOf(before), numberOf(after)] as const);
  const builder = new GraphBuilder<VersionStep>(numbers.size);
  for (const [it, [before, after]] of ends.entries()) builder.add(before, after, 0, edges[it]);
  const graph = builder.build();
  const components = componentsOf(graph, () => true);
  const first = components.findIndex((it) => it !== noComponent);
  if (first < 0) return undefined;
  const search = new CycleSearch(graph, () => false);
  const cycle = search.through(first, components, () => true);
  return cycle.edges.flatMap((edge) => {
    const step = edge === undefined ? undefined : graph.reasons[edge];
    return step === undefined ? [] : [step];
  });
}
