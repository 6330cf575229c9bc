/** Reads information about ancestor processes from /proc or `ps`. Node.js itself exposes only the parent's PID. */

import { readFileSync } from 'node:fs';
import { isWindows } from '../../common/is-windows.ts';
import { hasProc, outputOf } from './system-command.ts';

export interface Ancestor {
  readonly pid: number;
  /** The program and its arguments, with spaces between them. */
  readonly command: string;
}

type ProcessInfo = readonly [parentPid: number, command: string];

/** Yields this process's ancestors, starting with its parent. Stops at the first one that cannot be inspected. */
export function* ancestors(): Iterable<Ancestor> {
  if (isWindows()) return;
  const describe = hasProc() ? fromProc : fromPs;
  try {
    for (let pid = process.ppid; pid > 0;) {
      const [parentPid, command] = describe(pid);
      yield { pid, command: command.trim() };
      pid = parentPid;
    }
  } catch {
    // The process has ended or is hidden, or `ps` is missing.
  }
}

function fromProc(pid: number): ProcessInfo {
  const [, parent] = /^PPid:\s*(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8')) ?? [];
  return [Number(parent), readFileSync(`/proc/${pid}/cmdline`, 'utf8').replaceAll('\0', ' ')];
}

/** Reads a process's parent PID and command line with `ps`, using only POSIX flags. */
function fromPs(pid: number): ProcessInfo {
  const line = outputOf('ps', ['-o', 'ppid=', '-o', 'args=', '-p', `${pid}`]);
  const [, parent, command] = /(\d+) +(.*)/.exec(line) ?? [];
  if (command === undefined) throw new Error(`ps does not list process ${pid}`);
  return [Number(parent), command];
}

/** Returns a process's start time as a string of digits, to detect PID reuse. Empty if the process has exited. */
export function startTimeOf(pid: number): string {
  if (!hasProc()) return outputOf('ps', ['-o', 'lstart=', '-p', `${pid}`]).replace(/\D/g, '');
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'latin1');
    // The start time is field 22 (proc(5)). Count from the end of field 2, the program name, which may have spaces.
    return stat.slice(stat.lastIndexOf(')') + 2).split(' ')[19] ?? '';
  } catch {
    return '';
  }
}
