/** Logs with which a peer asks for a vote or a pre-vote, around the node's own. */

import type { Entry } from './messages.ts';
import type { Scene } from './scene.ts';

export interface Comparison {
  readonly own: readonly Entry[];
  readonly worse: readonly Entry[][];
  /** At least as up to date. */
  readonly better: readonly Entry[][];
}

/** Each own log continues the one before. The first is only the past, which may be all in a snapshot. */
export function comparisonsOf(scene: Scene): Comparison[] {
  const { past } = scene;
  const logsOf = (...logs: number[][]): Entry[][] => logs.map((terms) => scene.logOf(terms));
  const shorter = past.length === 0 ? [] : [past.slice(0, -1), past.slice(0, 1), []];
  const long = [1, 1, 3, 3];
  const noOp = { term: 3, command: null };
  return [
    { own: past, worse: shorter, better: logsOf([], [1]) },
    { own: scene.logOf([1]), worse: logsOf([]), better: logsOf([1], [2]) },
    {
      own: [...scene.logOf([1, 1]), noOp, noOp],
      worse: [
        ...logsOf([1, 1, 3], [1, 1, 2, 2], [1, 1, 2, 2, 2, 2], [1, 1], []),
        scene.logOf([1, 1, ...Array(1100).fill(2)]),
        ...shorter,
      ],
      better: [
        ...logsOf(long, [...long, 3], [1, 1, 4, 4], [1, 1, 4, 4, 4], [1, 4]),
        // These would be worse if numbers were compared as texts.
        ...logsOf([1, 10], [...long, 3, 3, 3, 3, 3, 3]),
      ],
    },
  ];
}
