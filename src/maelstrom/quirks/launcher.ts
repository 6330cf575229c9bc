/**
 * Finds the *launcher* of a node: the test program that starts and restarts all nodes of a run.
 * Wrapper scripts may stand between the two. A node that a person or any other program starts has
 * no launcher.
 */

import { realpathSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { type Ancestor, ancestors } from './ancestors.ts';

export interface Launcher {
  readonly pid: number;
  /**
   * `bench` is also any other program that sets RAFTWRIGHT_RUN. `unknown` may be Maelstrom, on a
   * system that does not show its processes.
   */
  readonly kind: 'maelstrom' | 'bench' | 'unknown';
}

/** The facts from which a process infers its launcher. */
export interface Origin {
  /** The parent comes first. Empty if the system does not show them. */
  readonly ancestors: Iterable<Ancestor>;
  readonly parentPid: number;
  readonly hasRunName: boolean;
  /** Maelstrom starts its nodes in the temporary directory. */
  readonly isInTemporaryDirectory: () => boolean;
}

/** The path of a program may have spaces, but a flag ends it: `sh -c /bin/java …` is a shell. */
const java = /^(((?! -).)*\/)?java /;
const bench = /^(((?! -).)*\/)?node(js)? (.*[/ ])?raftwright test /;
const shell = /^(\S*\/)?(a|ba|da|fi|k|z)?sh /;

/** Any test has `--bin`. Leiningen hides the arguments, but names the project. */
const maelstromArguments =
  / (test (.* )?--bin[ =]|-Dmaelstrom\.version=|maelstrom\.core\b|-jar (\S*\/)?maelstrom[^/ ]*\.jar)/;

let found: Launcher | null | undefined;

/** The launcher of this process, or null. Only the first call searches. */
export function findLauncher(): Launcher | null {
  if (found !== undefined) return found;
  found = launcherOf({
    ancestors: ancestors(),
    parentPid: process.ppid,
    hasRunName: Boolean(process.env['RAFTWRIGHT_RUN']),
    isInTemporaryDirectory,
  });
  return found;
}

export function launcherOf(origin: Origin): Launcher | null {
  const others: Ancestor[] = [];
  for (const { pid, command } of origin.ancestors) {
    if (java.test(command) && maelstromArguments.test(command)) return { pid, kind: 'maelstrom' };
    if (bench.test(command)) return { pid, kind: 'bench' };
    others.push({ pid, command });
  }
  // A wrapper script is a new process at each start.
  const pid = others.find(({ command }) => !shell.test(command))?.pid ?? origin.parentPid;
  if (origin.hasRunName) return { pid, kind: 'bench' };
  return others.length === 0 && origin.isInTemporaryDirectory() ? { pid, kind: 'unknown' } : null;
}

/** Java on Linux ignores TMPDIR. */
function isInTemporaryDirectory(): boolean {
  try {
    const directory = realpathSync.native('.');
    return directory === '/tmp' || directory === realpathSync.native(tmpdir());
  } catch {
    return false;
  }
}
