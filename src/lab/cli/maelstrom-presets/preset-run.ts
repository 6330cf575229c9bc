/** Runs one preset, and reports the result of each of its runs. */

import { readdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { RunFiles } from '../../run/recorded/files.ts';
import { type ChildResult, type InterruptForwarder, runChild } from './child-run.ts';
import { commandOf, flagsOf } from './command.ts';
import { readHarnessOutcome } from './harness-outcome.ts';
import type { Environment } from './installation.ts';
import { type LogFindings, mergeFindings, type Warning } from './log-warnings.ts';
import { readMaelstromOutcome } from './maelstrom-outcome.ts';
import { noResults, type Outcome, type Results } from './outcome.ts';
import { totalAvailabilityNote } from './preset.ts';
import { flagValue } from './presets.ts';
import type { SelectedPreset, Selection } from './selection.ts';

export interface RunSetup {
  readonly selection: Selection;
  /** The path of Maelstrom's script, or null to run the test harness. */
  readonly maelstrom: string | null;
  readonly env: Environment;
  readonly interrupt: InterruptForwarder;
  readonly print: (line: string) => void;
}

/** Matches the errors of Maelstrom and the test harness for an unsupported workload or fault. */
const unsupportedPattern =
  /Failed to validate "(?:-w|--workload|--nemesis)\b.*|--(?:workload|nemesis) must be one of .*/;

/** Runs a preset, and returns one outcome per run. There are several runs with --test-count. */
export async function runPreset(chosen: SelectedPreset, setup: RunSetup): Promise<Outcome[]> {
  const { selection, maelstrom, env, interrupt, print } = setup;
  const { preset } = chosen;
  const command = commandOf(preset, selection, maelstrom, env);
  const flags = flagsOf(preset, selection);
  const runs = new RunDirectories(
    join((selection.useHarness ? flagValue(flags, '--store') : null) ?? 'store', preset.workload),
  );
  print(`${preset.name}: ${preset.description}`);
  print(`  -w ${preset.workload} ${flags.join(' ')}`);
  if (preset.needsTotalAvailability) print(`  expected to be invalid: ${totalAvailabilityNote}`);
  const result = await runChild(command, interrupt, selection.isVerbose ? print : () => {});
  const base = {
    preset: preset.name,
    workload: preset.workload,
    nodes: flagValue(flags, '--node-count') ?? '5',
    faults: flagValue(flags, '--nemesis') ?? 'none',
    goals: preset.goals ?? null,
    needsTotalAvailability: preset.needsTotalAvailability ?? false,
  };
  const outcomes = runs.listNew().map((directory) => ({
    ...base,
    ...readRun(directory, selection.useHarness),
    isSkipped: false,
  }));
  const last = outcomes.pop() ?? {
    ...base,
    ...noResults,
    nodeWarnings: [],
    otherWarnings: [],
    isSkipped: false,
    directory: null,
    historyName: null,
  };
  const merged = withConsoleWarnings(last, result.findings, outcomes);
  const finalOutcome = withExitStatus(merged, result, {
    ...selection,
    isInterrupted: interrupt.isRaised,
  });
  if (finalOutcome.verdict === 'aborted' && !selection.isVerbose) {
    for (const line of result.tail) print(`  | ${line}`);
  }
  const isSkipped = finalOutcome.verdict === 'not supported' && !chosen.isNamed;
  return [...outcomes, { ...finalOutcome, isSkipped }];
}

/** Finds the run directories of a workload that appeared after this object was created. */
class RunDirectories {
  readonly #path: string;
  readonly #existing: ReadonlySet<string>;

  constructor(path: string) {
    this.#path = resolve(path);
    this.#existing = new Set(this.#listAll());
  }

  listNew(): string[] {
    return this.#listAll().filter((path) => !this.#existing.has(path));
  }

  /** Lists the run directories, oldest first. Skips `latest`, which is a symlink. */
  #listAll(): string[] {
    try {
      return readdirSync(this.#path, { withFileTypes: true })
        .filter((entry) => entry.isDirectory())
        .map(({ name }) => join(this.#path, name))
        .sort();
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
      throw error;
    }
  }
}

function readRun(
  directory: string,
  useHarness: boolean,
): Results & Pick<Outcome, 'nodeWarnings' | 'otherWarnings' | 'directory' | 'historyName'> {
  const files = new RunFiles(directory);
  const name = useHarness ? 'history.jsonl' : 'history.edn';
  const location = { directory, historyName: files.has(name) ? name : null };
  if (useHarness)
    return { ...readHarnessOutcome(files), nodeWarnings: [], otherWarnings: [], ...location };
  const { results, findings } = readMaelstromOutcome(files);
  const { nodeWarnings, otherWarnings } = findings;
  return { ...results, nodeWarnings, otherWarnings, ...location };
}

/**
 * Merges the warnings from the console output into the last run's outcome, because that run may have no log file. Skips
 * warnings that earlier runs already report.
 */
function withConsoleWarnings(
  last: Outcome,
  output: LogFindings,
  earlier: readonly Outcome[],
): Outcome {
  const isNew =
    (kind: 'nodeWarnings' | 'otherWarnings') =>
    ({ text }: Warning): boolean =>
      !earlier.some((run) => run[kind].some((warning) => warning.text === text));
  const { nodeWarnings, otherWarnings } = mergeFindings(
    { nodeWarnings: last.nodeWarnings, otherWarnings: last.otherWarnings },
    {
      nodeWarnings: output.nodeWarnings.filter(isNew('nodeWarnings')),
      otherWarnings: output.otherWarnings.filter(isNew('otherWarnings')),
    },
  );
  return { ...last, nodeWarnings, otherWarnings };
}

function withExitStatus(
  last: Outcome,
  { status, tail }: ChildResult,
  { useHarness, isInterrupted }: { readonly useHarness: boolean; readonly isInterrupted: boolean },
): Outcome {
  if (isInterrupted) return { ...last, verdict: 'interrupted' };
  const unsupportedLine =
    status === 254 ? tail.find((line) => unsupportedPattern.test(line)) : undefined;
  if (unsupportedLine !== undefined) {
    return {
      ...last,
      verdict: 'not supported',
      reasons: [unsupportedReason(unsupportedLine, useHarness)],
    };
  }
  if (last.verdict === 'valid' && status !== 0) {
    const how = status === null ? 'by a signal' : `with status ${status}`;
    const reason = `the results are valid, but the process ended ${how}`;
    return { ...last, verdict: 'aborted', reasons: [...last.reasons, reason] };
  }
  return last;
}

function unsupportedReason(line: string, useHarness: boolean): string {
  const isNemesisError = !useHarness && line.includes('--nemesis');
  const why = isNemesisError
    ? '; kill and pause were added to Maelstrom in July 2026, after its release 0.2.4'
    : '';
  return `${line.trim()}${why}`;
}
