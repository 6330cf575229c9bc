/** Gives the metrics access to a replica. */

import { membersOf, type NodeId, type RaftStatus, type RaftView } from '../../raft/index.ts';
import type { Clock, LinkMeasures, Observer } from '../../replica/index.ts';
import { wallSeconds } from '../metrics/wall-clock.ts';

/** The values that the metrics read from a replica at each scrape. */
export interface Scraped {
  status(): RaftStatus;
  readonly hasCaughtUp: boolean;
  measures?(node: NodeId): LinkMeasures | null;
}

export class RaftSource {
  readonly #clock: Clock;
  #core: RaftView | null = null;
  #replica: Scraped | null = null;

  /** @param clock the replica's own */
  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** By the replica's clock, in milliseconds. */
  now(): number {
    return this.#clock.now();
  }

  /** A moment of the replica's clock, in seconds since the Unix epoch. */
  toUnixSeconds(ms: number): number {
    return wallSeconds() - (this.now() - ms) / 1000;
  }

  /** The replica has started. */
  attach(replica: Scraped): void {
    this.#replica = replica;
  }

  /** Undefined before the replica has started. */
  status(): RaftStatus | undefined {
    return this.#replica?.status();
  }

  /** See `Replica.hasCaughtUp`. */
  get hasCaughtUp(): boolean {
    return this.#replica?.hasCaughtUp ?? false;
  }

  /** Null if the link to this node is not measured. */
  measures(node: NodeId): LinkMeasures | null {
    return this.#replica?.measures?.(node) ?? null;
  }

  /** The core's memory; null before it was loaded. */
  get core(): RaftView | null {
    return this.#core;
  }

  /** The other members of the cluster, as the membership in effect has them. */
  get peers(): readonly NodeId[] {
    const core = this.#core;
    const membership = core?.memberships.at(-1)?.membership;
    if (core === null || membership === undefined) return [];
    return membersOf(membership).filter((member) => member !== core.id);
  }

  /** Must be called before the observers of metrics that read this. */
  readonly observer: Observer = {
    onLoaded: (core) => {
      this.#core = core;
    },
  };
}
