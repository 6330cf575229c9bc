/** The data of a run for its pages, from the bench, a simulation, or Maelstrom. */

import type { Json } from '../../../machine/json.ts';
import type { ConditionSpan, RoleSpan } from '../../../observe/pages/timeline.ts';
import type { TraceEvent, TraceHeader } from '../../../observe/trace/format.ts';
import type { CheckResult } from '../../check/checker/index.ts';
import type { JudgedOperation } from '../../ground/history/availability-bound.ts';
import type { HistoryEvent } from '../../ground/history/history.ts';
import type { CompletedOperation } from '../../ground/history/statistics.ts';
import type { Figures, RunSummary } from '../pages/report/input.ts';
import type { RunSamples } from './read-samples.ts';

export interface RunRecord extends RunSummary {
  /** Clients ask any node, so that it is not known which one has answered. Default: each asks one. */
  readonly hasRoamingClients?: boolean;
  /** The events of clients in order; events of the nemesis may be among them. */
  readonly events: readonly HistoryEvent[];
  /** All operations that have ended. Where possible, with whether they could have been answered. */
  readonly operations: readonly (CompletedOperation & Partial<JudgedOperation>)[];
  readonly statistics: Figures;
  /** The figures of the workload's checker, by name. */
  readonly figures: { readonly [name: string]: Json };
  /** The result of the checker; null when it did not run. */
  readonly checked: CheckResult | null;
  readonly roles: ReadonlyMap<string, readonly RoleSpan[]>;
  /** The reason why there are no roles, if there are none. */
  readonly whyNoRoles: string;
  readonly conditions: ReadonlyMap<string, readonly ConditionSpan[]>;
  /** The data for the diagram; null when there is no trace. */
  readonly trace: RunTrace | null;
  /** Only runs of node programs have samples. */
  readonly samples?: RunSamples;
}

export interface RunTrace {
  readonly header: TraceHeader;
  /** In the order of time; can be iterated more than once. */
  readonly events: Iterable<TraceEvent>;
}
