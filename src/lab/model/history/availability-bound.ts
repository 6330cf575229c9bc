/**
 * Computes how many requests any protocol could have answered under the injected faults, and how
 * many of these were answered. The difference is unavailability caused by the system itself: by elections, timeouts,
 * and its dependence on particular links.
 *
 * A request is *attainable* when, from some moment between its invocation and its deadline on,
 * its node has time for two round trips to a majority over working links between running nodes.
 * Nodes in between may relay. Two round trips are enough to answer any request at any node,
 * without a leader and without knowledge of the partition (Rystsov, "CASPaxos: Replicated State
 * Machines without Logs", 2018). All links and nodes on the way must work during the whole time,
 * which is
 *
 *   1 delay, because the request may be held up behind a message that the network waits for,
 *   + 2 × the minimum number of links to a majority and back × 1 delay.
 *
 * A delay is the mean latency, but at least the time for pipe I/O and one event loop iteration.
 * Without partitions a request needs five delays. A request is lost when its node is killed, and
 * counts as lost when its node is down. A request that waits for a paused node is not lost.
 *
 * A request is *unattainable* when no chain of messages, however fast, could have gone from its
 * node to a majority and back before its deadline. Answering it would be wrong, except for a read
 * under a lease. Requests that are neither attainable nor unattainable count as uncertain.
 *
 * The above applies to guarantees that need a majority. If a node may answer alone, as with gossip,
 * a request is attainable when its node runs after the request has arrived, and unattainable when
 * its node does not run at all in that time. If only some requests may be answered alone, such as
 * reads of an old snapshot, the stricter condition applies in each case.
 */

import { faultPeriodsIn } from './fault-periods.ts';
import type { HistoryEvent } from './history.ts';
import { RoundTrips } from './round-trips.ts';
import { type CompletedOperation, completedOperations } from './statistics.ts';

/**
 * Whether a node may answer without asking others: `true` for eventual guarantees, `false` when
 * it must ask a majority, `sometimes` when it depends on the request. This decides which requests
 * any protocol could have answered, and which none could.
 */
export type AnswersAlone = boolean | 'sometimes';

export interface AvailabilityOptions {
  readonly nodes: readonly string[];
  /** The number of clients: one per node, or a multiple of that. Default: one per node. */
  readonly concurrency?: number;
  /** How long a client waits for a response before it times out. */
  readonly clientTimeoutMs: number;
  /** The mean latency between nodes. */
  readonly latencyMs: number;
  /** Whether a node may answer without contacting other nodes. Default: false, as in a consensus protocol. */
  readonly answersAlone?: AnswersAlone;
}

export interface AvailabilityBound {
  /**
   * The number of requests that an ideal protocol could have answered. `attained` is how many of them were answered.
   */
  readonly attainable: number;
  readonly attained: number;
  /** `attained / attainable`, rounded to four decimals; 1 when nothing was attainable. */
  readonly attainedShare: number;
  /** Requests that no protocol could have answered. `answered` is above 0 only with lease reads. */
  readonly unattainable: { readonly invoked: number; readonly answered: number };
  /** Requests for which the analysis cannot decide whether any protocol could have answered them. */
  readonly uncertain: { readonly invoked: number; readonly answered: number };
  /** Unanswered requests that an ideal protocol could have answered, grouped into bursts. */
  readonly missed: readonly MissedBurst[];
}

/** Consecutive requests to one node that went unanswered, although an ideal protocol could have answered them. */
export interface MissedBurst {
  readonly node: string;
  /** The invocation times of the burst's first and last request, in whole milliseconds. */
  readonly fromMs: number;
  readonly toMs: number;
  readonly requests: number;
}

export type Attainability = 'attainable' | 'uncertain' | 'unattainable';

export interface ClassifiedOperation extends CompletedOperation {
  readonly node: string;
  readonly attainability: Attainability;
}

/** The minimum time to pipe a message to a node, process it, and pipe the reply back. */
const minDelayMs = 1;

/** Classifies each completed operation by whether any protocol could have answered it. Sorted by invocation time. */
export function classifyOperations(
  events: readonly HistoryEvent[],
  options: AvailabilityOptions,
): ClassifiedOperation[] {
  const { nodes, clientTimeoutMs, concurrency = nodes.length, answersAlone = false } = options;
  const delayMs = Math.max(minDelayMs, options.latencyMs);
  const periods = faultPeriodsIn(events, nodes);
  const amongAll = new RoundTrips(periods, nodes);
  const alone = new Map(nodes.map((node) => [node, new RoundTrips(periods, [node])]));
  let first = 0;
  return completedOperations(events)
    .toSorted((a, b) => a.startMs - b.startMs)
    .map((operation) => {
      const { process, startMs, durationMs } = operation;
      const node = nodes[(process % concurrency) % nodes.length] ?? '';
      while ((periods[first]?.toMs ?? 0) <= startMs) first++;
      const byItself = alone.get(node) ?? amongAll;
      const strictRoundTrips = answersAlone === true ? byItself : amongAll;
      const lenientRoundTrips = answersAlone === false ? amongAll : byItself;
      const request = { node, firstPeriod: first, startMs };
      const deadlineMs = startMs + clientTimeoutMs;
      const endMs = operation.isAnswered ? startMs + durationMs : deadlineMs;
      let attainability: Attainability = 'uncertain';
      if (strictRoundTrips.isAttainable({ ...request, deadlineMs }, delayMs))
        attainability = 'attainable';
      else if (!lenientRoundTrips.isPossibleWithoutLatency({ ...request, deadlineMs: endMs })) {
        attainability = 'unattainable';
      }
      return { ...operation, node, attainability };
    });
}

export function availabilityBound(operations: readonly ClassifiedOperation[]): AvailabilityBound {
  const count = (kind: Attainability): { invoked: number; answered: number } => {
    const matching = operations.filter(({ attainability }) => attainability === kind);
    return {
      invoked: matching.length,
      answered: matching.filter(({ isAnswered }) => isAnswered).length,
    };
  };
  const { invoked: attainable, answered: attained } = count('attainable');
  return {
    attainable,
    attained,
    attainedShare: attainable === 0 ? 1 : Math.round((attained / attainable) * 1e4) / 1e4,
    unattainable: count('unattainable'),
    uncertain: count('uncertain'),
    missed: missedBursts(operations),
  };
}

/** Whether the operation went unanswered although an ideal protocol could have answered it. */
export function isMissed({ attainability, isAnswered }: ClassifiedOperation): boolean {
  return attainability === 'attainable' && !isAnswered;
}

function missedBursts(operations: readonly ClassifiedOperation[]): MissedBurst[] {
  const bursts: MissedBurst[] = [];
  const open = new Map<string, { node: string; fromMs: number; toMs: number; requests: number }>();
  for (const operation of operations) {
    const { node } = operation;
    const startMs = Math.round(operation.startMs);
    if (operation.isAnswered) open.delete(node);
    if (!isMissed(operation)) continue;
    const burst = open.get(node) ?? { node, fromMs: startMs, toMs: startMs, requests: 0 };
    if (burst.requests === 0) bursts.push(burst);
    burst.toMs = startMs;
    burst.requests++;
    open.set(node, burst);
  }
  return bursts;
}
