/** `raftwright simulate --identity`: wipes, rolls back and clones nodes on virtual time. */

import { exitStatus } from '../../cli/exit-status.ts';
import { integerFlag, parseFlags } from '../../cli/flags.ts';
import { print } from '../../cli/print.ts';
import { type IdentityResult, simulateIdentity } from '../simulate/identity/run.ts';
import { parseSeeds } from './seed-flags.ts';

const help = `Usage: raftwright simulate --identity [--seed N | --seeds FROM..TO] [flags]

Starts two clusters whose nodes have the same names, on virtual time. Its nodes crash, are wiped,
get older copies of their directories, and are cloned, and addresses lead to the other cluster. Two
histories must never mix. While a majority keeps its data, no acknowledged write may be lost, and every
node must come back. A single run prints all that happens.

      --seed N           one run; default: a new seed
      --seeds FROM..TO   many runs; a single number N means 1..N
      --max-failures N   stop after N failing seeds; default 10
      --json             print only the results, as one line of JSON

Exit status: 0 all valid, 1 a run was invalid, 254 wrong flags.
`;

export async function identityCommand(args: readonly string[]): Promise<number> {
  const { values } = parseFlags({
    args: [...args],
    options: {
      help: { type: 'boolean', short: 'h', default: false },
      identity: { type: 'boolean' },
      seed: { type: 'string' },
      seeds: { type: 'string' },
      'max-failures': { type: 'string', default: '10' },
      json: { type: 'boolean', default: false },
    },
  });
  if (values.help) {
    process.stdout.write(help);
    return exitStatus.valid;
  }
  const { from, to } = parseSeeds(values.seed, values.seeds);
  const maxFailures = integerFlag('max-failures', values['max-failures'], 1, 1_000_000);
  const failures: ({ readonly seed: number } & IdentityResult['violation'])[] = [];
  const counts = { runs: 0, reckless: 0, acknowledged: 0 };
  for (let seed = from; seed <= to && failures.length < maxFailures; seed++) {
    const { violation, story, isReckless, acknowledged } = await simulateIdentity(seed);
    counts.runs++;
    counts.reckless += Number(isReckless);
    counts.acknowledged += acknowledged;
    if (violation !== null) failures.push({ seed, ...violation });
    if (values.json) continue;
    if (from === to) print(story.join('\n'));
    if (violation !== null) print(`seed ${seed}: broken: ${violation.rule}: ${violation.detail}`);
  }
  const { runs, reckless, acknowledged } = counts;
  const verdict = failures.length === 0 ? 'VALID' : 'INVALID';
  const summary = `${runs} runs, ${reckless} of them reckless, ${acknowledged} acknowledged writes`;
  print(values.json ? JSON.stringify({ ...counts, failures }) : `${summary}\n${verdict}`);
  return failures.length === 0 ? exitStatus.valid : exitStatus.invalid;
}
