/** Prints a line every second: what clients do, and which faults are in force. */

import type { Cancel, Clock } from '../../../replica/index.ts';
import type { LoadCounts } from '../../ground/workload/load.ts';
import type { FaultsInForce } from './faults-in-force.ts';

export interface ProgressOptions {
  readonly clock: Clock;
  readonly counts: Readonly<LoadCounts>;
  readonly faults: FaultsInForce;
  readonly print: (line: string) => void;
}

/**
 * `no` counts replies such as that of a compare-and-set that found another value. They are not
 * failures.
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
        ...(counts.no > 0 ? [`no ${since('no')}`.padEnd(8)] : []),
        `fail ${since('fail') - since('no')}`.padEnd(9),
        `info ${since('info')}`.padEnd(8),
        faults.tell(),
      ]
        .join('  ')
        .trimEnd(),
    );
    before = { ...counts };
  });
}
