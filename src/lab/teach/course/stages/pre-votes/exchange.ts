import type { Message, Rule } from '../../../../check/wire/violation.ts';
import * as rules from '../rules/index.ts';
import { failNoResponse, voteRequest } from '../scene/elections.ts';
import { type Body, type BodyOf, is } from '../scene/messages.ts';
import type { Peer } from '../scene/peer.ts';
import { answerTo, type Scene } from '../scene/scene.ts';
import { longestTimeoutMs } from '../scene/timing.ts';

/** Fails if the node starts an election while `act` runs. */
export async function expectNoElection(
  scene: Scene,
  rule: Rule,
  reason: string,
  act: () => Promise<unknown>,
): Promise<void> {
  const count = scene.terms.campaigns.length;
  scene.onSent = () => {
    const campaign = scene.terms.campaigns[count];
    if (campaign === undefined) return;
    scene.checker.fail(
      rule,
      `no election, because ${reason}`,
      `n1 sent RequestVote in term ${campaign.term}`,
    );
  };
  await act();
  scene.onSent = () => {};
}

/**
 * Asserts that the node stays in `term` and sends every peer a new PreVote for a higher term.
 *
 * @returns the term that the PreVote proposes
 */
export async function expectPreVotes(scene: Scene, term: number, rule: Rule): Promise<number> {
  const { nowMs, peers, log, checker } = scene;
  const [lastIndex, lastTerm] = [log.entries.length, log.entries.at(-1)?.term ?? 0];
  const got = ({ last }: Peer): BodyOf<'PreVote'> | null => {
    const { message, atMs = 0 } = last.get('PreVote') ?? {};
    return atMs > nowMs && is(message?.body, 'PreVote') ? message.body : null;
  };
  const fits = (it: BodyOf<'PreVote'> | null): boolean =>
    it !== null && it.term > term && it.lastLogIndex === lastIndex && it.lastLogTerm === lastTerm;
  const missed = (): Peer | undefined => peers.find((peer) => !fits(got(peer)));
  await expectNoElection(
    scene,
    rules.askBeforeCampaigning,
    'no majority has granted a PreVote',
    () => scene.until(() => missed() === undefined, longestTimeoutMs),
  );
  const peer = missed() ?? scene.peer(2);
  const request = got(peer);
  if (request === null || !fits(request)) {
    const expected = `PreVote with a term after ${term}, lastLogIndex ${lastIndex} and lastLogTerm ${lastTerm}`;
    const actual =
      request === null
        ? 'none'
        : `term ${request.term}, lastLogIndex ${request.lastLogIndex} and lastLogTerm ${request.lastLogTerm}`;
    return checker.fail(rule, expected, `${peer.name} got ${actual}`, peer.name);
  }
  // If the PreVote proposes more than term + 1, query the node's term. Skipping terms is allowed, but raising the
  // current term during a pre-vote is not.
  const shown = request.term === term + 1 ? term : await askForTerm(scene);
  if (shown === term) return request.term;
  return checker.fail(rule, `that n1 is in term ${term}`, `it answered with term ${shown}`);
}

export async function askForTerm(scene: Scene): Promise<number> {
  const n2 = scene.peer(2);
  scene.note('To learn which term n1 is in, the grader sends a PreVote that n1 has to refuse.');
  const answer = (await askForPreVote(scene, n2, 0)) ?? failNoResponse(scene, n2, 'PreVote');
  return Number(answer['term']);
}

/** Turns off the peers' automatic responses. */
export function silence({ peers }: Scene): void {
  for (const peer of peers) peer.answer = () => null;
}

export function answerAsUsual({ peers }: Scene): void {
  for (const peer of peers) peer.answer = (request) => peer.defaultResponse(request);
}

export function refusePreVotes(peer: Peer, term: number): void {
  peer.answer = (request) =>
    is(request, 'PreVote')
      ? { type: 'PreVoteResult', term, voteGranted: false }
      : peer.defaultResponse(request);
}

export function askForPreVote(scene: Scene, peer: Peer, term: number): Promise<Body | null> {
  return scene.ask(peer, voteRequest('PreVote', peer, term));
}

/** Sends a PreVote from `peer`, and asserts that the node grants it, or rejects it if `reasonToRefuse` is given. */
export async function expectAnswer(
  scene: Scene,
  peer: Peer,
  term: number,
  rule: Rule,
  reasonToRefuse?: string,
): Promise<void> {
  const grants = reasonToRefuse === undefined;
  const ownTerm = scene.terms.maxSent;
  const answer = await askForPreVote(scene, peer, term);
  if (answer === null) scene.checker.fail(rule, `PreVoteResult for ${peer.name}`, 'none was sent');
  if (answer['voteGranted'] !== grants) {
    const expected = grants
      ? `a pre-vote for ${peer.name}`
      : `a refusal, because ${reasonToRefuse}`;
    scene.checker.fail(rule, expected, `n1 ${grants ? 'refused' : 'granted'} the pre-vote`);
  }
  const expected = grants ? term : ownTerm;
  if (answer['term'] === expected) return;
  const broken = grants ? rules.grantPreVote : rules.preVoteChangesNothing;
  scene.checker.fail(
    broken,
    `term ${expected} in the result`,
    `the result has term ${answer['term']}`,
  );
}

/** Builds, but does not deliver, a response in which `peer` grants the node's last PreVote. */
export function grantOf(peer: Peer): Message {
  const request = peer.last.get('PreVote')?.message;
  if (request === undefined) throw new Error(`${peer.name} was not asked for a pre-vote`);
  return answerTo(request, {
    type: 'PreVoteResult',
    term: request.body['term'],
    voteGranted: true,
  });
}

export function refusalOf(peer: Peer, term: number): Message {
  const grant = grantOf(peer);
  return { ...grant, body: { ...grant.body, term, voteGranted: false } };
}
