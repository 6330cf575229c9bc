/**
 * Generates the sequence of faults, requests and waits for a run. Steps select nodes by role and wait for elections, so
 * a plan suits both fast and slow programs, and stays meaningful when shrinking removes steps.
 */

import type { Json } from '../../../../machine/json.ts';
import { type AnyPartitionShape, allPartitionShapes } from '../../../model/faults/partitions.ts';
import { Rng } from '../../../model/rng.ts';

/** Selects a node by role: the latest leader, the previous leader, or an index into the list of non-leaders. */
export type Target = 'leader' | 'former' | number;

export type Command =
  | { readonly type: 'read'; readonly key: Json }
  | { readonly type: 'write'; readonly key: Json; readonly value: Json }
  | { readonly type: 'cas'; readonly key: Json; readonly from: Json; readonly to: Json };

export type NetworkMode = 'calm' | 'lossy' | 'slow' | 'late';

export type Step =
  | { readonly kind: 'request'; readonly target: Target; readonly command: Command }
  | { readonly kind: 'wait'; readonly ms: number }
  /** Waits until a new leader is elected, for at most a few election timeouts. */
  | { readonly kind: 'election' }
  | { readonly kind: 'isolate'; readonly targets: readonly Target[] }
  | { readonly kind: 'partition'; readonly shape: AnyPartitionShape; readonly seed: number }
  | { readonly kind: 'heal' }
  | { readonly kind: 'weather'; readonly networkMode: NetworkMode; readonly seed: number }
  | { readonly kind: 'pause'; readonly target: Target; readonly ms: number }
  | { readonly kind: 'crash'; readonly targets: readonly Target[]; readonly downMs: number }
  /** Crashes the next node that sends a message of type `messageType`, right after the send. */
  | { readonly kind: 'trap'; readonly messageType: string; readonly downMs: number }
  | { readonly kind: 'compact'; readonly targets: readonly Target[] }
  /** Waits briefly for an InstallSnapshot to be sent. */
  | { readonly kind: 'snapshot' }
  /** Heals all faults, makes the node with index `position` the leader, and reads all keys from it. */
  | { readonly kind: 'inspect'; readonly position: number };

export interface Plan {
  readonly seed: number;
  readonly nodeCount: number;
  readonly keys: readonly Json[];
  readonly steps: readonly Step[];
}

/**
 * Test data that exposes naive snapshot serialization, which would merge these keys, and lose or change these values.
 */
const edgeCaseKeys: readonly Json[] = [1, '1', true, [1], 2];
const edgeCaseValues: readonly Json[] = [0, false, null, '', [1, '1']];

const episodesPerPlan = 10;

/**
 * Generates the steps of a cluster run from a seed. The cluster has five nodes for every third seed, and otherwise
 * three.
 */
export function generatePlan(seed: number, compacts: boolean): Plan {
  const nodeCount = seed % 3 === 0 ? 5 : 3;
  const keys = compacts ? edgeCaseKeys : [1, 2, 3];
  const generator = new StepGenerator(seed, nodeCount, keys);
  const steps = compacts ? stepsWithSnapshots(generator) : standardSteps(generator);
  return { seed, nodeCount, keys, steps: [election, ...steps] };
}

function standardSteps(generator: StepGenerator): Step[] {
  return Array.from({ length: episodesPerPlan }).flatMap(() =>
    generator.rng.pick(episodes)(generator),
  );
}

function stepsWithSnapshots(generator: StepGenerator): Step[] {
  const faults = snapshotEpisodes.flatMap((episode) => [
    ...episode(generator),
    ...generator.rng
      .pick(episodes)(generator)
      .flatMap((step) => [
        ...(step.kind === 'request' ? [] : generator.maybe(generator.compact())),
        step,
      ]),
  ]);
  const inspections = generator.all().map((_, position) => inspect(position));
  return [...faults, inspect(0), ...writeEdgeCaseValues(generator), ...inspections];
}

const election: Step = { kind: 'election' };
const heal: Step = { kind: 'heal' };
const snapshot: Step = { kind: 'snapshot' };
const compact = (...targets: Target[]): Step => ({ kind: 'compact', targets });
const inspect = (position: number): Step => ({ kind: 'inspect', position });

/**
 * Generators for episodes: short sequences of faults and requests that tend to expose bugs. A fault may remain active
 * into the next episode.
 */
const episodes: readonly ((generator: StepGenerator) => Step[])[] = [
  // An isolated leader keeps receiving requests while the majority elects a new leader.
  (generator) => [
    generator.isolateLeader(),
    ...generator.requests('leader'),
    election,
    ...generator.requests('leader'),
    generator.wait(100),
    ...generator.requests('former'),
    ...generator.maybe(heal, generator.wait(200)),
  ],
  // Leaders change before their entries are replicated, as in Figures 7 and 8 of the Raft paper.
  (generator) =>
    [1, 2, 3].flatMap(() => [
      ...generator.maybe(generator.wait(80)),
      generator.isolateLeader(),
      ...generator.maybe(...generator.requests('leader')),
      election,
    ]),
  // A follower falls behind, another node may crash, and then the leader is isolated.
  (generator) => [
    ...generator.maybe(heal, generator.networkMode('calm'), generator.wait(200)),
    { kind: 'isolate', targets: generator.minority(generator.follower()) },
    ...generator.requests('leader'),
    ...generator.maybe(
      {
        kind: 'trap',
        messageType: generator.rng.pick(['AppendEntriesResult', 'write_ok']),
        downMs: 0,
      },
      ...generator.requests('leader'),
    ),
    generator.wait(100),
    generator.isolateLeader(),
    election,
    ...generator.requests('leader'),
  ],
  // Candidates compete, and a voter crashes.
  (generator) => [
    heal,
    generator.networkMode(generator.rng.pick(['slow', 'slow', 'late'])),
    { kind: 'crash', targets: generator.all(), downMs: 0 },
    { kind: 'trap', messageType: 'RequestVoteResult', downMs: 0 },
    election,
    generator.networkMode('calm'),
    ...generator.requests(),
  ],
  (generator) => [
    {
      kind: 'trap',
      messageType: generator.rng.pick(crashTriggerTypes),
      downMs: generator.rng.pick([0, 0, 100, 600]),
    },
    ...generator.requests(),
    generator.wait(100),
    ...generator.maybe(
      { kind: 'crash', targets: ['leader'], downMs: generator.rng.below(800) },
      election,
    ),
  ],
  (generator) => [
    {
      kind: 'partition',
      shape: generator.rng.pick(allPartitionShapes),
      seed: generator.rng.seed(),
    },
    ...generator.requests(),
    election,
    ...generator.requests(),
  ],
  (generator) => [
    ...generator.requests('leader'),
    {
      kind: 'pause',
      target: generator.rng.pick(['leader', generator.follower()]),
      ms: generator.rng.below(1200),
    },
    election,
    ...generator.requests(),
    ...generator.requests('former'),
  ],
  (generator) => [
    heal,
    generator.networkMode(generator.rng.pick(['lossy', 'late'])),
    ...generator.requests(),
    ...generator.requests(),
    generator.wait(300),
  ],
  (generator) => [
    heal,
    generator.networkMode('calm'),
    generator.wait(200),
    ...generator.requests(),
    generator.wait(100),
  ],
];

/**
 * Returns steps that isolate a follower, make the leader compact entries that the follower lacks, and then send more
 * client requests.
 */
const compactPastFollower = (generator: StepGenerator): Step[] => [
  heal,
  generator.networkMode('calm'),
  generator.wait(200),
  { kind: 'isolate', targets: generator.minority(generator.follower()) },
  ...generator.requests('leader'),
  generator.wait(100),
  compact(...generator.rng.pick<Target[]>([['leader'], generator.all()])),
  ...generator.requests('leader'),
];

const snapshotEpisodes: readonly ((generator: StepGenerator) => Step[])[] = [
  // A newer snapshot replaces one that is in flight.
  (generator) => [
    ...compactPastFollower(generator),
    generator.networkMode(generator.rng.pick(['lossy', 'slow', 'late'])),
    heal,
    snapshot,
    compact(...generator.all()),
    ...generator.requests('leader'),
    generator.wait(400),
  ],
  // The sender or the receiver of a snapshot crashes.
  (generator) => [
    ...compactPastFollower(generator),
    {
      kind: 'trap',
      messageType: generator.rng.pick(['InstallSnapshot', 'InstallSnapshotResult']),
      downMs: 0,
    },
    heal,
    snapshot,
    generator.wait(100),
    ...generator.maybe(generator.isolateLeader(), election),
  ],
  // A lagging node starts an election after the other nodes have compacted their entire logs.
  (generator) => [
    ...compactPastFollower(generator),
    generator.wait(200),
    compact(...generator.all()),
    generator.isolateLeader(),
    election,
    ...generator.requests('leader'),
  ],
  // A deposed leader gets a snapshot that conflicts with its log.
  (generator) => [
    generator.isolateLeader(),
    ...generator.requests('leader'),
    ...generator.requests('leader'),
    election,
    ...generator.requests('leader'),
    generator.wait(100),
    compact('leader'),
    ...generator.maybe(generator.networkMode('late')),
    heal,
    snapshot,
    generator.wait(100),
  ],
  // A leader with an entry in flight crashes while it is taking a snapshot.
  (generator) => [
    heal,
    generator.networkMode('calm'),
    generator.wait(200),
    ...generator.requests('leader'),
    { kind: 'wait', ms: 100 },
    generator.request('leader'),
    { kind: 'wait', ms: 20 },
    { kind: 'trap', messageType: 'save', downMs: 0 },
    compact('leader'),
    election,
  ],
];

/**
 * Returns steps that write the edge-case values, and then make the nodes take, install or restore a snapshot that
 * contains those values.
 */
function writeEdgeCaseValues(generator: StepGenerator): Step[] {
  const shift = generator.rng.below(edgeCaseValues.length);
  const writes = edgeCaseKeys.map((key, at): Step => {
    const value = edgeCaseValues[(at + shift) % edgeCaseValues.length] ?? null;
    return { kind: 'request', target: 'leader', command: { type: 'write', key, value } };
  });
  return [
    { kind: 'isolate', targets: [generator.follower()] },
    ...writes,
    { kind: 'wait', ms: 300 },
    compact(...generator.all()),
    heal,
    { kind: 'wait', ms: 200 },
    { kind: 'crash', targets: ['leader'], downMs: 0 },
  ];
}

const crashTriggerTypes = [
  'save',
  'AppendEntries',
  'AppendEntriesResult',
  'RequestVote',
  'write_ok',
];

class StepGenerator {
  readonly rng: Rng;
  readonly #nodeCount: number;
  readonly #keys: readonly Json[];
  /** The value of each key if all requests succeed. No value is written twice. */
  readonly #values = new Map<Json, number>();
  #lastValue = 0;

  constructor(seed: number, nodeCount: number, keys: readonly Json[]) {
    this.rng = new Rng(seed);
    this.#nodeCount = nodeCount;
    this.#keys = keys;
  }

  maybe(...steps: Step[]): Step[] {
    return this.rng.chance(0.5) ? steps : [];
  }

  wait(maxMs: number): Step {
    return { kind: 'wait', ms: this.rng.below(maxMs) };
  }

  networkMode(networkMode: NetworkMode): Step {
    return { kind: 'weather', networkMode, seed: this.rng.seed() };
  }

  follower(): number {
    return this.rng.below(this.#nodeCount - 1);
  }

  all(): Target[] {
    return ['leader', ...Array(this.#nodeCount - 1).keys()];
  }

  minority(first: Target): Target[] {
    return this.#nodeCount > 3 ? [first, this.follower()] : [first];
  }

  isolateLeader(): Step {
    return { kind: 'isolate', targets: this.minority('leader') };
  }

  compact(): Step {
    const [follower, all] = [this.follower(), this.all()];
    return compact(...this.rng.pick<Target[]>([['leader'], ['leader', 'leader'], [follower], all]));
  }

  /** Generates one to three client requests in quick succession, sent to `target` or else to random nodes. */
  requests(target?: Target): Step[] {
    return Array.from({ length: 1 + this.rng.below(3) }).flatMap((): Step[] => [
      this.request(target ?? this.rng.pick(['leader', this.follower()])),
      this.wait(40),
    ]);
  }

  request(target: Target): Step {
    return { kind: 'request', target, command: this.#command() };
  }

  #command(): Command {
    const key = this.rng.pick(this.#keys);
    const type = this.rng.pick(['read', 'read', 'write', 'write', 'cas']);
    if (type === 'read') return { type, key };
    const from = this.#values.get(key) ?? 0;
    const value = ++this.#lastValue;
    this.#values.set(key, value);
    return type === 'write' ? { type, key, value } : { type, key, from, to: value };
  }
}
