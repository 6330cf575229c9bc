/** Stage 4: tests heartbeats and leader changes. All logs are empty. */

import type { Program } from '../program.ts';
import type { Stage } from '../stage.ts';
import {
  askForVote,
  askForVoteTwice,
  campaignAsPeer,
  elect,
  expectCampaign,
  expectCampaignAfterTerm,
  expectCampaignDespite,
  expectFullTimeoutAfterStepDown,
  expectNoOldVote,
  expectVictory,
  leadForLong,
  voteOf,
} from './fixture/elections.ts';
import { Fixture } from './fixture/fixture.ts';
import { cut, heal, settle } from './fixture/followers.ts';
import {
  appendEntries,
  keepLeading,
  keepLeadingForLong,
  makeLeader,
  probe,
} from './fixture/leaders.ts';
import type { Peer } from './fixture/peer.ts';
import { type Check, stageOf } from './fixture/stage-of.ts';
import { maxDelayMs, maxElectionWaitMs, minElectionTimeoutMs, retryMs } from './fixture/timing.ts';
import * as rules from './rules/index.ts';

async function followsLeader(fixture: Fixture): Promise<void> {
  fixture.beginCase('n1 has voted for n3, but n2 has won that term, and sends heartbeats.');
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  n2.term = await campaignAsPeer(fixture, n3, rules.grantVote);
  await keepLeading(fixture, n2, maxElectionWaitMs);
}

async function keepsVoteAsFollower(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n1 has voted for n2, which has won. The RequestVote from n3 in that term arrives late.',
  );
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  n2.term = await campaignAsPeer(fixture, n2, rules.grantVote);
  await probe(fixture, n2);
  await askForVote(fixture, n3, n2.term);

  fixture.beginCase(
    'n1 has voted for n2. It hears from n3, the leader of a later term. Then n3 and n2 request its vote in that term.',
  );
  await probe(fixture, makeLeader(fixture, n3, []));
  await expectNoOldVote(fixture, n3.term, rules.newTermNewVote);
}

async function keepsVoteForLong(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n1 has voted for n2, which has won. The RequestVote from n3 arrives a minute late.',
  );
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  n2.term = await campaignAsPeer(fixture, n2, rules.grantVote);
  await keepLeadingForLong(fixture, n2);
  await askForVoteTwice(fixture, n3, n2.term);
}

async function toleratesRareHeartbeats(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    `n2 leads, and only one heartbeat every ${minElectionTimeoutMs} ms reaches n1.`,
  );
  fixture.checker.blame(rules.electionTimeout, rules.heartbeatRestartsTimer);
  const n2 = makeLeader(fixture, fixture.peer(2), []);
  for (let count = 0; count < 30; count++) {
    const nextMs = fixture.nowMs + minElectionTimeoutMs;
    await probe(fixture, n2);
    await fixture.advance(nextMs - fixture.nowMs);
  }
}

async function refusesDeposedLeader(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n3 has replaced n2 as the leader, and has crashed. n2 still sends heartbeats.',
  );
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  await probe(fixture, makeLeader(fixture, n3, fixture.log.known));
  await fixture.ask(n3, { ...appendEntries(n3, 0, 0), term: n3.term - 2 });
  await expectCampaignDespite(fixture, () => probe(fixture, n2));
}

/**
 * Returns whether the node counts votes only while it is a candidate. If such a node wrongly becomes leader, the cause
 * is that it failed to step down. This probe sends votes that no real peer could send, so it never fails the stage. It
 * only selects which rule to report.
 */
async function countsVotesOnlyAsCandidate(program: Program): Promise<boolean> {
  let isElected = false;
  await new Fixture(program, { stage: 4, nodes: 3 }).run(async (fixture) => {
    await expectCampaign(fixture);
    const votes = fixture.peers.map((peer) => voteOf(peer));
    const vote = async (): Promise<void> => {
      const { term } = fixture;
      await fixture.deliver(...votes.map((it) => ({ ...it, body: { ...it.body, term } })));
      await fixture.advance(maxDelayMs);
    };
    await probe(fixture, makeLeader(fixture, fixture.peer(2), []));
    // If these votes make the follower act as leader, a safety check throws, and `isElected` stays false.
    await vote();
    await expectCampaign(fixture);
    await vote();
    isElected = fixture.terms.leaderTerm !== null;
  });
  return isElected;
}

async function yieldsToWinner(fixture: Fixture): Promise<void> {
  fixture.beginCase('n1 campaigns, but n2 wins that term.');
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  const { term } = await expectCampaign(fixture);
  n2.term = term;
  fixture.checker.blame(rules.candidateYields, rules.acceptLeader);
  fixture.checker.blame(rules.oneVotePerTerm, rules.voteForYourself);
  await probe(fixture, n2);
  await askForVote(fixture, n3, term);
  const cause = (await countsVotesOnlyAsCandidate(fixture.program))
    ? rules.candidateYields
    : rules.countCurrentVotes;
  fixture.checker.blame(cause, rules.stepDown);
  fixture.annotate('To see whether n1 still counts votes, the grader sends it a vote.');
  await fixture.deliver(voteOf(n3));
  await keepLeading(fixture, n2, 2 * maxDelayMs);
}

async function learnsFromLateRefusal(fixture: Fixture): Promise<void> {
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  fixture.beginCase(
    'n1 campaigns, but n2 wins that term. Then n3 refuses to vote for n1, in a response with a later term.',
  );
  n2.term = (await expectCampaign(fixture)).term;
  const refusal = voteOf(n3, false, n2.term + 3);
  await probe(fixture, n2);
  await fixture.deliver(refusal);
  await expectCampaignAfterTerm(fixture, n2.term + 3, rules.adoptHigherTerm);

  fixture.beginCase(
    'n1 has won with the vote from n2. Then n3 refuses to vote for n1, in a response with a later term.',
  );
  const { term } = await elect(fixture, [n2]);
  await fixture.deliver(voteOf(n3, false, term + 3));
  await expectCampaignAfterTerm(fixture, term + 3, rules.leaderStepsDown);
}

async function winsDespiteDeposedLeader(fixture: Fixture): Promise<void> {
  fixture.beginCase('n1 campaigns. A heartbeat from an earlier term arrives, and then a vote.');
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  const campaign = await expectCampaign(fixture);
  const vote = voteOf(n3);
  fixture.checker.blame(rules.refuseStaleLeader, rules.announceVictory);
  await fixture.send(n2, { ...appendEntries(n2, 0, 0), term: campaign.term - 1 });
  await fixture.deliver(vote);
  await expectVictory(fixture, campaign);
}

async function sendsHeartbeats(fixture: Fixture): Promise<void> {
  fixture.beginCase('n1 is the leader. n2 answers it, and n3 does not. No client sends anything.');
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  const { term } = await elect(fixture, [n2]);
  const startMs = fixture.nowMs;
  await fixture.deliver(voteOf(n3));
  await askForVote(fixture, n3, term - 1);
  await askForVote(fixture, n3, term);
  cut(fixture, [n3]);
  await expectHeartbeats(fixture, term, startMs);

  fixture.beginCase('n1 is the leader, and a heartbeat from the deposed leader n2 arrives.');
  fixture.checker.blame(rules.refuseStaleLeader, rules.leaderKeepsLeading, rules.sendHeartbeats);
  await fixture.send(n2, { ...appendEntries(n2, 0, 0), term: term - 1 });
  await expectHeartbeats(fixture, term, startMs);
}

async function expectHeartbeats(fixture: Fixture, term: number, startMs: number): Promise<void> {
  const silenceMs = ({ lastByType }: Peer): number =>
    fixture.nowMs - Math.max(startMs, lastByType.get('AppendEntries')?.atMs ?? 0);
  const findOverduePeer = (): Peer | undefined =>
    fixture.peers.find((peer) => silenceMs(peer) >= (peer.link === 'down' ? retryMs : maxDelayMs));
  await fixture.until(
    () => fixture.terms.leaderTerm !== term || findOverduePeer() !== undefined,
    maxElectionWaitMs,
  );
  if (fixture.terms.leaderTerm !== term) {
    const actual = `it moved to term ${fixture.terms.maxSent}`;
    fixture.checker.fail(
      rules.leaderKeepsLeading,
      `that n1 stays the leader of term ${term}`,
      actual,
    );
  }
  const peer = findOverduePeer();
  if (peer === undefined) return;
  const expected = `AppendEntries for ${peer.name} every 100 ms`;
  fixture.checker.fail(rules.sendHeartbeats, expected, `none was sent for ${silenceMs(peer)} ms`);
}

async function stepsDown(fixture: Fixture): Promise<void> {
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  fixture.beginCase(
    'n1 is the leader, and gets a heartbeat from the leader of a later term. Then the new leader crashes.',
  );
  cut(fixture, [n2, n3]);
  await probe(fixture, makeLeader(fixture, n3, fixture.log.known));
  await expectCampaign(fixture);

  fixture.beginCase("n1 is the leader. It can learn of a later term only through n2's responses.");
  heal(fixture);
  await elect(fixture);
  n2.term = fixture.term + 3;
  fixture.annotate(`n2 has entered term ${n2.term}.`);
  await expectCampaignAfterTerm(fixture, n2.term, rules.leaderStepsDown);

  fixture.beginCase(
    'n1 has been the leader for a long time. Then a response from n2 has a later term.',
  );
  await leadForLong(fixture);
  const laterTerm = fixture.term + 1;
  n2.term = laterTerm;
  await fixture.until(() => fixture.terms.maxReceived === laterTerm, 2 * maxDelayMs);
  await expectFullTimeoutAfterStepDown(fixture, fixture.nowMs);

  fixture.beginCase('n1 is the leader, and n3 asks for its vote in a later term.');
  await elect(fixture);
  await settle(fixture);
  // A leader may ignore the RequestVote that is sent below. If it adopts that request's term instead, it must step
  // down.
  n3.log = fixture.log.known;
  const term = fixture.term + 2;
  const answer = await askForVote(fixture, n3, term);
  if (answer?.term === term && !answer.voteGranted && !fixture.terms.mayBeSticky) {
    fixture.checker.fail(
      rules.newTermNewVote,
      `a vote for n3 in term ${term}`,
      'n1 refused the vote',
    );
  }
  await fixture.advance(2 * maxDelayMs);
}

async function leadsTwice(fixture: Fixture): Promise<void> {
  fixture.beginCase('n1 is the leader, is deposed by n3, and wins again.');
  await elect(fixture);
  await probe(fixture, makeLeader(fixture, fixture.peer(3), fixture.log.known));
  const { term } = await elect(fixture);
  await expectHeartbeats(fixture, term, fixture.nowMs);

  fixture.beginCase('n1 leads for a minute, and only n2 answers.');
  cut(fixture, [fixture.peer(3)]);
  await fixture.passLongWait(() => fixture.terms.leaderTerm === term);
  await expectHeartbeats(fixture, term, fixture.nowMs);
  fixture.beginCase(
    'n1 has been the leader for a minute. The RequestVote from n3 in the same term arrives.',
  );
  await askForVote(fixture, fixture.peer(3), term);
}

export const heartbeatChecks: readonly Check[] = [
  {
    nodes: 3,
    cases: [followsLeader, refusesDeposedLeader, yieldsToWinner, sendsHeartbeats, stepsDown],
  },
  {
    nodes: 3,
    cases: [keepsVoteAsFollower, learnsFromLateRefusal, winsDespiteDeposedLeader],
  },
];

export const heartbeats: Stage = stageOf(
  { number: 4, title: 'Heartbeats', page: '04-heartbeats.md', isOptional: false },
  [
    ...heartbeatChecks,
    { nodes: 3, cases: [keepsVoteForLong, toleratesRareHeartbeats, leadsTwice] },
  ],
);
