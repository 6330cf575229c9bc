/** Gives the metrics access to a replica. */

import { membersOf, type NodeId, type RaftStatus, type RaftView } from '../../raft/index.ts';
import type { Clock, LinkMeasures, Observer } from '../../replica/index.ts';
import { wallSeconds } from '../metrics/wall-clock.ts';

/** The values that the metrics read from a replica at each scrape. */
export interface ScrapedReplica {
  status(): RaftStatus;
  readonly hasCaughtUp: boolean;
  readonly isStalled?: boolean;
  measures?(node: NodeId): LinkMeasures | null;
}

export class RaftSource {
  readonly #clock: Clock;
  #core: RaftView | null = null;
  #replica: ScrapedReplica | null = null;

  /** @param clock the replica's clock */
  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The current time on the replica's clock, in milliseconds. */
  now(): number {
    return this.#clock.now();
  }

  /** Converts a time on the replica's clock to seconds since the Unix epoch. */
  toUnixSeconds(ms: number): number {
    return wallSeconds() - (this.now() - ms) / 1000;
  }

  /** Sets the replica whose status the metrics read. Call it once the replica has started. */
  attach(replica: ScrapedReplica): void {
    this.#replica = replica;
  }

  /** The replica's status, or undefined before the replica has started. */
  status(): RaftStatus | undefined {
    return this.#replica?.status();
  }

  /** See `Replica.hasCaughtUp`. */
  get hasCaughtUp(): boolean {
    return this.#replica?.hasCaughtUp ?? false;
  }

  /** See `Replica.isStalled`. */
  get isStalled(): boolean {
    return this.#replica?.isStalled ?? false;
  }

  /** Returns the latency and backlog measured on the link to `node`, or null if the transport has none. */
  measures(node: NodeId): LinkMeasures | null {
    return this.#replica?.measures?.(node) ?? null;
  }

  /** A view of the core's state; null until it is loaded. */
  get core(): RaftView | null {
    return this.#core;
  }

  /** The other members of the cluster, according to the current configuration. */
  get peers(): readonly NodeId[] {
    const core = this.#core;
    const membership = core?.memberships.at(-1)?.membership;
    if (core === null || membership === undefined) return [];
    return membersOf(membership).filter((member) => member !== core.id);
  }

  /** Captures the Raft core when it is loaded. It must come before any observer that reads `core` or `peers`. */
  readonly observer: Observer = {
    onLoaded: (core) => {
      this.#core = core;
    },
  };
}
