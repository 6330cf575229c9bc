/** Prints a line every second with operation counts and the active faults. */

import type { Cancel, Clock } from '../../../replica/index.ts';
import type { LoadCounts } from '../../model/workload/load.ts';
import type { ActiveFaults } from './active-faults.ts';

export interface ProgressOptions {
  readonly clock: Clock;
  readonly counts: Readonly<LoadCounts>;
  readonly faults: ActiveFaults;
  readonly print: (line: string) => void;
}

/**
 * Starts the progress output. The `negative` column counts negative replies (cas mismatch or missing key), which the
 * `fail` column excludes.
 */
export function showProgress({ clock, counts, faults, print }: ProgressOptions): Cancel {
  let seconds = 0;
  let before = { ...counts };
  return clock.every(1000, () => {
    const since = (name: keyof LoadCounts): number => counts[name] - before[name];
    print(
      [
        `${++seconds} s`.padStart(6),
        `${String(since('invoked')).padStart(6)} op/s`,
        `ok ${since('ok')}`.padEnd(8),
        ...(counts.no > 0 ? [`negative ${since('no')}`.padEnd(13)] : []),
        `fail ${since('fail') - since('no')}`.padEnd(9),
        `info ${since('info')}`.padEnd(8),
        faults.report(),
      ]
        .join('  ')
        .trimEnd(),
    );
    before = { ...counts };
  });
}
