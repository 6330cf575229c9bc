/** Test helpers for elections: simulated peers request votes from the node, and vote for it. */

import type { Message, Rule } from '../../../../check/wire/violation.ts';
import * as rules from '../rules/index.ts';
import { type Body, type BodyOf, formatLog, is } from './messages.ts';
import type { Peer } from './peer.ts';
import { type Fixture, replyTo } from './scene.ts';
import type { Campaign } from './term-watcher.ts';
import {
  heartbeatMs,
  maxDelayMs,
  maxElectionWaitMs,
  maxLeaseMs,
  minElectionTimeoutMs,
} from './timing.ts';

type Vote = BodyOf<'RequestVoteResult'>;

/** Builds a RequestVote or PreVote from the peer's log. */
export function voteRequest(type: 'RequestVote' | 'PreVote', peer: Peer, term: number): Body {
  return {
    type,
    term,
    candidateId: peer.name,
    lastLogIndex: peer.log.length,
    lastLogTerm: peer.log.at(-1)?.term ?? 0,
  };
}

/** Sends a RequestVote from the peer. `TermWatcher` checks whether a granted vote is legal. */
export async function askForVote(fixture: Fixture, peer: Peer, term: number): Promise<Vote | null> {
  const answer = await fixture.ask(peer, voteRequest('RequestVote', peer, term));
  return answer !== null && is(answer, 'RequestVoteResult') ? answer : null;
}

/** Requests the node's vote twice, one lease duration apart, because a node may ignore candidates during a lease. */
export async function askForVoteTwice(fixture: Fixture, peer: Peer, term: number): Promise<void> {
  await askForVote(fixture, peer, term);
  await fixture.advance(maxLeaseMs);
  await askForVote(fixture, peer, term);
}

export function failNoResponse(fixture: Fixture, peer: Peer, type: string): never {
  fixture.checker.fail(
    rules.answerRequests,
    `${type}Result for ${peer.name}, with the msg_id of its request as in_reply_to`,
    'none was sent within 100 ms',
  );
}

/**
 * Makes `peer` request a vote in a new term, and asserts that the node adopts that term. Retries for one election
 * timeout, because a node may ignore candidates for that long after hearing from a leader.
 *
 * @param mustGrant if set, the node must grant its vote, and this rule is reported otherwise
 * @returns the term of the election
 */
export async function campaignAsPeer(
  fixture: Fixture,
  peer: Peer,
  mustGrant?: Rule,
): Promise<number> {
  const { checker, trace, terms } = fixture;
  const start = trace.length;
  for (const endMs = fixture.nowMs + maxElectionWaitMs; ; await fixture.advance(maxDelayMs)) {
    trace.rewind(start);
    // Skip one term, because the node may be about to start its own election in the next term.
    const term = fixture.term + 2;
    const answer = await askForVote(fixture, peer, term);
    if (answer?.term === term) {
      if (answer.voteGranted || mustGrant === undefined) return term;
      if (terms.mayBeSticky) continue;
      checker.fail(
        mustGrant,
        `a vote for ${peer.name} in term ${term}`,
        `${checker.id} refused the vote`,
      );
    }
    if (fixture.nowMs < endMs) continue;
    if (answer === null) failNoResponse(fixture, peer, 'RequestVote');
    checker.fail(
      rules.adoptHigherTerm,
      `term ${term} in the response`,
      `the response has term ${answer.term}`,
    );
  }
}

/** Requests a vote that the node must grant: it has not voted in this term, or has voted for this peer. */
export async function expectVote(
  fixture: Fixture,
  peer: Peer,
  term: number,
  rule: Rule,
): Promise<void> {
  const answer =
    (await askForVote(fixture, peer, term)) ?? failNoResponse(fixture, peer, 'RequestVote');
  if (answer.voteGranted || hasCampaignedAfter(fixture, term)) return;
  fixture.checker.fail(
    rule,
    `a vote for ${peer.name} in term ${term}`,
    `${fixture.checker.id} refused the vote`,
  );
}

/** Whether the node has started an election in a term after `term`. A slow node may time out at any point in a test. */
export function hasCampaignedAfter(fixture: Fixture, term: number): boolean {
  return (fixture.terms.campaigns.at(-1)?.term ?? 0) > term;
}

/** Waits until the node starts an election, and has sent RequestVote to every peer. */
export async function expectCampaign(fixture: Fixture): Promise<Campaign> {
  const { checker, terms, peers } = fixture;
  const count = terms.campaigns.length;
  const startMs = fixture.nowMs;
  await fixture.until(() => terms.campaigns.length > count, maxElectionWaitMs);
  const campaign = terms.campaigns[count];
  if (campaign === undefined) {
    const repeats = peers.some(
      ({ lastByType }) => (lastByType.get('RequestVote')?.atMs ?? 0) > startMs + maxDelayMs,
    );
    return checker.fail(
      repeats ? rules.campaignInNewTerm : rules.electionTimeout,
      `RequestVote in a new term, after at most 2,000 ms without a leader`,
      repeats ? `${checker.id} stayed in term ${terms.maxSent}` : 'none was sent',
    );
  }
  const findPeerWithoutRequest = (): Peer | undefined =>
    peers.find(
      ({ lastByType }) =>
        Number(lastByType.get('RequestVote')?.message.body['term'] ?? 0) < campaign.term,
    );
  if (!(await fixture.until(() => findPeerWithoutRequest() === undefined, maxDelayMs))) {
    checker.fail(
      rules.askEveryone,
      'RequestVote for every peer',
      `${findPeerWithoutRequest()?.name} got none`,
    );
  }
  return campaign;
}

/** Builds, but does not deliver, the peer's response to the node's last RequestVote. */
export function voteOf(peer: Peer, voteGranted = true, laterTerm?: number): Message {
  const request = peer.lastByType.get('RequestVote')?.message;
  if (request === undefined) throw new Error(`${peer.name} was not asked for a vote`);
  const term = laterTerm ?? request.body['term'];
  return replyTo(request, { type: 'RequestVoteResult', term, voteGranted });
}

/** Makes `voters` grant their votes until the node becomes leader. The failure trace shows this as a single line. */
export async function elect(
  fixture: Fixture,
  voters: readonly Peer[] = fixture.peers,
): Promise<Campaign> {
  const { checker, trace, terms } = fixture;
  const start = trace.length;
  // Grant votes only in new terms, so that a resent RequestVote cannot win an election left over from an earlier test.
  for (const voter of voters) voter.votesAfterTerm = terms.maxSent;
  // A slow node may time out before it has counted the votes, so it gets several elections.
  for (let tries = 1; ; tries++) {
    trace.rewind(start);
    const campaign = await expectCampaign(fixture);
    await fixture.until(() => campaign.ledMs !== null, 2 * maxDelayMs);
    if (campaign.ledMs !== null) {
      for (const voter of voters) voter.votesAfterTerm = Number.POSITIVE_INFINITY;
      trace.rewind(start);
      const log =
        fixture.log.entries.length > 0 ? ` Its log is ${formatLog(fixture.log.entries)}.` : '';
      fixture.annotate(
        `${checker.id} has won the election of term ${campaign.term}, and sends AppendEntries.${log}`,
      );
      return campaign;
    }
    if (terms.campaigns.at(-1) === campaign || tries === 20) failNotElected(fixture, campaign);
  }
}

/** Runs `act` every 50 ms, until the condition holds or the longest election timeout has passed. */
export async function repeat(
  fixture: Fixture,
  act: () => Promise<unknown>,
  isDone: () => boolean = () => false,
): Promise<boolean> {
  for (const endMs = fixture.nowMs + maxElectionWaitMs; !isDone() && fixture.nowMs < endMs; ) {
    const nextMs = fixture.nowMs + heartbeatMs;
    await act();
    await fixture.until(isDone, nextMs - fixture.nowMs);
  }
  return isDone();
}

/** Asserts that the node starts an election or pre-vote even though `ask` sends it a request every 50 ms. */
export async function expectCampaignDespite(
  fixture: Fixture,
  ask: () => Promise<unknown>,
  rule: Rule = rules.refusalKeepsTimer,
): Promise<void> {
  const startMs = fixture.nowMs;
  const { lastByType } = fixture.peer(2);
  const hasTried = (): boolean =>
    ['RequestVote', 'PreVote'].some((type) => (lastByType.get(type)?.atMs ?? 0) > startMs);
  if (await repeat(fixture, ask, hasTried)) return;
  fixture.checker.fail(
    rule,
    'an election after at most 2,000 ms, in which no leader sent a heartbeat and no vote was granted',
    'no election began while the node received a request every 50 ms',
  );
}

/** Expects the node, which has just learned of `term`, to campaign in a higher term. */
export async function expectCampaignAfterTerm(
  fixture: Fixture,
  term: number,
  rule: Rule,
): Promise<Campaign> {
  const campaign = await expectCampaign(fixture);
  if (campaign.term > term) return campaign;
  return fixture.checker.fail(
    rule,
    `an election in a term after ${term}, which ${fixture.checker.id} has learned of`,
    `it asked for votes in term ${campaign.term}`,
  );
}

/** Elects the node, and lets it lead for longer than any election timeout. The failure trace omits the heartbeats. */
export async function leadForLong(fixture: Fixture): Promise<void> {
  await elect(fixture);
  const start = fixture.trace.length;
  await fixture.advance(maxElectionWaitMs);
  await fixture.drain();
  fixture.trace.rewind(start);
  fixture.annotate(`${fixture.checker.id} has been the leader for more than 2 s.`);
}

/** Expects the node to wait a full election timeout after `deposedMs` before it campaigns. */
export async function expectFullTimeoutAfterStepDown(
  fixture: Fixture,
  deposedMs: number,
): Promise<void> {
  const { campaigns, maxReceived } = fixture.terms;
  const { atMs } =
    campaigns.find(({ term }) => term > maxReceived) ??
    (await expectCampaignAfterTerm(fixture, maxReceived, rules.leaderStepsDown));
  if (atMs - deposedMs >= minElectionTimeoutMs) return;
  fixture.checker.fail(
    rules.leaderStepsDown,
    `no election for at least 150 ms after ${fixture.checker.id} has stepped down`,
    `the node began an election after ${atMs - deposedMs} ms`,
  );
}

/** Expects the node to become leader after receiving a majority of votes, unless it has already timed out. */
export async function expectVictory(fixture: Fixture, campaign: Campaign): Promise<void> {
  await fixture.until(() => campaign.ledMs !== null, maxDelayMs);
  if (campaign.ledMs === null && fixture.terms.campaigns.at(-1) === campaign) {
    failNotElected(fixture, campaign);
  }
}

function failNotElected({ checker }: Fixture, campaign: Campaign): never {
  return checker.fail(
    rules.announceVictory,
    `AppendEntries, because ${checker.id} has ${campaign.voters.size} of the ${checker.size} votes, including its own`,
    'none was sent',
  );
}

/**
 * Checks that the node has not carried its earlier vote for n2 into `term`. n3 requests a vote, immediately followed by
 * n2. Only a vote for n2 fails the test, because a node that recently heard from a leader may reject both.
 */
export async function expectNoOldVote(fixture: Fixture, term: number, rule: Rule): Promise<void> {
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  for (const waitMs of [0, maxLeaseMs]) {
    await fixture.advance(waitMs);
    await fixture.send(n3, voteRequest('RequestVote', n3, term));
    if ((await askForVote(fixture, n2, term))?.voteGranted !== true) continue;
    fixture.checker.fail(
      rule,
      `no vote for n2 in term ${term}, because n3 has asked first`,
      'n1 refused n3 but voted for n2: it kept its old vote in the new term',
    );
  }
}
