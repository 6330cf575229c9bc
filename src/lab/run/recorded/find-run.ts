/** Finds the run for a path: the directory of a run, a file in it, or a store with several runs. */

import { readdirSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { isBenchRun } from './bench-run.ts';
import { RunFiles } from './files.ts';
import { hasLoggedHistory } from './maelstrom-log.ts';
import { isMaelstromRun } from './maelstrom-run.ts';

export interface FoundRun {
  readonly directory: string;
  /** The number of runs in the results directory; null if the path names a single run. */
  readonly among: number | null;
}

/** Returns null if there is no run. Among several runs, prefers the newest that has a history. */
export function findRun(path: string): FoundRun | null {
  const isFile = statSync(path, { throwIfNoEntry: false })?.isFile() === true;
  const directory = isFile ? dirname(path) : path;
  if (isRun(directory)) return { directory, among: null };
  const runs = isFile ? [] : runsIn(directory, 2);
  runs.sort((a, b) => timeOf(a).localeCompare(timeOf(b)));
  const newest = runs.findLast(hasHistory) ?? runs.at(-1);
  return newest === undefined ? null : { directory: newest, among: runs.length };
}

function isRun(directory: string): boolean {
  const files = new RunFiles(directory);
  return isBenchRun(files) || isMaelstromRun(files);
}

function hasHistory(directory: string): boolean {
  const files = new RunFiles(directory);
  return files.has('history.jsonl') || files.has('history.edn') || hasLoggedHistory(files);
}

/** The harness and Maelstrom both store runs as `WORKLOAD/TIME`. Symlinks such as `latest` are skipped. */
function runsIn(directory: string, depth: number): string[] {
  return readdirSync(directory, { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => join(directory, name))
    .flatMap((path) => (isRun(path) ? [path] : depth > 1 ? runsIn(path, depth - 1) : []));
}

/** The harness names a run `2026-12-21T021043.713Z`, and Maelstrom `20261221T021043.713Z`. */
function timeOf(run: string): string {
  return basename(run).replaceAll('-', '');
}
