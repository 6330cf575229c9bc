/** The presets of `maelstrom/run`, with their flags and the reasons for them. */

import { exercises } from './exercises.ts';
import type { Preset } from './preset.ts';

function preset(name: string, workload: string, flags: string, description: string): Preset {
  return { name, description, workload, flags: flags.split(' ') };
}

const linKv = (name: string, flags: string, about: string): Preset =>
  preset(name, 'lin-kv', flags, about);

/**
 * One preset per workload, named after it. The flags come from Maelstrom's guide and the exercises written for it, with
 * partitions added and the guarantees adapted to consensus: transactions must be strictly serializable, and no preset
 * has `--availability total`, because a partitioned minority cannot respond.
 */
const workloads: readonly Preset[] = [
  preset(
    'echo',
    'echo',
    '--node-count 3 --time-limit 10 --rate 10 --nemesis partition --nemesis-interval 3',
    'every message is echoed unchanged',
  ),
  preset(
    'unique-ids',
    'unique-ids',
    '--node-count 3 --time-limit 30 --rate 1000 --nemesis partition --nemesis-interval 5',
    'no two identifiers are the same',
  ),
  preset(
    'g-set',
    'g-set',
    '--node-count 5 --time-limit 20 --rate 10 --nemesis partition --nemesis-interval 5',
    'every element added to a set is in the final reads',
  ),
  preset(
    'broadcast',
    'broadcast',
    '--node-count 5 --time-limit 20 --rate 10 --nemesis partition --nemesis-interval 5',
    'every message eventually reaches every node',
  ),
  preset(
    'g-counter',
    'g-counter',
    '--node-count 3 --time-limit 20 --rate 100 --nemesis partition --nemesis-interval 5',
    'a counter equals the sum of its increments',
  ),
  preset(
    'pn-counter',
    'pn-counter',
    '--node-count 3 --time-limit 20 --rate 100 --nemesis partition --nemesis-interval 5',
    'a counter with increments and decrements',
  ),
  preset(
    'kafka',
    'kafka',
    '--node-count 3 --time-limit 20 --rate 1000 --concurrency 2n --nemesis partition --nemesis-interval 5',
    'a Kafka-style log: no message is lost, reordered or duplicated',
  ),
  preset(
    'txn-list-append',
    'txn-list-append',
    '--node-count 3 --time-limit 30 --rate 100 --concurrency 4n --consistency-models strict-serializable --nemesis partition --nemesis-interval 5',
    'transactions on lists, strictly serializable',
  ),
  preset(
    'txn-rw-register',
    'txn-rw-register',
    '--node-count 3 --time-limit 30 --rate 100 --concurrency 4n --consistency-models strict-serializable --nemesis partition --nemesis-interval 5',
    'transactions on registers, strictly serializable',
  ),
  linKv(
    'lin-kv',
    '--node-count 3 --time-limit 30 --rate 100 --concurrency 4n --nemesis partition --nemesis-interval 5',
    'a key-value store, linearizable',
  ),
];

const highlights: readonly Preset[] = [
  linKv(
    'tutorial',
    '--node-count 3 --time-limit 10 --rate 10 --concurrency 2n',
    "the first test of the Raft chapter in Maelstrom's guide",
  ),
  linKv(
    'hard',
    '--node-count 5 --time-limit 60 --rate 100 --concurrency 4n --nemesis partition --nemesis-interval 1',
    'partitions so frequent that an election barely has time to finish',
  ),
  linKv(
    'latency',
    '--node-count 3 --time-limit 60 --rate 100 --concurrency 4n --latency 20 --latency-dist exponential --nemesis partition',
    'a slow network that reorders messages, with partitions',
  ),
  // Two minutes give about 30 partitions. Each has one of four random shapes, so only one run in 5,000 misses the
  // majorities-ring shape. With three nodes, that shape makes every link one-way.
  linKv(
    'ring',
    '--node-count 3 --time-limit 120 --rate 50 --concurrency 4n --nemesis partition --nemesis-interval 2',
    'long enough to include every partition shape, including majorities-ring',
  ),
  // The last command of the Raft chapter in Maelstrom's guide.
  linKv(
    'soak',
    '--node-count 3 --time-limit 60 --rate 30 --concurrency 4n --nemesis partition --nemesis-interval 10 --test-count 10',
    "the last test of the Raft chapter in Maelstrom's guide: ten one-minute runs",
  ),
  {
    ...linKv(
      'short-raft',
      '--node-count 5 --time-limit 60 --rate 30 --concurrency 4n --nemesis partition --nemesis-interval 5',
      'the short Raft implementation from the course, with partitions',
    ),
    program: 'short-raft',
  },
];

const steady: readonly Preset[] = [
  linKv('calm3', '--node-count 3 --time-limit 30 --rate 100 --concurrency 4n', 'no faults'),
  linKv('calm5', '--node-count 5 --time-limit 30 --rate 100 --concurrency 2n', 'no faults'),
  linKv(
    'partition3',
    '--node-count 3 --time-limit 60 --rate 100 --concurrency 4n --nemesis partition',
    'partitions',
  ),
  linKv(
    'partition5',
    '--node-count 5 --time-limit 60 --rate 100 --concurrency 4n --nemesis partition',
    'partitions',
  ),
  linKv(
    'storm5',
    '--node-count 5 --time-limit 60 --rate 100 --concurrency 4n --nemesis partition --nemesis-interval 2',
    'frequent partitions',
  ),
  linKv(
    'slow3',
    '--node-count 3 --time-limit 60 --rate 50 --concurrency 4n --latency 20 --latency-dist exponential',
    'a slow network that reorders messages',
  ),
  linKv(
    'slow5',
    '--node-count 5 --time-limit 60 --rate 50 --concurrency 4n --latency 20 --latency-dist exponential --nemesis partition',
    'a slow network that reorders messages, with partitions',
  ),
];

/** The presets with restarts need a Maelstrom of July 2026 or later (its pull requests 102 and 103). */
const restarts: readonly Preset[] = [
  linKv(
    'kill5',
    '--node-count 5 --time-limit 60 --rate 100 --concurrency 4n --nemesis kill --nemesis-interval 5',
    'nodes are killed and started again',
  ),
  linKv(
    'pause5',
    '--node-count 5 --time-limit 60 --rate 100 --concurrency 4n --nemesis pause --nemesis-interval 5',
    'nodes are paused and resumed',
  ),
  linKv(
    'chaos5',
    '--node-count 5 --time-limit 60 --rate 100 --concurrency 4n --nemesis kill,pause,partition --nemesis-interval 5',
    'kills, pauses and partitions together',
  ),
];

const otherWorkloadRestarts: readonly Preset[] = [
  preset(
    'kafka-kill',
    'kafka',
    '--node-count 3 --time-limit 30 --rate 100 --concurrency 2n --nemesis kill --nemesis-interval 5',
    'a Kafka-style log, with nodes killed and restarted',
  ),
  preset(
    'txn-kill',
    'txn-list-append',
    '--node-count 3 --time-limit 30 --rate 100 --concurrency 4n --consistency-models strict-serializable --nemesis kill --nemesis-interval 5',
    'transactions, with nodes killed and restarted',
  ),
];

export const presets: readonly Preset[] = [
  ...highlights,
  ...workloads,
  ...steady,
  ...restarts,
  ...otherWorkloadRestarts,
  ...exercises,
];

const namesOf = (some: readonly Preset[]): readonly string[] => some.map(({ name }) => name);

/** Named groups of presets. */
export const groups: readonly {
  readonly name: string;
  readonly presets: readonly string[];
}[] = [
  { name: 'default', presets: ['tutorial', 'hard', ...namesOf(workloads)] },
  { name: 'workloads', presets: namesOf(workloads) },
  { name: 'restarts', presets: namesOf(restarts) },
  { name: 'glomers', presets: namesOf(exercises) },
  { name: 'all', presets: namesOf(presets) },
];

/** Returns the value of a flag's last occurrence, which is the one that Maelstrom and the test harness use. */
export function flagValue(flags: readonly string[], name: string): string | null {
  for (let at = flags.length - 1; at >= 0; at--) {
    const flag = flags[at] ?? '';
    if (flag === name) return flags[at + 1] ?? null;
    if (flag.startsWith(`${name}=`)) return flag.slice(name.length + 1);
  }
  return null;
}

/** The estimated time per run for startup, the 10 s recovery period before final reads, and checking. */
const overheadSeconds = 15;

/** Estimates a preset's running time. */
export function estimateSeconds({ flags }: Preset): number {
  const number = (name: string, fallback: number): number =>
    Number(flagValue(flags, name) ?? fallback);
  return number('--test-count', 1) * (number('--time-limit', 60) + overheadSeconds);
}
