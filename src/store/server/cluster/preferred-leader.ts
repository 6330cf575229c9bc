/**
 * Moves leadership to the member that `--preferred-leader` names.
 *
 * The preferred member asks the leader for a transfer. The Raft core's election priorities are not used, because they
 * are static and consider only the log: they would return leadership to a member that is drained, is still applying its
 * log, or has just transferred leadership away.
 */

import { bareSetting, etcdctl, phrase, setting } from '../../../common/phrase.ts';
import { asNodeId } from '../../../raft/index.ts';
import type { Clock } from '../../../replica/index.ts';
import type { Log } from '../log/logger.ts';
import type { Problem, Problems } from '../log/problems.ts';
import type { Member } from '../member/member.ts';

export interface PreferredLeaderOptions {
  readonly member: Pick<Member, 'node' | 'hasCaughtUp'> & {
    readonly replica: Pick<Member['replica'], 'status' | 'transferLeadership'>;
    readonly machine: Pick<Member['machine'], 'roster'>;
  };
  readonly flags: { readonly name: string; readonly preferredLeader: string | null };
  readonly clock: Clock;
  /** Sends a leadership request to the leader, which handles it in `receive`. Delivery is not guaranteed. */
  readonly requestLeadership: (leader: string) => void;
  readonly isReady: () => boolean;
  readonly log: Log;
  readonly problems: Pick<Problems, 'set' | 'note'>;
}

const pollMs = 500;

/**
 * How long the member must keep up with the log before it requests leadership, in milliseconds. Doubles with each
 * request to prevent flapping.
 */
const stableForMs = { min: 2000, max: 300_000 } as const;

/** After the member has led for this many milliseconds, the backoff between its leadership requests is reset. */
const backoffResetMs = 600_000;

/**
 * How long to wait before logging that no member has the name given in `--preferred-leader`, in milliseconds. A new
 * member's name is unknown until that member has published it.
 */
const unknownNameDelayMs = 5000;

export class PreferredLeader {
  readonly #options: PreferredLeaderOptions;
  /**
   * Whether this member seeks leadership. It stops doing so after an operator has chosen another leader (`moved`), or
   * when it is drained or stopping (`withdrawn`).
   */
  #intent: 'lead' | 'moved' | 'withdrawn' = 'lead';
  #requiredStableMs: number = stableForMs.min;
  #stableMs = 0;
  #leadingMs = 0;
  #nameProblemMs = 0;
  /** Whether this member has sent a leadership request that may still be granted. */
  #hasRequested = false;
  /** The last log index and the commit index that this member knew at the previous poll. */
  #lastSeenIndexes = { last: 0, commit: 0 };

  constructor(options: PreferredLeaderOptions) {
    this.#options = options;
    const { flags, clock } = options;
    if (flags.preferredLeader === null) return;
    clock.every(pollMs, () => {
      this.#checkName();
      if (this.#isPreferred) this.#poll();
    });
  }

  get #isPreferred(): boolean {
    const { name, preferredLeader } = this.#options.flags;
    return name === preferredLeader;
  }

  /** Permanently stops requesting leadership. */
  withdraw(): void {
    this.#intent = 'withdrawn';
  }

  /**
   * Records that an operator moved leadership away. This member stops requesting leadership until it is next elected.
   */
  recordManualTransfer(): void {
    if (!this.#isPreferred || this.#intent !== 'lead') return;
    this.#intent = 'moved';
    this.#options.log('info', 'the preferred leader stopped requesting leadership', {
      until: 'this member is elected again, or restarts',
    });
  }

  /** Handles a peer's request for leadership. It is granted even if this member has no `--preferred-leader`. */
  receive(from: string): void {
    const { member, log, problems } = this.#options;
    if (member.replica.status().role !== 'leader') return;
    const peer = member.machine.roster.get(from)?.name ?? from;
    if (this.#isPreferred && this.#intent !== 'withdrawn') {
      return problems.note('preferred-leaders', {
        what: 'two members are configured as the preferred leader',
        peer,
        cause: phrase`this member and the peer each name themselves in ${setting('preferred-leader')}`,
        remedy: phrase`give all members the same ${bareSetting('preferred-leader')}`,
      });
    }
    log('info', 'transferring leadership to the preferred leader', { peer });
    void member.replica.transferLeadership(asNodeId(from));
  }

  #poll(): void {
    const { member, requestLeadership, isReady } = this.#options;
    const { role, leader, membership, ...indices } = member.replica.status();
    // Under load a follower always lags slightly. It therefore counts as caught up if it has reached the log positions
    // that it knew of at the previous poll.
    const { durableIndex, appliedIndex, lastIndex, leaderCommit } = indices;
    const keepsUp =
      durableIndex >= this.#lastSeenIndexes.last && appliedIndex >= this.#lastSeenIndexes.commit;
    this.#lastSeenIndexes = { last: Math.max(lastIndex, leaderCommit), commit: leaderCommit };
    if (role === 'leader') return this.#pollAsLeader();
    this.#leadingMs = 0;
    const isEligible =
      member.hasCaughtUp && membership.voters.includes(asNodeId(member.node)) && isReady();
    this.#stableMs = leader !== null && keepsUp && isEligible ? this.#stableMs + pollMs : 0;
    if (leader === null || this.#intent !== 'lead' || this.#stableMs < this.#requiredStableMs)
      return;
    this.#stableMs = 0;
    this.#requiredStableMs = Math.min(2 * this.#requiredStableMs, stableForMs.max);
    this.#hasRequested = true;
    requestLeadership(leader);
  }

  #pollAsLeader(): void {
    // If this member was drained after it had requested leadership, give the leadership away again.
    if (this.#intent === 'withdrawn' && this.#hasRequested)
      void this.#options.member.replica.transferLeadership();
    if (this.#intent === 'moved') this.#intent = 'lead';
    this.#hasRequested = false;
    this.#stableMs = 0;
    this.#leadingMs += pollMs;
    if (this.#leadingMs >= backoffResetMs) this.#requiredStableMs = stableForMs.min;
  }

  #checkName(): void {
    const problem = this.#options.member.hasCaughtUp ? this.#nameProblem() : null;
    this.#nameProblemMs = problem === null ? 0 : this.#nameProblemMs + pollMs;
    this.#options.problems.set(
      'preferred-leader',
      this.#nameProblemMs >= unknownNameDelayMs ? problem : null,
    );
  }

  #nameProblem(): Problem | null {
    const { member, flags } = this.#options;
    const { roster } = member.machine;
    const nodes = roster.nodesWith(member.replica.status().membership);
    // An initial member is not in the roster until it has started. Its node ID equals its name, so use that.
    const members = nodes.map((node) => roster.get(node) ?? { name: node, isLearner: false });
    const found = members.find(({ name }) => name === flags.preferredLeader);
    const what = 'the preferred leader cannot lead';
    if (found === undefined) {
      const names = members.flatMap(({ name }) => name || []).join(', ');
      const cause = phrase`${setting('preferred-leader')} is ${flags.preferredLeader ?? ''}, but no member has this name`;
      return { what, cause, remedy: `name one of ${names}, or omit the flag` };
    }
    if (!found.isLearner) return null;
    const cause = phrase`${setting('preferred-leader')} is ${found.name}, which is a learner`;
    return {
      what,
      cause,
      remedy: phrase`run \`${etcdctl} member promote\`, or name another member`,
    };
  }
}
