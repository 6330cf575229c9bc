/** Resolves the PROGRAM argument to a command, compiling the program if necessary. */

import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { basename, dirname, extname, join, resolve } from 'node:path';
import { isWindows } from '../../../common/is-windows.ts';
import { shellQuote } from '../../../common/shell-quote.ts';
import { diagnoseExecutable } from '../../run/harness/diagnose-executable.ts';
import type { Command } from '../../run/process/subprocess.ts';
import { pagePath } from './files.ts';
import {
  commandOf,
  executableAt,
  executableExtensions,
  findInPath,
  isBatchFile,
  isFile,
  LaunchError,
  pythonFor,
  runTool,
  toolFor,
} from './tools.ts';

export interface Launch extends Command, BinInfo {}

/** How to pass the program to the test harness and Maelstrom. */
interface BinInfo {
  /** The shell-quoted `--bin` argument for the test harness and Maelstrom. */
  readonly bin: string;
  /** Instructions to follow before `bin` can be run, or null if it is ready. */
  readonly setupInstructions: string | null;
}

/** The entry-point file names to look for in a directory, in order of preference. */
const mainFiles = (): string[] =>
  ['node', 'main', 'raft'].flatMap((name) =>
    [
      '.py',
      '.ts',
      '.mts',
      '.mjs',
      '.js',
      '.cjs',
      '.go',
      '.jar',
      '.sh',
      ...executableExtensions(),
    ].map((end) => name + end),
  );

/** Matches the file extensions of languages that the student must compile before grading. */
const compiledLanguageExtensions =
  /^\.(rs|java|class|kt|scala|c|cc|cpp|cs|fs|hs|ml|zig|swift|toml)$/;

const seeOtherLanguages = (): string => `See ${pagePath('course/other-languages.md')}`;

const viaWrapperScript = (): BinInfo => ({
  bin: './run',
  setupInstructions: `Both commands need a single executable, so write a script "run" that starts your program. ${seeOtherLanguages()}`,
});

/**
 * Resolves the PROGRAM argument of `course check` to a runnable command.
 *
 * @param argv a file, directory or command, followed by its arguments
 * @param scratch a directory for compiler output
 * @throws LaunchError
 */
export function launchOf(argv: readonly string[], scratch: string): Launch {
  const [word = '.', ...args] = argv;
  const first = existsSync(word) ? word : (executableAt(word) ?? word);
  const inPath = findInPath(first);
  // A name such as `node` can be both a local file and a command on PATH. Prefer the command if arguments follow.
  if (existsSync(first) && (inPath === null || args.length === 0)) {
    const launch = launchFile(statSync(first).isDirectory() ? mainFileOf(first) : first, scratch);
    if (args.length === 0) return { ...launch, ...commandOf(launch.file, launch.args) };
    return {
      ...launch,
      ...commandOf(launch.file, [...launch.args, ...args]),
      ...viaWrapperScript(),
    };
  }
  if (inPath !== null) return { ...commandOf(inPath, args), ...viaWrapperScript() };
  const [head = ''] = first.split(/\s/);
  const isCommandLine = args.length === 0 && (findInPath(head) !== null || isFile(head));
  if (isCommandLine) return { file: first, args: [], shell: true, ...viaWrapperScript() };
  const what =
    basename(first) === first
      ? 'was not found in the current directory or in PATH'
      : 'does not exist';
  throw new LaunchError(`${shellQuote(first)} ${what}`);
}

function mainFileOf(directory: string): string {
  const main = mainFiles()
    .map((name) => join(directory, name))
    .find(isFile);
  if (main !== undefined) return main;
  throw new LaunchError(
    `no node.py, node.mjs, node.ts or node.go found in ${resolve(directory)}. Specify your program's file or command, or create one with "raftwright course start". ${seeOtherLanguages()}`,
  );
}

function launchFile(path: string, scratch: string): Launch {
  const file = resolve(path);
  const extension = extname(path).toLowerCase();
  if (extension === '.go') return compileGo(path, scratch);
  if (extension === '.jar') {
    return { file: toolFor(path, 'java'), args: ['-jar', file], ...viaWrapperScript() };
  }
  const startError = diagnoseExecutable(path);
  const binInfo: BinInfo = {
    bin: shellQuote(path),
    setupInstructions: startError && `These commands cannot start your program yet: ${startError}`,
  };
  if (/^\.[cm]?[jt]s$/.test(extension)) {
    // A check starts hundreds of processes. With the cache, only the first one strips the types.
    const env = { ...process.env, NODE_COMPILE_CACHE: join(scratch, 'compile-cache') };
    return { file: process.execPath, args: [file], env, ...binInfo };
  }
  // Respect a custom shebang line, which may point to a virtual environment.
  if (extension === '.py' && (startError !== null || hasDefaultPythonShebang(path))) {
    return { file: pythonFor(path), args: [file], ...binInfo };
  }
  if (startError === null || isBatchFile(path)) return { file, args: [], ...binInfo };
  if (!compiledLanguageExtensions.test(extension)) throw new LaunchError(startError);
  throw new LaunchError(
    `${path} is not executable. Compile it, and specify the executable or the command that runs it. ${seeOtherLanguages()}`,
  );
}

const hasDefaultPythonShebang = (path: string): boolean =>
  readFileSync(path, 'latin1').startsWith('#!/usr/bin/env python3\n');

function compileGo(path: string, scratch: string): Launch {
  const directory = dirname(path);
  const sources = existsSync(join(directory, 'go.mod'))
    ? ['.']
    : readdirSync(directory).filter((name) => /(?<!_test)\.go$/.test(name));
  const file = join(scratch, isWindows() ? 'node.exe' : 'node');
  const args = ['build', '-buildvcs=false', '-o', file, ...sources];
  runTool(commandOf(toolFor(path, 'go'), args), directory, `${path} does not compile`);
  const build = `go build -C ${shellQuote(directory)} -o node ${sources.map(shellQuote).join(' ')}`;
  const bin = shellQuote(`${directory}/node`);
  return { file, args: [], bin, setupInstructions: `First compile it: ${build}` };
}
