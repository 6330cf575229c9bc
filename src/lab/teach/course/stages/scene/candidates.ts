/** Generates candidate logs that are slightly more or less up to date than the voter's, for vote and pre-vote tests. */

import type { Entry } from './messages.ts';
import type { Fixture } from './scene.ts';

export interface LogComparison {
  readonly nodeLog: readonly Entry[];
  readonly worse: readonly Entry[][];
  /** Logs that are at least as up to date as the node's. */
  readonly better: readonly Entry[][];
}

/**
 * Returns logs for the node, each with candidate logs that are less and at least as up to date. The node's logs start
 * with `fixture.initialLog`, which may be fully compacted, and each extends the previous one.
 */
export function comparisonsOf(fixture: Fixture): LogComparison[] {
  const { initialLog } = fixture;
  const logsOf = (...logs: number[][]): Entry[][] => logs.map((terms) => fixture.logOf(terms));
  const shorter =
    initialLog.length === 0 ? [] : [initialLog.slice(0, -1), initialLog.slice(0, 1), []];
  const long = [1, 1, 3, 3];
  const noOp = { term: 3, command: null };
  return [
    { nodeLog: initialLog, worse: shorter, better: logsOf([], [1]) },
    { nodeLog: fixture.logOf([1]), worse: logsOf([]), better: logsOf([1], [2]) },
    {
      nodeLog: [...fixture.logOf([1, 1]), noOp, noOp],
      worse: [
        ...logsOf([1, 1, 3], [1, 1, 2, 2], [1, 1, 2, 2, 2, 2], [1, 1], []),
        fixture.logOf([1, 1, ...Array(1100).fill(2)]),
        ...shorter,
      ],
      better: [
        ...logsOf(long, [...long, 3], [1, 1, 4, 4], [1, 1, 4, 4, 4], [1, 4]),
        // These logs would seem older if numbers were compared as strings.
        ...logsOf([1, 10], [...long, 3, 3, 3, 3, 3, 3]),
      ],
    },
  ];
}
