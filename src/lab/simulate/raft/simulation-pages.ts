/** Collects the data for the HTML reports of a simulated run while it is running. */

import type { TraceEvent } from '../../../observe/trace/format.ts';
import { checkHistory } from '../../check/checker/index.ts';
import { asCheckerHistory } from '../../check/workloads/checker-history.ts';
import { linKv } from '../../check/workloads/lin-kv.ts';
import { completedOperations, computeStatistics } from '../../model/history/statistics.ts';
import { TraceSummarizer } from '../../show/pages/report/from-trace.ts';
import type { RunRecord } from '../../show/runs/run-record.ts';
import { TraceHistory } from '../../show/runs/trace-history.ts';
import { nodesOf, type Plan } from './plan.ts';
import { describePlan } from './plan-changes.ts';
import type { SimulationResult } from './simulation.ts';
import { simulationHeader } from './trace.ts';

/** The number of most recent events to keep for the diagram. A violation is always at the end of a run. */
const maxEvents = 400_000;

/** Accumulates the trace events of a run. */
export class SimulationListener {
  readonly #plan: Plan;
  readonly #reader: TraceSummarizer;
  readonly #history: TraceHistory;
  #events: TraceEvent[] = [];
  #dropped = 0;

  constructor(plan: Plan) {
    const nodes = nodesOf(plan);
    this.#plan = plan;
    this.#reader = new TraceSummarizer(nodes);
    this.#history = new TraceHistory(
      nodes,
      2 * nodes.length * plan.clientsPerNode,
      linKv.functions,
    );
  }

  add(event: TraceEvent): void {
    this.#reader.record(event);
    this.#history.record(event);
    this.#events.push(event);
    if (this.#events.length < 2 * maxEvents) return;
    this.#dropped += maxEvents;
    this.#events = this.#events.slice(maxEvents);
  }

  /** Builds the data for the report from the collected events and the run's result. */
  record(result: SimulationResult): RunRecord {
    const plan = this.#plan;
    const nodes = nodesOf(plan);
    const durationMs = Math.max(result.simulatedMs, this.#reader.endMs);
    const findings = this.#reader.finish(durationMs);
    const { events } = this.#history;
    const messages = findings.sends?.timesMs.length ?? 0;
    const counts = { servers: messages, clients: 0, lost: findings.lost, overflowed: 0 };
    const statistics = computeStatistics(events, counts, linKv.functions);
    const pauses = findings.faults.filter(({ kind }) => kind === 'pause').length;
    return {
      title: `Simulation: seed ${plan.seed}`,
      verdict: result.verdict,
      reasons: reasonsOf(result),
      warnings: [],
      settings: summaryRowsOf(plan, result),
      nodes,
      durationMs,
      events,
      operations: completedOperations(events),
      statistics: {
        ...statistics,
        faults: { ...statistics.faults, kills: result.counts.crashes, pauses },
      },
      bound: null,
      checkerStatistics: {},
      validLabel: 'linearizable',
      answersAlone: false,
      checked: events.length === 0 ? null : checkHistory(asCheckerHistory(events)),
      faults: findings.faults,
      roles: findings.roles,
      whyNoRoles: 'No node took a step.',
      conditions: findings.conditions,
      sends: findings.sends,
      trace: { header: simulationHeader(plan), events: this.#events },
      omitted: this.#omitted(),
    };
  }

  #omitted(): string[] {
    const [first] = this.#events;
    if (this.#dropped === 0 || first === undefined) return [];
    const fromS = (first.timeMs / 1000).toFixed(1);
    return [
      `The diagram begins at ${fromS} s: it shows the last ${this.#events.length} events, ` +
        `and omits ${this.#dropped} earlier ones. Use raftwright simulate --trace to record all events.`,
    ];
  }
}

function reasonsOf({ violation, verdict }: SimulationResult): string[] {
  if (violation !== null) {
    const { net, rule, node, timeMs, detail } = violation;
    const where = `${node === null ? '' : `${node}, `}${(timeMs / 1000).toFixed(3)} s`;
    return [`${net}: ${rule} (${where})\n${detail}`.trimEnd()];
  }
  if (verdict !== 'unknown') return [];
  return ['The linearizability check did not finish in time. All other checks passed.'];
}

function summaryRowsOf(plan: Plan, result: SimulationResult): (readonly [string, string])[] {
  const { counts, simulatedMs, traceHash } = result;
  return [
    ['seed', String(plan.seed)],
    ['nodes', nodesOf(plan).join(' ')],
    ['fault phase', `${(plan.faultyMs / 1000).toFixed(1)} s`],
    ['simulated', `${(simulatedMs / 1000).toFixed(1)} s`],
    ['steps', String(counts.steps)],
    ['elections won', String(counts.elections)],
    ['entries committed', String(counts.committed)],
    ['trace hash', traceHash],
    ['to reproduce', describePlan(plan)],
  ];
}
