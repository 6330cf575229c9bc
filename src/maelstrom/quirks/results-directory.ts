/**
 * Finds the directory of the test that a Maelstrom process is running. Maelstrom does not pass it to nodes.
 *
 * With `--test-count`, one process runs several tests, one after the other. The directory of each test is named after
 * its start time. Maelstrom opens the node's log there before it starts or restarts the node, and closes it when the
 * node has ended. So the newest test with an open log is the right one. (Maelstrom's process.clj, start-node!, and
 * db.clj; Jepsen's store.clj, path)
 */

import { readdirSync, readlinkSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';

const lsofWaitMs = 20_000;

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
export async function resultsByLsof(pid: number): Promise<string | null> {
  const { execFile } = await import('node:child_process');
  const flags = ['-n', '-P', '-p', String(pid), '-Fn'];
  // lsof may exit with an error even after listing most files. In the C locale, it escapes non-ASCII characters.
  const options = { env: { PATH: process.env['PATH'] }, timeout: lsofWaitMs };
  const listing = await new Promise<string>((resolve) => {
    execFile('lsof', flags, options, (_error, stdout) => resolve(stdout));
  });
  return resultsAmong([...listing.matchAll(/^n(.*)$/gm)].map(([, path = '']) => unescaped(path)));
}

function unescaped(path: string): string {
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
