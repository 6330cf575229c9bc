/** `raftwright simulate --identity`: wipes, rolls back and clones nodes on virtual time. */

import { simulateIdentity } from '../simulate/identity/run.ts';
import { runSeedLoop } from './seed-loop.ts';

const description = `Starts two clusters whose nodes have the same names, on virtual time. Its nodes crash, are wiped,
get older copies of their directories, and are cloned, and addresses lead to the other cluster. Two
histories must never mix. While a majority keeps its data, no acknowledged write may be lost, and every
node must come back. A single run prints all that happens.`;

export function identityCommand(args: readonly string[]): Promise<number> {
  return runSeedLoop(args, {
    flag: 'identity',
    description,
    async run(seed) {
      const { violation, story, isReckless, acknowledged } = await simulateIdentity(seed);
      const counts = { runs: 1, reckless: Number(isReckless), acknowledged };
      return { violation, trace: story, counts };
    },
    summarize: ({ runs, reckless, acknowledged }) =>
      `${runs} runs, ${reckless} of them reckless, ${acknowledged} acknowledged writes`,
  });
}
