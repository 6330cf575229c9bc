/**
 * Finds Maelstrom and the programs that it needs, so that a missing one is noticed before a run.
 */

import { spawnSync } from 'node:child_process';
import { accessSync, constants, statSync } from 'node:fs';
import { delimiter, join, resolve } from 'node:path';
import { UsageError } from '../../../cli/exit-status.ts';

export interface Environment {
  readonly [name: string]: string | undefined;
}

/** Maelstrom's libraries are compiled for Java 11 (jepsen-io/maelstrom, issue 53). */
const minJavaVersion = 11;

const installInstructions = `Get maelstrom.tar.bz2 from https://github.com/jepsen-io/maelstrom/releases, unpack it, and set
MAELSTROM to the directory: MAELSTROM=/path/to/maelstrom maelstrom/run …
It needs a JDK, ${minJavaVersion} or newer (17 works), gnuplot and Graphviz; on Debian:
  apt install openjdk-17-jdk-headless gnuplot graphviz
maelstrom/run --bench … needs none of these: it runs the same presets under the built-in test harness.`;

/**
 * The path of Maelstrom's script.
 *
 * @throws UsageError with installation instructions, if Maelstrom is not found
 */
export function findMaelstrom(env: Environment): string {
  const configured = env['MAELSTROM'] ?? '';
  if (configured !== '') {
    const path = isDirectory(configured) ? join(configured, 'maelstrom') : configured;
    if (isExecutable(path)) return resolve(path);
    throw new UsageError(
      `MAELSTROM=${configured}: ${path} is not an executable file.\n${installInstructions}`,
    );
  }
  const found = findOnPath('maelstrom', env);
  if (found !== null) return found;
  throw new UsageError(
    `Maelstrom was not found: MAELSTROM is not set, and there is no maelstrom on PATH.\n${installInstructions}`,
  );
}

/**
 * Checks that Maelstrom's dependencies are installed. Returns warnings about missing optional ones.
 *
 * @throws UsageError if a required program is missing
 */
export function checkDependencies(env: Environment): readonly string[] {
  const missing = [javaProblem(env), gnuplotProblem(env)].filter((problem) => problem !== null);
  if (missing.length > 0) throw new UsageError(missing.join('\n'));
  if (findOnPath('dot', env) !== null) return [];
  return [
    'dot is missing, which Maelstrom needs to draw transaction anomalies; on Debian: apt install graphviz',
  ];
}

function javaProblem(env: Environment): string | null {
  const requirement = `Maelstrom needs a JDK, ${minJavaVersion} or newer; on Debian: apt install openjdk-17-jdk-headless`;
  if (findOnPath('java', env) === null) return `java is missing. ${requirement}`;
  const { stdout, stderr, status } = spawnSync('java', ['-version'], { encoding: 'utf8', env });
  const text = `${stderr ?? ''}${stdout ?? ''}`;
  const version = /version "(?:1\.)?(\d+)/.exec(text)?.[1];
  if (status !== 0 || version === undefined) {
    return `cannot parse the output of java -version: ${text.trim().slice(0, 200)}. ${requirement}`;
  }
  return Number(version) < minJavaVersion ? `java is version ${version}. ${requirement}` : null;
}

/** Returns an error message if gnuplot is missing. Without plots, Jepsen reports every run as "unknown". */
function gnuplotProblem(env: Environment): string | null {
  if (findOnPath('gnuplot', env) !== null) return null;
  return 'gnuplot is missing, and without it the verdict of every run is unknown; on Debian: apt install gnuplot';
}

function findOnPath(program: string, env: Environment): string | null {
  for (const directory of (env['PATH'] ?? '').split(delimiter)) {
    const path = join(directory === '' ? '.' : directory, program);
    if (isExecutable(path)) return resolve(path);
  }
  return null;
}

function isDirectory(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return statSync(path).isFile();
  } catch {
    return false;
  }
}
