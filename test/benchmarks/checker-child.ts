/** Checks histories of one class in a separate process, to measure its memory. */

import { checkHistory, type Verdict } from '../../src/lab/check/checker/index.ts';
import { readJsonlHistory } from '../lab/check/checker/json-lines.ts';
import { type SimulatedHistoryOptions, simulatedHistory } from '../lab/check/checker/simulated.ts';
import { wingGongSearch } from '../lab/check/checker/wing-gong-search.ts';

export interface Task {
  readonly by: 'checker' | 'plain search';
  readonly histories: Omit<SimulatedHistoryOptions, 'seed'>;
  /** The number of histories to check. Seeds that yield no history are skipped. */
  readonly count: number;
  /** The plain search's timeout per history. */
  readonly limitMs: number;
}

export interface HistoryResult {
  readonly verdict: Verdict;
  /** The CPU time of the check, including garbage collector threads. */
  readonly checkMs: number;
  /** The CPU time for parsing the history from JSON lines. */
  readonly readMs: number;
}

export interface TaskResult {
  readonly checked: readonly HistoryResult[];
  /** The peak resident memory of the process. */
  readonly residentMiB: number;
}

process.once('message', (task: Task) => {
  const checked: HistoryResult[] = [];
  for (let seed = 1; checked.length < task.count; seed += 1) {
    const lines = simulatedHistory({ ...task.histories, seed });
    if (lines !== undefined) checked.push(check(lines, task));
  }
  const result: TaskResult = { checked, residentMiB: residentMiB() };
  process.send?.(result, () => process.disconnect?.());
});

function check(lines: readonly string[], { by, limitMs }: Task): HistoryResult {
  const [history, readMs] = timed(() => readJsonlHistory(lines));
  const [verdict, checkMs] = timed((): Verdict => {
    if (by === 'checker') return checkHistory(history).verdict;
    const endMs = performance.now() + limitMs;
    const found = history.keys.map((it) =>
      wingGongSearch(it.operations, () => performance.now() > endMs),
    );
    if (found.includes(false)) return 'invalid';
    return found.includes(undefined) ? 'unknown' : 'valid';
  });
  return { verdict, checkMs, readMs };
}

function timed<Result>(work: () => Result): [Result, number] {
  const before = process.cpuUsage();
  const result = work();
  const { user, system } = process.cpuUsage(before);
  return [result, (user + system) / 1000];
}

function residentMiB(): number {
  return process.resourceUsage().maxRSS / 1024;
}
