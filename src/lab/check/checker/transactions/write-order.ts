/**
 * Infers the order of writes when no read reveals it.
 *
 * Any two writes to a key happened in some order. If one order would create a cycle that the consistency model forbids,
 * the opposite order is added to the graph. If both orders would, the history violates the model. For example, suppose
 * that T1 and T2 append to the same list, and each fails to see a write that the other made to a different key.
 * Whichever appended second should have seen the other's writes, so neither order works.
 *
 * The inference is sound but incomplete, because it considers only two writes at a time. The full problem is
 * NP-complete (Papadimitriou 1979; Biswas and Enea 2019).
 */

import { type CycleClass, type CycleRule, cycleClassesWith } from './cycle-classes.ts';
import { type Cycle, CycleSearch } from './cycle-search.ts';
import { type Graph, GraphBuilder, label } from './graph.ts';
import { maxSources, type PathRule, pathRuleOf, Reachability } from './reachability.ts';
import type { Reason } from './reason.ts';

/** A version of a key: the last value that one transaction wrote to it. */
export interface Version {
  readonly value: string;
  readonly writer: number;
  /** The transactions that read this version, excluding its writer. */
  readonly readers: readonly number[];
}

/** Versions of one key whose order is unknown or only partly known. */
export interface UnorderedVersions {
  readonly key: string;
  readonly versions: readonly Version[];
}

/**
 * An inferred version order: `before` must precede `after`, because the opposite order would create a forbidden cycle.
 */
export interface InferredOrder {
  readonly key: string;
  readonly before: Version;
  readonly after: Version;
  /** The dependency graph from which the order was inferred. */
  readonly known: Graph<Reason>;
}

/** Proof that no write order is valid: a cycle, and the inferences behind its edges. */
export interface Contradiction {
  readonly name: CycleClass['name'];
  readonly cycle: Cycle;
  readonly graph: Graph<Reason>;
  readonly conclusions: ReadonlyMap<Reason, InferredOrder>;
}

/** The maximum number of edges followed before the search gives up. */
const maxSteps = 50_000_000;

/** The maximum number of inference rounds. Each builds on the previous round's conclusions. */
const maxRounds = 20;

/** Tries to prove that `rule` forbids every write order. Returns undefined if a valid order may exist. */
export function findContradiction(
  known: Graph<Reason>,
  unorderedVersions: readonly UnorderedVersions[],
  rule: CycleRule,
  isBefore: (a: number, b: number) => boolean,
): Contradiction | undefined {
  const pathRule = pathRuleOf(rule.level, rule.order !== 'none');
  const builder = GraphBuilder.from(known, pathRule.allows);
  const keys = unorderedVersions.map((it) => new KeyOrder(it));
  const conclusions = new Map<Reason, InferredOrder>();
  let steps = 0;
  for (let round = 0; round < maxRounds && steps < maxSteps; round++) {
    const graph = builder.build();
    const reachability = new Reachability(graph, pathRule);
    if (reachability.isCyclic || pathRule.rw === 'one') {
      const found = cycleIn(graph, rule, isBefore);
      if (found !== undefined) return { ...found, graph, conclusions };
      if (reachability.isCyclic) return undefined;
    }
    let isNew = false;
    for (const key of keys) {
      for (const { before, after } of key.conclude(reachability, pathRule)) {
        isNew = true;
        const conclusion = { key: key.name, before, after, known: graph };
        for (const { from, to, reason } of edgesOf(key.name, before, after)) {
          builder.add(from, to, label[reason.kind], reason);
          conclusions.set(reason, conclusion);
        }
      }
      if (reachability.steps > maxSteps) break;
    }
    if (!isNew) return undefined;
    steps += reachability.steps;
  }
  return undefined;
}

/** Justifies an inferred version order by returning the dependency cycle that the opposite order would create. */
export function cycleOfOppositeOrder(
  { key, before, after, known }: InferredOrder,
  rule: CycleRule,
  isBefore: (a: number, b: number) => boolean,
): { readonly cycle: Cycle; readonly graph: Graph<Reason> } | undefined {
  const builder = GraphBuilder.from(known);
  for (const { from, to, reason } of edgesOf(key, after, before)) {
    builder.add(from, to, label[reason.kind], reason);
  }
  const graph = builder.build();
  const found = cycleIn(graph, rule, isBefore);
  return found === undefined ? undefined : { cycle: found.cycle, graph };
}

/** Returns a shortest cycle of the most severe forbidden class that occurs. */
function cycleIn(
  graph: Graph<Reason>,
  { order, level }: CycleRule,
  isBefore: (a: number, b: number) => boolean,
): { readonly name: CycleClass['name']; readonly cycle: Cycle } | undefined {
  const search = new CycleSearch(graph, isBefore);
  const classes = [
    ...cycleClassesWith('none').slice(0, level),
    ...(order === 'none' ? [] : cycleClassesWith(order).slice(0, level)),
  ];
  for (const it of classes) {
    const { cycle } = search.shortest(it);
    if (cycle !== undefined) return { name: it.name, cycle };
  }
  return undefined;
}

interface InferredEdge {
  readonly from: number;
  readonly to: number;
  readonly reason: Reason;
}

/** Returns the ww and rw edges implied by one version preceding another. */
function edgesOf(key: string, before: Version, after: Version): readonly InferredEdge[] {
  const to = after.writer;
  const edge = (kind: 'ww' | 'rw', from: number): InferredEdge => {
    return { from, to, reason: { kind, key, before: before.value, after: after.value } };
  };
  return [
    edge('ww', before.writer),
    ...before.readers.filter((it) => it !== to).map((it) => edge('rw', it)),
  ];
}

/** The known order of one key's versions. Sets of versions are bitsets. */
class KeyOrder {
  readonly name: string;
  readonly #versions: readonly Version[];
  /** For each version, its predecessors. */
  readonly #earlier: bigint[];
  /** For each version, the predecessors that `conclude` has already returned. */
  readonly #reported: bigint[];
  readonly #ends: readonly number[];

  constructor({ key, versions }: UnorderedVersions) {
    this.name = key;
    this.#versions = versions;
    this.#earlier = versions.map(() => 0n);
    this.#reported = versions.map(() => 0n);
    this.#ends = versions.flatMap(({ writer, readers }) => [writer, ...readers]);
  }

  /** Returns the newly inferred pairs of consecutive versions. */
  conclude(
    reachability: Reachability,
    pathRule: PathRule,
  ): { readonly before: Version; readonly after: Version }[] {
    const versions = this.#versions;
    for (let first = 0; first < versions.length; first += maxSources) {
      this.#inferBatch(reachability, pathRule, first);
    }
    const earlier = closureOf(this.#earlier);
    const isCyclic = earlier.some((it, at) => has(it, at));
    return versions.flatMap((after, at) => {
      const all = earlier[at] ?? 0n;
      let before = isCyclic ? this.#earlierInOneWay(at) : all;
      if (!isCyclic) for (const it of membersOf(all)) before &= ~(earlier[it] ?? 0n);
      before &= ~(this.#reported[at] ?? 0n);
      this.#reported[at] = (this.#reported[at] ?? 0n) | before;
      return membersOf(before).flatMap((it) => {
        const version = versions[it];
        return version === undefined ? [] : [{ before: version, after }];
      });
    });
  }

  /**
   * Returns the predecessors of version `at`. If two versions must each precede the other, only one direction is kept,
   * because either one creates a cycle to report.
   */
  #earlierInOneWay(at: number): bigint {
    const all = this.#earlier[at] ?? 0n;
    const both = membersOf(all).filter((it) => it > at && has(this.#earlier[it] ?? 0n, at));
    return both.reduce((rest, it) => rest & ~(1n << BigInt(it)), all);
  }

  /**
   * Infers version orders for the batch of versions that starts at index `first`. Version v precedes w if there is a
   * dependency path from v's writer to w's writer, or to a reader of w.
   */
  #inferBatch(reachability: Reachability, { rw }: PathRule, first: number): void {
    const versions = this.#versions;
    const sources = versions.slice(first, first + maxSources).map(({ writer }) => writer);
    /**
     * Records that the versions in the bitset `reached` precede version `at`. Excludes `at` itself, and any version
     * written by transaction `end`.
     */
    const recordPredecessors = (at: number, end: number, reached: number): void => {
      const ownBit = sources.indexOf(end);
      const others = (ownBit < 0 ? reached : reached & ~(1 << ownBit)) >>> 0;
      const earlier = (BigInt(others) << BigInt(first)) & ~(1n << BigInt(at));
      this.#earlier[at] = (this.#earlier[at] ?? 0n) | earlier;
    };
    reachability.follow(sources, false, this.#ends);
    for (const [at, { writer }] of versions.entries())
      recordPredecessors(at, writer, reachability.sourcesOf(writer));
    if (rw === 'none') return;
    if (rw !== 'any') reachability.follow(sources, true, this.#ends);
    for (const [at, { readers }] of versions.entries()) {
      for (const reader of readers)
        recordPredecessors(at, reader, reachability.sourcesBeforeRw(reader));
    }
  }
}

function has(set: bigint, member: number): boolean {
  return ((set >> BigInt(member)) & 1n) === 1n;
}

function membersOf(set: bigint): readonly number[] {
  const members: number[] = [];
  for (let rest = set, it = 0; rest !== 0n; rest >>= 1n, it++)
    if ((rest & 1n) === 1n) members.push(it);
  return members;
}

/** Computes the transitive closure of the version order. */
function closureOf(earlier: readonly bigint[]): readonly bigint[] {
  const closed = [...earlier];
  for (let middle = 0; middle < closed.length; middle++) {
    const more = closed[middle] ?? 0n;
    if (more === 0n) continue;
    for (const [at, it] of closed.entries()) if (has(it, middle)) closed[at] = it | more;
  }
  return closed;
}
