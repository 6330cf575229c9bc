/** `raftwright test -w store`: tests the networked store under faults. */

import { randomInt } from 'node:crypto';
import { join, relative, resolve } from 'node:path';
import { exitStatus, UsageError } from '../../../src/cli/exit-status.ts';
import { choiceFlag, integerFlag, numberFlag, parseFlags } from '../../../src/cli/flags.ts';
import { print } from '../../../src/cli/print.ts';
import { findProgram, splitCommandLine } from '../../../src/lab/cli/find-program.ts';
import { interruptible } from '../../../src/lab/cli/interruptible.ts';
import { ensureResultsDirectory } from '../../../src/lab/cli/results-directory.ts';
import { diagnoseExecutable } from '../../../src/lab/run/harness/diagnose-executable.ts';
import { realClock } from '../../../src/replica/index.ts';
import { raftwrightOnlyFaults, storeFaults } from './fault-kinds.ts';
import { ClusterStartError, runStoreTest, type StoreTestResult } from './run.ts';

const help = `Usage: raftwright test -w store [flags]

Runs a cluster of the store under faults, with clients that read, write and watch, and with compactions
and backups. Afterwards it checks that all responses are strictly serializable, that each range response
and backup matches the state at its revision, that each watch received each event once and in order, that
each lease expired on time, and that all members have the same keys. No member may lose an acknowledged
write, hold a key of another cluster, or change its cluster_id, and all must be ready voters at the end.
Results are written to store/store/<time>/.

      --bin FILE              another program that takes etcd's flags, such as etcd. Default: the
                              built-in store
      --node-count N          number of members; default 3
      --time-limit SECONDS    default 60
      --rate N                total requests per second; default 100
      --concurrency N         number of clients; default 8
      --nemesis FAULTS        none, or any of these, separated by commas; default: all
                              that are possible:
                              partition  links are cut, in one or both directions
                              slow       all messages of a member take up to a second longer
                              thin       a member's links carry 0.5 to 8 Mbit/s, and large writes
                                         saturate them
                              kill       some members are killed, and restarted
                              pause      some members are stopped for a while
                              disk       the disk of some members is full, fails, stalls, or loses
                                         unsynced data, as in a power failure
                              corrupt    a member's file has a bit flipped, is truncated, or is
                                         deleted. The member has --rejoin, and must repair itself
                              space      clients fill small disks, and then delete and compact.
                                         Sometimes another program uses all remaining space
                              member     a member is replaced by an empty one
                              clock      a member's wall clock jumps ahead or back
                              wipe       a member starts without its data. Later the data is
                                         restored, or the member starts with --rejoin
                              rollback   like wipe, but with an older copy of the data
                              clone      a copy of a member runs beside it, at another address
                              stranger   addresses get mixed up with those of a second cluster
                                         that has the same token and names
                              One of the last four also occurs at the cluster's first start.
                              corrupt, member, wipe, rollback and clone need at least 3 members.
                              With --bin, only kill, pause and member
      --nemesis-interval S    mean seconds between fault starts and stops; default 5
      --seed N                seed for the workload and faults; default: rng
      --store DIRECTORY       where results are written; default: store

Exit status: 0 valid, 1 invalid, 254 invalid flags.
`;

/** The maximum number of violations to print. */
const maxViolationsShown = 10;

function parseBin(bin: string): string {
  if (splitCommandLine(bin) !== null) {
    throw new UsageError(
      `--bin takes a program without arguments. With -w store, pass a script that runs: exec ${bin} "$@"`,
    );
  }
  const path = findProgram(bin);
  const startError = diagnoseExecutable(path);
  if (startError !== null) throw new UsageError(`--bin: ${startError}`);
  return resolve(path);
}

export async function storeTestCommand(args: readonly string[]): Promise<number> {
  const { values } = parseFlags({
    args: [...args],
    options: {
      help: { type: 'boolean', short: 'h', default: false },
      workload: { type: 'string', short: 'w' },
      bin: { type: 'string' },
      'node-count': { type: 'string', default: '3' },
      'time-limit': { type: 'string', default: '60' },
      rate: { type: 'string', default: '100' },
      concurrency: { type: 'string', default: '8' },
      nemesis: { type: 'string' },
      'nemesis-interval': { type: 'string', default: '5' },
      seed: { type: 'string' },
      store: { type: 'string', default: 'store' },
    },
  });
  if (values.help) {
    process.stdout.write(help);
    return exitStatus.valid;
  }
  ensureResultsDirectory(values.store);
  const count = integerFlag('node-count', values['node-count'], 1, 9);
  const supported = storeFaults.filter(
    (it) => values.bin === undefined || !raftwrightOnlyFaults.includes(it),
  );
  const requested = values.nemesis?.split(',').filter((fault) => fault !== '' && fault !== 'none');
  const faults =
    requested?.map((fault) => choiceFlag('nemesis', fault.trim(), storeFaults)) ?? supported;
  const unsupported = raftwrightOnlyFaults.filter((fault) => faults.includes(fault));
  if (values.bin !== undefined && unsupported.length > 0) {
    const names = unsupported.join(', ');
    throw new UsageError(
      `--nemesis ${names} is not supported with --bin, only with the built-in store`,
    );
  }
  const bin = values.bin === undefined ? null : parseBin(values.bin);
  const seed =
    values.seed === undefined ? randomInt(2 ** 31) : integerFlag('seed', values.seed, 0, 2 ** 31);
  const options = {
    names: Array.from({ length: count }, (_, at) => `n${at + 1}`),
    bin,
    clients: integerFlag('concurrency', values.concurrency, 1, 1000),
    rate: numberFlag('rate', values.rate, 0.1, 1_000_000),
    timeLimitSeconds: numberFlag('time-limit', values['time-limit'], 0.1, 1_000_000),
    faults: [...new Set(faults)],
    nemesisIntervalSeconds: numberFlag('nemesis-interval', values['nemesis-interval'], 0.1, 1e6),
    seed,
    store: values.store,
    startedAt: new Date(),
    clock: realClock,
    print,
  };
  print(`store: ${count} members, ${options.clients} clients; seed ${seed}`);
  const result = await interruptible(print, (interrupt) =>
    runStoreTest({ ...options, interrupt }).catch((error: unknown) => {
      throw error instanceof ClusterStartError ? new UsageError(error.message) : error;
    }),
  );
  for (const line of describe(result)) print(line);
  return result.violations.length === 0 ? exitStatus.valid : exitStatus.invalid;
}

function describe(result: StoreTestResult): string[] {
  const { calls, violations, revisions, leases, locks, compactions, backups, directory } = result;
  const count = (kind: string): number => calls.filter(({ answer }) => answer.kind === kind).length;
  const more = violations.length - maxViolationsShown;
  return [
    '',
    `${calls.length} calls: ${count('ok')} ok, ${count('refused')} refused, ${count('unknown')} unknown`,
    `${revisions} revisions, ${leases} leases, ${locks} locks, ${compactions} compactions, ${backups} backups`,
    `report: ${join(relative(process.cwd(), directory), 'report.html')}`,
    ...violations.slice(0, maxViolationsShown).map((fault) => `FAULT: ${fault}`),
    ...(more > 0 ? [`and ${more} more`] : []),
    ...(result.counterexample.length > 0 ? ['', 'Minimal counterexample:'] : []),
    ...result.counterexample,
    '',
    violations.length === 0 ? 'VALID' : 'INVALID',
  ];
}
