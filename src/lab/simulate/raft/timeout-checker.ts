/**
 * Checks what must happen within a time limit, measured in the node's own ticks, whatever the
 * network does. A leader that hears from no quorum steps down, and a voter that hears from no
 * leader campaigns. Otherwise a cluster could stay without a leader, or keep one that cannot
 * lead. (Dissertation 6.2; paper 5.2)
 */

import type { Input, Message, RaftView, Settings } from '../../../raft/index.ts';
import type { OnViolation } from '../../check/invariants/cluster-invariants.ts';

interface Observation {
  /** The last tick at which the node had a valid reason to reset its election timer. */
  waitingSince: number;
  leaderSince: number;
  /** For a leader, the tick at which it last heard from each peer in its term. */
  readonly lastContactTicks: Map<string, number>;
  term: number;
  votedFor: string | null;
  hasCampaigned: boolean;
  role: RaftView['role']['kind'];
}

export class TimeoutChecker {
  readonly #limitTicks: number;
  /**
   * The longest time that a leader may remain leader without hearing from a quorum. It probes a peer after
   * `quietTicks` of silence, and then waits for two election timeouts. Without check-quorum, there is no limit.
   */
  readonly #silenceTicks: number;
  readonly #onBroken: OnViolation;
  readonly #observations = new Map<string, Observation>();

  /** Derives the time limits from the Raft settings. No election timer may exceed the maximum election timeout. */
  constructor(settings: Settings, onBroken: OnViolation) {
    const { electionTimeoutTicks, quietTicks, checkQuorum = true } = settings;
    const { min, max } = electionTimeoutTicks;
    this.#limitTicks = max + 1;
    this.#silenceTicks = checkQuorum
      ? this.#limitTicks + Math.ceil((quietTicks * max) / (2 * min))
      : Number.POSITIVE_INFINITY;
    this.#onBroken = onBroken;
  }

  /** Begins tracking a node that has just started. */
  loaded(node: string, { timers: { ticks }, currentTerm, votedFor, role }: RaftView): void {
    this.#observations.set(node, {
      waitingSince: ticks,
      leaderSince: ticks,
      lastContactTicks: new Map(),
      term: currentTerm,
      votedFor,
      hasCampaigned: false,
      role: role.kind,
    });
  }

  stepped(node: string, input: Input<unknown>, view: RaftView): void {
    const observation = this.#observations.get(node);
    if (observation === undefined) return;
    if (input.kind === 'receive') this.#recordMessage(observation, input.message, view);
    observation.hasCampaigned = view.timers.campaigns > 0;
    this.#recordChange(observation, view);
    if (input.kind === 'tick') this.#checkTimeouts(node, observation, view);
  }

  #recordMessage(
    observation: Observation,
    { kind, from, term }: Message<unknown>,
    view: RaftView,
  ): void {
    // A node may skip its first campaign if it grants another node's pre-vote request.
    const isYielded =
      kind === 'preVoteRequest' && view.timers.campaigns > 0 && !observation.hasCampaigned;
    if (isYielded) observation.waitingSince = view.timers.ticks;
    if (term !== view.currentTerm) return;
    if (view.role.kind === 'leader') observation.lastContactTicks.set(from, view.timers.ticks);
    // Granting the same vote again, in response to a retransmitted request, also resets the election timer.
    const isGranted = kind === 'voteRequest' && from === view.votedFor;
    if (isGranted || from === view.termLeader) observation.waitingSince = view.timers.ticks;
  }

  #recordChange(
    observation: Observation,
    { role, currentTerm, votedFor, timers: { ticks } }: RaftView,
  ): void {
    const isSame =
      role.kind === observation.role &&
      currentTerm === observation.term &&
      votedFor === observation.votedFor;
    if (isSame) return;
    // A vote was granted, a campaign has started or ended, or the leader has changed.
    observation.waitingSince = ticks;
    if (role.kind === 'leader') {
      observation.leaderSince = ticks;
      observation.lastContactTicks.clear();
    }
    observation.role = role.kind;
    observation.term = currentTerm;
    observation.votedFor = votedFor;
  }

  #checkTimeouts(node: string, observation: Observation, view: RaftView): void {
    const { role } = view;
    const { ticks } = view.timers;
    const { voters = [], outgoing = [] } = view.memberships.at(-1)?.membership ?? {};
    if (role.kind === 'leader') {
      if (ticks - observation.leaderSince <= this.#silenceTicks) return;
      const hasRecentContact = (voter: string): boolean =>
        voter === node ||
        ticks - (observation.lastContactTicks.get(voter) ?? 0) <= this.#silenceTicks;
      const hasQuorum = [voters, outgoing].every(
        (side) => side.length === 0 || 2 * side.filter(hasRecentContact).length > side.length,
      );
      if (hasQuorum) return;
      const detail = `the node has remained leader for ${ticks - observation.leaderSince} ticks`;
      this.#onBroken('a leader that hears from no quorum steps down', node, detail);
    } else if (role.kind !== 'follower' || !(voters as readonly string[]).includes(node)) {
      observation.waitingSince = ticks;
    } else if (ticks - observation.waitingSince > this.#limitTicks) {
      const detail = `the node has waited for ${ticks - observation.waitingSince} ticks without campaigning`;
      this.#onBroken('a voter that hears no leader campaigns', node, detail);
    }
  }
}
