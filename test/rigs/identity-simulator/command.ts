/** `raftwright simulate --identity`: wipes, rolls back and clones nodes on virtual time. */

import { runSeedLoop } from '../seed-loop.ts';
import { simulateIdentity } from './run.ts';

const description = `Simulates two clusters with the same node names, on virtual time. Nodes are crashed, wiped, rolled
back to older copies of their data and cloned, and addresses are redirected to the other cluster.
The clusters' histories must never mix. While a majority keeps its data, no acknowledged write may be
lost, and every node must recover. An unrestricted run injects any fault into any node, so it may lose
writes. A single run prints its trace.`;

export function identityCommand(args: readonly string[]): Promise<number> {
  return runSeedLoop(args, {
    flag: 'identity',
    description,
    async run(seed) {
      const { violation, trace, isUnrestricted, acknowledged } = await simulateIdentity(seed);
      const counts = { runs: 1, unrestricted: Number(isUnrestricted), acknowledged };
      return { violation, trace, counts };
    },
    summarize: ({ runs, unrestricted, acknowledged }) =>
      `${runs} runs, ${unrestricted} of them unrestricted, ${acknowledged} acknowledged writes`,
  });
}
