import type { Message } from '../../program.ts';
import type { Rule } from '../../stage.ts';
import * as rules from '../rules/index.ts';
import { candidacy } from '../scene/elections.ts';
import { type Body, is } from '../scene/messages.ts';
import type { Peer } from '../scene/peer.ts';
import { answerTo, type Scene } from '../scene/scene.ts';
import { longestTimeoutMs } from '../scene/timing.ts';

/** The node must begin no election while this happens. */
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
    scene.judge.fail(
      rule,
      `no election, because ${reason}`,
      `n1 sent RequestVote in term ${campaign.term}`,
    );
  };
  await act();
  scene.onSent = () => {};
}

/** Every peer must get a new PreVote for this term and the node's log. */
export async function expectPreVotes(scene: Scene, term: number, rule: Rule): Promise<void> {
  const { nowMs, peers, log } = scene;
  const show = (term: unknown, index: unknown, logTerm: unknown): string =>
    `PreVote with term ${term}, lastLogIndex ${index} and lastLogTerm ${logTerm}`;
  const expected = show(term, log.entries.length, log.entries.at(-1)?.term ?? 0);
  const got = ({ last }: Peer): string => {
    const { message, atMs = 0 } = last.get('PreVote') ?? {};
    if (message === undefined || atMs <= nowMs) return 'none';
    return show(message.body['term'], message.body['lastLogIndex'], message.body['lastLogTerm']);
  };
  const missed = (): Peer | undefined => peers.find((peer) => got(peer) !== expected);
  await expectNoElection(
    scene,
    rules.askBeforeCampaigning,
    'no majority has granted a PreVote',
    () => scene.until(() => missed() === undefined, longestTimeoutMs),
  );
  const peer = missed();
  if (peer !== undefined)
    scene.judge.fail(rule, expected, `${peer.name} got ${got(peer)}`, peer.name);
}

/** The peers answer nothing by themselves. */
export function silence({ peers }: Scene): void {
  for (const peer of peers) peer.answer = () => null;
}

export function answerAsUsual({ peers }: Scene): void {
  for (const peer of peers) peer.answer = (request) => peer.usualAnswer(request);
}

export function refusePreVotes(peer: Peer, term: number): void {
  peer.answer = (request) =>
    is(request, 'PreVote')
      ? { type: 'PreVoteResult', term, voteGranted: false }
      : peer.usualAnswer(request);
}

export function askForPreVote(scene: Scene, peer: Peer, term: number): Promise<Body | null> {
  return scene.ask(peer, candidacy('PreVote', peer, term));
}

/** The node must grant the pre-vote, unless there is a reason to refuse. */
export async function expectAnswer(
  scene: Scene,
  peer: Peer,
  term: number,
  rule: Rule,
  reasonToRefuse?: string,
): Promise<void> {
  const grants = reasonToRefuse === undefined;
  const ownTerm = scene.terms.shown;
  const answer = await askForPreVote(scene, peer, term);
  if (answer === null) scene.judge.fail(rule, `PreVoteResult for ${peer.name}`, 'none came');
  if (answer['voteGranted'] !== grants) {
    const expected = grants
      ? `a pre-vote for ${peer.name}`
      : `a refusal, because ${reasonToRefuse}`;
    scene.judge.fail(rule, expected, `n1 ${grants ? 'refused' : 'granted'} it`);
  }
  const expected = grants ? term : ownTerm;
  if (answer['term'] === expected) return;
  const broken = grants ? rules.grantPreVote : rules.preVoteChangesNothing;
  scene.judge.fail(broken, `term ${expected} in the result`, `it has term ${answer['term']}`);
}

/** The peer's grant of the node's last PreVote, for the check to deliver. */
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
