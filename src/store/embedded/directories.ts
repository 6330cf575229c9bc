/** The data directories of embedded members. */

import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** Whether a data directory belongs to a store started without `peers`. Only such a store advertises peer port 0. */
export function isStandaloneDirectory(directory: string): boolean {
  try {
    const { published } = JSON.parse(readFileSync(join(directory, 'members.json'), 'utf8'));
    return published.peerURLs[0].endsWith(':0');
  } catch {
    // The directory is new, or has a problem that the member will report.
    return false;
  }
}

const temporaryDirectories = new Set<string>();

/** Creates a temporary directory. Unless it is removed earlier, it is removed when the process exits. */
export function createTemporaryDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-store-'));
  if (temporaryDirectories.size === 0) process.on('exit', removeAll);
  temporaryDirectories.add(directory);
  return directory;
}

export function removeTemporaryDirectory(directory: string): void {
  temporaryDirectories.delete(directory);
  if (temporaryDirectories.size === 0) process.off('exit', removeAll);
  // Retry the whole removal, because at process exit the member is still running and may create files. The `maxRetries`
  // option of `rmSync` does not help, because it does not list the directory again.
  for (let attempt = 1; ; attempt++) {
    try {
      return rmSync(directory, { recursive: true, force: true });
    } catch (error) {
      if (attempt === 10) throw error;
    }
  }
}

function removeAll(): void {
  for (const directory of temporaryDirectories) {
    try {
      removeTemporaryDirectory(directory);
    } catch {
      // Ignore the error, to preserve the exit status. Windows may refuse to delete a directory with open files.
    }
  }
}
