/** Tracks the node's terms, votes and elections from its messages, and reports violations of the election rules. */

import type { Message } from '../../../../check/wire/violation.ts';
import * as rules from '../rules/index.ts';
import type { StageRule } from '../rules/rule.ts';
import type { Checker } from './checker.ts';
import { type Body, type BodyOf, is, isLeaderRequest, termOf } from './messages.ts';
import { maxDelayMs, maxElectionWaitMs, minElectionTimeoutMs } from './timing.ts';

/** A request that the node has received. */
export interface ReceivedRequest {
  readonly body: Body;
  readonly atMs: number;
  /** The highest term that the node had sent when the request arrived. */
  readonly term: number;
}

/** An election that the node has begun. */
export interface Campaign {
  readonly term: number;
  readonly atMs: number;
  /** The peers whose votes have reached the node, and the node itself. */
  readonly voters: Set<string>;
  /** When the node had received votes from a majority, or null if it has not. */
  wonMs: number | null;
  /** When the node first acted as the leader. */
  ledMs: number | null;
  /** When the node's candidacy or leadership ended, because of a higher term, another leader or a crash. */
  endedMs: number | null;
}

export class TermWatcher {
  /** The highest term in any message from the node. */
  maxSent = 0;
  /** The highest term in any message delivered to the node. */
  maxReceived = 0;
  readonly campaigns: Campaign[] = [];
  /** When the node last heard from a leader or started, unless it has voted since. */
  #lastLeaderContactMs: number | null = 0;
  readonly #votes = new Map<number, string>();
  /** The last event that required the node to reset its election timer, and the rule to report if it did not. */
  #timerReset: { atMs: number; term: number; rule: StageRule; cause: string } | null = null;
  /** The term of the node's last PreVote. */
  #preVoteTerm = 0;
  readonly #checker: Checker;

  constructor(checker: Checker) {
    this.#checker = checker;
  }

  /** The term in which the node is currently the leader, or null if it is not the leader. */
  get leaderTerm(): number | null {
    const last = this.campaigns.at(-1);
    const leads = last?.term === this.maxSent && last.ledMs !== null && last.endedMs === null;
    return leads ? this.maxSent : null;
  }

  /** Whether the node may still reject all candidates because it recently started or heard from a leader. */
  get mayBeSticky(): boolean {
    const heardMs = this.#lastLeaderContactMs;
    return heardMs !== null && this.#checker.nowMs < heardMs + maxElectionWaitMs;
  }

  hasLed(term: number): boolean {
    return this.campaigns.some((campaign) => campaign.term === term && campaign.ledMs !== null);
  }

  restarted(): void {
    const { nowMs } = this.#checker;
    const rule = rules.restartAsFollower;
    this.#timerReset = { atMs: nowMs, term: this.maxSent, rule, cause: 'its restart' };
    this.#lastLeaderContactMs = nowMs;
    const last = this.campaigns.at(-1);
    if (last !== undefined) last.endedMs ??= nowMs;
  }

  received({ src, body }: Message): void {
    const { nowMs, majority } = this.#checker;
    const term = termOf(body);
    if (term === null) return;
    this.maxReceived = Math.max(this.maxReceived, term);
    if (isLeaderRequest(body) && term >= this.maxSent) this.#lastLeaderContactMs = nowMs;
    const last = this.campaigns.at(-1);
    // RequestVote does not end the node's candidacy or leadership, because a node may ignore it while it believes that
    // a leader exists (Raft dissertation, §4.2.3).
    if (last === undefined || last.endedMs !== null || body.type === 'RequestVote') return;
    if (term > last.term || (term === last.term && isLeaderRequest(body))) {
      last.endedMs = nowMs;
    } else if (is(body, 'RequestVoteResult') && body.voteGranted && term === last.term) {
      if (last.voters.add(src).size >= majority) last.wonMs ??= nowMs;
    }
  }

  sent({ dest, body }: Message, receivedRequest: ReceivedRequest | undefined): void {
    if (is(body, 'PreVote')) this.#preVoteTerm = body.term;
    const term = termOf(body);
    if (term === null) return;
    if (receivedRequest !== undefined) this.#checkResponse(dest, body, term, receivedRequest);
    if (term < this.maxSent) {
      this.#checker.failIfEnforced(
        rules.termsNeverDecrease,
        `term ${this.maxSent} or later, because ${this.#checker.id} has been in term ${this.maxSent}`,
        `it sent ${body.type} with term ${term}`,
      );
    }
    if (is(body, 'RequestVote')) this.#recordCampaign(body);
    if (isLeaderRequest(body)) this.#checkLeaderRequest(body);
    this.maxSent = Math.max(this.maxSent, term);
  }

  #checkResponse(peer: string, result: Body, term: number, receivedRequest: ReceivedRequest): void {
    const checker = this.#checker;
    const requestTerm = termOf(receivedRequest.body);
    if (requestTerm === null) return;
    const isVote = is(result, 'RequestVoteResult') && result.voteGranted;
    const isAccepted = isVote || (is(result, 'AppendEntriesResult') && result.success);
    const request = `${receivedRequest.body.type} of term ${requestTerm}`;
    if (isAccepted && requestTerm < receivedRequest.term) {
      checker.failIfEnforced(
        isVote ? rules.refuseStaleTerm : rules.refuseStaleLeader,
        `a refusal, because ${checker.id} has been in term ${receivedRequest.term}`,
        `it accepted ${request}`,
      );
    }
    const isFromLeader = isLeaderRequest(receivedRequest.body);
    if ((isAccepted && term !== requestTerm) || (isFromLeader && term < requestTerm)) {
      checker.failIfEnforced(
        rules.adoptHigherTerm,
        `term ${requestTerm} in the response to ${request}`,
        `the response has term ${term}`,
      );
    }
    if (isVote) this.#recordVote(term, peer);
    // Do not require this vote to reset the election timer if the node has already timed out and started a pre-vote for
    // a later term.
    if (isVote && this.#preVoteTerm > term) this.#timerReset = null;
    else if (isVote || (isFromLeader && term === requestTerm)) {
      const rule = isVote ? rules.voteRestartsTimer : rules.heartbeatRestartsTimer;
      const cause = isVote
        ? `its vote for ${peer}`
        : `${receivedRequest.body.type} from the leader ${peer}`;
      this.#timerReset = { atMs: receivedRequest.atMs, term, rule, cause };
    }
  }

  #recordVote(term: number, candidate: string): void {
    const { id } = this.#checker;
    const first = this.#votes.get(term) ?? candidate;
    this.#votes.set(term, first);
    this.#lastLeaderContactMs = null;
    if (first === candidate) return;
    this.#checker.failIfEnforced(
      first === id ? rules.voteForYourself : rules.oneVotePerTerm,
      `no second vote in term ${term}, in which ${id} has voted for ${first === id ? 'itself' : first}`,
      `it also voted for ${candidate}`,
    );
  }

  #recordCampaign({ term, candidateId }: BodyOf<'RequestVote'>): void {
    const checker = this.#checker;
    if (candidateId !== checker.id) {
      checker.failIfEnforced(
        rules.askEveryone,
        `the candidateId ${checker.id}`,
        `candidateId is ${candidateId}`,
      );
    }
    if (this.campaigns.at(-1)?.term === term) return;
    if (term <= Math.min(this.maxSent, this.maxReceived)) {
      checker.failIfEnforced(
        rules.campaignInNewTerm,
        `an election in a term after ${this.maxSent}`,
        `${checker.id} asked for votes in term ${term}`,
      );
    }
    const timerReset = this.#timerReset;
    if (
      timerReset !== null &&
      term > timerReset.term &&
      checker.nowMs - timerReset.atMs < minElectionTimeoutMs
    ) {
      checker.failIfEnforced(
        timerReset.rule,
        `no election for at least 150 ms after ${timerReset.cause}`,
        `${checker.id} began an election after ${checker.nowMs - timerReset.atMs} ms`,
      );
    }
    this.#recordVote(term, checker.id);
    const voters = new Set([checker.id]);
    this.campaigns.push({
      term,
      atMs: checker.nowMs,
      voters,
      wonMs: null,
      ledMs: null,
      endedMs: null,
    });
  }

  #checkLeaderRequest({
    type,
    term,
    leaderId,
  }: BodyOf<'AppendEntries'> | BodyOf<'InstallSnapshot'>): void {
    const checker = this.#checker;
    const { id, nowMs } = checker;
    const actual = `${id} sent ${type} in term ${term}`;
    const last = this.campaigns.at(-1);
    const hasLed = (last?.ledMs ?? null) !== null;
    if (last?.term !== term) {
      const cause = hasLed ? rules.leaderStepsDown : rules.countCurrentVotes;
      const rule = last === undefined ? rules.winByMajority : cause;
      checker.failIfEnforced(
        rule,
        `no ${type} in a term in which ${id} was not a candidate`,
        actual,
      );
      return;
    }
    if (last.endedMs !== null && (last.wonMs === null || nowMs - last.endedMs > maxDelayMs)) {
      checker.failIfEnforced(
        hasLed ? rules.leaderStepsDown : rules.stepDown,
        `no ${type}, because ${id} has heard of a later term or a leader, or has been restarted`,
        actual,
      );
    }
    if (last.wonMs === null) {
      checker.failIfEnforced(
        rules.winByMajority,
        `no leader without ${checker.majority} of the ${checker.size} votes of term ${term}`,
        `${actual}, with only the votes of ${[...last.voters].join(' and ')}`,
      );
    }
    if (leaderId !== id)
      checker.failIfEnforced(
        rules.announceVictory,
        `the leaderId ${id}`,
        `leaderId is ${leaderId}`,
      );
    last.ledMs ??= nowMs;
  }
}
