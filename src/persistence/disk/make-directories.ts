import { mkdirSync } from 'node:fs';
import { dirname, resolve } from 'node:path';

/**
 * Creates a directory and its missing parents. Returns the topmost directory that it created, or null
 * if all of them existed.
 *
 * This avoids `mkdirSync` with `recursive`, which never returns if `mkdir` fails with ENOENT although the parent
 * exists, as happens under /proc. The promise-based version has the same bug.
 *
 * @param mode the permissions of the directory itself. Its parents get the default ones
 * @throws Error if a file system call fails
 */
export function makeDirectories(path: string, mode?: number): string | null {
  const absolutePath = resolve(path);
  try {
    return makeDirectory(absolutePath, mode) ? absolutePath : null;
  } catch (error) {
    if (
      (error as NodeJS.ErrnoException).code !== 'ENOENT' ||
      dirname(absolutePath) === absolutePath
    )
      throw error;
    const first = makeDirectories(dirname(absolutePath));
    return makeDirectory(absolutePath, mode) ? (first ?? absolutePath) : first;
  }
}

/** Creates one directory. Returns false if it already exists, for example because another process just created it. */
function makeDirectory(path: string, mode: number | undefined): boolean {
  try {
    mkdirSync(path, mode);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
    mkdirSync(path, { recursive: true }); // throws if the existing path is not a directory
    return false;
  }
}
