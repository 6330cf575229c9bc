/** Node.js knows only the ID of its parent. This reads more about its ancestors, from /proc or `ps`. */

import { readFileSync } from 'node:fs';
import { isWindows } from '../../common/is-windows.ts';
import { hasProc, outputOf } from './system-command.ts';

export interface Ancestor {
  readonly pid: number;
  /** The program and its arguments, with spaces between them. */
  readonly command: string;
}

type Description = readonly [parentPid: number, command: string];

/** Yields the parent first, and stops at a process that the system hides. */
export function* ancestors(): Iterable<Ancestor> {
  if (isWindows()) return;
  const describe = hasProc() ? fromProc : fromPs;
  try {
    for (let pid = process.ppid; pid > 0; ) {
      const [parentPid, command] = describe(pid);
      yield { pid, command: command.trim() };
      pid = parentPid;
    }
  } catch {
    // The process has ended or is hidden, or `ps` is missing.
  }
}

function fromProc(pid: number): Description {
  const [, parent] = /^PPid:\s*(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8')) ?? [];
  return [Number(parent), readFileSync(`/proc/${pid}/cmdline`, 'utf8').replaceAll('\0', ' ')];
}

/** Uses only POSIX flags. */
function fromPs(pid: number): Description {
  const line = outputOf('ps', ['-o', 'ppid=', '-o', 'args=', '-p', `${pid}`]);
  const [, parent, command] = /(\d+) +(.*)/.exec(line) ?? [];
  if (command === undefined) throw new Error(`ps does not list process ${pid}`);
  return [Number(parent), command];
}

/** The digits of a process's start time, which distinguish it from others with its ID; empty if it has ended. */
export function startTimeOf(pid: number): string {
  if (!hasProc()) return outputOf('ps', ['-o', 'lstart=', '-p', `${pid}`]).replace(/\D/g, '');
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'latin1');
    // Field 22 in proc(5). Field 2 is in parentheses, and may contain spaces.
    return stat.slice(stat.lastIndexOf(')') + 2).split(' ')[19] ?? '';
  } catch {
    return '';
  }
}
