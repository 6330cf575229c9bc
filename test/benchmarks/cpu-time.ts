/** Reads the CPU time of a process. */

import { readFileSync } from 'node:fs';

/**
 * The CPU time of all threads of a process, in milliseconds with a resolution of 10. NaN without Linux's /proc.
 */
export const cpuMsOf = (pid: number | undefined): number => cpuMsIn(`/proc/${pid}/stat`);

/** The CPU time of a process's main thread. */
export const mainThreadMsOf = (pid: number | undefined): number =>
  cpuMsIn(`/proc/${pid}/task/${pid}/stat`);

/** The CPU time of the child processes that this process has waited for. */
export const childrenCpuMs = (): number => cpuMsIn('/proc/self/stat', 13);

/** @param field the position of the user time after the program's name. The system time follows it */
function cpuMsIn(path: string, field = 11): number {
  try {
    const stat = readFileSync(path, 'latin1');
    // The second field is the program's name, which may contain spaces and parentheses.
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    return 10 * (Number(fields[field]) + Number(fields[field + 1]));
  } catch {
    return Number.NaN;
  }
}
