/** Runs scripts with or without a seeded bug, and returns them with their traces. */

import { ScenarioRun, type StepResult } from '../../../src/lab/simulate/scenario/run.ts';
import { parseScript, type Step } from '../../../src/lab/simulate/scenario/script.ts';
import { type Runner, runnerWith } from './mutant-runner.ts';
import { seededBugOf } from './seeded-bugs.ts';

/** A bug seeded into the core. */
export interface Bug {
  /** The number of the seeded bug. */
  readonly exhibit: number;
  /**
   * Whether every step is checked, so that the run ends at the first rule violation. Otherwise it continues and shows
   * the consequences.
   */
  readonly isJudged: boolean;
}

/**
 * Runs a script, and returns each command with its trace. With a seeded bug, failed expectations are reported inline,
 * and a safety violation ends the script.
 *
 * @throws Error when the script is invalid, or an expectation fails without a seeded bug.
 */
export async function playScript(
  script: readonly string[],
  bug: Bug | null,
): Promise<readonly string[]> {
  const Run: Runner = bug === null ? ScenarioRun : await runnerWith(seededBugOf(bug.exhibit));
  const run = new Run();
  const written = script.filter((line) => !line.startsWith(' '));
  const output: string[] = [];
  for (const { text, step } of parseScript('script', written.join('\n')).lines) {
    output.push(text);
    if (step === null) continue;
    const { trace, isOver } = playStep(run, step, bug !== null);
    output.push(...trace.map((line) => `  ${line}`));
    if (isOver) break;
    if (bug?.isJudged === false) run.world.checker.turnOff();
  }
  return output;
}

interface StepOutput {
  readonly trace: readonly string[];
  /** Whether to skip the rest of the script. */
  readonly isOver: boolean;
}

function playStep(run: ScenarioRun, step: Step, hasBug: boolean): StepOutput {
  const command = [step.command, ...step.words].join(' ');
  let played: StepResult;
  try {
    played = run.play(step);
  } catch (error) {
    throw new Error(`${command}\n  ${(error as Error).message}`, { cause: error });
  }
  const { expectationResults, violation } = played;
  // The steps that led to the safety violation were already shown.
  const trace = violation?.by === 'safety' ? played.trace.slice(-1) : played.trace;
  const failures = expectationResults
    .filter(({ expected, actual }) => expected !== actual)
    .map(({ subject, actual }) => `FAILS: ${subject}: ${actual}`);
  const isExpected = step.command === 'expect' && step.words[0] === 'broken';
  if (!hasBug && (failures.length > 0 || (violation !== null && !isExpected))) {
    throw new Error([command, ...trace, ...failures].join('\n  '));
  }
  return { trace: [...trace, ...failures], isOver: violation !== null };
}
