/** Cases in which the node asks for pre-votes, and counts them. */

import { expectCampaign, expectVote, voteOf } from '../fixture/elections.ts';
import type { Fixture } from '../fixture/fixture.ts';
import { cut, heal, releaseResults } from '../fixture/followers.ts';
import { expectNoLeader } from '../fixture/forwarding.ts';
import { appendEntries, keepLeading, probe, replicateLog } from '../fixture/leaders.ts';
import { termSymptoms } from '../fixture/symptoms.ts';
import { maxDelayMs, maxElectionWaitMs, tickMs } from '../fixture/timing.ts';
import * as rules from '../rules/index.ts';
import {
  askForTerm,
  expectNoElection,
  expectPreVotes,
  grantOf,
  mutePeers,
  refusalOf,
  refusePreVotes,
  restoreDefaultResponses,
} from './exchange.ts';

export async function sendsPreVoteBeforeElection(fixture: Fixture): Promise<void> {
  const { peers } = fixture;
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  fixture.beginCase('n1 is cut off from its leader, and from all other nodes.');
  await replicateLog(fixture, n2, fixture.logOf([1, 1]));
  cut(fixture, peers);
  for (let round = 0; round < 2; round++)
    await expectPreVotes(fixture, n2.term, rules.askBeforeCampaigning);

  fixture.beginCase(
    'The pre-votes for n1 are delayed, and arrive after a heartbeat from its leader.',
  );
  fixture.checker.blame(rules.countPreVotes, rules.heartbeatRestartsTimer, rules.storeEntries);
  for (const peer of peers) peer.holdsResponses = true;
  heal(fixture);
  await expectPreVotes(fixture, n2.term, rules.askBeforeCampaigning);
  await expectNoElection(
    fixture,
    rules.countPreVotes,
    'n1 has heard from a leader since it sent PreVote',
    async () => {
      await probe(fixture, n2);
      await releaseResults(fixture, peers);
      await keepLeading(fixture, n2, 2 * maxDelayMs);
    },
  );

  fixture.beginCase(
    'The pre-votes for n1 are delayed. The other nodes enter a later term, and refuse the next PreVote requests from n1.',
  );
  const proposedTerm = await expectPreVotes(fixture, n2.term, rules.askBeforeCampaigning);
  const later = proposedTerm + 5;
  for (const peer of peers) {
    peer.holdsResponses = false;
    refusePreVotes(peer, later);
  }
  await fixture.until(() => fixture.terms.maxReceived === later, maxElectionWaitMs);
  const nextProposedTerm = await expectPreVotes(fixture, later, rules.learnTermFromRefusal);
  await expectNoElection(
    fixture,
    rules.countCurrentPreVotes,
    `the pre-votes were granted for term ${proposedTerm}, but n1 now proposes term ${nextProposedTerm}`,
    async () => {
      await releaseResults(fixture, peers);
      await fixture.advance(maxDelayMs);
    },
  );

  fixture.beginCase(
    'Of five nodes, only n2 grants the pre-vote. Its response arrives three times.',
  );
  n2.respond = (request) => n2.defaultResponse(request);
  n2.copies = 3;
  await expectNoElection(
    fixture,
    rules.countPreVotes,
    'only 2 of the 5 nodes have granted the pre-vote',
    () => fixture.advance(maxElectionWaitMs),
  );

  fixture.beginCase('n2 and n3 grant the pre-vote, but nobody votes. Then n1 is cut off again.');
  fixture.checker.blame(rules.countPreVotes, rules.electionTimeout, rules.winByMajority);
  n3.respond = (request) => n3.defaultResponse(request);
  const { term } = await expectCampaign(fixture);
  cut(fixture, peers);
  await expectPreVotes(fixture, term, rules.askBeforeCampaigning);
}

export async function keepsVotesApart(fixture: Fixture): Promise<void> {
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  for (const isVoteFirst of [true, false]) {
    fixture.beginCase(
      "n1 campaigns in a cluster of 5, and the election times out. n2 grants n1's next pre-vote, and n3's vote from the timed-out election arrives late.",
    );
    restoreDefaultResponses(fixture);
    const { term } = await expectCampaign(fixture);
    fixture.trace.rewind(0);
    fixture.annotate(`n1 campaigns in term ${term}.`);
    const vote = voteOf(n3);
    mutePeers(fixture);
    await fixture.drain();
    await expectPreVotes(fixture, term, rules.askBeforeCampaigning);
    fixture.checker.blame(rules.countPreVotes, rules.winByMajority, rules.stepDown);
    await expectNoElection(
      fixture,
      rules.countPreVotes,
      'only 2 of the 5 nodes have granted the pre-vote',
      async () => {
        await fixture.deliver(...(isVoteFirst ? [vote, grantOf(n2)] : [grantOf(n2), vote]));
        await fixture.advance(maxDelayMs);
      },
    );
  }
}

export async function abandonsPreVoteInNewTerm(fixture: Fixture): Promise<void> {
  const n2 = fixture.peer(2);
  fixture.beginCase(
    'n1 asks for pre-votes, and then votes for n2 in the proposed term. The granted pre-votes arrive late.',
  );
  const proposedTerm = await expectPreVotes(fixture, fixture.term, rules.askBeforeCampaigning);
  const grants = fixture.peers.map(grantOf);
  await expectVote(fixture, n2, proposedTerm, rules.newTermNewVote);
  fixture.checker.blame(
    rules.countCurrentPreVotes,
    rules.voteRestartsTimer,
    rules.campaignInNewTerm,
  );
  await expectNoElection(fixture, rules.countCurrentPreVotes, 'the term has changed', async () => {
    await fixture.deliver(...grants);
    await fixture.advance(maxDelayMs);
  });
}

export async function learnsTheNextTerm(fixture: Fixture): Promise<void> {
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  const learn = async (term: number): Promise<void> => {
    for (const peer of fixture.peers) refusePreVotes(peer, term);
    await fixture.until(() => fixture.terms.maxReceived === term, maxElectionWaitMs);
    await expectPreVotes(fixture, term, rules.learnTermFromRefusal);
  };
  fixture.beginCase(
    "n1 has voted in its current term. The other nodes are already in the term that n1's PreVote proposes, so they refuse the pre-vote.",
  );
  mutePeers(fixture);
  const term = await expectPreVotes(fixture, fixture.term, rules.askBeforeCampaigning);
  await learn(term);
  fixture.annotate('n1 has not voted in the new term.');
  await expectVote(fixture, n3, term, rules.learnTermFromRefusal);

  fixture.beginCase(
    'n1 learns of a later term from a refused pre-vote. It sends a reply that carries that term, and then crashes.',
  );
  fixture.checker.blame(rules.saveTerm, ...termSymptoms);
  n2.term = term;
  await learn(term + 2);
  await fixture.ask(n2, appendEntries(n2, 0, 0));
  await fixture.restart();
  await probe(fixture, n2);
}

export async function refusesClients(fixture: Fixture): Promise<void> {
  fixture.beginCase('n1 has never heard from a leader, and asks for pre-votes. Clients write.');
  const term = await askForTerm(fixture);
  cut(fixture, fixture.peers);
  await expectPreVotes(fixture, term, rules.askBeforeCampaigning);
  await expectNoLeader(fixture, 1);
}

export async function needsMajority(fixture: Fixture): Promise<void> {
  const { checker, peers, terms } = fixture;
  fixture.beginCase(
    `n1 is one pre-vote short in a cluster of ${checker.size}. A refusal and a heartbeat from an earlier term arrive before the deciding pre-vote.`,
  );
  mutePeers(fixture);
  const [n2, last] = [fixture.peer(2), fixture.peer(checker.size)];
  const startMs = fixture.nowMs;
  await replicateLog(fixture, n2, []);
  // If the node buffers its output, the grader may see its PreVote only shortly before the node times out again. Use a
  // shorter wait in that case.
  const gapMs = fixture.nowMs === startMs ? maxDelayMs : 2 * tickMs;
  await expectPreVotes(fixture, n2.term, rules.askBeforeCampaigning);
  const refusal = refusalOf(last, n2.term);
  const grants = peers.map(grantOf).slice(0, checker.majority - 1);
  const reason = `only ${checker.majority - 1} of the ${checker.size} nodes have granted the pre-vote`;
  await expectNoElection(fixture, rules.countPreVotes, reason, async () => {
    await fixture.deliver(...grants.slice(1));
    await fixture.deliver(refusal);
    await fixture.send(last, { ...appendEntries(last, 0, 0), term: n2.term - 1 });
    await fixture.advance(gapMs);
  });
  const count = terms.campaigns.length;
  await fixture.deliver(...grants.slice(0, 1));
  if (await fixture.until(() => terms.campaigns.length > count, maxDelayMs)) return;
  const expected = `RequestVote, because ${checker.majority} of the ${checker.size} nodes have granted the pre-vote`;
  checker.fail(rules.countPreVotes, expected, 'none was sent');
}
