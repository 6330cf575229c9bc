/** Tracks the node's terms, votes and elections from its messages, and reports violations of the election rules. */

import type { Message } from '../../../../check/wire/mistake.ts';
import * as rules from '../rules/index.ts';
import type { StageRule } from '../rules/rule.ts';
import type { Judge } from './judge.ts';
import { type Body, type BodyOf, is, isOfLeader, termOf } from './messages.ts';
import { dueMs, longestTimeoutMs, shortestTimeoutMs } from './timing.ts';

/** A request that the node has received. */
export interface Asked {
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
  shown = 0;
  /** The highest term in any message delivered to the node. */
  offered = 0;
  readonly campaigns: Campaign[] = [];
  /** When the node last heard from a leader or started, unless it has voted since. */
  #heardLeaderMs: number | null = 0;
  readonly #votes = new Map<number, string>();
  /** The last event that required the node to reset its election timer, and the rule to report if it did not. */
  #restart: { atMs: number; term: number; rule: StageRule; cause: string } | null = null;
  /** The term of the node's last PreVote. */
  #proposed = 0;
  readonly #judge: Judge;

  constructor(judge: Judge) {
    this.#judge = judge;
  }

  /** The term in which the node is currently the leader, or null if it is not the leader. */
  get leading(): number | null {
    const last = this.campaigns.at(-1);
    const leads = last?.term === this.shown && last.ledMs !== null && last.endedMs === null;
    return leads ? this.shown : null;
  }

  /** Whether the node may still reject all candidates because it recently started or heard from a leader. */
  get isLoyal(): boolean {
    const heardMs = this.#heardLeaderMs;
    return heardMs !== null && this.#judge.nowMs < heardMs + longestTimeoutMs;
  }

  hasLed(term: number): boolean {
    return this.campaigns.some((campaign) => campaign.term === term && campaign.ledMs !== null);
  }

  restarted(): void {
    const { nowMs } = this.#judge;
    const rule = rules.restartAsFollower;
    this.#restart = { atMs: nowMs, term: this.shown, rule, cause: 'its restart' };
    this.#heardLeaderMs = nowMs;
    const last = this.campaigns.at(-1);
    if (last !== undefined) last.endedMs ??= nowMs;
  }

  received({ src, body }: Message): void {
    const { nowMs, majority } = this.#judge;
    const term = termOf(body);
    if (term === null) return;
    this.offered = Math.max(this.offered, term);
    if (isOfLeader(body) && term >= this.shown) this.#heardLeaderMs = nowMs;
    const last = this.campaigns.at(-1);
    // RequestVote does not end the node's candidacy or leadership, because a node may ignore it while it believes that
    // a leader exists (Raft dissertation, §4.2.3).
    if (last === undefined || last.endedMs !== null || body.type === 'RequestVote') return;
    if (term > last.term || (term === last.term && isOfLeader(body))) {
      last.endedMs = nowMs;
    } else if (is(body, 'RequestVoteResult') && body.voteGranted && term === last.term) {
      if (last.voters.add(src).size >= majority) last.wonMs ??= nowMs;
    }
  }

  sent({ dest, body }: Message, asked: Asked | undefined): void {
    if (is(body, 'PreVote')) this.#proposed = body.term;
    const term = termOf(body);
    if (term === null) return;
    if (asked !== undefined) this.#answered(dest, body, term, asked);
    if (term < this.shown) {
      this.#judge.object(
        rules.termsNeverDecrease,
        `term ${this.shown} or later, because ${this.#judge.id} has been in term ${this.shown}`,
        `it sent ${body.type} with term ${term}`,
      );
    }
    if (is(body, 'RequestVote')) this.#campaigned(body);
    if (isOfLeader(body)) this.#led(body);
    this.shown = Math.max(this.shown, term);
  }

  #answered(peer: string, result: Body, term: number, asked: Asked): void {
    const judge = this.#judge;
    const askedTerm = termOf(asked.body);
    if (askedTerm === null) return;
    const isVote = is(result, 'RequestVoteResult') && result.voteGranted;
    const agrees = isVote || (is(result, 'AppendEntriesResult') && result.success);
    const request = `${asked.body.type} of term ${askedTerm}`;
    if (agrees && askedTerm < asked.term) {
      judge.object(
        isVote ? rules.refuseStaleTerm : rules.refuseStaleLeader,
        `a refusal, because ${judge.id} has been in term ${asked.term}`,
        `it accepted ${request}`,
      );
    }
    const isFromLeader = isOfLeader(asked.body);
    if ((agrees && term !== askedTerm) || (isFromLeader && term < askedTerm)) {
      judge.object(
        rules.adoptHigherTerm,
        `term ${askedTerm} in the answer to ${request}`,
        `the answer has term ${term}`,
      );
    }
    if (isVote) this.#voted(term, peer);
    // Do not require this vote to reset the election timer if the node has already timed out and started a pre-vote for
    // a later term.
    if (isVote && this.#proposed > term) this.#restart = null;
    else if (isVote || (isFromLeader && term === askedTerm)) {
      const rule = isVote ? rules.voteRestartsTimer : rules.heartbeatRestartsTimer;
      const cause = isVote ? `its vote for ${peer}` : `${asked.body.type} from the leader ${peer}`;
      this.#restart = { atMs: asked.atMs, term, rule, cause };
    }
  }

  #voted(term: number, candidate: string): void {
    const { id } = this.#judge;
    const first = this.#votes.get(term) ?? candidate;
    this.#votes.set(term, first);
    this.#heardLeaderMs = null;
    if (first === candidate) return;
    this.#judge.object(
      first === id ? rules.voteForYourself : rules.oneVotePerTerm,
      `no second vote in term ${term}, in which ${id} has voted for ${first === id ? 'itself' : first}`,
      `it voted for ${candidate}, too`,
    );
  }

  #campaigned({ term, candidateId }: BodyOf<'RequestVote'>): void {
    const judge = this.#judge;
    if (candidateId !== judge.id) {
      judge.object(rules.askEveryone, `the candidateId ${judge.id}`, `it is ${candidateId}`);
    }
    if (this.campaigns.at(-1)?.term === term) return;
    if (term <= Math.min(this.shown, this.offered)) {
      judge.object(
        rules.campaignInNewTerm,
        `an election in a term after ${this.shown}`,
        `${judge.id} asked for votes in term ${term}`,
      );
    }
    const restart = this.#restart;
    if (restart !== null && term > restart.term && judge.nowMs - restart.atMs < shortestTimeoutMs) {
      judge.object(
        restart.rule,
        `no election for at least 150 ms after ${restart.cause}`,
        `${judge.id} began one after ${judge.nowMs - restart.atMs} ms`,
      );
    }
    this.#voted(term, judge.id);
    const voters = new Set([judge.id]);
    this.campaigns.push({
      term,
      atMs: judge.nowMs,
      voters,
      wonMs: null,
      ledMs: null,
      endedMs: null,
    });
  }

  #led({ type, term, leaderId }: BodyOf<'AppendEntries'> | BodyOf<'InstallSnapshot'>): void {
    const judge = this.#judge;
    const { id, nowMs } = judge;
    const came = `${id} sent ${type} in term ${term}`;
    const last = this.campaigns.at(-1);
    const hasLed = (last?.ledMs ?? null) !== null;
    if (last?.term !== term) {
      const cause = hasLed ? rules.leaderStepsDown : rules.countCurrentVotes;
      const rule = last === undefined ? rules.winByMajority : cause;
      judge.object(rule, `no ${type} in a term in which ${id} was not a candidate`, came);
      return;
    }
    if (last.endedMs !== null && (last.wonMs === null || nowMs - last.endedMs > dueMs)) {
      judge.object(
        hasLed ? rules.leaderStepsDown : rules.stepDown,
        `no ${type}, because ${id} has heard of a later term or a leader, or has been restarted`,
        came,
      );
    }
    if (last.wonMs === null) {
      judge.object(
        rules.winByMajority,
        `no leader without ${judge.majority} of the ${judge.size} votes of term ${term}`,
        `${came}, with only the votes of ${[...last.voters].join(' and ')}`,
      );
    }
    if (leaderId !== id)
      judge.object(rules.announceVictory, `the leaderId ${id}`, `it is ${leaderId}`);
    last.ledMs ??= nowMs;
  }
}
