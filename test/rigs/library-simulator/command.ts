/** `raftwright simulate --library`: runs `startNode` on virtual time. */

import { runSeedLoop } from '../seed-loop.ts';
import { simulateLibrary } from './run.ts';

const description = `Runs a cluster of startNode on virtual time, through crashes, rolling upgrades and rollbacks,
replacements, restores and quorum loss, with correct and buggy state machines. It checks command
versions, readiness, state comparisons, recovery and linearizability. A single run prints its trace.`;

export function libraryCommand(args: readonly string[]): Promise<number> {
  return runSeedLoop(args, {
    flag: 'library',
    description,
    async run(seed) {
      const { violations, trace, acknowledged } = await simulateLibrary(seed);
      return { violation: violations[0] ?? null, trace, counts: { runs: 1, acknowledged } };
    },
    summarize: ({ runs, acknowledged }) => `${runs} runs, ${acknowledged} acknowledged operations`,
  });
}
