/**
 * Finds the *launcher* of a node: the process that starts and restarts all nodes of a run. That is
 * the parent, unless a wrapper script is between them, which is a new process at each start.
 */

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

export interface Launcher {
  readonly pid: number;
  /** `maelstrom` is any Java virtual machine. `unknown` where `ps` does not work. */
  readonly kind: 'maelstrom' | 'other' | 'unknown';
}

interface Ancestor {
  readonly pid: number;
  readonly command: string;
}

const java = /(^|\/)java(\s|$)/;
const tester = /(^|\/)(java\s.*maelstrom|raftwright test\s)/;
const shell = /^(\S*\/)?(a|ba|da|fi|k|z)?sh\s/;

/** Maelstrom waits 10 s for the answer to `init`. */
const maxWaitMs = 3000;

export async function findLauncher(): Promise<Launcher> {
  return launcherIn(await listProcesses(), process.ppid);
}

/** @param table has a line for each process: its id, its parent's id, and its command */
export function launcherIn(table: string, parentPid: number): Launcher {
  const ancestors = ancestorsIn(table, parentPid);
  const found =
    ancestors.find(({ command }) => tester.test(command)) ??
    ancestors.find(({ command }) => !shell.test(command));
  if (found === undefined) return { pid: parentPid, kind: 'unknown' };
  return { pid: found.pid, kind: java.test(found.command) ? 'maelstrom' : 'other' };
}

/** The nearest comes first. */
function ancestorsIn(table: string, parentPid: number): Ancestor[] {
  const rows = [...table.matchAll(/^ *(\d+) +(\d+) +(.*)$/gm)];
  const unvisited = new Map(rows.map((row) => [Number(row[1]), row]));
  const ancestors: Ancestor[] = [];
  for (let pid = parentPid; unvisited.has(pid); ) {
    const [, , parent, command = ''] = unvisited.get(pid) ?? [];
    ancestors.push({ pid, command });
    unvisited.delete(pid);
    pid = Number(parent);
  }
  return ancestors;
}

/** Empty when `ps` fails. The flags are those of POSIX, so Linux and macOS have them. */
async function listProcesses(): Promise<string> {
  const flags = ['-A', '-o', 'pid=', '-o', 'ppid=', '-o', 'args='];
  // Other variables, such as COLUMNS, change the output.
  const options = { env: { PATH: process.env['PATH'] }, timeout: maxWaitMs, maxBuffer: 2 ** 26 };
  try {
    return (await promisify(execFile)('ps', flags, options)).stdout;
  } catch {
    return '';
  }
}
