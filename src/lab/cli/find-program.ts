/** Resolves `--bin` to an executable. */

import { accessSync, constants, existsSync, statSync } from 'node:fs';
import { basename, delimiter, join } from 'node:path';

function isFile(path: string, mode: number): boolean {
  try {
    accessSync(path, mode);
    return statSync(path).isFile();
  } catch {
    return false;
  }
}

/** Resolves a bare name in the working directory, and then in `PATH`. A path is returned unchanged. */
export function findProgram(bin: string, searchPath: string = process.env['PATH'] ?? ''): string {
  if (basename(bin) !== bin || isFile(bin, constants.F_OK)) return bin;
  const paths = searchPath.split(delimiter).map((folder) => join(folder, bin));
  return paths.find((path) => isFile(path, constants.X_OK)) ?? bin;
}

/** Splits a `--bin` value into a program and its arguments. Returns null if it is not such a command line. */
export function splitCommandLine(
  bin: string,
): { readonly program: string; readonly args: string } | null {
  if (existsSync(findProgram(bin))) return null;
  // The program's own path may contain spaces, so the longest prefix is tried first.
  for (const { index } of [...bin.matchAll(/\s+(?=\S)/g)].reverse()) {
    const program = bin.slice(0, index);
    if (isFile(findProgram(program), constants.F_OK))
      return { program, args: bin.slice(index).trim() };
  }
  return null;
}
