/**
 * Injects faults during a test. Each kind of fault starts and ends independently, at random
 * times, so different kinds overlap in every possible way.
 */

import type { Cancel, Clock } from '../../../replica/index.ts';
import type { Grudge, MaelstromNetwork } from '../network/maelstrom-network.ts';
import type { Rng } from '../rng.ts';
import { type PartitionShape, partitionShapes, randomPartition } from './partitions.ts';
import { repeatAtRandom } from './schedule.ts';
import { randomTarget, type Target } from './targets.ts';

export const faultKinds = ['partition', 'kill', 'pause'] as const;
export type FaultKind = (typeof faultKinds)[number];

/**
 * The sources of faults that are not chosen at random: a user, or the course's grader. Each such kill or pause affects
 * one node, and several may be active at once.
 */
export const faultSources = ['manual', 'grader'] as const;
type FaultSource = (typeof faultSources)[number];

/** The start or end of a fault. `f` is the event's name in Jepsen, and `nodes` are the affected nodes. */
export type FaultEvent =
  | {
      readonly f: 'start-partition';
      readonly shape: PartitionShape | 'leader' | FaultSource;
      readonly grudge: Grudge;
    }
  | { readonly f: 'stop-partition' }
  | {
      readonly f: 'kill' | 'pause';
      readonly target: Target | FaultSource;
      readonly nodes: readonly string[];
    }
  | { readonly f: 'start' | 'resume'; readonly nodes: readonly string[] }
  /** A node has answered `init` again, `tookMs` after its restart began. */
  | { readonly f: 'restarted'; readonly node: string; readonly tookMs: number }
  /** The harness ignores this node's output from now on, because the node sent a message to a closed client. */
  | { readonly f: 'silenced'; readonly node: string; readonly why: string };

/** Kills, pauses and restarts node processes. The methods return the nodes that they affected. */
export interface Processes {
  kill(nodes: readonly string[]): readonly string[];
  /** Restarts all killed nodes. */
  startAll(): readonly string[];
  /** Resolves when the restarted nodes have answered `init`. */
  whenRestarted(): Promise<void>;
  /** Pauses the given nodes, except those that are down or have not replied to `init` yet. */
  pause(nodes: readonly string[]): readonly string[];
  resumeAll(): readonly string[];
}

export interface NemesisOptions {
  readonly clock: Clock;
  readonly kinds: readonly FaultKind[];
  /**
   * Returns a separate random generator for each kind of fault, so that enabling one kind does not change the schedule
   * of the others.
   */
  readonly rngOf: (kind: FaultKind) => Rng;
  readonly network: Pick<MaelstromNetwork, 'partition' | 'heal'>;
  readonly processes: Processes;
  readonly nodes: readonly string[];
  /** The mean duration of a fault, which is also the mean gap between two faults of the same kind. */
  readonly intervalMs: number;
  readonly onEvent: (event: FaultEvent) => void;
}

/**
 * Starts injecting faults. The first partition begins immediately. The first kill or pause follows a random delay,
 * because a cluster that has just started has no data to lose.
 *
 * The returned function stops the injection and resumes paused nodes, so that pending requests can complete. It does
 * not heal the network or restart killed nodes.
 */
export function startNemesis(options: NemesisOptions): Cancel {
  const { kinds, processes, onEvent } = options;
  const cancels = kinds.map((kind) => alternate(options, kind, faults[kind](options)));
  return () => {
    for (const cancel of cancels) cancel();
    const nodes = processes.resumeAll();
    if (nodes.length > 0) onEvent({ f: 'resume', nodes });
  };
}

interface Fault {
  readonly begin: (rng: Rng) => void;
  /** Ends the fault. If this returns a promise, the delay before the next fault starts when the promise resolves. */
  readonly end: () => Promise<void> | void;
}

function alternate(options: NemesisOptions, kind: FaultKind, fault: Fault): Cancel {
  const rng = options.rngOf(kind);
  let isActive = false;
  const toggle = (): Promise<void> | void => {
    isActive = !isActive;
    return isActive ? fault.begin(rng) : fault.end();
  };
  if (kind === 'partition') void toggle();
  return repeatAtRandom(options.clock, rng, options.intervalMs, toggle);
}

const faults: { readonly [Kind in FaultKind]: (options: NemesisOptions) => Fault } = {
  partition: ({ network, nodes, onEvent }) => ({
    begin(rng) {
      const shape = rng.pick(partitionShapes);
      const grudge = randomPartition(shape, nodes, rng);
      network.partition(grudge);
      onEvent({ f: 'start-partition', shape, grudge });
    },
    end() {
      network.heal();
      onEvent({ f: 'stop-partition' });
    },
  }),
  kill: ({ processes, nodes, onEvent }) => ({
    begin(rng) {
      const chosen = randomTarget(nodes, rng);
      onEvent({ f: 'kill', target: chosen.target, nodes: processes.kill(chosen.nodes) });
    },
    end() {
      onEvent({ f: 'start', nodes: processes.startAll() });
      return processes.whenRestarted();
    },
  }),
  pause: ({ processes, nodes, onEvent }) => {
    let isOn = false;
    return {
      begin(rng) {
        const chosen = randomTarget(nodes, rng);
        const paused = processes.pause(chosen.nodes);
        // All chosen nodes may have been killed already.
        isOn = paused.length > 0;
        if (isOn) onEvent({ f: 'pause', target: chosen.target, nodes: paused });
      },
      end() {
        const resumed = processes.resumeAll();
        if (isOn) onEvent({ f: 'resume', nodes: resumed });
      },
    };
  },
};

/** Whether an event begins or ends a fault; null when it does neither. */
export function transitionOf(
  f: FaultEvent['f'],
): { readonly kind: FaultKind; readonly isBeginning: boolean } | null {
  switch (f) {
    case 'start-partition':
    case 'stop-partition':
      return { kind: 'partition', isBeginning: f === 'start-partition' };
    case 'kill':
    case 'start':
      return { kind: 'kill', isBeginning: f === 'kill' };
    case 'pause':
    case 'resume':
      return { kind: 'pause', isBeginning: f === 'pause' };
    case 'restarted':
    case 'silenced':
      return null;
  }
}

/** The largest cluster for which a partition is described link by link. The number of links grows quadratically. */
const maxListedNodes = 9;

/**
 * Describes a partition briefly. A split into groups is written as "n1 | n0 n2 n3 n4". Other partitions list the cut
 * links, or the peers that each node can receive from. For a large cluster, only the number of peers is given.
 */
export function describeGrudge(grudge: Grudge, nodes: readonly string[]): string {
  const sendersOf = (node: string): readonly string[] =>
    nodes.filter((other) => !grudge.get(node)?.has(other));
  const views = new Set(nodes.map((node) => sendersOf(node).join(' ')));
  if (views.size === 1) return 'nobody is cut off';
  const isSplit = [...views].join(' ').split(' ').length === nodes.length;
  if (isSplit) return [...views].sort((a, b) => a.length - b.length).join(' | ');
  const oneWay = nodes.some((node) =>
    sendersOf(node).some((other) => grudge.get(other)?.has(node)),
  );
  const cuts = nodes.flatMap((node, position) =>
    nodes
      .slice(position + 1)
      .filter((other) => grudge.get(node)?.has(other))
      .map((other) => `${node} ↔ ${other}`),
  );
  if (!oneWay && cuts.length < nodes.length - 1) return `${cuts.join(', ')} cut`;
  if (nodes.length > maxListedNodes) {
    const counts = nodes.map((node) => sendersOf(node).length - 1);
    const range = new Set([Math.min(...counts), Math.max(...counts)]);
    return `each node hears ${[...range].join(' to ')} of the ${nodes.length - 1} others`;
  }
  return nodes
    .map((node) => [node, 'hears', ...sendersOf(node).filter((other) => other !== node)].join(' '))
    .join(', ');
}
