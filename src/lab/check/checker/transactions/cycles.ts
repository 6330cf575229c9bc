/**
 * Finds dependency cycles in a transaction history, including cases where every possible write order produces a cycle.
 */

import type { CycleAnomaly, DecidedOrder, Findings } from './anomaly.ts';
import { componentsOf, noComponent } from './components.ts';
import {
  type CycleRule,
  cycleClassesWith,
  nameOfCycle,
  type TransactionOrder,
} from './cycle-classes.ts';
import { type Cycle, CycleSearch } from './cycle-search.ts';
import { type Graph, hasRealTime } from './graph.ts';
import type { AnomalyName } from './models.ts';
import type { Reason } from './reason.ts';
import { type AnyTransaction, endOf } from './transaction.ts';
import {
  type Contradiction,
  cycleOfOppositeOrder,
  findContradiction,
  type UnorderedVersions,
} from './write-order.ts';

/** A dependency graph, and the order (process or real-time) whose edges it includes. */
export interface OrderedGraph {
  readonly transactions: readonly AnyTransaction[];
  readonly graph: Graph<Reason>;
  readonly order: TransactionOrder;
}

type IsBefore = (a: number, b: number) => boolean;

/**
 * Returns a function that tests whether one transaction precedes another in process or real-time order, ignoring data
 * dependencies.
 */
function isBeforeIn({ transactions, order }: Omit<OrderedGraph, 'graph'>): IsBefore {
  return (a, b) => {
    const earlier = transactions[a];
    const later = transactions[b];
    if (earlier === undefined || later === undefined || order === 'none') return false;
    if (order === 'process' && earlier.process !== later.process) return false;
    return endOf(earlier) < later.invoked.rank;
  };
}

/**
 * Adds a shortest dependency cycle of each class to `findings`. Returns false if a search hit its limit without a
 * result.
 */
export function findCycles(ordered: OrderedGraph, findings: Findings): boolean {
  const { graph, order } = ordered;
  const components = componentsOf(graph, () => true);
  if (components.every((it) => it === noComponent)) return true;
  const search = new CycleSearch(graph, isBeforeIn(ordered));
  // The process-order and real-time graphs share their data dependencies, so skip cycle classes already found in the
  // other graph.
  const known = new Set(findings.counts.keys());
  let isComplete = true;
  let foundSome = cycleClassesWith('none').some(({ name }) => known.has(name));
  const reported = new Set<string>();
  const add = (name: AnomalyName, cycle: Cycle, isShortest: boolean): void => {
    foundSome = true;
    // Two classes can share their shortest cycle; report only the more severe class.
    const signature = cycle.edges.join();
    if (reported.has(signature)) return;
    reported.add(signature);
    findings.add(anomalyOf(name, cycle, graph, isShortest));
  };
  for (const it of [
    ...cycleClassesWith('none'),
    ...(order === 'none' ? [] : cycleClassesWith(order)),
  ]) {
    if (known.has(it.name)) continue;
    const { cycle, isExhaustive } = search.shortest(it);
    if (cycle !== undefined) add(it.name, cycle, isExhaustive);
    else if (!isExhaustive) isComplete = false;
  }
  if (foundSome) return isComplete;
  // The graph has a cycle, but none of the searches for a specific class found one. Find any cycle, and classify it.
  const isData = (it: number): boolean => !hasRealTime(it);
  const dataComponents = componentsOf(graph, isData);
  const dataCycleNode = dataComponents.findIndex((it) => it !== noComponent);
  const node =
    dataCycleNode >= 0 ? dataCycleNode : components.findIndex((it) => it !== noComponent);
  const cycle =
    dataCycleNode >= 0
      ? search.through(node, dataComponents, isData)
      : search.through(node, components, () => true);
  add(nameOfCycle(cycle.combinedLabel, order), cycle, false);
  return isComplete;
}

function anomalyOf(
  name: AnomalyName,
  { nodes, edges }: Cycle,
  graph: Graph<Reason>,
  isShortest: boolean,
): CycleAnomaly {
  const steps = edges.map((it) => (it === undefined ? undefined : graph.reasons[it]));
  return { kind: 'cycle', name, transactions: nodes, steps, isShortest };
}

/**
 * Tries to prove that every order of the unordered writes produces a cycle that `rule` forbids. Returns the proof as
 * an anomaly of the most severe cycle class for which it holds, or undefined if there is no proof.
 */
export function cycleInEveryOrder(
  ordered: OrderedGraph,
  unorderedVersions: readonly UnorderedVersions[],
  rule: CycleRule,
): CycleAnomaly | undefined {
  const isBefore = isBeforeIn(ordered);
  const search = (it: CycleRule) =>
    findContradiction(ordered.graph, unorderedVersions, it, isBefore);
  if (search(rule) === undefined) return undefined;
  for (const order of new Set(['none', rule.order] as const)) {
    for (let level = 1; level <= rule.level; level++) {
      const weaker = { order, level };
      const found = search(weaker);
      if (found !== undefined) return anomalyInEveryOrder(found, weaker, isBefore);
    }
  }
  return undefined;
}

/** The maximum number of inferred write orders reported with a cycle. */
const maxInferredOrders = 6;

function anomalyInEveryOrder(
  { cycle, graph, conclusions }: Contradiction,
  rule: CycleRule,
  isBefore: IsBefore,
): CycleAnomaly {
  const name = cycleClassesWith(rule.order)[rule.level - 1]?.name ?? 'G2-item';
  const anomaly = anomalyOf(name, cycle, graph, true);
  const decided: DecidedOrder[] = [];
  const reported = new Set<string>();
  const pending = [...anomaly.steps];
  for (let step = pending.shift(); decided.length < maxInferredOrders; step = pending.shift()) {
    const conclusion = step === undefined ? undefined : conclusions.get(step);
    if (conclusion !== undefined) {
      const { key, before, after } = conclusion;
      const oppositeCycle = cycleOfOppositeOrder(conclusion, rule, isBefore);
      const signature = JSON.stringify([key, before.value, after.value]);
      if (oppositeCycle !== undefined && !reported.has(signature)) {
        reported.add(signature);
        const { transactions, steps } = anomalyOf(
          name,
          oppositeCycle.cycle,
          oppositeCycle.graph,
          true,
        );
        decided.push({ key, before: before.value, after: after.value, transactions, steps });
        pending.push(...steps);
      }
    }
    if (pending.length === 0) break;
  }
  const others = decided.flatMap(({ transactions }) => transactions);
  return { ...anomaly, transactions: [...new Set([...anomaly.transactions, ...others])], decided };
}
