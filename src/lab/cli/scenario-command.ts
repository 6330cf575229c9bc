/** `raftwright scenario`: runs scripts in the language of test/scenarios/README.md. */

import { exitStatus, orUsageError, UsageError } from '../../cli/exit-status.ts';
import { parseFlags } from '../../cli/flags.ts';
import { readTextFile, TextFileError } from '../../common/text-file.ts';
import { writeTrace } from '../../observe/trace/index.ts';
import { ScenarioRecorder } from '../simulate/scenario/recorder.ts';
import { commands, playScenario } from '../simulate/scenario/run.ts';
import { dedent, parseScript, type Scenario } from '../simulate/scenario/script.ts';
import { lookUp, ScriptError } from '../simulate/scenario/script-error.ts';

export const scenarioHelp = `Usage: raftwright scenario FILE... [--trace FILE]

Runs scripts that control a cluster's messages, clocks, disks and crashes step by step. Prints each
script with the trace of the cluster. The language is described in test/scenarios/README.md. After
every step the invariants of the whole cluster are checked, as in a simulation, unless the script
forges messages or logs.

      --trace FILE    also write a trace of all events, for a single script: docs/testing/reports.md

Exit status: 0 all expectations hold, 1 an expectation failed or an invariant was violated, 254 a
file cannot be read, or a command in it cannot be run.
`;

export function scenarioCommand(args: readonly string[]): number {
  const { values, positionals } = parseFlags({
    args: [...args],
    allowPositionals: true,
    options: {
      help: { type: 'boolean', short: 'h', default: false },
      trace: { type: 'string' },
    },
  });
  if (values.help) {
    process.stdout.write(scenarioHelp);
    return exitStatus.valid;
  }
  if (positionals.length === 0) {
    throw new UsageError('scenario requires at least one file; see raftwright scenario --help');
  }
  const { trace } = values;
  if (trace !== undefined && positionals.length > 1) {
    throw new UsageError('--trace takes a single script');
  }
  const failed = positionals.filter((file) => !runScript(file, trace ?? null));
  if (positionals.length > 1) {
    const heading = `\n${failed.length} of ${positionals.length} scripts failed.`;
    process.stdout.write(`${[heading, ...failed].join('\n')}\n`);
  }
  return failed.length === 0 ? exitStatus.valid : exitStatus.invalid;
}

/** Runs one scenario script and prints its trace. Returns whether all expectations and invariants held. */
function runScript(file: string, trace: string | null): boolean {
  const text = read(file);
  const recorder = trace === null ? null : new ScenarioRecorder();
  try {
    const script = parseScript(file, text);
    validateCommands(script);
    const { text: played, failures, violation } = playScenario(script, recorder);
    process.stdout.write(played);
    for (const failure of failures) process.stdout.write(`${failure}\n`);
    if (violation !== null)
      process.stdout.write(`${violation.location}: broken: ${violation.rule}\n`);
    return failures.length === 0 && violation === null;
  } catch (error) {
    if (!(error instanceof ScriptError)) throw error;
    throw new UsageError(error.message);
  } finally {
    if (trace !== null && recorder !== null) saveTrace(recorder, file, trace);
  }
}

/**
 * Rejects a script that contains an indented command. The parser treats indented lines as recorded trace output, so it
 * would silently skip the command. `tick 3:` is allowed, as the only trace output that starts with a command name.
 *
 * @throws ScriptError when there is no command, or an indented one
 */
function validateCommands({ path, lines, text }: Scenario): void {
  if (lines.every(({ step }) => step === null)) {
    throw new ScriptError(`${path}: the script has no command; see test/scenarios/README.md`);
  }
  for (const [at, row] of dedent(text.split('\n')).entries()) {
    const [, name = ''] = /^\s+([\w-]+)(?!\S)(?! \d+:)/.exec(row) ?? [];
    if (name !== 'expect' && lookUp(commands, name) === undefined) continue;
    throw new ScriptError(
      `${path}:${at + 1}: ${row.trim()}\n  this command is indented like trace output; align it with the first line`,
    );
  }
}

/** Writes the trace file, even if the script stopped early. */
function saveTrace(recorder: ScenarioRecorder, script: string, path: string): void {
  orUsageError('cannot write the trace', () =>
    writeTrace({ header: recorder.header({ script }), events: recorder.events }, path),
  );
}

function read(file: string): string {
  try {
    return readTextFile(file);
  } catch (error) {
    if (!(error instanceof TextFileError)) throw error;
    throw new UsageError(error.message);
  }
}
