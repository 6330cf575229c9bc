/** Computes which round trips were possible in a cluster during its faults. */

import { distances } from '../network/reachability.ts';
import type { FaultPeriod, NodeStatus } from './fault-periods.ts';

export interface Request {
  readonly node: string;
  readonly startMs: number;
  readonly deadlineMs: number;
  /** The index of the fault period in which the request was invoked. */
  readonly firstPeriod: number;
}

/** Computes whether a node could reach a majority during a request. Results are cached and shared between requests. */
export class RoundTrips {
  readonly #periods: readonly FaultPeriod[];
  readonly #nodes: readonly string[];
  readonly #hopCounts = new Map<string, number | null>();
  readonly #conceivable = new Map<string, boolean>();

  constructor(periods: readonly FaultPeriod[], nodes: readonly string[]) {
    this.#periods = periods;
    this.#nodes = nodes;
  }

  /**
   * Whether the node had time for two round trips to a majority before the request's deadline, using only links and
   * nodes that worked throughout both round trips. The request itself takes `delayMs` to reach the node, and is lost if
   * the node is killed.
   */
  isAttainable({ node, startMs, deadlineMs, firstPeriod }: Request, delayMs: number): boolean {
    for (let from = firstPeriod; this.#fromMs(from) < deadlineMs; from++) {
      if (!['up', 'paused'].includes(this.#condition(from, node))) return false;
      const startableMs = Math.max(startMs + delayMs, this.#fromMs(from));
      for (let to = from; this.#fromMs(to) < deadlineMs; to++) {
        const links = this.#roundTrip(node, from, to);
        if (links === null) break;
        const endMs = Math.min(deadlineMs, this.#fromMs(to + 1));
        if (endMs - startableMs >= 2 * links * delayMs) return true;
      }
    }
    return false;
  }

  /**
   * Whether the node could have reached a majority and received their replies before the request's deadline, assuming
   * zero network latency.
   */
  isPossibleWithoutLatency({ node, deadlineMs, firstPeriod }: Request): boolean {
    let last = firstPeriod;
    while (this.#fromMs(last + 1) <= deadlineMs) last++;
    return memoize(this.#conceivable, `${node} ${firstPeriod} ${last}`, () => {
      const reached = this.#reachableFrom(node, firstPeriod, last);
      const answering = this.#nodes.filter((other) => {
        const at = reached.get(other);
        return at !== undefined && this.#reachableFrom(other, at, last).has(node);
      });
      return answering.length >= this.#majority;
    });
  }

  get #majority(): number {
    return Math.floor(this.#nodes.length / 2) + 1;
  }

  #fromMs(position: number): number {
    return this.#periods[position]?.fromMs ?? Number.POSITIVE_INFINITY;
  }

  #condition(position: number, node: string): NodeStatus {
    return this.#periods[position]?.conditions.get(node) ?? 'down';
  }

  /**
   * Returns the hop count from `node` to a majority and back, over links that work throughout the fault periods `from`
   * to `to`. Returns null if there is no such route.
   */
  #roundTrip(node: string, from: number, to: number): number | null {
    return memoize(this.#hopCounts, `${node} ${from} ${to}`, () => {
      const lasting = this.#periods.slice(from, to + 1);
      const works = (sender: string, receiver: string): boolean =>
        lasting.every(
          ({ conditions, grudge }) =>
            conditions.get(sender) === 'up' &&
            conditions.get(receiver) === 'up' &&
            !grudge.get(receiver)?.has(sender),
        );
      if (this.#nodes.length === 1) return works(node, node) ? 0 : null;
      const there = distances(node, this.#nodes, works);
      const back = distances(node, this.#nodes, (sender, receiver) => works(receiver, sender));
      const sums = this.#nodes
        .map(
          (other) =>
            (there.get(other) ?? Number.POSITIVE_INFINITY) +
            (back.get(other) ?? Number.POSITIVE_INFINITY),
        )
        .sort((a, b) => a - b);
      const links = sums[this.#majority - 1] ?? Number.POSITIVE_INFINITY;
      return links === Number.POSITIVE_INFINITY ? null : links;
    });
  }

  /**
   * Returns the nodes that node `from` can reach during the fault periods `first` to `last`, each with the earliest
   * period in which it is reached. Messages may have any delay, including zero. Each hop requires, in this order, a
   * running sender, a working link, and a running receiver.
   */
  #reachableFrom(from: string, first: number, last: number): ReadonlyMap<string, number> {
    const reached = new Map<string, number>();
    const open: [node: string, at: number | null][] = [[from, this.#runsFrom(from, first, last)]];
    for (const [node, at] of open) {
      if (at === null || at >= (reached.get(node) ?? Number.POSITIVE_INFINITY)) continue;
      reached.set(node, at);
      for (const receiver of this.#nodes) {
        let linked = at;
        while (linked <= last && this.#isCut(linked, node, receiver)) linked++;
        open.push([receiver, this.#runsFrom(receiver, linked, last)]);
      }
    }
    return reached;
  }

  #isCut(position: number, sender: string, receiver: string): boolean {
    return this.#periods[position]?.grudge.get(receiver)?.has(sender) ?? false;
  }

  /**
   * Returns the first fault period from `first` to `last` in which the node is running. A node that is still starting
   * counts as running, because it may be ready before the harness notices.
   */
  #runsFrom(node: string, first: number, last: number): number | null {
    for (let position = first; position <= last; position++) {
      if (['up', 'starting'].includes(this.#condition(position, node))) return position;
    }
    return null;
  }
}

function memoize<Value>(map: Map<string, Value>, key: string, find: () => Value): Value {
  const known = map.get(key);
  if (known !== undefined) return known;
  const found = find();
  map.set(key, found);
  return found;
}
