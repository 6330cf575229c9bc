/** A detector: one kind of test, run on a build of the project to find a seeded bug. */

/** Compiled sources and tests, with or without a seeded bug, laid out like the repository. */
export interface Build {
  readonly directory: string;
}

/** What a detector runs. */
export interface SearchOptions {
  /** The seeds of a randomized detector. Default: 1 to its `seeds`. */
  readonly seeds?: { readonly first: number; readonly last: number };
  /** An entry of a bug's `caughtBy`. The detector then runs only that. */
  readonly only?: string;
  /** The file of `src` that has the bug. The tests of its folder run first. */
  readonly file?: string;
}

export interface Detection {
  /** The test or check that detected the bug. */
  readonly by: string;
  /** For randomized detectors: how many seeds ran, including the failing one. */
  readonly seeds?: number;
}

/** Whether a file belongs to the file store, which most detectors do not use. */
export function isFileStoreFile(file: string): boolean {
  return file.startsWith('persistence/') && file !== 'persistence/memory.ts';
}

/** Whether a file belongs to the etcd-compatible store. */
export function isServerFile(file: string): boolean {
  return file.startsWith('store/');
}

/** Whether a file belongs to the peer transport or the identity checks. */
export function isIdentityFile(file: string): boolean {
  return /^cluster\/(identity|transport)\//.test(file);
}

export function isCoreFile(file: string): boolean {
  return !isFileStoreFile(file) && !isServerFile(file) && !isIdentityFile(file);
}

export interface Detector {
  readonly name: string;
  /** A description for the README. */
  readonly description: string;
  /** How many seeds a randomized detector tries by default. The number that it needs measures its sensitivity. */
  readonly seeds?: number;
  /** Whether the detector executes this file of `src`. It skips bugs in other files. */
  readonly reaches: (file: string) => boolean;
  /** Searches the build for a bug. Resolves to null if it finds none. */
  run(build: Build, options: SearchOptions): Promise<Detection | null>;
}
