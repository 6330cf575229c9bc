/** Logs changes of the leader, and reports a long time without one, and frequent elections. */

import { bareSetting, phrase, setting } from '../../../common/phrase.ts';
import type { Guard } from '../../../identity/index.ts';
import type { RaftStatus } from '../../../raft/index.ts';
import { majority } from '../../../raft/index.ts';
import { type Clock, defaultTickMs } from '../../../replica/index.ts';
import type { Log } from '../log/logger.ts';
import type { Problem, Problems } from '../log/problems.ts';
import { patienceMs } from './link-watch.ts';
import type { Peers } from './peers.ts';

export interface LeadershipOptions {
  readonly clock: Clock;
  readonly log: Log;
  readonly problems: Problems;
  readonly peers: Pick<Peers, 'nameOf' | 'reaches'> & { readonly guard: Pick<Guard, 'standing'> };
}

type Status = Pick<RaftStatus, 'id' | 'leader' | 'membership' | 'electionTicks'>;

const lookMs = 500;

/** This many elections within `windowMs` are a problem. It ends when half of that time has passed without one. */
const manyElections = 5;
const windowMs = 5 * 60_000;

const lostMajority =
  'If they are lost for good, see "When a majority is lost" in docs/store/backup.md';

export class Leadership {
  readonly #options: LeadershipOptions;
  #leader: string | null = null;
  /** The term of the last leader; null before the first one. */
  #term: number | null = null;
  /** When the latest leaders after the first one were elected. */
  #electedMs: readonly number[] = [];
  #hadLeaderMs = 0;

  constructor(options: LeadershipOptions) {
    this.#options = options;
  }

  /** Called at each change of the role, the term or the leader. */
  follow(leader: string | null, term: number): void {
    const { clock, log, peers } = this.#options;
    const previous = this.#leader;
    this.#leader = leader;
    if (leader === null) {
      if (previous !== null) log('info', 'lost leader', { leader: peers.nameOf(previous), term });
      return;
    }
    this.#hadLeaderMs = clock.now();
    if (leader === previous && term === this.#term) return;
    log('info', term === this.#term ? 'found leader again' : 'elected leader', {
      leader: peers.nameOf(leader),
      term,
    });
    if (this.#term !== null && term !== this.#term) this.#noteElection();
    this.#term = term;
  }

  begin(replica: { status(): Status }): void {
    const { clock, problems } = this.#options;
    this.#hadLeaderMs = clock.now();
    clock.every(lookMs, () => {
      const status = replica.status();
      const nowMs = clock.now();
      if (status.leader !== null) this.#hadLeaderMs = nowMs;
      const waitMs = Math.max(patienceMs, 4 * status.electionTicks * defaultTickMs);
      problems.set('leader', nowMs - this.#hadLeaderMs < waitMs ? null : this.#leaderless(status));
      if (nowMs - (this.#electedMs.at(-1) ?? 0) >= windowMs / 2) problems.set('elections', null);
    });
  }

  #noteElection(): void {
    const { clock, problems } = this.#options;
    const nowMs = clock.now();
    this.#electedMs = [...this.#electedMs, nowMs].slice(-manyElections);
    const spanMs = nowMs - (this.#electedMs[0] ?? 0);
    if (this.#electedMs.length < manyElections || spanMs > windowMs) return;
    problems.set('elections', {
      what: 'the leader changes often',
      cause: `${manyElections} elections within ${Math.ceil(spanMs / 1000)} s`,
      remedy: phrase`look for members that restart, or lack processor time, and for slow disks and lost packets. On a slow network, raise ${setting('election-timeout')}`,
    });
  }

  #leaderless({ id, membership }: Status): Problem {
    const { peers } = this.#options;
    const { voters } = membership;
    const missing = voters.filter((node) => node !== id && !peers.reaches(node));
    const names = missing.map((node) => peers.nameOf(node)).join(', ');
    const needed = majority(voters.length);
    const reached = `this member reaches ${voters.length - missing.length} of ${voters.length} voters, and ${needed} are needed`;
    const count = missing.length === 0 ? reached : `${reached}. Missing: ${names}`;
    const { standing } = peers.guard;
    const outside = { what: 'this member is not admitted to a cluster yet' };
    switch (standing.kind) {
      case 'founding':
        return {
          ...outside,
          cause: `the cluster is not founded: ${count}`,
          remedy: phrase`start a majority of the members, all with the same ${bareSetting('initial-cluster')}`,
        };
      case 'waiting':
        return {
          ...outside,
          cause: `the others have not admitted it: ${count}`,
          remedy: `a majority of the members must run without this one. ${lostMajority}`,
        };
      case 'lost':
        return {
          ...outside,
          cause: standing.reason,
          remedy: `to rejoin, a majority of the members must run without this one, and its previous incarnation must be stopped. ${lostMajority}`,
        };
    }
    const hasMajority = voters.length - missing.length >= needed;
    return {
      what: 'there is no leader',
      cause: hasMajority ? `no election succeeds, although ${count}` : count,
      remedy: hasMajority
        ? 'read the logs of the other members: they may not be admitted yet, their disks may stall, or they may not reach this one'
        : `start the missing members, or repair the connections with them. ${lostMajority}`,
    };
  }
}
