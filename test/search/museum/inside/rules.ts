/** Runs in a build: executes the named scenarios, or all, and prints the failed ones as JSON. */

import { runScenario } from '../../../../src/lab/simulate/scenario/run.ts';
import { readScenario, scenarioPaths } from '../../../scenarios/collection.ts';

export interface ScenarioFailure {
  readonly path: string;
  /** True if all expectations hold, and only the trace differs from the recorded one. */
  readonly isTraceOnly: boolean;
}

function failureOf(path: string): ScenarioFailure | null {
  const scenario = readScenario(path);
  try {
    const { text, failures } = runScenario(scenario);
    if (failures.length > 0) return { path, isTraceOnly: false };
    return text === scenario.text ? null : { path, isTraceOnly: true };
  } catch {
    return { path, isTraceOnly: false };
  }
}

const named = process.argv.slice(2);
const failures = (named.length > 0 ? named : scenarioPaths())
  .map(failureOf)
  .filter((failure) => failure !== null);
process.stdout.write(JSON.stringify(failures));
