/** Reports why a member without data does not find its cluster. */

import type { Clock } from '../../../replica/index.ts';
import type { MemberFlags } from '../config/flags.ts';
import type { Problem, Problems } from '../log/problems.ts';
import type { NoAnswer } from './introduction.ts';
import { isLasting, linkProblem } from './link-problems.ts';
import { patienceMs } from './link-watch.ts';
import type { Obstacle } from './remedies.ts';

export class Search {
  readonly #flags: MemberFlags;
  readonly #clock: Clock;
  readonly #problems: Problems;
  readonly #sinceMs: number;
  /** The addresses that have not answered the last question. */
  readonly #failures = new Map<string, NoAnswer>();

  constructor(flags: MemberFlags, clock: Clock, problems: Problems) {
    this.#flags = flags;
    this.#clock = clock;
    this.#problems = problems;
    this.#sinceMs = clock.now();
  }

  /** Why each address has not answered. */
  get causes(): string[] {
    return [...this.#failures].map(([url, failure]) => this.#problemOf(url, failure).cause);
  }

  readonly noteAsked = (url: string, failure: NoAnswer | null): void => {
    if (failure !== null) this.#failures.set(url, failure);
    else if (this.#failures.delete(url)) this.#problems.set(`peer:${url}`, null);
  };

  /** Called after each round of questions that has not found the cluster. */
  noteObstacle(obstacle: Obstacle): void {
    const isLate = this.#clock.now() - this.#sinceMs >= patienceMs;
    for (const [url, failure] of this.#failures) {
      if (!isLate && !isLasting(failure)) continue;
      this.#problems.set(`peer:${url}`, this.#problemOf(url, failure));
    }
    if (isLate) this.#problems.set('join', { what: 'this member cannot join yet', ...obstacle });
  }

  /** Called when the cluster is found. A member that is still missing is reported again later. */
  end(): void {
    for (const { key } of this.#problems.open) this.#problems.set(key, null);
  }

  #problemOf(url: string, failure: NoAnswer): Problem {
    const { initialCluster, peerTls } = this.#flags;
    const [name = url] = [...initialCluster].find(([, urls]) => urls.includes(url)) ?? [];
    return linkProblem(failure, { name, url }, peerTls !== null);
  }
}
