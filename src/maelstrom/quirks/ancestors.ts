/** Lists the ancestors of this process. */

import { existsSync, readFileSync } from 'node:fs';
import { isWindows } from '../../common/is-windows.ts';

export interface Ancestor {
  readonly pid: number;
  /** The program and its arguments, with spaces between them. */
  readonly command: string;
}

type Description = readonly [parentPid: number, command: string];

/** Yields the parent first, and stops at a process that the system hides. */
export function* ancestors(): Iterable<Ancestor> {
  if (isWindows()) return;
  const describe = existsSync('/proc/self/stat') ? fromProc : fromPs;
  try {
    for (let pid = process.ppid; pid > 0; ) {
      const [parentPid, command] = describe(pid);
      yield { pid, command };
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

/** Maelstrom waits 10 s for the answer to `init`. */
const maxWaitMs = 3000;

/** Describes a process with `ps`, using only POSIX flags. */
function fromPs(pid: number): Description {
  const { execFileSync } = process.getBuiltinModule('node:child_process');
  const line = execFileSync('ps', ['-o', 'ppid=', '-o', 'args=', '-p', `${pid}`], {
    // Other variables, such as COLUMNS, change the output.
    env: { PATH: process.env['PATH'] },
    stdio: 'pipe',
    encoding: 'utf8',
    timeout: maxWaitMs,
  });
  const [, parent, command = ''] = /(\d+) +(.*)/.exec(line) ?? [];
  return [Number(parent), command];
}
