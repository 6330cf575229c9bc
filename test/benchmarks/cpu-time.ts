/** Reads the CPU time of a process. */

import { readFileSync } from 'node:fs';

/**
 * The CPU time of all threads of a process, in milliseconds with a resolution of 10. NaN without Linux's /proc.
 */
export const cpuMsOf = (pid: number | undefined): number => cpuMsIn(`/proc/${pid}/stat`);

/** The CPU time of a process's main thread. */
export const mainThreadMsOf = (pid: number | undefined): number =>
  cpuMsIn(`/proc/${pid}/task/${pid}/stat`);

function cpuMsIn(path: string): number {
  try {
    const stat = readFileSync(path, 'latin1');
    // The second field is the program's name, which may contain spaces and parentheses.
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    return 10 * (Number(fields[11]) + Number(fields[12]));
  } catch {
    return Number.NaN;
  }
}
