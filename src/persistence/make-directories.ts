import { mkdirSync } from 'node:fs';
import { dirname, resolve } from 'node:path';

/**
 * Creates a directory and its missing parents. Returns the uppermost one that it created, or null
 * when all existed.
 *
 * `mkdirSync` with `recursive` never returns if a parent exists but refuses with ENOENT, as /proc
 * does. The version with a promise has the same fault.
 *
 * @throws Error of the file system
 */
export function makeDirectories(path: string): string | null {
  const whole = resolve(path);
  try {
    return makeDirectory(whole) ? whole : null;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT' || dirname(whole) === whole) throw error;
    const first = makeDirectories(dirname(whole));
    return makeDirectory(whole) ? (first ?? whole) : first;
  }
}

/** Creates a directory. False when it exists: another process may have created it meanwhile. */
function makeDirectory(path: string): boolean {
  try {
    mkdirSync(path);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
    mkdirSync(path, { recursive: true }); // refuses what is there and is no directory
    return false;
  }
}
