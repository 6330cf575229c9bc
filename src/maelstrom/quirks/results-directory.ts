/**
 * Maelstrom does not pass a test's results directory to its nodes, so they find it among Maelstrom's open files.
 *
 * With `--test-count`, one process runs several tests, one after the other. The directory of each test is named after
 * its start time. Maelstrom opens the node's log there before it starts or restarts the node, and closes it when the
 * node has ended. So the newest test with an open log is the right one. (Maelstrom's process.clj, start-node!, and
 * db.clj; Jepsen's store.clj, path)
 */

import { readdirSync, readlinkSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { hasProc, outputOf } from './system-command.ts';

/** The directory of the test that this Maelstrom process is running, or null. */
export function resultsDirectory(pid: number): string | null {
  return hasProc() ? resultsByProc(pid) : resultsByLsof(pid);
}

/** Finds the test's directory through /proc. Null if /proc is unreadable, or the process has no node log open. */
export function resultsByProc(pid: number): string | null {
  const directory = `/proc/${pid}/fd`;
  const attempt = <T>(action: () => T): T | [] => {
    try {
      return action();
    } catch {
      return []; // a file may have been closed meanwhile
    }
  };
  return resultsAmong(
    attempt(() => readdirSync(directory)).flatMap((name) =>
      attempt(() => readlinkSync(join(directory, name))),
    ),
  );
}

/** Finds the test's directory with lsof, on systems without /proc such as macOS. */
export function resultsByLsof(pid: number): string | null {
  // In the C locale, lsof escapes non-ASCII characters.
  const listing = outputOf('lsof', ['-n', '-P', '-p', String(pid), '-Fn']);
  return resultsAmong(
    [...listing.matchAll(/^n(.*)$/gm)].map(([, path = '']) => unescapePath(path)),
  );
}

function unescapePath(path: string): string {
  return path.replace(/(\\x[\da-f]{2})+/g, (bytes) =>
    Buffer.from(bytes.replaceAll('\\x', ''), 'hex').toString(),
  );
}

function resultsAmong(openFiles: readonly string[]): string | null {
  const tests = openFiles
    .map((path) => dirname(path))
    .filter((directory) => basename(directory) === 'node-logs')
    .map((directory) => dirname(directory));
  return tests.sort().at(-1) ?? null;
}
