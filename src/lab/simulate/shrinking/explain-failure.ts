/** Shrinks a failing run to a readable size, and describes it. */

import { checkOptionalOptions } from '../../../common/options.ts';
import type { Plan } from '../raft/plan.ts';
import { describePlan } from '../raft/plan-changes.ts';
import type { SimulationResult } from '../raft/simulation.ts';
import type { OnEvent, TraceEvent } from '../raft/trace.ts';
import type { Violation } from '../raft/violation.ts';
import { playScenario } from '../scenario/run.ts';
import { parseScript } from '../scenario/script.ts';
import { formatEvents } from './format-events.ts';
import { convertToScript } from './run-to-script.ts';
import { type RunPlan, type ShrinkOptions, shrinkPlan } from './shrink-plan.ts';
import { shrinkScript } from './shrink-script.ts';

/** A failing run after shrinking, with its description. */
export interface FailureReport {
  /** The smallest plan that still fails, and the result of its run. */
  readonly plan: Plan;
  readonly result: SimulationResult;
  /** The `raftwright simulate` command that reproduces this run. It does not apply to a user-supplied state machine. */
  readonly command: string;
  /**
   * The run as a scenario (test/scenarios/README.md) that breaks the same rule. Null when the
   * error is not in the cores, but in the replicas or state machines.
   */
  readonly script: string | null;
  /** The scenario script with its trace or, if there is no script, the last events of the run. */
  readonly trace: string;
  /** The number of simulation runs that shrinking needed. */
  readonly runs: number;
  /** The number of script runs that shrinking needed. */
  readonly scriptRuns: number;
}

/** Limits on the work for shrinking and describing a run. */
export interface ExplainOptions extends ShrinkOptions {
  /** The maximum total number of script lines to execute. Default: 1,000,000. */
  readonly maxScriptLines?: number;
}

/** The number of events shown when a run cannot be converted to a scenario. */
const shownEventCount = 100;

/**
 * Shrinks a failing plan, and converts it to a short script if possible.
 *
 * @param run must return the same result for the same plan
 * @throws RangeError when the plan's run does not fail
 */
export async function explainFailure(
  plan: Plan,
  run: RunPlan,
  options: ExplainOptions = {},
): Promise<FailureReport> {
  const kinds = { maxRuns: 'number', seedsPerPlan: 'number', maxScriptLines: 'number' } as const;
  checkOptionalOptions('explainFailure', options, kinds);
  const failure = await run(plan);
  if (failure.violation === null) throw new RangeError('cannot explain a plan that does not fail');
  const shrunk = await shrinkPlan(failure, run, options);
  const recording = new Recording();
  await run(shrunk.plan, { onEvent: recording.onEvent });
  const command = describePlan(shrunk.plan);
  const report = { ...shrunk, command, runs: shrunk.runs + 2 };

  const { script, violation } = convertToScript(shrunk.plan, recording.events);
  if (violation === null) {
    const trace = formatEvents(recording.events, shownEventCount);
    return { ...report, script: null, trace, scriptRuns: 0 };
  }
  const short = shrinkScript(script, violation, options.maxScriptLines);
  const text = `${[...headerLines(shrunk.result, command), ...short.lines].join('\n')}\n`;
  const trace = playScenario(parseScript('the script', text)).text;
  return { ...report, script: text, trace, scriptRuns: short.runs };
}

function headerLines({ violation }: SimulationResult, command: string): readonly string[] {
  return [...(violation === null ? [] : [`# ${headline(violation)}`]), `# ${command}`, ''];
}

function headline({ net, rule, detail }: Violation): string {
  const [firstLine = ''] = detail.split('\n');
  return net === 'node' ? `${rule}: ${firstLine}` : `${net}: ${rule}`;
}

/** The recorded events of a run. */
export class Recording {
  readonly events: TraceEvent[] = [];
  readonly onEvent: OnEvent = (event) => {
    this.events.push(event);
  };
}
