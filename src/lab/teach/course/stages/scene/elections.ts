/** Test helpers for elections: simulated peers request votes from the node, and vote for it. */

import type { Message, Rule } from '../../../../check/wire/violation.ts';
import * as rules from '../rules/index.ts';
import { type Body, type BodyOf, formatLog, is } from './messages.ts';
import type { Peer } from './peer.ts';
import { answerTo, type Scene } from './scene.ts';
import type { Campaign } from './term-watcher.ts';
import {
  heartbeatMs,
  longestTimeoutMs,
  maxDelayMs,
  maxLeaseMs,
  shortestTimeoutMs,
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
export async function askForVote(scene: Scene, peer: Peer, term: number): Promise<Vote | null> {
  const answer = await scene.ask(peer, voteRequest('RequestVote', peer, term));
  return answer !== null && is(answer, 'RequestVoteResult') ? answer : null;
}

/** Requests the node's vote twice, one lease duration apart, because a node may ignore candidates during a lease. */
export async function askForVoteTwice(scene: Scene, peer: Peer, term: number): Promise<void> {
  await askForVote(scene, peer, term);
  await scene.advance(maxLeaseMs);
  await askForVote(scene, peer, term);
}

export function failNoResponse(scene: Scene, peer: Peer, type: string): never {
  scene.checker.fail(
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
export async function rivalCampaigns(scene: Scene, peer: Peer, mustGrant?: Rule): Promise<number> {
  const { checker, trace, terms } = scene;
  const start = trace.length;
  for (const endMs = scene.nowMs + longestTimeoutMs; ; await scene.advance(maxDelayMs)) {
    trace.rewind(start);
    // Skip one term, because the node may be about to start its own election in the next term.
    const term = scene.term + 2;
    const answer = await askForVote(scene, peer, term);
    if (answer?.term === term) {
      if (answer.voteGranted || mustGrant === undefined) return term;
      if (terms.mayBeSticky) continue;
      checker.fail(
        mustGrant,
        `a vote for ${peer.name} in term ${term}`,
        `${checker.id} refused the vote`,
      );
    }
    if (scene.nowMs < endMs) continue;
    if (answer === null) failNoResponse(scene, peer, 'RequestVote');
    checker.fail(
      rules.adoptHigherTerm,
      `term ${term} in the response`,
      `the response has term ${answer.term}`,
    );
  }
}

/** Requests a vote that the node must grant: it has not voted in this term, or has voted for this peer. */
export async function expectVote(
  scene: Scene,
  peer: Peer,
  term: number,
  rule: Rule,
): Promise<void> {
  const answer =
    (await askForVote(scene, peer, term)) ?? failNoResponse(scene, peer, 'RequestVote');
  if (answer.voteGranted || hasMovedOn(scene, term)) return;
  scene.checker.fail(
    rule,
    `a vote for ${peer.name} in term ${term}`,
    `${scene.checker.id} refused the vote`,
  );
}

/** Whether the node has started an election in a term after `term`. A slow node may time out at any point in a test. */
export function hasMovedOn(scene: Scene, term: number): boolean {
  return (scene.terms.campaigns.at(-1)?.term ?? 0) > term;
}

/** Waits until the node starts an election, and has sent RequestVote to every peer. */
export async function nodeCampaigns(scene: Scene): Promise<Campaign> {
  const { checker, terms, peers } = scene;
  const count = terms.campaigns.length;
  const startMs = scene.nowMs;
  await scene.until(() => terms.campaigns.length > count, longestTimeoutMs);
  const campaign = terms.campaigns[count];
  if (campaign === undefined) {
    const repeats = peers.some(
      ({ last }) => (last.get('RequestVote')?.atMs ?? 0) > startMs + maxDelayMs,
    );
    return checker.fail(
      repeats ? rules.campaignInNewTerm : rules.electionTimeout,
      `RequestVote in a new term, after at most 2,000 ms without a leader`,
      repeats ? `${checker.id} stayed in term ${terms.maxSent}` : 'none was sent',
    );
  }
  const notAsked = (): Peer | undefined =>
    peers.find(
      ({ last }) => Number(last.get('RequestVote')?.message.body['term'] ?? 0) < campaign.term,
    );
  if (!(await scene.until(() => notAsked() === undefined, maxDelayMs))) {
    checker.fail(rules.askEveryone, 'RequestVote for every peer', `${notAsked()?.name} got none`);
  }
  return campaign;
}

/** Builds, but does not deliver, the peer's response to the node's last RequestVote. */
export function voteOf(peer: Peer, voteGranted = true, laterTerm?: number): Message {
  const request = peer.last.get('RequestVote')?.message;
  if (request === undefined) throw new Error(`${peer.name} was not asked for a vote`);
  const term = laterTerm ?? request.body['term'];
  return answerTo(request, { type: 'RequestVoteResult', term, voteGranted });
}

/** Makes `voters` grant their votes until the node becomes leader. The failure trace shows this as a single line. */
export async function elect(
  scene: Scene,
  voters: readonly Peer[] = scene.peers,
): Promise<Campaign> {
  const { checker, trace, terms } = scene;
  const start = trace.length;
  // Grant votes only in new terms, so that a resent RequestVote cannot win an election left over from an earlier test.
  for (const voter of voters) voter.votesAfterTerm = terms.maxSent;
  // A slow node may time out before it has counted the votes, so it gets several elections.
  for (let tries = 1; ; tries++) {
    trace.rewind(start);
    const campaign = await nodeCampaigns(scene);
    await scene.until(() => campaign.ledMs !== null, 2 * maxDelayMs);
    if (campaign.ledMs !== null) {
      for (const voter of voters) voter.votesAfterTerm = Number.POSITIVE_INFINITY;
      trace.rewind(start);
      const log =
        scene.log.entries.length > 0 ? ` Its log is ${formatLog(scene.log.entries)}.` : '';
      scene.note(
        `${checker.id} has won the election of term ${campaign.term}, and sends AppendEntries.${log}`,
      );
      return campaign;
    }
    if (terms.campaigns.at(-1) === campaign || tries === 20) failNotElected(scene, campaign);
  }
}

/** Runs `act` every 50 ms, until the condition holds or the longest election timeout has passed. */
export async function repeat(
  scene: Scene,
  act: () => Promise<unknown>,
  holds: () => boolean = () => false,
): Promise<boolean> {
  for (const endMs = scene.nowMs + longestTimeoutMs; !holds() && scene.nowMs < endMs; ) {
    const nextMs = scene.nowMs + heartbeatMs;
    await act();
    await scene.until(holds, nextMs - scene.nowMs);
  }
  return holds();
}

/** Asserts that the node starts an election or pre-vote even though `ask` sends it a request every 50 ms. */
export async function campaignsDespite(
  scene: Scene,
  ask: () => Promise<unknown>,
  rule: Rule = rules.refusalKeepsTimer,
): Promise<void> {
  const startMs = scene.nowMs;
  const { last } = scene.peer(2);
  const hasTried = (): boolean =>
    ['RequestVote', 'PreVote'].some((type) => (last.get(type)?.atMs ?? 0) > startMs);
  if (await repeat(scene, ask, hasTried)) return;
  scene.checker.fail(
    rule,
    'an election after at most 2,000 ms, in which no leader sent a heartbeat and no vote was granted',
    'no election began while the node received a request every 50 ms',
  );
}

/** Expects the node, which has just learned of `term`, to campaign in a higher term. */
export async function campaignsBeyond(scene: Scene, term: number, rule: Rule): Promise<Campaign> {
  const campaign = await nodeCampaigns(scene);
  if (campaign.term > term) return campaign;
  return scene.checker.fail(
    rule,
    `an election in a term after ${term}, which ${scene.checker.id} has learned of`,
    `it asked for votes in term ${campaign.term}`,
  );
}

/** Elects the node, and lets it lead for longer than any election timeout. The failure trace omits the heartbeats. */
export async function leadForLong(scene: Scene): Promise<void> {
  await elect(scene);
  const start = scene.trace.length;
  await scene.advance(longestTimeoutMs);
  await scene.drain();
  scene.trace.rewind(start);
  scene.note(`${scene.checker.id} has been the leader for more than 2 s.`);
}

/** Expects the node to wait a full election timeout after `deposedMs` before it campaigns. */
export async function waitsWhenDeposed(scene: Scene, deposedMs: number): Promise<void> {
  const { campaigns, maxReceived } = scene.terms;
  const { atMs } =
    campaigns.find(({ term }) => term > maxReceived) ??
    (await campaignsBeyond(scene, maxReceived, rules.leaderStepsDown));
  if (atMs - deposedMs >= shortestTimeoutMs) return;
  scene.checker.fail(
    rules.leaderStepsDown,
    `no election for at least 150 ms after ${scene.checker.id} has stepped down`,
    `the node began an election after ${atMs - deposedMs} ms`,
  );
}

/** Expects the node to become leader after receiving a majority of votes, unless it has already timed out. */
export async function expectVictory(scene: Scene, campaign: Campaign): Promise<void> {
  await scene.until(() => campaign.ledMs !== null, maxDelayMs);
  if (campaign.ledMs === null && scene.terms.campaigns.at(-1) === campaign) {
    failNotElected(scene, campaign);
  }
}

function failNotElected({ checker }: Scene, campaign: Campaign): never {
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
export async function expectNoOldVote(scene: Scene, term: number, rule: Rule): Promise<void> {
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  for (const waitMs of [0, maxLeaseMs]) {
    await scene.advance(waitMs);
    await scene.send(n3, voteRequest('RequestVote', n3, term));
    if ((await askForVote(scene, n2, term))?.voteGranted !== true) continue;
    scene.checker.fail(
      rule,
      `no vote for n2 in term ${term}, because n3 has asked first`,
      'n1 refused n3 but voted for n2: it kept its old vote in the new term',
    );
  }
}
