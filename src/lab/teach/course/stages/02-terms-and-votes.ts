/** Stage 2: the node as a voter. All logs are empty. */

import type { Stage } from '../stage.ts';
import * as rules from './rules/index.ts';
import {
  askForVote,
  expectVote,
  failNoResponse,
  rivalCampaigns,
  voteRequest,
} from './scene/elections.ts';
import type { Peer } from './scene/peer.ts';
import type { Scene } from './scene/scene.ts';
import { withSimilarIds } from './scene/setups.ts';
import { stageOf } from './scene/stage-of.ts';

async function votesOnce(scene: Scene): Promise<void> {
  scene.situation('n2 and n3 campaign in the same term. n2 requests a vote first.');
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  const term = await rivalCampaigns(scene, n2, rules.grantVote);
  await expectRefusal(scene, n3, term);
  await expectRefusal(scene, n3, term);
  scene.note(
    'n2 has not received the response, and repeats its RequestVote. n3 also repeats its request.',
  );
  await expectVote(scene, n2, term, rules.repeatVote);
  await expectRefusal(scene, n3, term);
}

async function votesInEachTerm(scene: Scene): Promise<void> {
  scene.situation('n1 has voted for n2, but nobody has won. New elections follow.');
  scene.note(`n1 has voted for n2 in term ${scene.term}.`);
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  await expectRefusal(scene, n2, await rivalCampaigns(scene, n3, rules.newTermNewVote));
  await expectRefusal(scene, n2, await rivalCampaigns(scene, n3, rules.newTermNewVote));
}

async function refusesEarlierTerms(scene: Scene): Promise<void> {
  scene.situation('Requests from an earlier election arrive late.');
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  const term = await rivalCampaigns(scene, n2, rules.newTermNewVote);
  await expectRefusal(scene, n2, term - 1);
  await expectRefusal(scene, n3, term - 1);
  scene.note(`The delayed requests must not have changed n1's state in term ${term}.`);
  await expectRefusal(scene, n3, term);
  await expectVote(scene, n2, term, rules.repeatVote);
}

async function countsBeyondNine(scene: Scene): Promise<void> {
  scene.situation('The terms grow beyond 9. The requests also contain an unknown field.');
  for (const least of [9, 10, 11, 100_001]) {
    const term = Math.max(least, scene.term + 1);
    const peer = scene.peer(2 + (term % 2));
    const answer = await scene.ask(peer, { ...voteRequest('RequestVote', peer, term), note: [] });
    if (answer === null) failNoResponse(scene, peer, 'RequestVote');
    if (answer['term'] !== term) {
      const actual = `the response has term ${answer['term']}`;
      scene.checker.fail(rules.adoptHigherTerm, `term ${term} in the response`, actual);
    }
    await expectVote(scene, peer, term, rules.newTermNewVote);
    await expectRefusal(scene, peer, term - 1);
  }
}

async function tellsCandidatesApart(scene: Scene): Promise<void> {
  for (const [first, second] of [
    [2, 20],
    [20, 2],
    [20, 21],
    [2, 12],
  ] as const) {
    scene.situation(
      `n${first} and n${second} campaign in the same term. n${first} requests a vote first.`,
    );
    const term = await rivalCampaigns(scene, scene.peer(first), rules.grantVote);
    await expectRefusal(scene, scene.peer(second), term);
  }
}

/**
 * Requests a vote that the node must reject. Checks only that a response arrives, because `TermWatcher` already fails
 * the test if the vote is wrongly granted.
 */
async function expectRefusal(scene: Scene, peer: Peer, term: number): Promise<void> {
  if ((await askForVote(scene, peer, term)) === null) failNoResponse(scene, peer, 'RequestVote');
}

export const termsAndVotes: Stage = stageOf(
  { number: 2, title: 'Terms and votes', page: '02-terms-and-votes.md', isExtra: false },
  [
    { nodes: 3, cases: [votesOnce, votesInEachTerm, refusesEarlierTerms, countsBeyondNine] },
    withSimilarIds(tellsCandidatesApart),
  ],
);
