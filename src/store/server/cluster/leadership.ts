/** Logs changes of the leader, and counts them. */

import type { Clock } from '../../../replica/index.ts';
import type { Log } from '../log/logger.ts';
import type { Peers } from './peers.ts';

export interface LeadershipOptions {
  readonly clock: Pick<Clock, 'now'>;
  readonly log: Log;
  readonly peers: Pick<Peers, 'nameOf'>;
}

/**
 * This many elections within `windowMs` count as leader flapping, which ends after half a window without an election.
 */
const flappingElections = 5;
const flappingWindowMs = 5 * 60_000;

export class Leadership {
  readonly #options: LeadershipOptions;
  #leader: string | null = null;
  /** The term of the last leader; null before the first one. */
  #term: number | null = null;
  /** The times of the most recent elections, excluding the first one that this member saw. */
  #electionTimesMs: readonly number[] = [];

  constructor(options: LeadershipOptions) {
    this.#options = options;
  }

  /** Called at each change of the role, the term or the leader. */
  recordChange(leader: string | null, term: number): void {
    const { clock, log, peers } = this.#options;
    const previous = this.#leader;
    this.#leader = leader;
    if (leader === null) {
      if (previous !== null) log('info', 'lost leader', { leader: peers.nameOf(previous), term });
      return;
    }
    if (leader === previous && term === this.#term) return;
    log('info', term === this.#term ? 'found leader again' : 'elected leader', {
      leader: peers.nameOf(leader),
      term,
    });
    if (this.#term !== null && term !== this.#term)
      this.#electionTimesMs = [...this.#electionTimesMs, clock.now()].slice(-flappingElections);
    this.#term = term;
  }

  /** The number and time span of recent elections while leadership is flapping; otherwise null. */
  get flapping(): { readonly count: number; readonly spanMs: number } | null {
    const count = this.#electionTimesMs.length;
    const lastMs = this.#electionTimesMs.at(-1) ?? 0;
    const spanMs = lastMs - (this.#electionTimesMs[0] ?? 0);
    const isRecent = this.#options.clock.now() - lastMs < flappingWindowMs / 2;
    return count === flappingElections && spanMs <= flappingWindowMs && isRecent
      ? { count, spanMs }
      : null;
  }
}
