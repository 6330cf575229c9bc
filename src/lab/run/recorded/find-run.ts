/**
 * Finds the test run that a path refers to. The path may be a run directory, a file in one, or a results directory with
 * several runs.
 */

import { readdirSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { RunFiles } from './files.ts';
import { isHarnessRun } from './harness-run.ts';
import { hasLoggedHistory } from './maelstrom-log.ts';
import { isMaelstromRun } from './maelstrom-run.ts';

export interface FoundRun {
  readonly directory: string;
  /** The number of runs in the results directory; null if the path names a single run. */
  readonly runCount: number | null;
}

/** Finds the test run at `path`, or returns null. If there are several, prefers the newest that has a history. */
export function findRun(path: string): FoundRun | null {
  const isFile = statSync(path, { throwIfNoEntry: false })?.isFile() === true;
  const directory = isFile ? dirname(path) : path;
  if (isRun(directory)) return { directory, runCount: null };
  const runs = isFile ? [] : runsIn(directory, 2);
  runs.sort((a, b) => timeOf(a).localeCompare(timeOf(b)));
  const newest = runs.findLast(hasHistory) ?? runs.at(-1);
  return newest === undefined ? null : { directory: newest, runCount: runs.length };
}

function isRun(directory: string): boolean {
  const files = new RunFiles(directory);
  return isHarnessRun(files) || isMaelstromRun(files);
}

function hasHistory(directory: string): boolean {
  const files = new RunFiles(directory);
  return files.has('history.jsonl') || files.has('history.edn') || hasLoggedHistory(files);
}

/**
 * Lists the run directories up to `depth` levels down, since runs are stored as `WORKLOAD/TIME`. Skips symlinks such as
 * `latest`.
 */
function runsIn(directory: string, depth: number): string[] {
  return readdirSync(directory, { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => join(directory, name))
    .flatMap((path) => (isRun(path) ? [path] : depth > 1 ? runsIn(path, depth - 1) : []));
}

/**
 * Returns a sortable timestamp from a run directory's name, in either the harness's format (`2026-12-21T021043.713Z`)
 * or Maelstrom's (`20261221T021043.713Z`).
 */
function timeOf(run: string): string {
  return basename(run).replaceAll('-', '');
}
