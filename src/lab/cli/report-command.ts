/** `raftwright report`: regenerates the HTML pages of a recorded run. */

import { closeSync, openSync, realpathSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { exitStatus, orUsageError, UsageError } from '../../cli/exit-status.ts';
import { parseFlags } from '../../cli/flags.ts';
import { print } from '../../cli/print.ts';
import { table } from '../../cli/table.ts';
import { messageOf } from '../../common/message-of.ts';
import { samplesFolder } from '../../observe/samples/sample.ts';
import { TraceError } from '../../observe/trace/index.ts';
import { makeDirectories } from '../../persistence/disk/make-directories.ts';
import { plural } from '../model/counts.ts';
import { RunFiles, storeCallsName } from '../run/recorded/files.ts';
import { type FoundRun, findRun } from '../run/recorded/find-run.ts';
import { isHarnessRun, readHarnessRun } from '../run/recorded/harness-run.ts';
import { noDiagramNote, readMaelstromRun } from '../run/recorded/maelstrom-run.ts';
import { RunFileError } from '../run/recorded/run-file-error.ts';
import { samplesAsOpenMetrics } from '../run/recorded/samples-openmetrics.ts';
import { readScrapes } from '../run/recorded/scrapes-openmetrics.ts';
import { compareRuns } from '../show/runs/compare-runs.ts';
import type { RunRecord } from '../show/runs/run-record.ts';
import { writeRunPages } from '../show/runs/write-run-pages.ts';
import { describeInvariants } from './test-summary.ts';

export const reportHelp = `Usage: raftwright report DIR [--output DIR] [--openmetrics FILE]
       raftwright report DIR DIR

Regenerates a run's HTML pages from the files in its directory: report.html; diagram.html, if
there is a trace; and counterexample.html, if a lin-kv history is not linearizable. docs/testing/reports.md
says how to read them. With two directories, it writes nothing, and prints the runs side by side.

DIR is the directory of a run of raftwright test, such as store/latest, with history.jsonl,
results.json, trace.jsonl and trace/; or of a run of Maelstrom, of any workload, with history.edn,
results.edn, jepsen.log and node-logs/. If DIR has several runs, the newest is used. The history is
checked again; a warning is printed if Maelstrom's verdict differs. If Maelstrom was interrupted,
the history is rebuilt from jepsen.log, and the verdict is invalid or unknown. The report also shows
the metrics that the nodes wrote to node-metrics/.

      --output DIR        where the pages are written; default: the directory of the run
      --openmetrics FILE  also write the nodes' metrics as OpenMetrics with timestamps, for
                          promtool tsdb create-blocks-from openmetrics. See monitoring/README.md

Exit status: 0 valid, 1 invalid, 2 unknown (the pages are written in all three cases); 254 the
directory contains no run, or a file in it is malformed. A comparison exits with 0 or 254.
`;

export function reportCommand(args: readonly string[]): number {
  const { values, positionals } = parseFlags({
    args: [...args],
    allowPositionals: true,
    options: {
      help: { type: 'boolean', short: 'h', default: false },
      output: { type: 'string' },
      openmetrics: { type: 'string' },
    },
  });
  if (values.help) {
    process.stdout.write(reportHelp);
    return exitStatus.valid;
  }
  const [directory] = positionals;
  if (directory === undefined || positionals.length > 2) {
    throw new UsageError('report requires one directory, or two; see raftwright report --help');
  }
  if (positionals.length === 2) {
    if (values.output !== undefined || values.openmetrics !== undefined)
      throw new UsageError('--output and --openmetrics require a single directory');
    const runs = positionals.map((path) => readRun(path).run);
    for (const line of table([['', ...positionals], ...compareRuns(runs)])) print(line);
    return exitStatus.valid;
  }
  if (values.openmetrics === '') throw new UsageError('--openmetrics requires a file path');
  const { found, run } = readRun(directory);
  const output = values.output ?? found.directory;
  orUsageError('--output', () => makeDirectories(output));
  if (found.runCount !== null) {
    print(
      `${directory} has ${plural(found.runCount, 'run')}; this is the newest with a history: ${found.directory}\n`,
    );
  }
  for (const warning of run.warnings) print(`WARNING: ${warning}`);
  for (const problem of run.samples?.problems ?? []) print(problem);
  for (const reason of run.reasons) print(reason);
  for (const line of describeInvariants(run.traced?.invariants ?? null, output)) print(line);
  for (const name of writePages(output, run)) print(join(output, name));
  if (run.omitted.includes(noDiagramNote) && run.samples?.byNode.size) print(noDiagramNote);
  if (values.openmetrics !== undefined) exportSamples(run, found.directory, values.openmetrics);
  print(`\n${run.verdict.toUpperCase()}: ${run.statistics.all.invoked} operations`);
  return exitStatus[run.verdict];
}

function exportSamples({ samples }: RunRecord, directory: string, path: string): void {
  if (samples === undefined || samples.byNode.size === 0) {
    throw new UsageError(
      `--openmetrics: ${join(directory, samplesFolder)} has no samples. Only lin-kv and raft-node write them`,
    );
  }
  orUsageError('--openmetrics', () => {
    makeDirectories(dirname(path));
    const file = openSync(path, 'w');
    try {
      const run = basename(realpathSync(directory));
      const scrapesOf = (node: string) => readScrapes(new RunFiles(directory), node);
      for (const text of samplesAsOpenMetrics(samples.byNode, run, scrapesOf))
        writeFileSync(file, text);
    } finally {
      closeSync(file);
    }
  });
  print(path);
}

function readRun(path: string): { readonly found: FoundRun; readonly run: RunRecord } {
  try {
    const found = findRun(path);
    if (found === null) {
      throw new UsageError(
        `no run found in ${path}: expected history.jsonl, results.json or trace.jsonl from raftwright test, or history.edn, results.edn or jepsen.log from Maelstrom`,
      );
    }
    const files = new RunFiles(found.directory);
    if (files.has(storeCallsName)) {
      throw new UsageError(`${found.directory}: the report of a store test cannot be regenerated`);
    }
    return { found, run: isHarnessRun(files) ? readHarnessRun(files) : readMaelstromRun(files) };
  } catch (error) {
    if (!(error instanceof RunFileError || error instanceof TraceError)) throw error;
    throw new UsageError(error.message);
  }
}

function writePages(output: string, run: RunRecord): string[] {
  try {
    return writeRunPages(output, run);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).syscall === undefined) throw error;
    throw new UsageError(`cannot write the pages: ${messageOf(error)}`);
  }
}
