/** The file that `--bin` names. */

import { accessSync, constants, statSync } from 'node:fs';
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
