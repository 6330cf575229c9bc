/** `maelstrom/run`: runs presets under the real Maelstrom, and prints their results. */

import { exitStatus, UsageError } from '../../../cli/exit-status.ts';
import { print } from '../../../cli/print.ts';
import { InterruptForwarder } from './child-run.ts';
import { commandOf } from './command.ts';
import { checkDependencies, type Environment, findMaelstrom } from './installation.ts';
import { hasPassed, isExpectedFailure, type Outcome } from './outcome.ts';
import { totalAvailabilityNote } from './preset.ts';
import { runPreset } from './preset-run.ts';
import { parseSelection, type Selection } from './selection.ts';
import { describeOutcome, renderTable } from './table.ts';

/** The shell's exit status for SIGINT. */
const interruptedStatus = 130;

/** Runs the selected presets, and returns the exit status. */
export async function main(args: readonly string[], env: Environment): Promise<number> {
  // Ignore a closed stdout pipe. The runs continue, and the exit status reports their result.
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EPIPE') throw error;
  });
  try {
    const selection = parseSelection(args);
    if (typeof selection === 'string') {
      process.stdout.write(selection);
      return exitStatus.valid;
    }
    return await runSelection(selection, env);
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    process.stderr.write(`maelstrom/run: ${error.message}\n`);
    return exitStatus.usage;
  }
}

async function runSelection(selection: Selection, env: Environment): Promise<number> {
  const maelstrom = selection.useHarness ? null : findMaelstrom(env);
  if (maelstrom !== null) {
    print(`Maelstrom: ${maelstrom}`);
    for (const warning of checkDependencies(env)) print(`warning: ${warning}`);
  }
  // Report missing programs before the first run.
  for (const { preset } of selection.chosen) commandOf(preset, selection, maelstrom, env);
  const interrupt = new InterruptForwarder();
  const onSignal = (): void => interrupt.raise();
  process.on('SIGINT', onSignal).on('SIGTERM', onSignal).on('SIGHUP', onSignal);
  const outcomes: Outcome[] = [];
  try {
    for (const chosen of selection.chosen) {
      if (interrupt.isRaised) break;
      const setup = { selection, maelstrom, env, interrupt, print };
      for (const outcome of await runPreset(chosen, setup)) {
        outcomes.push(outcome);
        for (const line of describeOutcome(outcome)) print(line);
        print('');
      }
    }
  } finally {
    process.off('SIGINT', onSignal).off('SIGTERM', onSignal).off('SIGHUP', onSignal);
  }
  process.stdout.write(renderTable(outcomes));
  if (interrupt.isRaised) return interruptedStatus;
  const ran = outcomes.filter(({ isSkipped }) => !isSkipped);
  if (ran.length === 0) {
    print('\nNothing ran: this Maelstrom supports none of these presets. Get a newer one.');
    return exitStatus.invalid;
  }
  if (ran.some(isExpectedFailure)) print(`\nLIMIT: invalid, because ${totalAvailabilityNote}.`);
  const named = selection.chosen.filter(({ isNamed }) => isNamed).map(({ preset }) => preset.name);
  const isAccepted = (outcome: Outcome): boolean =>
    hasPassed(outcome) || (isExpectedFailure(outcome) && !named.includes(outcome.preset));
  return ran.every(isAccepted) ? exitStatus.valid : exitStatus.invalid;
}
