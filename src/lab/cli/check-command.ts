/** `raftwright check`: checks a recorded history. */

import { existsSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { exitStatus, UsageError } from '../../cli/exit-status.ts';
import { parseFlags } from '../../cli/flags.ts';
import { print } from '../../cli/print.ts';
import { readTextFile, TextFileError } from '../../common/text-file.ts';
import { importWorkload, isModulePath } from '../../maelstrom/workload-module.ts';
import { MalformedHistory } from '../check/checker/index.ts';
import { linKv } from '../check/workloads/lin-kv.ts';
import type { WorkloadDefinition } from '../check/workloads/workload-definition.ts';
import { customDefinition } from '../run/custom/definition.ts';
import { checkRecordedHistory } from '../run/harness/check-run.ts';
import { detectWorkload } from '../run/recorded/detect-workload.ts';
import { RunFiles } from '../run/recorded/files.ts';
import { type HarnessResults, readHarnessResults } from '../run/recorded/harness-results.ts';
import {
  type HistoryText,
  historyFromLog,
  parseHistoryText,
  rebuiltHistoryNote,
} from '../run/recorded/maelstrom-log.ts';
import { RunFileError } from '../run/recorded/run-file-error.ts';
import { checkRegisters, registerFlagDefinitions } from './check-registers.ts';
import { describeClients } from './describe-clients.ts';
import { formatStatistics, parseConsistencyModels, parseWorkload } from './workload-flags.ts';

export const checkHelp = `Usage: raftwright check FILE [flags]

Checks a recorded history against the guarantees of its workload. For lin-kv: are reads, writes and
compare-and-sets linearizable? FILE is a history.jsonl from raftwright test, or a history.edn,
history.txt or jepsen.log from Jepsen or Maelstrom. The format is detected from the content.
docs/testing/harness.md describes the formats and what is checked for each workload.

  -w, --workload NAME             the workload of the history; default: the one in results.json in
                                  the same directory, or else detected from the operations
  -w, --workload FILE             the module of your own workload. The history must be in the
                                  directory of its run
      --consistency-models NAMES  also check these models, as raftwright test does; default: those
                                  in results.json

Only for lin-kv:

      --initial-value VALUE       the value of every key at the start, such as 0; default: no value
      --ignore-nil-reads          ignore reads that returned nil (null), as Knossos does; default:
                                  such a read found no value

Exit status: 0 valid, 1 invalid, 2 unknown (also when no operation ended ok), 254 the file cannot be
read as a history.
`;

export function checkCommand(args: readonly string[]): number | Promise<number> {
  const { values, positionals } = parseFlags({
    args: [...args],
    allowPositionals: true,
    options: {
      help: { type: 'boolean', short: 'h', default: false },
      workload: { type: 'string', short: 'w' },
      'consistency-models': { type: 'string' },
      ...registerFlagDefinitions,
    },
  });
  if (values.help) {
    process.stdout.write(checkHelp);
    return exitStatus.valid;
  }
  const [file] = positionals;
  if (file === undefined || positionals.length > 1) {
    throw new UsageError('check requires exactly one file; see raftwright check --help');
  }
  const history = readHistoryText(file);
  const { text } = history;
  const results = readSiblingResults(file, values.workload !== undefined);
  const check = (workload: WorkloadDefinition): number => {
    const requestedModels = parseConsistencyModels(values['consistency-models'], workload);
    if (workload !== linKv && (values['initial-value'] ?? values['ignore-nil-reads'])) {
      throw new UsageError(`--initial-value and --ignore-nil-reads apply only to ${linKv.name}`);
    }
    const settings = { results, requestedModels, directory: dirname(file) };
    try {
      return workload === linKv
        ? checkRegisters(text, values)
        : checkWorkloadHistory(workload, history, settings);
    } catch (error) {
      if (!(error instanceof MalformedHistory)) throw error;
      throw new UsageError(`${file} is not a history of ${workload.name}: ${error.message}`);
    }
  };
  if (values.workload !== undefined && isModulePath(values.workload))
    return importWorkload(resolve(values.workload)).then(customDefinition).then(check);
  // A file of results never decides which code runs.
  if (values.workload === undefined && results?.requestTypes)
    throw new UsageError(`${file} is from your own workload: name its module with --workload FILE`);
  const name = values.workload ?? results?.options?.workload;
  return check(name === undefined ? detectWorkload(text) : parseWorkload(name));
}

/** Reads a history file. If the file is a Jepsen log, rebuilds the history from the log and prints a note. */
function readHistoryText(file: string): HistoryText {
  const text = read(file);
  const rebuilt = historyFromLog(text);
  if (rebuilt === null) return { text, isPartial: false };
  if (rebuilt.isPartial) print('The run was interrupted, so its history is incomplete.');
  print(rebuiltHistoryNote);
  return rebuilt;
}

function read(file: string): string {
  try {
    return readTextFile(file);
  } catch (error) {
    if (!(error instanceof TextFileError)) throw error;
    throw new UsageError(`${error.message}${historyFileHint(file)}`);
  }
}

/** If `path` is a directory that contains a history file, returns an error message suffix that points to the file. */
function historyFileHint(path: string): string {
  const names = ['history.jsonl', 'history.edn', 'history.txt', 'jepsen.log'];
  const name = names.find((it) => existsSync(join(path, it)));
  return name === undefined ? '' : `; its history is ${join(path, name)}`;
}

/**
 * Reads the results.json next to a history.jsonl. Returns null if results.json is missing, or if it is malformed and
 * --workload was given.
 */
function readSiblingResults(file: string, isWorkloadKnown: boolean): HarnessResults | null {
  if (!basename(file).startsWith('history.jsonl')) return null;
  try {
    return readHarnessResults(new RunFiles(dirname(file)));
  } catch (error) {
    if (!(error instanceof RunFileError)) throw error;
    if (isWorkloadKnown) return null;
    throw new UsageError(`${error.message}; specify the workload with --workload`);
  }
}

interface CheckSettings {
  readonly results: HarnessResults | null;
  readonly requestedModels: readonly string[];
  readonly directory: string;
}

function checkWorkloadHistory(
  workload: WorkloadDefinition,
  history: HistoryText,
  { results, requestedModels, directory }: CheckSettings,
): number {
  const { events, lines, clients } = parseHistoryText(history, workload.functions);
  const { nodes = [], concurrency = 1, consistencyModels = [] } = results?.options ?? {};
  const models = requestedModels.length > 0 ? requestedModels : consistencyModels;
  const context = { nodes, concurrency, consistencyModels: models, directory };
  const { verdict, reasons, figures } = checkRecordedHistory(workload, events, context, lines);
  const claim = workload.claim(context);
  const verdictLine = verdict === 'valid' ? `Valid: ${claim}.` : `${workload.name}: ${verdict}.`;
  for (const line of [
    ...reasons,
    ...describeClients(clients),
    ...formatStatistics(figures),
    verdictLine,
  ])
    print(line);
  return exitStatus[verdict];
}
