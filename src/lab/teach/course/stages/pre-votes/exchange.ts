import type { Message, Rule } from '../../../../check/wire/violation.ts';
import { failNoResponse, voteRequest } from '../fixture/elections.ts';
import { type Fixture, replyTo } from '../fixture/fixture.ts';
import { type Body, type BodyOf, is } from '../fixture/messages.ts';
import type { Peer } from '../fixture/peer.ts';
import { maxElectionWaitMs } from '../fixture/timing.ts';
import * as rules from '../rules/index.ts';

/** Fails if the node starts an election while `act` runs. */
export async function expectNoElection(
  fixture: Fixture,
  rule: Rule,
  reason: string,
  act: () => Promise<unknown>,
): Promise<void> {
  const count = fixture.terms.campaigns.length;
  fixture.onSent = () => {
    const campaign = fixture.terms.campaigns[count];
    if (campaign === undefined) return;
    fixture.checker.fail(
      rule,
      `no election, because ${reason}`,
      `n1 sent RequestVote in term ${campaign.term}`,
    );
  };
  await act();
  fixture.onSent = () => {};
}

/**
 * Asserts that the node stays in `term` and sends every peer a new PreVote for a higher term.
 *
 * @returns the term that the PreVote proposes
 */
export async function expectPreVotes(fixture: Fixture, term: number, rule: Rule): Promise<number> {
  const { nowMs, peers, log, checker } = fixture;
  const [lastIndex, lastTerm] = [log.entries.length, log.entries.at(-1)?.term ?? 0];
  const latestPreVoteTo = ({ lastByType }: Peer): BodyOf<'PreVote'> | null => {
    const { message, atMs = 0 } = lastByType.get('PreVote') ?? {};
    return atMs > nowMs && is(message?.body, 'PreVote') ? message.body : null;
  };
  const isExpected = (it: BodyOf<'PreVote'> | null): boolean =>
    it !== null && it.term > term && it.lastLogIndex === lastIndex && it.lastLogTerm === lastTerm;
  const findPeerWithoutPreVote = (): Peer | undefined =>
    peers.find((peer) => !isExpected(latestPreVoteTo(peer)));
  await expectNoElection(
    fixture,
    rules.askBeforeCampaigning,
    'no majority has granted a PreVote',
    () => fixture.until(() => findPeerWithoutPreVote() === undefined, maxElectionWaitMs),
  );
  const peer = findPeerWithoutPreVote() ?? fixture.peer(2);
  const request = latestPreVoteTo(peer);
  if (request === null || !isExpected(request)) {
    const expected = `PreVote with a term after ${term}, lastLogIndex ${lastIndex} and lastLogTerm ${lastTerm}`;
    const actual =
      request === null
        ? 'none'
        : `term ${request.term}, lastLogIndex ${request.lastLogIndex} and lastLogTerm ${request.lastLogTerm}`;
    return checker.fail(rule, expected, `${peer.name} got ${actual}`);
  }
  // If the PreVote proposes more than term + 1, query the node's term. Skipping terms is allowed, but raising the
  // current term during a pre-vote is not.
  const currentTerm = request.term === term + 1 ? term : await askForTerm(fixture);
  if (currentTerm === term) return request.term;
  return checker.fail(rule, `that n1 is in term ${term}`, `it answered with term ${currentTerm}`);
}

export async function askForTerm(fixture: Fixture): Promise<number> {
  const n2 = fixture.peer(2);
  fixture.annotate(
    'To learn which term n1 is in, the grader sends a PreVote that n1 has to refuse.',
  );
  const answer = (await askForPreVote(fixture, n2, 0)) ?? failNoResponse(fixture, n2, 'PreVote');
  return Number(answer['term']);
}

/** Turns off the peers' automatic responses. */
export function mutePeers({ peers }: Fixture): void {
  for (const peer of peers) peer.respond = () => null;
}

export function restoreDefaultResponses({ peers }: Fixture): void {
  for (const peer of peers) peer.respond = (request) => peer.defaultResponse(request);
}

export function refusePreVotes(peer: Peer, term: number): void {
  peer.respond = (request) =>
    is(request, 'PreVote')
      ? { type: 'PreVoteResult', term, voteGranted: false }
      : peer.defaultResponse(request);
}

export function askForPreVote(fixture: Fixture, peer: Peer, term: number): Promise<Body | null> {
  return fixture.ask(peer, voteRequest('PreVote', peer, term));
}

/** Sends a PreVote from `peer`, and asserts that the node grants it, or rejects it if `reasonToRefuse` is given. */
export async function expectPreVoteResult(
  fixture: Fixture,
  peer: Peer,
  term: number,
  rule: Rule,
  reasonToRefuse?: string,
): Promise<void> {
  const grants = reasonToRefuse === undefined;
  const ownTerm = fixture.terms.maxSent;
  const answer = await askForPreVote(fixture, peer, term);
  if (answer === null)
    fixture.checker.fail(rule, `PreVoteResult for ${peer.name}`, 'none was sent');
  if (answer['voteGranted'] !== grants) {
    const expected = grants
      ? `a pre-vote for ${peer.name}`
      : `a refusal, because ${reasonToRefuse}`;
    fixture.checker.fail(rule, expected, `n1 ${grants ? 'refused' : 'granted'} the pre-vote`);
  }
  const expected = grants ? term : ownTerm;
  if (answer['term'] === expected) return;
  const violatedRule = grants ? rules.grantPreVote : rules.preVoteChangesNothing;
  fixture.checker.fail(
    violatedRule,
    `term ${expected} in the result`,
    `the result has term ${answer['term']}`,
  );
}

/** Builds, but does not deliver, a response in which `peer` grants the node's last PreVote. */
export function grantOf(peer: Peer): Message {
  const request = peer.lastByType.get('PreVote')?.message;
  if (request === undefined) throw new Error(`${peer.name} was not asked for a pre-vote`);
  return replyTo(request, {
    type: 'PreVoteResult',
    term: request.body['term'],
    voteGranted: true,
  });
}

export function refusalOf(peer: Peer, term: number): Message {
  const grant = grantOf(peer);
  return { ...grant, body: { ...grant.body, term, voteGranted: false } };
}
