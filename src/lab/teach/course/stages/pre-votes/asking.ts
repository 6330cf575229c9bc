/** Cases in which the node asks for pre-votes, and counts them. */

import * as rules from '../rules/index.ts';
import { expectVote, nodeCampaigns, voteOf } from '../scene/elections.ts';
import { cut, heal, releaseResults } from '../scene/followers.ts';
import { expectNoLeader } from '../scene/forwarding.ts';
import { appendEntries, keepLeading, probe, replicateLog } from '../scene/leaders.ts';
import type { Scene } from '../scene/scene.ts';
import { termSymptoms } from '../scene/symptoms.ts';
import { longestTimeoutMs, maxDelayMs, tickMs } from '../scene/timing.ts';
import {
  answerAsUsual,
  askForTerm,
  expectNoElection,
  expectPreVotes,
  grantOf,
  refusalOf,
  refusePreVotes,
  silence,
} from './exchange.ts';

export async function asksFirst(scene: Scene): Promise<void> {
  const { peers } = scene;
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  scene.situation('n1 is cut off from its leader, and from all other nodes.');
  await replicateLog(scene, n2, scene.logOf([1, 1]));
  cut(scene, peers);
  for (let round = 0; round < 2; round++)
    await expectPreVotes(scene, n2.term, rules.askBeforeCampaigning);

  scene.situation(
    'The pre-votes for n1 are delayed, and arrive after a heartbeat from its leader.',
  );
  scene.checker.suspect(rules.countPreVotes, rules.heartbeatRestartsTimer, rules.storeEntries);
  for (const peer of peers) peer.isSlow = true;
  heal(scene);
  await expectPreVotes(scene, n2.term, rules.askBeforeCampaigning);
  await expectNoElection(
    scene,
    rules.countPreVotes,
    'n1 has heard from a leader since it sent PreVote',
    async () => {
      await probe(scene, n2);
      await releaseResults(scene, peers);
      await keepLeading(scene, n2, 2 * maxDelayMs);
    },
  );

  scene.situation(
    'The pre-votes for n1 are delayed. The other nodes enter a later term, and refuse the next PreVote requests from n1.',
  );
  const asked = await expectPreVotes(scene, n2.term, rules.askBeforeCampaigning);
  const later = asked + 5;
  for (const peer of peers) {
    peer.isSlow = false;
    refusePreVotes(peer, later);
  }
  await scene.until(() => scene.terms.maxReceived === later, longestTimeoutMs);
  const askedNext = await expectPreVotes(scene, later, rules.learnTermFromRefusal);
  await expectNoElection(
    scene,
    rules.countCurrentPreVotes,
    `the pre-votes were granted for term ${asked}, but n1 now proposes term ${askedNext}`,
    async () => {
      await releaseResults(scene, peers);
      await scene.advance(maxDelayMs);
    },
  );

  scene.situation('Of five nodes, only n2 grants the pre-vote. Its response arrives three times.');
  n2.answer = (request) => n2.defaultResponse(request);
  n2.copies = 3;
  await expectNoElection(
    scene,
    rules.countPreVotes,
    'only 2 of the 5 nodes have granted the pre-vote',
    () => scene.advance(longestTimeoutMs),
  );

  scene.situation('n2 and n3 grant the pre-vote, but nobody votes. Then n1 is cut off again.');
  scene.checker.suspect(rules.countPreVotes, rules.electionTimeout, rules.winByMajority);
  n3.answer = (request) => n3.defaultResponse(request);
  const { term } = await nodeCampaigns(scene);
  cut(scene, peers);
  await expectPreVotes(scene, term, rules.askBeforeCampaigning);
}

export async function keepsVotesApart(scene: Scene): Promise<void> {
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  for (const isVoteFirst of [true, false]) {
    scene.situation(
      "n1 campaigns in a cluster of 5, and the election times out. n2 grants n1's next pre-vote, and n3's vote from the timed-out election arrives late.",
    );
    answerAsUsual(scene);
    const { term } = await nodeCampaigns(scene);
    scene.trace.rewind(0);
    scene.note(`n1 campaigns in term ${term}.`);
    const vote = voteOf(n3);
    silence(scene);
    await scene.drain();
    await expectPreVotes(scene, term, rules.askBeforeCampaigning);
    scene.checker.suspect(rules.countPreVotes, rules.winByMajority, rules.stepDown);
    await expectNoElection(
      scene,
      rules.countPreVotes,
      'only 2 of the 5 nodes have granted the pre-vote',
      async () => {
        await scene.deliver(...(isVoteFirst ? [vote, grantOf(n2)] : [grantOf(n2), vote]));
        await scene.advance(maxDelayMs);
      },
    );
  }
}

export async function stopsAskingInNewTerm(scene: Scene): Promise<void> {
  const n2 = scene.peer(2);
  scene.situation(
    'n1 asks for pre-votes, and then votes for n2 in the proposed term. The granted pre-votes arrive late.',
  );
  const asked = await expectPreVotes(scene, scene.term, rules.askBeforeCampaigning);
  const grants = scene.peers.map(grantOf);
  await expectVote(scene, n2, asked, rules.newTermNewVote);
  scene.checker.suspect(
    rules.countCurrentPreVotes,
    rules.voteRestartsTimer,
    rules.campaignInNewTerm,
  );
  await expectNoElection(scene, rules.countCurrentPreVotes, 'the term has changed', async () => {
    await scene.deliver(...grants);
    await scene.advance(maxDelayMs);
  });
}

export async function learnsTheNextTerm(scene: Scene): Promise<void> {
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  const learn = async (term: number): Promise<void> => {
    for (const peer of scene.peers) refusePreVotes(peer, term);
    await scene.until(() => scene.terms.maxReceived === term, longestTimeoutMs);
    await expectPreVotes(scene, term, rules.learnTermFromRefusal);
  };
  scene.situation(
    'n1 has voted. The other nodes are already in the term that its PreVote proposes, and refuse it.',
  );
  silence(scene);
  const term = await expectPreVotes(scene, scene.term, rules.askBeforeCampaigning);
  await learn(term);
  scene.note('n1 has not voted in the new term.');
  await expectVote(scene, n3, term, rules.learnTermFromRefusal);

  scene.situation(
    'n1 learns a later term from a refused pre-vote, uses it in a reply, and crashes.',
  );
  scene.checker.suspect(rules.saveTerm, ...termSymptoms);
  n2.term = term;
  await learn(term + 2);
  await scene.ask(n2, appendEntries(n2, 0, 0));
  await scene.restart();
  await probe(scene, n2);
}

export async function refusesClients(scene: Scene): Promise<void> {
  scene.situation('n1 has never heard from a leader, and asks for pre-votes. Clients write.');
  const term = await askForTerm(scene);
  cut(scene, scene.peers);
  await expectPreVotes(scene, term, rules.askBeforeCampaigning);
  await expectNoLeader(scene, 1);
}

export async function needsMajority(scene: Scene): Promise<void> {
  const { checker, peers, terms } = scene;
  scene.situation(
    `n1 is one pre-vote short in a cluster of ${checker.size}. A refusal and a heartbeat from an earlier term arrive before the deciding pre-vote.`,
  );
  silence(scene);
  const [n2, last] = [scene.peer(2), scene.peer(checker.size)];
  const startMs = scene.nowMs;
  await replicateLog(scene, n2, []);
  // Use a shorter wait if the node buffers its output, because its PreVote may appear shortly before its next timeout.
  const gapMs = scene.nowMs === startMs ? maxDelayMs : 2 * tickMs;
  await expectPreVotes(scene, n2.term, rules.askBeforeCampaigning);
  const refusal = refusalOf(last, n2.term);
  const grants = peers.map(grantOf).slice(0, checker.majority - 1);
  const reason = `only ${checker.majority - 1} of the ${checker.size} nodes have granted the pre-vote`;
  await expectNoElection(scene, rules.countPreVotes, reason, async () => {
    await scene.deliver(...grants.slice(1));
    await scene.deliver(refusal);
    await scene.send(last, { ...appendEntries(last, 0, 0), term: n2.term - 1 });
    await scene.advance(gapMs);
  });
  const count = terms.campaigns.length;
  await scene.deliver(...grants.slice(0, 1));
  if (await scene.until(() => terms.campaigns.length > count, maxDelayMs)) return;
  const expected = `RequestVote, because ${checker.majority} of the ${checker.size} nodes have granted the pre-vote`;
  checker.fail(rules.countPreVotes, expected, 'none was sent');
}
