/** A detector: one kind of test, run on a build of the project to find a seeded bug. */

import type { Exhibit } from './exhibit.ts';

/** Compiled sources and tests, with or without a seeded bug, laid out like the repository. */
export interface Build {
  readonly directory: string;
}

/** How much a detector searches. */
export interface Task {
  /** How many seeds a randomized detector tries. */
  readonly seeds: number;
  /** The bug's `caughtBy` entry for this detector, or null. */
  readonly known: string | null;
  /** Whether to run only `known`. */
  readonly isQuick: boolean;
}

export interface Catch {
  /** The test or check that detected the bug. */
  readonly by: string;
  /** For randomized detectors: how many seeds ran, including the failing one. */
  readonly seeds?: number;
}

/** Whether a file belongs to the file store, which most detectors do not use. */
export function isOfFileStore(file: string): boolean {
  return file.startsWith('persistence/') && file !== 'persistence/memory.ts';
}

/** Whether a file belongs to the etcd-compatible store. */
export function isOfServer(file: string): boolean {
  return file.startsWith('store/');
}

/** Whether a file belongs to the peer transport or the identity checks. */
export function isOfIdentity(file: string): boolean {
  return /^(identity|transport)\//.test(file);
}

export function isOfCore(file: string): boolean {
  return !isOfFileStore(file) && !isOfServer(file) && !isOfIdentity(file);
}

export interface Net {
  readonly name: string;
  /** A description for the README. */
  readonly what: string;
  /** Whether the detector is randomized, so that the number of seeds needed measures its sensitivity. */
  readonly isRandom: boolean;
  /** Whether the detector executes this file of `src`. It skips bugs in other files. Default: all files. */
  readonly reaches?: (file: string) => boolean;
  /** Searches the build for a bug. Resolves to null if it finds none. */
  run(build: Build, task: Task): Promise<Catch | null>;
}

/** Whether a detector executes the file that a seeded bug changes. */
export function reaches(net: Net, { file }: Pick<Exhibit, 'file'>): boolean {
  return net.reaches?.(file) ?? true;
}
