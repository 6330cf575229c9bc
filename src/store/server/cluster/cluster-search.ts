/** Reports why a member without data cannot find its cluster, and decides when to give up. */

import type { Text } from '../../../common/phrase.ts';
import type { Clock } from '../../../replica/index.ts';
import type { MemberFlags } from '../config/flags.ts';
import type { Problem, Problems } from '../log/problems.ts';
import type { QueryFailure } from './introduction.ts';
import { graceMs } from './link-monitor.ts';
import { isPersistent, linkProblem } from './link-problems.ts';
import { hasHostName } from './listen-hosts.ts';
import type { JoinBlocker } from './remedies.ts';

/** How long to look for the cluster before giving up, in milliseconds. */
const searchTimeoutMs = 60_000;

/** How long to look for the cluster if an unreachable peer's URL has a host name, which may not resolve yet. */
const hostNameTimeoutMs = 30 * 60_000;

export class ClusterSearch {
  readonly #flags: MemberFlags;
  readonly #clock: Clock;
  readonly #problems: Problems;
  readonly #startMs: number;
  #deadlineMs: number;
  /** The addresses that did not respond to the last query. */
  readonly #failures = new Map<string, QueryFailure>();

  constructor(flags: MemberFlags, clock: Clock, problems: Problems) {
    this.#flags = flags;
    this.#clock = clock;
    this.#problems = problems;
    this.#startMs = clock.now();
    this.#deadlineMs = this.#startMs + searchTimeoutMs;
  }

  /** Whether to give up. A rejoining member never gives up, because it may be running unattended. */
  get hasTimedOut(): boolean {
    return !this.#flags.isRejoining && this.#clock.now() > this.#deadlineMs;
  }

  /** Why each address has not answered. */
  get causes(): Text[] {
    return [...this.#failures].map(([url, failure]) => this.#problemOf(url, failure).cause);
  }

  readonly recordResult = (url: string, failure: QueryFailure | null): void => {
    // Search for longer, because the host name may not resolve yet, or may still resolve to a previous address.
    if (failure?.kind === 'unreachable' && hasHostName(url)) {
      this.#deadlineMs = this.#startMs + hostNameTimeoutMs;
    }
    if (failure !== null) this.#failures.set(url, failure);
    else if (this.#failures.delete(url)) this.#problems.set(`peer:${url}`, null);
  };

  /** Called after each round of queries that has not found the cluster. */
  reportBlocker({ cause, remedy }: JoinBlocker): void {
    const isPastGrace = this.#clock.now() - this.#startMs >= graceMs;
    for (const [url, failure] of this.#failures) {
      if (!isPastGrace && !isPersistent(failure)) continue;
      this.#problems.set(`peer:${url}`, this.#problemOf(url, failure));
    }
    if (isPastGrace)
      this.#problems.set('join', { what: 'this member cannot join yet', cause, remedy });
  }

  /** Clears the warnings once the cluster is found. Peers that stay unreachable are reported again later. */
  end(): void {
    for (const { key } of this.#problems.open) this.#problems.set(key, null);
  }

  #problemOf(url: string, failure: QueryFailure): Problem {
    const { initialCluster, peerTls } = this.#flags;
    const [name = url] = [...initialCluster].find(([, urls]) => urls.includes(url)) ?? [];
    return linkProblem(failure, { name, url }, peerTls !== null);
  }
}
