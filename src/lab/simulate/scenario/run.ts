/** Runs a scenario: its commands in order, each with its trace. */

import type { ScenarioViolation } from './checker.ts';
import type { Commands, ScenarioState } from './command.ts';
import { clientCommands } from './commands/clients.ts';
import { network } from './commands/delivery.ts';
import { disks } from './commands/disks.ts';
import { elections } from './commands/elections.ts';
import { inspection } from './commands/inspection.ts';
import { setup } from './commands/setup.ts';
import { time } from './commands/time.ts';
import type { Event } from './events.ts';
import { type ExpectationResult, evaluateExpectation } from './expectations.ts';
import type { ScenarioRecorder } from './recorder.ts';
import { renderScenario, type Scenario, type Step } from './script.ts';
import { lookUp, ScriptError } from './script-error.ts';
import { printTrace } from './trace.ts';
import { Words } from './words.ts';
import { World } from './world.ts';

export const commands: Commands = {
  ...setup,
  ...time,
  ...network,
  ...elections,
  ...clientCommands,
  ...disks,
  ...inspection,
};

/** Commands that print "(nothing)" if they have no effect. */
const commandsReportingNoEffect = [
  'tick',
  'run',
  'deliver',
  'settle',
  'sync',
  'drain',
  'drain-once',
  'receive',
  'messages',
];

export interface Outcome {
  /** The text of the scenario, with this run's trace below each command. */
  readonly text: string;
  /**
   * The violation that ended the run, with its file and line. Null if there was none, or if the script expects it with
   * `expect broken`, the only command that may follow a violation.
   */
  readonly violation: (ScenarioViolation & { readonly location: string }) | null;
  /** Expectations that failed, with file and line. */
  readonly failures: readonly string[];
  readonly expectations: number;
}

/** The result of a command. */
export interface StepResult {
  /** The trace lines to print below the command. */
  readonly trace: readonly string[];
  /** All events, including those that the trace hides. */
  readonly events: readonly Event[];
  /** The actual values, when the command is `expect`. */
  readonly expectationResults: readonly ExpectationResult[];
  /** The first broken rule so far. */
  readonly violation: ScenarioViolation | null;
}

/** A running scenario, which executes commands one at a time. */
export class ScenarioRun {
  readonly #state: ScenarioState;
  readonly #recorder: ScenarioRecorder | null;

  /** @param recorder receives all events, for a trace */
  constructor(recorder: ScenarioRecorder | null = null) {
    this.#state = { world: new World(recorder), hidden: new Set() };
    this.#recorder = recorder;
  }

  get world(): World {
    return this.#state.world;
  }

  /** @throws ScriptError when the command fails; the run cannot be used afterwards */
  play(step: Step): StepResult {
    const { world } = this;
    if (step.command === 'expect') {
      const expectationResults = evaluateExpectation(world, step.words);
      return { trace: [], events: [], expectationResults, violation: world.checker.violation };
    }
    const lines = performStep(this.#state, step) ?? [];
    this.#recorder?.setCutLinks(world.network.cutLinks);
    const printed = world.journal.take();
    const events = [...world.journal.takeOmitted(), ...printed];
    const trace = [...printTrace(printed, world.requests, this.#state.hidden), ...lines];
    if (world.checker.violation === null) world.checkSafety();
    const { violation } = world.checker;
    if (violation !== null) {
      return {
        trace: [...trace, formatViolation(violation)],
        events,
        expectationResults: [],
        violation,
      };
    }
    return { trace: this.#visibleTrace(step, trace), events, expectationResults: [], violation };
  }

  #visibleTrace(step: Step, trace: readonly string[]): readonly string[] {
    if (step.isQuiet) return [];
    const { hidden } = this.#state;
    const isNothing =
      trace.length === 0 && commandsReportingNoEffect.includes(step.command) && hidden.size === 0;
    return isNothing ? ['(nothing)'] : trace;
  }
}

/**
 * @param recorder receives all events, for a trace
 * @throws ScriptError with file and line, when a command fails
 */
export function playScenario(
  scenario: Scenario,
  recorder: ScenarioRecorder | null = null,
): Outcome {
  const run = new ScenarioRun(recorder);
  const traces = new Map<Step, readonly string[]>();
  const failures: string[] = [];
  let expectations = 0;
  let violation: Outcome['violation'] = null;
  let isExpected = false;
  for (const { text, step } of scenario.lines) {
    if (step === null) continue;
    const expectsViolation = step.command === 'expect' && step.words[0] === 'broken';
    if (violation !== null && !expectsViolation) break;
    const location = `${scenario.path}:${step.line}`;
    let played: StepResult;
    try {
      played = run.play(step);
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      throw new ScriptError(`${location}: ${text}\n  ${reason}`, { cause: error });
    }
    if (step.command === 'expect') expectations++;
    for (const { subject, expected, actual } of played.expectationResults) {
      if (expected !== actual) failures.push(`${location}: ${text}\n  but ${subject}: ${actual}`);
    }
    traces.set(step, played.trace);
    if (expectsViolation && violation !== null) isExpected = true;
    if (played.violation !== null) violation ??= { ...played.violation, location };
  }
  if (isExpected) violation = null;
  const rendered = renderScenario(scenario, (step) => traces.get(step) ?? []);
  return { text: rendered, failures, expectations, violation };
}

/** Like `playScenario`, but also throws a `ScriptError` for an unexpected invariant violation. */
export function runScenario(scenario: Scenario): Outcome {
  const outcome = playScenario(scenario);
  const { violation } = outcome;
  if (violation !== null)
    throw new ScriptError(`${violation.location}: ${formatViolation(violation)}`);
  return outcome;
}

export function formatViolation({ by, rule, node, detail }: ScenarioViolation): string {
  if (by === 'safety') return `UNSAFE: ${rule}`;
  const nodeSuffix = node === '' ? '' : ` (${node}${by === 'core' ? ', internal assertion' : ''})`;
  return `BROKEN: ${rule}${nodeSuffix}${detail === '' ? '' : `: ${detail}`}`;
}

/**
 * Runs a command without printing. The cluster's checker records any violation.
 *
 * @throws ScriptError when the command fails
 */
export function performStep(state: ScenarioState, step: Step): readonly string[] | undefined {
  const command = lookUp(commands, step.command);
  if (command === undefined) {
    const known = [...Object.keys(commands), 'expect', 'quiet'].sort().join(' ');
    throw new ScriptError(`unknown command "${step.command}"; known: ${known}`);
  }
  const words = new Words(step.words);
  try {
    const lines = command.run(state, words);
    words.end();
    return lines;
  } catch (error) {
    // If an invariant was violated, the exception is a consequence of that violation, and not a script error.
    if (state.world.checker.violation !== null) return undefined;
    if (!(error instanceof ScriptError)) throw error;
    throw new ScriptError(`${error.message}\n  usage: ${command.usage}`, { cause: error });
  }
}
