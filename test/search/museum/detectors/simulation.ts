/** Whole clusters on virtual time: `raftwright simulate`. */

import { runNode } from '../child.ts';
import { type Detector, isIdentityFile, isServerFile } from '../detector.ts';

interface Simulator extends Required<Omit<Detector, 'run'>> {
  /** Flags of `raftwright simulate`. */
  readonly flags: readonly string[];
  /** A timeout counts as a detection, so this limit is at least ten times the usual CPU time of a seed. */
  readonly cpuSecondsPerSeed: number;
}

interface Summary {
  readonly failures: readonly {
    readonly seed: number;
    readonly net?: string;
    readonly rule: string;
  }[];
}

function detectorOf({ flags, cpuSecondsPerSeed, ...detector }: Simulator): Detector {
  return {
    ...detector,
    async run(build, { only, seeds }) {
      // A bug names a number of seeds, not one seed, because any change in the use of the RNG changes which seed fails.
      const { first, last } = seeds ?? { first: 1, last: Number(only ?? detector.seeds) };
      const args = ['simulate', '--seeds', `${first}..${last}`, '--max-failures', '1', '--json'];
      const { stdout, end } = await runNode(build, ['bin/raftwright', ...args, ...flags], {
        cpuSeconds: 60 + last * cpuSecondsPerSeed,
      });
      if (end !== null) return { by: end };
      const [failure] = (JSON.parse(stdout) as Summary).failures;
      if (failure === undefined) return null;
      const { seed, net = flags[0]?.slice(2), rule } = failure;
      return { by: `seed ${seed}: ${net}: ${rule}`, seeds: seed };
    },
  };
}

const coreSimulator = {
  reaches: (file: string): boolean => !isServerFile(file) && !isIdentityFile(file),
  seeds: 200,
  cpuSecondsPerSeed: 5,
};

export const simulation: Detector = detectorOf({
  name: 'simulation',
  description:
    '`raftwright simulate`, without the specification: invariants, client responses, convergence',
  flags: ['--jobs', '1', '--no-specification'],
  ...coreSimulator,
});

export const specification: Detector = detectorOf({
  name: 'specification',
  description: '`raftwright simulate`, the specification alone',
  flags: ['--jobs', '1', '--net', 'specification'],
  ...coreSimulator,
});

export const identitySimulation: Detector = detectorOf({
  name: 'accidents',
  description: '`raftwright simulate --identity`: wipes, old copies, clones, and a second cluster',
  flags: ['--identity'],
  reaches: isIdentityFile,
  seeds: 40,
  cpuSecondsPerSeed: 10,
});

export const simulatedStore: Detector = detectorOf({
  name: 'simulated store',
  description:
    '`raftwright simulate --store`: whole clusters with tiny thresholds, against a reference model',
  flags: ['--store', '--jobs', '1'],
  reaches: isServerFile,
  seeds: 20,
  cpuSecondsPerSeed: 50,
});
