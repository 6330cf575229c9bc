/**
 * Identifies the current test run, so that the data, traces and metric samples of different tests stay separate.
 * Maelstrom passes neither a test name nor a directory to a node, so the node infers both from its parent processes.
 */

import { basename } from 'node:path';
import { startTimeOf } from './ancestors.ts';
import { findLauncher, type Launcher } from './launcher.ts';
import { resultsDirectory } from './results-directory.ts';

export interface TestRun {
  readonly launcher: Launcher | null;
  readonly isUnderMaelstrom: boolean;
  /** The test run's ID, which is the same for all nodes and across restarts. Empty outside a test. */
  readonly id: string;
  /** Maelstrom's directory for the results of this test, or null. */
  readonly results: string | null;
}

export function findTestRun(launcher: Launcher | null = findLauncher()): TestRun {
  const name = process.env['RAFTWRIGHT_RUN'];
  if (launcher?.kind !== 'maelstrom')
    return { launcher, isUnderMaelstrom: false, id: name ?? '', results: null };
  const { pid } = launcher;
  const results = resultsDirectory(pid);
  // Maelstrom's PID alone is not a unique run ID: PIDs are reused, and one process may run several tests.
  const test = results === null ? '' : `-${basename(results)}`;
  const id = name ?? `maelstrom-${pid}-${startTimeOf(pid)}${test}`;
  return { launcher, isUnderMaelstrom: true, id, results };
}
