/** Stage 2: the node as a voter. All logs are empty. */

import type { Stage } from '../stage.ts';
import {
  askForVote,
  campaignAsPeer,
  expectVote,
  failNoResponse,
  voteRequest,
} from './fixture/elections.ts';
import type { Fixture } from './fixture/fixture.ts';
import type { Peer } from './fixture/peer.ts';
import { withSimilarIds } from './fixture/setups.ts';
import { stageOf } from './fixture/stage-of.ts';
import * as rules from './rules/index.ts';

async function votesOnce(fixture: Fixture): Promise<void> {
  fixture.beginCase('n2 and n3 campaign in the same term. n2 requests a vote first.');
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  const term = await campaignAsPeer(fixture, n2, rules.grantVote);
  await expectRefusal(fixture, n3, term);
  await expectRefusal(fixture, n3, term);
  fixture.annotate(
    'n2 has not received the response, and repeats its RequestVote. n3 also repeats its request.',
  );
  await expectVote(fixture, n2, term, rules.repeatVote);
  await expectRefusal(fixture, n3, term);
}

async function votesInEachTerm(fixture: Fixture): Promise<void> {
  fixture.beginCase('n1 has voted for n2, but nobody has won. New elections follow.');
  fixture.annotate(`n1 has voted for n2 in term ${fixture.term}.`);
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  await expectRefusal(fixture, n2, await campaignAsPeer(fixture, n3, rules.newTermNewVote));
  await expectRefusal(fixture, n2, await campaignAsPeer(fixture, n3, rules.newTermNewVote));
}

async function refusesEarlierTerms(fixture: Fixture): Promise<void> {
  fixture.beginCase('Requests from an earlier election arrive late.');
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  const term = await campaignAsPeer(fixture, n2, rules.newTermNewVote);
  await expectRefusal(fixture, n2, term - 1);
  await expectRefusal(fixture, n3, term - 1);
  fixture.annotate(`The delayed requests must not have changed n1's state in term ${term}.`);
  await expectRefusal(fixture, n3, term);
  await expectVote(fixture, n2, term, rules.repeatVote);
}

async function comparesMultiDigitTerms(fixture: Fixture): Promise<void> {
  fixture.beginCase('The terms reach two digits. The requests also contain an unknown field.');
  for (const minTerm of [9, 10, 11, 100_001]) {
    const term = Math.max(minTerm, fixture.term + 1);
    const peer = fixture.peer(2 + (term % 2));
    const answer = await fixture.ask(peer, { ...voteRequest('RequestVote', peer, term), note: [] });
    if (answer === null) failNoResponse(fixture, peer, 'RequestVote');
    if (answer['term'] !== term) {
      const actual = `the response has term ${answer['term']}`;
      fixture.checker.fail(rules.adoptHigherTerm, `term ${term} in the response`, actual);
    }
    await expectVote(fixture, peer, term, rules.newTermNewVote);
    await expectRefusal(fixture, peer, term - 1);
  }
}

async function tellsCandidatesApart(fixture: Fixture): Promise<void> {
  for (const [first, second] of [
    [2, 20],
    [20, 2],
    [20, 21],
    [2, 12],
  ] as const) {
    fixture.beginCase(
      `n${first} and n${second} campaign in the same term. n${first} requests a vote first.`,
    );
    const term = await campaignAsPeer(fixture, fixture.peer(first), rules.grantVote);
    await expectRefusal(fixture, fixture.peer(second), term);
  }
}

/**
 * Requests a vote that the node must reject. Checks only that a response arrives, because `TermWatcher` already fails
 * the test if the vote is wrongly granted.
 */
async function expectRefusal(fixture: Fixture, peer: Peer, term: number): Promise<void> {
  if ((await askForVote(fixture, peer, term)) === null)
    failNoResponse(fixture, peer, 'RequestVote');
}

export const termsAndVotes: Stage = stageOf(
  { number: 2, title: 'Terms and votes', page: '02-terms-and-votes.md', isOptional: false },
  [
    { nodes: 3, cases: [votesOnce, votesInEachTerm, refusesEarlierTerms, comparesMultiDigitTerms] },
    withSimilarIds(tellsCandidatesApart),
  ],
);
