/** Finds and kills the processes that this process has started, directly or indirectly. */

import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';

type ProcessRow = readonly [pid: number, parentPid: number];

/**
 * Lists all processes, using /proc or `ps`. Both are needed: slim container images lack `ps`, and macOS lacks /proc.
 */
function listProcesses(): ProcessRow[] {
  if (existsSync('/proc/self')) return readdirSync('/proc').flatMap(readProcEntry);
  const ps = spawnSync('ps', ['-A', '-o', 'pid=', '-o', 'ppid='], { encoding: 'utf8' });
  return [...(ps.stdout ?? '').matchAll(/(\d+) +(\d+)/g)]
    .map(([, pid, parentPid]) => [Number(pid), Number(parentPid)] as const)
    .filter(([pid]) => pid !== ps.pid);
}

function readProcEntry(name: string): ProcessRow[] {
  if (!/^\d+$/.test(name)) return [];
  try {
    const [, parentPid] =
      /^PPid:\s*(\d+)/m.exec(readFileSync(`/proc/${name}/status`, 'utf8')) ?? [];
    return [[Number(name), Number(parentPid)]];
  } catch {
    return []; // The process has exited.
  }
}

function signal(pid: number, name: NodeJS.Signals): void {
  try {
    process.kill(pid, name);
  } catch {
    // The process has exited.
  }
}

/**
 * Kills all descendants of this process. It follows parent PIDs, because signalling a process group would miss detached
 * children. Each process is stopped before its children are listed, so that it cannot start more. A process whose
 * parent has already exited is not found.
 */
export function killDescendants(): void {
  const tree = new Set([process.pid]);
  for (let known = 0; known < tree.size;) {
    known = tree.size;
    for (const [pid, parentPid] of listProcesses()) {
      if (tree.has(pid) || !tree.has(parentPid)) continue;
      signal(pid, 'SIGSTOP');
      tree.add(pid);
    }
  }
  tree.delete(process.pid);
  for (const pid of tree) signal(pid, 'SIGKILL');
}
