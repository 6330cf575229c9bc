/** Checks a transaction history against consistency models. */

import { type Anomaly, Findings } from './anomaly.ts';
import { componentsOf, largestComponentSize } from './components.ts';
import {
  type CycleRule,
  cycleClassesWith,
  cycleRuleOf,
  type TransactionOrder,
} from './cycle-classes.ts';
import { cycleInEveryOrder, findCycles } from './cycles.ts';
import { type Graph, GraphBuilder, label } from './graph.ts';
import { ListHistory } from './list-append.ts';
import {
  type AnomalyName,
  anomalyNames,
  type ModelName,
  modelNames,
  ruledOutBy,
} from './models.ts';
import { linkProcesses, linkRealTime } from './real-time.ts';
import type { Reason } from './reason.ts';
import { RegisterHistory } from './rw-register.ts';
import type { AnyTransaction, ListTransaction, RegisterTransaction } from './transaction.ts';
import type { UnorderedVersions } from './write-order.ts';

/** An anomaly's description, and whether one of the requested models rules it out. */
export interface FoundAnomaly {
  readonly anomaly: Anomaly;
  readonly isRuledOut: boolean;
}

/** The verdict on a history of transactions, with its anomalies and statistics. */
export interface TransactionsResult {
  /**
   * `invalid`: an anomaly was found that one of the models forbids. `valid`: none was found, which is conclusive for
   * lists under strict serializability. `unknown`: the cycle search hit its limit without finding a forbidden cycle.
   */
  readonly verdict: 'valid' | 'invalid' | 'unknown';
  readonly kind: 'list-append' | 'rw-register';
  readonly models: readonly ModelName[];
  readonly transactions: readonly AnyTransaction[];
  /** A few examples of each anomaly type, most severe first. */
  readonly found: readonly FoundAnomaly[];
  /** The number of anomalies of each type. Only the first cycle of each class is counted. */
  readonly counts: { readonly [name in AnomalyName]?: number };
  readonly figures: {
    readonly ok: number;
    readonly fail: number;
    readonly info: number;
    /**
     * The number of indeterminate (`info`) transactions known to have committed, because one of their writes was read.
     */
    readonly infoSeen: number;
    readonly dependencies: number;
    /** The number of transactions in the largest strongly connected component. */
    readonly largestComponent: number;
  };
}

const defaultModels: readonly ModelName[] = ['strict-serializable'];

/**
 * Checks a history of list-append transactions against consistency models.
 *
 * @throws MalformedHistory when an element is appended to a key twice
 */
export function checkListAppend(
  transactions: readonly ListTransaction[],
  models: readonly ModelName[] = defaultModels,
): TransactionsResult {
  const findings = new Findings();
  const history = new ListHistory(transactions, findings);
  return checkTransactions('list-append', transactions, history, findings, models);
}

/**
 * Checks a history of read-write register transactions against consistency models.
 *
 * @throws MalformedHistory when a value is written to a key twice
 */
export function checkRwRegister(
  transactions: readonly RegisterTransaction[],
  models: readonly ModelName[] = defaultModels,
): TransactionsResult {
  const findings = new Findings();
  const history = new RegisterHistory(transactions, findings, {
    // All requested models must hold, so assume serializability if any one of them requires it.
    serializable: models.some((it) => ruledOutBy(it).has('cyclic-versions-serial')),
    realTime: models.includes('strict-serializable'),
  });
  return checkTransactions('rw-register', transactions, history, findings, models);
}

/** The interface shared by list-append and read-write register histories. */
interface History {
  readonly committed: readonly number[];
  /** Writes whose order no read reveals. */
  readonly unorderedVersions: readonly UnorderedVersions[];
  addEdges(graph: GraphBuilder<Reason>): void;
}

function checkTransactions(
  kind: TransactionsResult['kind'],
  transactions: readonly AnyTransaction[],
  history: History,
  findings: Findings,
  models: readonly ModelName[],
): TransactionsResult {
  if (!Array.isArray(models) || !models.every((it) => modelNames.includes(it))) {
    throw new TypeError(`models must be an array of these names: ${modelNames.join(', ')}`);
  }
  const ruledOut = new Set(models.flatMap((it) => [...ruledOutBy(it)]));
  const rules = models.map((it) => cycleRuleOf(ruledOutBy(it)));
  const graphs = ordersOf(rules).map((order) => {
    const graph = graphOf(transactions, history, order);
    return { transactions, graph, order };
  });
  const isComplete = graphs.map((it) => findCycles(it, findings)).every((it) => it);
  const hasForbiddenAnomaly = (): boolean =>
    findings.anomalies.some(({ name }) => ruledOut.has(name));
  const unorderedVersions = hasForbiddenAnomaly() ? [] : history.unorderedVersions;
  for (const rule of rules) {
    if (hasForbiddenAnomaly() || unorderedVersions.length === 0) break;
    const graph = graphs.find(({ order }) => order === rule.order) ?? graphs[0];
    const cycle = graph && cycleInEveryOrder(graph, unorderedVersions, rule);
    if (cycle !== undefined) findings.add(cycle);
  }

  dropRedundantAnomalies(findings);
  const found = [...findings.anomalies]
    .sort((a, b) => anomalyNames.indexOf(a.name) - anomalyNames.indexOf(b.name))
    .map((anomaly) => ({ anomaly, isRuledOut: ruledOut.has(anomaly.name) }));
  const isInvalid = found.some(({ isRuledOut }) => isRuledOut);
  const outcomes = (outcome: string): number =>
    transactions.filter((it) => it.outcome === outcome).length;
  return {
    verdict: isInvalid ? 'invalid' : isComplete ? 'valid' : 'unknown',
    kind,
    models,
    transactions,
    found,
    counts: Object.fromEntries(findings.counts),
    figures: {
      ok: outcomes('ok'),
      fail: outcomes('fail'),
      info: outcomes('info'),
      infoSeen: history.committed.filter((it) => transactions[it]?.outcome === 'info').length,
      dependencies: Math.max(...graphs.map(({ graph }) => graph.to.length)),
      largestComponent: Math.max(
        ...graphs.map(({ graph }) => largestComponentSize(componentsOf(graph, () => true))),
      ),
    },
  };
}

/**
 * Returns the transaction orders (process, real-time) for which to build a dependency graph. Every graph includes the
 * data dependencies, so a data-only graph (`none`) is built only if no other is needed.
 */
function ordersOf(rules: readonly CycleRule[]): readonly TransactionOrder[] {
  const orders = new Set(rules.map(({ order }) => order));
  orders.delete('none');
  return orders.size === 0 ? ['none'] : [...orders];
}

function graphOf(
  transactions: readonly AnyTransaction[],
  history: History,
  order: TransactionOrder,
): Graph<Reason> {
  const builder = new GraphBuilder<Reason>(transactions.length);
  history.addEdges(builder);
  const link = (before: number, after: number): void =>
    builder.add(before, after, label.onlyRealTime);
  if (order === 'realtime') linkRealTime(transactions, history.committed, link);
  if (order === 'process') linkProcesses(transactions, history.committed, link);
  return builder.build();
}

/**
 * Drops the `cyclic-versions-serial` and `cyclic-versions-realtime` anomalies if a transaction cycle already violates
 * the same models. The transaction cycle explains the problem better.
 */
function dropRedundantAnomalies(findings: Findings): void {
  const hasAny = (orders: readonly TransactionOrder[]): boolean =>
    orders.flatMap(cycleClassesWith).some(({ name }) => findings.counts.has(name));
  if (hasAny(['none'])) findings.drop('cyclic-versions-serial');
  if (hasAny(['none', 'realtime'])) findings.drop('cyclic-versions-realtime');
}
