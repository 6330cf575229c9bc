/**
 * Identifies the current test run, so that the data, traces and metric samples of different tests stay separate.
 * `raftwright test` and other test programs name their run in the environment. Maelstrom passes nothing to a node, so
 * the node looks for it among its ancestor processes.
 */

import { basename } from 'node:path';
import { fileName } from '../../common/file-name.ts';
import { type Ancestor, ancestors, startTimeOf } from './ancestors.ts';
import { resultsDirectory } from './results-directory.ts';
import { directoryOfProcess } from './run-data.ts';

/** A program that starts nodes and delivers messages as Maelstrom does. The harness is `raftwright test`. */
export type Launcher = 'maelstrom' | 'harness';

export interface TestRun {
  readonly launcher: Launcher | null;
  /** The run's ID, which is the same for all nodes and across restarts. Empty if the run is unnamed. */
  readonly id: string;
  /** The run's directory, as described in run-data.ts. Null if the run is unnamed. */
  readonly directory: string | null;
  /** Maelstrom's directory for the results of this test, or null. */
  readonly results: string | null;
}

let cachedRun: TestRun | undefined;

export function findTestRun(): TestRun {
  cachedRun ??= testRunOf(process.env, ancestors());
  return cachedRun;
}

export function testRunOf(env: NodeJS.ProcessEnv, processes: Iterable<Ancestor>): TestRun {
  const { RAFTWRIGHT_RUN: name = '', RAFTWRIGHT_HARNESS: harnessDirectory } = env;
  if (harnessDirectory)
    return { launcher: 'harness', id: name, directory: harnessDirectory, results: null };
  const pid = Iterator.from(processes).find(isMaelstrom)?.pid;
  if (pid === undefined) {
    const directory = name === '' ? null : `named/${fileName(name)}`;
    return { launcher: null, id: name, directory, results: null };
  }
  const results = resultsDirectory(pid);
  // Maelstrom's PID alone is not a unique run ID: PIDs are reused, and one process may run several tests.
  const test = results === null ? '' : `-${basename(results)}`;
  const id = env['RAFTWRIGHT_RUN'] ?? `maelstrom-${pid}-${startTimeOf(pid)}${test}`;
  return { launcher: 'maelstrom', id, directory: directoryOfProcess(pid, 'maelstrom'), results };
}

/** Matches a `java` command line. The path may contain spaces but no flag, so `sh -c /bin/java …` does not match. */
const java = /^(((?! -).)*\/)?java /;

/**
 * Recognizes the command line of Maelstrom's JVM by the arguments `test … --bin`. Leiningen (Clojure's build tool)
 * hides those arguments, so the pattern also accepts the project name `maelstrom`.
 */
const maelstromArguments =
  / (test (.* )?--bin[ =]|-Dmaelstrom\.version=|maelstrom\.core\b|-jar (\S*\/)?maelstrom[^/ ]*\.jar)/;

function isMaelstrom({ command }: Ancestor): boolean {
  return java.test(command) && maelstromArguments.test(command);
}
