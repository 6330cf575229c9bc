/**
 * Forces one failover. Random partitions seldom hit the leader, and may end before an election, so
 * this partition targets the leader and lasts until another node is elected.
 */

import type { Cancel } from '../../../replica/index.ts';
import type { NemesisOptions } from './nemesis.ts';
import { isolate } from './partitions.ts';

export interface Leader {
  readonly node: string;
  readonly term: number;
}

export interface LeaderIsolationOptions
  extends Pick<NemesisOptions, 'clock' | 'network' | 'nodes' | 'onEvent'> {
  /** All leaders so far, in the order of their elections; null if the nodes report no roles. */
  readonly leaders: () => readonly Leader[] | null;
  readonly onIsolated: (leader: Leader) => void;
  /** Starts the test's remaining faults, once the leader's partition has healed. */
  readonly startNext: () => Cancel;
}

/** The duration of each phase: before the partition, under the new leader, and after healing. */
const phaseMs = 2000;
const pollIntervalMs = 1000;

/**
 * Schedules a partition that isolates the leader. The returned function cancels the schedule and any faults that
 * `startNext` has started, but does not heal the network.
 */
export function startLeaderIsolation(options: LeaderIsolationOptions): Cancel {
  const { clock, network, nodes, onEvent } = options;
  let cancel = clock.after(phaseMs, isolateLeader);
  return () => cancel();

  function isolateLeader(): void {
    const leaders = options.leaders();
    if (leaders === null) return startNext();
    const leader = leaders.at(-1);
    if (leader === undefined) {
      cancel = clock.after(pollIntervalMs, isolateLeader);
      return;
    }
    const grudge = isolate(leader.node, nodes);
    network.partition(grudge);
    onEvent({ f: 'start-partition', shape: 'leader', grudge });
    options.onIsolated(leader);
    awaitSuccessor(leader);
  }

  function awaitSuccessor(leader: Leader): void {
    cancel =
      successorOf(leader, options.leaders() ?? []) === undefined
        ? clock.after(pollIntervalMs, () => awaitSuccessor(leader))
        : clock.after(phaseMs, heal);
  }

  function heal(): void {
    network.heal();
    onEvent({ f: 'stop-partition' });
    cancel = clock.after(phaseMs, startNext);
  }

  function startNext(): void {
    cancel = options.startNext();
  }
}

/** Returns the first node other than `leader` to be elected in a later term. */
export function successorOf<T extends Leader>(
  leader: Leader,
  leaders: readonly T[],
): T | undefined {
  return leaders.find(({ node, term }) => node !== leader.node && term > leader.term);
}
