/** Stage 3: tests the node as a candidate. In this stage, the simulated peers do not respond to AppendEntries. */

import { indexFromOne } from '../../../check/wire/wire-rules.ts';
import type { Stage } from '../stage.ts';
import {
  askForVote,
  campaignAsPeer,
  elect,
  expectCampaign,
  expectCampaignDespite,
  expectVictory,
  expectVote,
  repeat,
  voteOf,
  voteRequest,
} from './fixture/elections.ts';
import { Fixture } from './fixture/fixture.ts';
import { is } from './fixture/messages.ts';
import type { Peer } from './fixture/peer.ts';
import { withSimilarIds } from './fixture/setups.ts';
import { type Check, stageOf } from './fixture/stage-of.ts';
import { maxDelayMs, tickMs } from './fixture/timing.ts';
import * as rules from './rules/index.ts';

/**
 * The maximum number of election timeouts to sample. If they are drawn from a 100 ms range, two of these samples almost
 * certainly differ by at least `minSpreadMs`.
 */
const maxElections = 80;
const minSpreadMs = 60;

/** Waits for the node's next election, and returns the time since its previous election. */
async function nextTimeoutMs(fixture: Fixture): Promise<number> {
  const lastMs = fixture.terms.campaigns.at(-1)?.atMs ?? 0;
  const timeoutMs = (await expectCampaign(fixture)).atMs - lastMs;
  // Accept 100 ms instead of the required 150 ms, because buffered output can shorten the observed interval.
  if (timeoutMs >= 100) return timeoutMs;
  return fixture.checker.fail(
    rules.electionTimeout,
    'a timeout of at least 150 ms',
    `${fixture.checker.id} began an election after ${timeoutMs} ms`,
  );
}

async function campaignsAtRandomTimes(fixture: Fixture): Promise<void> {
  fixture.beginCase('n1 does not hear from a leader, and no peer answers its requests.');
  const timeouts: number[] = [];
  // Skip the first timeout, which startup may distort.
  const spreadMs = (): number => Math.max(...timeouts.slice(1)) - Math.min(...timeouts.slice(1));
  while (timeouts.length < 16 || spreadMs() < minSpreadMs) {
    if (timeouts.length === maxElections) {
      const expected = 'timeouts from a range of 100 ms or more';
      const actual = `the timeouts of ${maxElections - 1} elections in a row differed by at most ${spreadMs()} ms`;
      fixture.checker.fail(rules.randomTimeouts, expected, actual);
    }
    timeouts.push(await nextTimeoutMs(fixture));
  }
}

async function timeoutsDifferBetweenNodes(fixture: Fixture): Promise<void> {
  fixture.beginCase('Two processes of the program start together, with different names and seeds.');
  const twin = new Fixture(fixture.program, { stage: 3, nodes: 3, id: 'n0' });
  let differs = false;
  const failure = await twin.run(async () => {
    for (let count = 0; count < maxElections && !differs; count++) {
      const campaign = fixture.terms.campaigns[count] ?? (await expectCampaign(fixture));
      differs = campaign.atMs !== (await expectCampaign(twin)).atMs;
    }
  });
  if (failure !== null) {
    fixture.annotate('The second process is named n0.');
    throw failure.violation;
  }
  if (differs) return;
  const actual = `both processes began ${maxElections} elections at exactly the same times`;
  fixture.checker.fail(rules.randomTimeouts, 'different timeouts on different nodes', actual);
}

async function votesForItself(fixture: Fixture): Promise<void> {
  fixture.beginCase('n1 and n2 campaign in the same term.');
  await askForVote(fixture, fixture.peer(2), (await expectCampaign(fixture)).term);
}

async function waitsAfterVoting(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n2 keeps starting new elections, at intervals shorter than any election timeout.',
  );
  await campaignAsPeer(fixture, fixture.peer(2), rules.newTermNewVote);
  await repeat(fixture, () => askForVote(fixture, fixture.peer(2), fixture.term + 2));

  fixture.beginCase(
    "n1's vote for n2 is lost each time, so n2 keeps repeating its RequestVote in the same term.",
  );
  const term = await campaignAsPeer(fixture, fixture.peer(2), rules.newTermNewVote);
  await repeat(fixture, () => askForVote(fixture, fixture.peer(2), term));
  fixture.annotate('n2 crashes.');
  await expectCampaign(fixture);
}

async function campaignsWhileRefusing(fixture: Fixture): Promise<void> {
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  for (const [lag, why] of [
    [0, 'in which n1 has voted for n2'],
    [1, 'that has ended'],
  ] as const) {
    fixture.beginCase(`No leader sends heartbeats. n3 keeps asking for a vote in a term ${why}.`);
    const term = await campaignAsPeer(fixture, n2, rules.newTermNewVote);
    await expectCampaignDespite(fixture, () => askForVote(fixture, n3, term - lag));
  }
}

async function yieldsToLaterTerms(fixture: Fixture): Promise<void> {
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  fixture.beginCase(
    'n1 campaigns. It receives a refusal with a later term, and then a vote arrives.',
  );
  const { term } = await expectCampaign(fixture);
  await fixture.deliver(voteOf(n2, false, term + 5), voteOf(n3));
  await fixture.advance(maxDelayMs);
  const answer = await askForVote(fixture, n3, term);
  if (answer !== null && answer.term < term + 5) {
    const expected = `term ${term + 5}, adopted from n2's refusal`;
    fixture.checker.fail(rules.stepDown, expected, `n1 answered with term ${answer.term}`);
  }
  await expectVote(fixture, n2, term + 5, rules.newTermNewVote);

  fixture.beginCase('n1 campaigns, and votes for n2 in a later term. Then a vote for n1 arrives.');
  await expectCampaign(fixture);
  const late = voteOf(n3);
  await campaignAsPeer(fixture, n2, rules.newTermNewVote);
  await fixture.deliver(late);
  await fixture.advance(maxDelayMs);
}

async function needsMajority(fixture: Fixture): Promise<void> {
  const { size, majority } = fixture.checker;
  fixture.beginCase(
    `n1 campaigns in a cluster of ${size}, and is one vote short. The others refuse.`,
  );
  await expectCampaign(fixture);
  await fixture.deliver(...fixture.peers.map((peer, at) => voteOf(peer, at < majority - 2)));
  await fixture.advance(maxDelayMs);
}

async function countsVotersOnce(fixture: Fixture): Promise<void> {
  const { size, majority } = fixture.checker;
  fixture.beginCase(
    `n1 campaigns in a cluster of ${size}, and is one vote short. Each vote arrives three times.`,
  );
  await expectCampaign(fixture);
  const votes = fixture.peers.slice(0, majority - 2).map((peer) => voteOf(peer));
  fixture.checker.blame(rules.countVotersOnce, rules.winByMajority);
  await fixture.deliver(...votes, ...votes, ...votes);
  await fixture.advance(maxDelayMs);
}

async function forgetsOldVotes(fixture: Fixture): Promise<void> {
  fixture.beginCase('n1 campaigns twice in a cluster of 5, and gets one vote in each term.');
  fixture.checker.blame(rules.countCurrentVotes, rules.winByMajority);
  await expectCampaign(fixture);
  await fixture.deliver(voteOf(fixture.peer(2)));
  const late = [voteOf(fixture.peer(4)), voteOf(fixture.peer(5))];
  await expectCampaign(fixture);
  await fixture.deliver(voteOf(fixture.peer(3)));
  fixture.annotate('Two votes of the earlier election arrive late.');
  await fixture.deliver(...late);
  await fixture.advance(maxDelayMs);
}

/** Asserts that `fields` are 0, as they must be for an empty log, in the first `type` request that the node sends. */
function expectZeros(fixture: Fixture, type: string, fields: readonly string[]): void {
  const previousOnSent = fixture.onSent;
  let isFirst = true;
  fixture.onSent = (message) => {
    previousOnSent(message);
    if (message.body.type !== type || !isFirst) return;
    isFirst = false;
    // A new leader may already have appended a no-op entry, in which case its log is not empty.
    if (message.body['prevLogTerm'] === fixture.term && message.body['prevLogIndex'] === 1) return;
    const field = fields.find((name) => message.body[name] !== 0);
    if (field === undefined) return;
    const expected = `${field} 0, because the log is empty`;
    fixture.checker.fail(indexFromOne, expected, `${field} is ${message.body[field]}`);
  };
}

async function wins(fixture: Fixture): Promise<void> {
  const { size, majority } = fixture.checker;
  fixture.beginCase(`n1 gets just enough votes in a cluster of ${size}. The others do not answer.`);
  expectZeros(fixture, 'RequestVote', ['lastLogIndex', 'lastLogTerm']);
  expectZeros(fixture, 'AppendEntries', ['prevLogIndex', 'prevLogTerm', 'leaderCommit']);
  const { wonMs } = await elect(fixture, fixture.peers.slice(1 - majority));
  const peerWithoutHeartbeat = (): Peer | undefined =>
    fixture.peers.find(({ lastByType }) => !lastByType.has('AppendEntries'));
  if (
    await fixture.until(
      () => peerWithoutHeartbeat() === undefined,
      (wonMs ?? 0) + maxDelayMs - fixture.nowMs,
    )
  )
    return;
  fixture.checker.fail(
    rules.announceVictory,
    'AppendEntries for every peer',
    `${peerWithoutHeartbeat()?.name} got none`,
  );
}

async function collectsVotes(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n1 campaigns in a cluster of 5. Between the granted votes, it receives refusals and a request from an earlier term.',
  );
  const campaign = await expectCampaign(fixture);
  const votes = [true, false, false, true].map((isGranted, at) =>
    voteOf(fixture.peer(at + 2), isGranted),
  );
  await fixture.deliver(...votes.slice(0, 3));
  for (const term of [campaign.term, campaign.term - 1]) {
    await fixture.send(fixture.peer(3), voteRequest('RequestVote', fixture.peer(3), term));
  }
  await fixture.advance(tickMs);
  await fixture.deliver(...votes.slice(3));
  await expectVictory(fixture, campaign);
}

async function tellsVotersApart(fixture: Fixture): Promise<void> {
  fixture.beginCase('n1 and n10 campaign in the same term.');
  await askForVote(fixture, fixture.peer(10), (await expectCampaign(fixture)).term);

  fixture.beginCase('n1 gets just enough votes to win. The voters include n10, n20, n2 and n21.');
  const campaign = await expectCampaign(fixture);
  const voters = [10, 11, 12, 20, 2, 21, 3, 13, 4, 5].map((number) => fixture.peer(number));
  await fixture.deliver(...voters.map((peer) => voteOf(peer)));
  await expectVictory(fixture, campaign);
}

async function keepsVoteAsLeader(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n1 has won the election. Then it receives RequestVote from n2, which campaigned in the same term.',
  );
  await askForVote(fixture, fixture.peer(2), fixture.term);
}

async function peersIgnoreAppendEntries(fixture: Fixture): Promise<void> {
  for (const peer of fixture.peers) {
    peer.respond = (request) =>
      is(request, 'AppendEntries') ? null : peer.defaultResponse(request);
  }
}

export const electionChecks: readonly Check[] = [
  {
    nodes: 3,
    cases: [
      peersIgnoreAppendEntries,
      votesForItself,
      waitsAfterVoting,
      campaignsWhileRefusing,
      needsMajority,
      yieldsToLaterTerms,
      wins,
      keepsVoteAsLeader,
    ],
  },
  {
    nodes: 5,
    cases: [
      peersIgnoreAppendEntries,
      needsMajority,
      countsVotersOnce,
      forgetsOldVotes,
      collectsVotes,
    ],
  },
];

export const elections: Stage = stageOf(
  { number: 3, title: 'Elections', page: '03-elections.md', isOptional: false },
  [
    { nodes: 3, cases: [campaignsAtRandomTimes, timeoutsDifferBetweenNodes] },
    ...electionChecks,
    ...[5, 4, 2, 7].map((nodes) => ({
      nodes,
      cases: [peersIgnoreAppendEntries, needsMajority, countsVotersOnce, wins],
    })),
    withSimilarIds(peersIgnoreAppendEntries, needsMajority, tellsVotersApart),
  ],
);
