/**
 * Generates the sequence of faults, requests and waits for a run. Steps select nodes by role and wait for elections, so
 * a plan suits both fast and slow programs, and stays meaningful when shrinking removes steps.
 */

import type { Json } from '../../../../machine/json.ts';
import { createRandom, nextFraction, nextInteger, type Random } from '../../../../raft/index.ts';
import { type AnyPartitionShape, allPartitionShapes } from '../../../ground/faults/partitions.ts';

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
  | { readonly kind: 'weather'; readonly weather: NetworkMode; readonly seed: number }
  | { readonly kind: 'pause'; readonly target: Target; readonly ms: number }
  | { readonly kind: 'crash'; readonly targets: readonly Target[]; readonly downMs: number }
  /** Crashes the next node that sends a message of type `messageType`, right after the send. */
  | { readonly kind: 'trap'; readonly line: string; readonly downMs: number }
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

/** Keys that collide, and values that are lost or changed, if a snapshot is serialized naively. */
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
  const draw = new StepGenerator(seed, nodeCount, keys);
  const steps = compacts ? stepsWithSnapshots(draw) : usualSteps(draw);
  return { seed, nodeCount, keys, steps: [election, ...steps] };
}

function usualSteps(draw: StepGenerator): Step[] {
  return Array.from({ length: episodesPerPlan }).flatMap(() => draw.oneOf(episodes)(draw));
}

function stepsWithSnapshots(draw: StepGenerator): Step[] {
  const faults = episodesOfSnapshots.flatMap((episode) => [
    ...episode(draw),
    ...draw
      .oneOf(episodes)(draw)
      .flatMap((step) => [...(step.kind === 'request' ? [] : draw.maybe(draw.compact())), step]),
  ]);
  const inspections = draw.all().map((_, position) => inspect(position));
  return [...faults, inspect(0), ...writeEdgeCaseValues(draw), ...inspections];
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
const episodes: readonly ((draw: StepGenerator) => Step[])[] = [
  // An isolated leader keeps receiving requests while the majority elects a new leader.
  (draw) => [
    draw.isolateLeader(),
    ...draw.requests('leader'),
    election,
    ...draw.requests('leader'),
    draw.wait(100),
    ...draw.requests('former'),
    ...draw.maybe(heal, draw.wait(200)),
  ],
  // Leaders change before their entries are replicated, as in Figures 7 and 8 of the Raft paper.
  (draw) =>
    [1, 2, 3].flatMap(() => [
      ...draw.maybe(draw.wait(80)),
      draw.isolateLeader(),
      ...draw.maybe(...draw.requests('leader')),
      election,
    ]),
  // A follower falls behind, another node may crash, and then the leader is isolated.
  (draw) => [
    ...draw.maybe(heal, draw.weather('calm'), draw.wait(200)),
    { kind: 'isolate', targets: draw.minority(draw.follower()) },
    ...draw.requests('leader'),
    ...draw.maybe(
      { kind: 'trap', line: draw.oneOf(['AppendEntriesResult', 'write_ok']), downMs: 0 },
      ...draw.requests('leader'),
    ),
    draw.wait(100),
    draw.isolateLeader(),
    election,
    ...draw.requests('leader'),
  ],
  // Candidates compete, and a voter crashes.
  (draw) => [
    heal,
    draw.weather(draw.oneOf(['slow', 'slow', 'late'])),
    { kind: 'crash', targets: draw.all(), downMs: 0 },
    { kind: 'trap', line: 'RequestVoteResult', downMs: 0 },
    election,
    draw.weather('calm'),
    ...draw.requests(),
  ],
  (draw) => [
    { kind: 'trap', line: draw.oneOf(lines), downMs: draw.oneOf([0, 0, 100, 600]) },
    ...draw.requests(),
    draw.wait(100),
    ...draw.maybe({ kind: 'crash', targets: ['leader'], downMs: draw.below(800) }, election),
  ],
  (draw) => [
    { kind: 'partition', shape: draw.oneOf(allPartitionShapes), seed: draw.seed() },
    ...draw.requests(),
    election,
    ...draw.requests(),
  ],
  (draw) => [
    ...draw.requests('leader'),
    { kind: 'pause', target: draw.oneOf(['leader', draw.follower()]), ms: draw.below(1200) },
    election,
    ...draw.requests(),
    ...draw.requests('former'),
  ],
  (draw) => [
    heal,
    draw.weather(draw.oneOf(['lossy', 'late'])),
    ...draw.requests(),
    ...draw.requests(),
    draw.wait(300),
  ],
  (draw) => [heal, draw.weather('calm'), draw.wait(200), ...draw.requests(), draw.wait(100)],
];

/**
 * Returns steps that isolate a follower, make the leader compact entries that the follower lacks, and then send more
 * client requests.
 */
const compactPastFollower = (draw: StepGenerator): Step[] => [
  heal,
  draw.weather('calm'),
  draw.wait(200),
  { kind: 'isolate', targets: draw.minority(draw.follower()) },
  ...draw.requests('leader'),
  draw.wait(100),
  compact(...draw.oneOf<Target[]>([['leader'], draw.all()])),
  ...draw.requests('leader'),
];

const episodesOfSnapshots: readonly ((draw: StepGenerator) => Step[])[] = [
  // A newer snapshot replaces one that is in flight.
  (draw) => [
    ...compactPastFollower(draw),
    draw.weather(draw.oneOf(['lossy', 'slow', 'late'])),
    heal,
    snapshot,
    compact(...draw.all()),
    ...draw.requests('leader'),
    draw.wait(400),
  ],
  // The sender or the receiver of a snapshot crashes.
  (draw) => [
    ...compactPastFollower(draw),
    { kind: 'trap', line: draw.oneOf(['InstallSnapshot', 'InstallSnapshotResult']), downMs: 0 },
    heal,
    snapshot,
    draw.wait(100),
    ...draw.maybe(draw.isolateLeader(), election),
  ],
  // A node that is behind campaigns against nodes whose logs are empty except for a snapshot.
  (draw) => [
    ...compactPastFollower(draw),
    draw.wait(200),
    compact(...draw.all()),
    draw.isolateLeader(),
    election,
    ...draw.requests('leader'),
  ],
  // A deposed leader gets a snapshot that conflicts with its log.
  (draw) => [
    draw.isolateLeader(),
    ...draw.requests('leader'),
    ...draw.requests('leader'),
    election,
    ...draw.requests('leader'),
    draw.wait(100),
    compact('leader'),
    ...draw.maybe(draw.weather('late')),
    heal,
    snapshot,
    draw.wait(100),
  ],
  // A leader crashes while it takes a snapshot, and has an entry in flight.
  (draw) => [
    heal,
    draw.weather('calm'),
    draw.wait(200),
    ...draw.requests('leader'),
    { kind: 'wait', ms: 100 },
    draw.request('leader'),
    { kind: 'wait', ms: 20 },
    { kind: 'trap', line: 'save', downMs: 0 },
    compact('leader'),
    election,
  ],
];

/**
 * Returns steps that write the edge-case values, and then make the nodes take, install or restore a snapshot that
 * contains those values.
 */
function writeEdgeCaseValues(draw: StepGenerator): Step[] {
  const shift = draw.below(edgeCaseValues.length);
  const writes = edgeCaseKeys.map((key, at): Step => {
    const value = edgeCaseValues[(at + shift) % edgeCaseValues.length] ?? null;
    return { kind: 'request', target: 'leader', command: { type: 'write', key, value } };
  });
  return [
    { kind: 'isolate', targets: [draw.follower()] },
    ...writes,
    { kind: 'wait', ms: 300 },
    compact(...draw.all()),
    heal,
    { kind: 'wait', ms: 200 },
    { kind: 'crash', targets: ['leader'], downMs: 0 },
  ];
}

const lines = ['save', 'AppendEntries', 'AppendEntriesResult', 'RequestVote', 'write_ok'];

class StepGenerator {
  readonly #random: Random;
  readonly #nodeCount: number;
  readonly #keys: readonly Json[];
  /** The value of each key if all requests succeed. No value is written twice. */
  readonly #values = new Map<Json, number>();
  #lastValue = 0;

  constructor(seed: number, nodeCount: number, keys: readonly Json[]) {
    this.#random = createRandom(seed);
    this.#nodeCount = nodeCount;
    this.#keys = keys;
  }

  below(limit: number): number {
    return nextInteger(this.#random, 0, limit);
  }

  seed(): number {
    return this.below(2 ** 31);
  }

  oneOf<const Item>(items: readonly Item[]): Item {
    return items[this.below(items.length)] as Item;
  }

  maybe(...steps: Step[]): Step[] {
    return nextFraction(this.#random) < 0.5 ? steps : [];
  }

  wait(maxMs: number): Step {
    return { kind: 'wait', ms: this.below(maxMs) };
  }

  weather(weather: NetworkMode): Step {
    return { kind: 'weather', weather, seed: this.seed() };
  }

  follower(): number {
    return this.below(this.#nodeCount - 1);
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
    return compact(...this.oneOf<Target[]>([['leader'], ['leader', 'leader'], [follower], all]));
  }

  /** Generates one to three client requests in quick succession, sent to `target` or else to random nodes. */
  requests(target?: Target): Step[] {
    return Array.from({ length: 1 + this.below(3) }).flatMap((): Step[] => [
      this.request(target ?? this.oneOf(['leader', this.follower()])),
      this.wait(40),
    ]);
  }

  request(target: Target): Step {
    return { kind: 'request', target, command: this.#command() };
  }

  #command(): Command {
    const key = this.oneOf(this.#keys);
    const type = this.oneOf(['read', 'read', 'write', 'write', 'cas']);
    if (type === 'read') return { type, key };
    const from = this.#values.get(key) ?? 0;
    const value = ++this.#lastValue;
    this.#values.set(key, value);
    return type === 'write' ? { type, key, value } : { type, key, from, to: value };
  }
}
