/** A `Problems` tracker on a virtual clock, which records its log lines for tests. */

import { VirtualClock } from '../../../../src/lab/model/time/virtual-clock.ts';
import type { Log } from '../../../../src/store/server/log/logger.ts';
import { Problems } from '../../../../src/store/server/log/problems.ts';

export interface RecordedProblems {
  readonly clock: VirtualClock;
  readonly log: Log;
  readonly problems: Problems;
  /** The logged lines, each formatted as `level: message`. */
  readonly lines: string[];
  /** The open problem with this key as `what | cause | remedy`, or an empty string. */
  readonly textOf: (key: string) => string;
}

export const ended = 'info: a problem has ended';

export function recordProblems(): RecordedProblems {
  const clock = new VirtualClock();
  const lines: string[] = [];
  const log: Log = (level, message) => void lines.push(`${level}: ${message}`);
  const problems = new Problems(clock, log);
  const textOf = (key: string): string => {
    const found = problems.open.find((problem) => problem.key === key);
    return found === undefined ? '' : `${found.what} | ${found.cause} | ${found.remedy}`;
  };
  return { clock, log, problems, lines, textOf };
}
