/** Extra 14: a node asks before it raises its term, and the question disturbs nobody. */

import type { Rule, Stage } from '../stage.ts';
import * as rules from './rules/index.ts';
import { campaignsDespite, elect, expectVote, nodeCampaigns } from './scene/elections.ts';
import { cut, heal, releaseResults } from './scene/followers.ts';
import { giveLog, keepLeading, probe } from './scene/leaders.ts';
import { type Body, is, logOf } from './scene/messages.ts';
import type { Peer } from './scene/peer.ts';
import type { Scene } from './scene/scene.ts';
import { stageOf } from './scene/stage-of.ts';
import { dueMs, longestTimeoutMs } from './scene/timing.ts';

/** The node must begin no election while this happens. */
async function expectNoElection(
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
async function expectPreVotes(scene: Scene, term: number, rule: Rule): Promise<void> {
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

function refusePreVotes(peer: Peer, term: number): void {
  peer.answer = (request) =>
    is(request, 'PreVote')
      ? { type: 'PreVoteResult', term, voteGranted: false }
      : peer.usualAnswer(request);
}

function askForPreVote(scene: Scene, peer: Peer, term: number): Promise<Body | null> {
  return scene.ask(peer, {
    type: 'PreVote',
    term,
    candidateId: peer.name,
    lastLogIndex: peer.log.length,
    lastLogTerm: peer.log.at(-1)?.term ?? 0,
  });
}

/** The node must grant the pre-vote, unless there is a reason to refuse. */
async function expectAnswer(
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

async function asksFirst(scene: Scene): Promise<void> {
  const { peers } = scene;
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  scene.situation('n1 is cut off from its leader, and from all other nodes.');
  await giveLog(scene, n2, logOf([1, 1]));
  cut(scene, peers);
  for (let round = 0; round < 2; round++)
    await expectPreVotes(scene, n2.term + 1, rules.askBeforeCampaigning);

  scene.situation('The pre-votes for n1 are delayed, and arrive after a heartbeat of its leader.');
  scene.judge.suspect(rules.countPreVotes, rules.heartbeatRestartsTimer);
  for (const peer of peers) peer.isSlow = true;
  heal(scene);
  await expectPreVotes(scene, n2.term + 1, rules.askBeforeCampaigning);
  await expectNoElection(
    scene,
    rules.countPreVotes,
    'n1 has heard a leader since it asked',
    async () => {
      await probe(scene, n2);
      await releaseResults(scene, peers);
      await keepLeading(scene, n2, 2 * dueMs);
    },
  );

  scene.situation(
    'The pre-votes for n1 are delayed. The other nodes enter term 7, and refuse the next ones.',
  );
  await expectPreVotes(scene, n2.term + 1, rules.askBeforeCampaigning);
  for (const peer of peers) {
    peer.isSlow = false;
    refusePreVotes(peer, 7);
  }
  await scene.until(() => scene.terms.offered === 7, longestTimeoutMs);
  await expectPreVotes(scene, 8, rules.learnTermFromRefusal);
  await expectNoElection(
    scene,
    rules.countCurrentPreVotes,
    `the grants are for term ${n2.term + 1}, and n1 asks for term 8`,
    async () => {
      await releaseResults(scene, peers);
      await scene.pass(dueMs);
    },
  );

  scene.situation('Of five nodes, only n2 grants the pre-vote. Its result arrives three times.');
  n2.answer = (request) => n2.usualAnswer(request);
  n2.copies = 3;
  await expectNoElection(scene, rules.countPreVotes, 'only 2 of the 5 nodes agree', () =>
    scene.pass(longestTimeoutMs),
  );

  scene.situation('n2 and n3 grant the pre-vote, but nobody votes. Then n1 is cut off again.');
  scene.judge.suspect(rules.countPreVotes, rules.electionTimeout, rules.winByMajority);
  n3.answer = (request) => n3.usualAnswer(request);
  const { term } = await nodeCampaigns(scene);
  cut(scene, peers);
  await expectPreVotes(scene, term + 1, rules.askBeforeCampaigning);
}

async function answersPreVotes(scene: Scene): Promise<void> {
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  scene.situation('n1 has just heard its leader. n3 asks for a pre-vote, with a good log.');
  n2.term = 2;
  await giveLog(scene, n2, logOf([1, 2]));
  const next = n2.term + 1;
  n3.log = [...n2.log];
  await expectAnswer(scene, n3, next, rules.protectTheLeader, 'n1 has just heard a leader');

  scene.situation(
    'n1, with the log [1 2], has heard no leader for an election timeout. Others ask for pre-votes.',
  );
  cut(scene, scene.peers);
  await expectPreVotes(scene, next, rules.askBeforeCampaigning);
  for (const peer of scene.peers) peer.answer = () => null;
  heal(scene);
  await expectAnswer(scene, n3, next - 2, rules.grantPreVote, `n1 is in term ${n2.term}`);
  for (const terms of [[1], [1, 1, 1]]) {
    n3.log = logOf(terms);
    await expectAnswer(scene, n3, next, rules.grantPreVote, 'the log of n3 is less up to date');
  }
  n3.log = [...n2.log];
  await expectAnswer(scene, n2, next, rules.grantPreVote);
  await expectAnswer(scene, n3, next, rules.preVoteChangesNothing);
  await expectPreVotes(scene, next, rules.preVoteChangesNothing);
  await expectVote(scene, n2, next, rules.preVoteChangesNothing);

  scene.situation('n3 asks for a pre-vote every 50 ms, and never campaigns.');
  scene.judge.suspect(rules.preVoteChangesNothing, rules.refusalKeepsTimer);
  await campaignsDespite(scene, () => askForPreVote(scene, n3, next + 1));

  scene.situation('n1 leads. n3 asks for a pre-vote, with a good log.');
  scene.judge.suspect(rules.countPreVotes, rules.winByMajority);
  for (const peer of scene.peers) peer.answer = (request) => peer.usualAnswer(request);
  const { term } = await elect(scene);
  await scene.pass(longestTimeoutMs);
  await expectAnswer(scene, n3, term + 1, rules.protectTheLeader, 'n1 leads');
}

export const preVote: Stage = stageOf(
  { number: 14, title: 'Pre-vote', page: '14-pre-vote.md', isExtra: true },
  [
    { nodes: 5, cases: [asksFirst] },
    { nodes: 3, cases: [answersPreVotes] },
  ],
);
