/** Runs a scenario: its commands in order, each with its trace. */

import type { ScenarioViolation } from './checker.ts';
import type { Commands, ScenarioState } from './command.ts';
import { clients } from './commands/clients.ts';
import { network } from './commands/delivery.ts';
import { disks } from './commands/disks.ts';
import { elections } from './commands/elections.ts';
import { inspection } from './commands/inspection.ts';
import { setup } from './commands/setup.ts';
import { time } from './commands/time.ts';
import type { Event } from './events.ts';
import { type Finding, findExpected } from './expectations.ts';
import type { ScenarioRecorder } from './recorder.ts';
import { renderScenario, type Scenario, type Step } from './script.ts';
import { entryOf, ScriptError } from './script-error.ts';
import { printTrace } from './trace.ts';
import { Words } from './words.ts';
import { World } from './world.ts';

export const commands: Commands = {
  ...setup,
  ...time,
  ...network,
  ...elections,
  ...clients,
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
  /** The scenario with the traces of this run. */
  readonly text: string;
  /**
   * The violation that ended the run, with its file and line. Null if there was none, or if the script expects it with
   * `expect broken`, the only command that may follow a violation.
   */
  readonly breach: (ScenarioViolation & { readonly place: string }) | null;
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
  readonly findings: readonly Finding[];
  /** The first broken rule so far. */
  readonly breach: ScenarioViolation | null;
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
      const findings = findExpected(world, step.words);
      return { trace: [], events: [], findings, breach: world.checker.breach };
    }
    const lines = performStep(this.#state, step) ?? [];
    this.#recorder?.linksAre(world.network.cutLinks);
    const printed = world.journal.take();
    const events = [...world.journal.takeLeftOut(), ...printed];
    const trace = [...printTrace(printed, world.requests, this.#state.hidden), ...lines];
    if (world.checker.breach === null) world.checkSafety();
    const { breach } = world.checker;
    if (breach !== null) {
      return { trace: [...trace, formatBreach(breach)], events, findings: [], breach };
    }
    return { trace: this.#shown(step, trace), events, findings: [], breach };
  }

  #shown(step: Step, trace: readonly string[]): readonly string[] {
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
  let breach: Outcome['breach'] = null;
  let isExpected = false;
  for (const { text, step } of scenario.lines) {
    if (step === null) continue;
    const isAboutBreach = step.command === 'expect' && step.words[0] === 'broken';
    if (breach !== null && !isAboutBreach) break;
    const place = `${scenario.path}:${step.line}`;
    let played: StepResult;
    try {
      played = run.play(step);
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      throw new ScriptError(`${place}: ${text}\n  ${reason}`, { cause: error });
    }
    if (step.command === 'expect') expectations++;
    for (const { subject, wanted, actual } of played.findings) {
      if (wanted !== actual) failures.push(`${place}: ${text}\n  but ${subject}: ${actual}`);
    }
    traces.set(step, played.trace);
    if (isAboutBreach && breach !== null) isExpected = true;
    if (played.breach !== null) breach ??= { ...played.breach, place };
  }
  if (isExpected) breach = null;
  const rendered = renderScenario(scenario, (step) => traces.get(step) ?? []);
  return { text: rendered, failures, expectations, breach };
}

/** Like `playScenario`, but also throws a `ScriptError` for an unexpected invariant violation. */
export function runScenario(scenario: Scenario): Outcome {
  const outcome = playScenario(scenario);
  const { breach } = outcome;
  if (breach !== null) throw new ScriptError(`${breach.place}: ${formatBreach(breach)}`);
  return outcome;
}

export function formatBreach({ by, rule, node, detail }: ScenarioViolation): string {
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
  const command = entryOf(commands, step.command);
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
    if (state.world.checker.breach !== null) return undefined;
    if (!(error instanceof ScriptError)) throw error;
    throw new ScriptError(`${error.message}\n  usage: ${command.usage}`, { cause: error });
  }
}
