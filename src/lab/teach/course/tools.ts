/** Finds and runs the interpreters and compilers that are installed on the student's machine. */

import { spawnSync } from 'node:child_process';
import { existsSync, statSync } from 'node:fs';
import { basename, delimiter, resolve } from 'node:path';
import { isWindows } from '../../../common/is-windows.ts';
import { shellQuote } from '../../../common/shell-quote.ts';
import type { Command } from '../../run/process/subprocess.ts';

/** The program cannot be started. The message says why, and what to do. */
export class LaunchError extends Error {
  override readonly name: string = 'LaunchError';
}

export const isFile = (path: string): boolean => existsSync(path) && statSync(path).isFile();

/** The file extensions of executables. A command may omit them. */
export const executableExtensions = (): readonly string[] =>
  isWindows() ? ['.exe', '.cmd', '.bat'] : [''];

/** Resolves a path to an executable file, trying the platform's file extensions. */
export function executableAt(path: string): string | null {
  const extensions = executableExtensions();
  const hasExtension = extensions.some((extension) => path.toLowerCase().endsWith(extension));
  return (
    (hasExtension ? [path] : extensions.map((extension) => path + extension)).find(isFile) ?? null
  );
}

export function findInPath(name: string): string | null {
  if (basename(name) !== name) return null;
  const directories = (process.env['PATH'] ?? '').split(delimiter);
  return (
    directories.flatMap((directory) => executableAt(resolve(directory, name)) ?? [])[0] ?? null
  );
}

export const isBatchFile = (file: string): boolean => isWindows() && /\.(cmd|bat)$/i.test(file);

/** Builds the command that runs `file`. Windows batch files are run through a shell, as they cannot be spawned. */
export function commandOf(file: string, args: readonly string[]): Command {
  if (!isBatchFile(file)) return { file, args };
  return { file: [file, ...args].map(shellQuote).join(' '), args: [], shell: true };
}

/** Finds the tool `name` on PATH, or throws an error that says that the student's file `path` needs it. */
export function toolFor(path: string, name: string): string {
  const tool = findInPath(name);
  if (tool !== null) return tool;
  throw new LaunchError(`${path} requires ${name}, which was not found in PATH. Install it`);
}

/** Finds the real Python executable, bypassing any version manager's shim, which would slow down every spawn. */
export function pythonFor(path: string): string {
  const args = ['-X', 'utf8', '-c', 'import sys; print(sys.executable)'];
  if (!isWindows()) {
    const python = toolFor(path, 'python3');
    const real = runTool({ file: python, args }, '.', 'cannot run python3');
    return isFile(real) ? real : python;
  }
  // Try each name by running it: Python's name depends on the installer, and some are Microsoft Store stubs.
  for (const name of ['python', 'py', 'python3']) {
    const line = [name, ...args].map(shellQuote).join(' ');
    const { status, stdout } = spawnSync(line, { shell: true, encoding: 'utf8' });
    if (status === 0) return stdout.trim();
  }
  throw new LaunchError(
    `${path} requires Python 3, but python, py and python3 all failed to run. Install it`,
  );
}

/** Runs a tool, and returns its stdout. */
export function runTool(tool: Command, cwd: string, failure: string): string {
  const { file, args, shell = false } = tool;
  const { status, stdout, stderr, error } = spawnSync(file, args, { cwd, shell, encoding: 'utf8' });
  if (status === 0) return stdout.trim();
  const lines = (error?.message ?? stderr).trimEnd().split('\n');
  throw new LaunchError(`${failure}:\n${lines.slice(0, 40).join('\n')}`);
}
