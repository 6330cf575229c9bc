/** Stage 4: tests heartbeats and leader changes. All logs are empty. */

import type { Program } from '../program.ts';
import type { Stage } from '../stage.ts';
import * as rules from './rules/index.ts';
import {
  askForVote,
  askForVoteTwice,
  campaignsBeyond,
  campaignsDespite,
  elect,
  expectNoOldVote,
  expectVictory,
  leadForLong,
  nodeCampaigns,
  rivalCampaigns,
  voteOf,
  waitsWhenDeposed,
} from './scene/elections.ts';
import { cut, heal, settle } from './scene/followers.ts';
import {
  appendEntries,
  keepLeading,
  keepLeadingForLong,
  makeLeader,
  probe,
} from './scene/leaders.ts';
import type { Peer } from './scene/peer.ts';
import { Scene } from './scene/scene.ts';
import { type Check, stageOf } from './scene/stage-of.ts';
import { longestTimeoutMs, maxDelayMs, retryMs, shortestTimeoutMs } from './scene/timing.ts';

async function followsLeader(scene: Scene): Promise<void> {
  scene.situation('n1 has voted for n3, but n2 has won that term, and sends heartbeats.');
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  n2.term = await rivalCampaigns(scene, n3, rules.grantVote);
  await keepLeading(scene, n2, longestTimeoutMs);
}

async function keepsVoteAsFollower(scene: Scene): Promise<void> {
  scene.situation(
    'n1 has voted for n2, which has won. The RequestVote from n3 in that term arrives late.',
  );
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  n2.term = await rivalCampaigns(scene, n2, rules.grantVote);
  await probe(scene, n2);
  await askForVote(scene, n3, n2.term);

  scene.situation(
    'n1 has voted for n2. It hears from n3, the leader of a later term. Then n3 and n2 request its vote in that term.',
  );
  await probe(scene, makeLeader(scene, n3, []));
  await expectNoOldVote(scene, n3.term, rules.newTermNewVote);
}

async function keepsVoteForLong(scene: Scene): Promise<void> {
  scene.situation(
    'n1 has voted for n2, which has won. The RequestVote from n3 arrives a minute late.',
  );
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  n2.term = await rivalCampaigns(scene, n2, rules.grantVote);
  await keepLeadingForLong(scene, n2);
  await askForVoteTwice(scene, n3, n2.term);
}

async function toleratesRareHeartbeats(scene: Scene): Promise<void> {
  scene.situation(`n2 leads, and only one heartbeat every ${shortestTimeoutMs} ms reaches n1.`);
  scene.checker.suspect(rules.electionTimeout, rules.heartbeatRestartsTimer);
  const n2 = makeLeader(scene, scene.peer(2), []);
  for (let count = 0; count < 30; count++) {
    const nextMs = scene.nowMs + shortestTimeoutMs;
    await probe(scene, n2);
    await scene.advance(nextMs - scene.nowMs);
  }
}

async function refusesDeposedLeader(scene: Scene): Promise<void> {
  scene.situation('n3 has replaced n2 as the leader, and has crashed. n2 still sends heartbeats.');
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  await probe(scene, makeLeader(scene, n3, scene.log.known));
  await scene.ask(n3, { ...appendEntries(n3, 0, 0), term: n3.term - 2 });
  await campaignsDespite(scene, () => probe(scene, n2));
}

/**
 * Returns whether the program counts votes only while it is a candidate. If it does, then becoming leader illegally
 * means that it failed to step down. This probe sends votes that no real peer could send, so it never fails the stage;
 * it only selects which rule to report.
 */
async function checksItsRole(program: Program): Promise<boolean> {
  let isElected = false;
  await new Scene(program, { stage: 4, nodes: 3 }).play(async (scene) => {
    await nodeCampaigns(scene);
    const votes = scene.peers.map((peer) => voteOf(peer));
    const vote = async (): Promise<void> => {
      const { term } = scene;
      await scene.deliver(...votes.map((it) => ({ ...it, body: { ...it.body, term } })));
      await scene.advance(maxDelayMs);
    };
    await probe(scene, makeLeader(scene, scene.peer(2), []));
    // If these votes make the follower act as leader, the safety checks abort the check and `isElected` stays false.
    await vote();
    await nodeCampaigns(scene);
    await vote();
    isElected = scene.terms.leading !== null;
  });
  return isElected;
}

async function yieldsToWinner(scene: Scene): Promise<void> {
  scene.situation('n1 campaigns, but n2 wins that term.');
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  const { term } = await nodeCampaigns(scene);
  n2.term = term;
  scene.checker.suspect(rules.candidateYields, rules.acceptLeader);
  scene.checker.suspect(rules.oneVotePerTerm, rules.voteForYourself);
  await probe(scene, n2);
  await askForVote(scene, n3, term);
  const cause = (await checksItsRole(scene.program))
    ? rules.candidateYields
    : rules.countCurrentVotes;
  scene.checker.suspect(cause, rules.stepDown);
  scene.note('To see whether n1 still counts votes, the grader sends it a vote.');
  await scene.deliver(voteOf(n3));
  await keepLeading(scene, n2, 2 * maxDelayMs);
}

async function learnsFromLateRefusal(scene: Scene): Promise<void> {
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  scene.situation(
    'n1 campaigns, but n2 wins that term. Then n3 refuses to vote for n1, in a response with a later term.',
  );
  n2.term = (await nodeCampaigns(scene)).term;
  const refusal = voteOf(n3, false, n2.term + 3);
  await probe(scene, n2);
  await scene.deliver(refusal);
  await campaignsBeyond(scene, n2.term + 3, rules.adoptHigherTerm);

  scene.situation(
    'n1 has won with the vote from n2. Then n3 refuses to vote for n1, in a response with a later term.',
  );
  const { term } = await elect(scene, [n2]);
  await scene.deliver(voteOf(n3, false, term + 3));
  await campaignsBeyond(scene, term + 3, rules.leaderStepsDown);
}

async function winsDespiteDeposedLeader(scene: Scene): Promise<void> {
  scene.situation('n1 campaigns. A heartbeat from an earlier term arrives, and then a vote.');
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  const campaign = await nodeCampaigns(scene);
  const vote = voteOf(n3);
  scene.checker.suspect(rules.refuseStaleLeader, rules.announceVictory);
  await scene.send(n2, { ...appendEntries(n2, 0, 0), term: campaign.term - 1 });
  await scene.deliver(vote);
  await expectVictory(scene, campaign);
}

async function sendsHeartbeats(scene: Scene): Promise<void> {
  scene.situation('n1 is the leader. n2 answers it, and n3 does not. No client sends anything.');
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  const { term } = await elect(scene, [n2]);
  const startMs = scene.nowMs;
  await scene.deliver(voteOf(n3));
  await askForVote(scene, n3, term - 1);
  await askForVote(scene, n3, term);
  cut(scene, [n3]);
  await expectHeartbeats(scene, term, startMs);

  scene.situation('n1 is the leader, and a heartbeat from the deposed leader n2 arrives.');
  scene.checker.suspect(rules.refuseStaleLeader, rules.leaderKeepsLeading, rules.sendHeartbeats);
  await scene.send(n2, { ...appendEntries(n2, 0, 0), term: term - 1 });
  await expectHeartbeats(scene, term, startMs);
}

async function expectHeartbeats(scene: Scene, term: number, startMs: number): Promise<void> {
  const silenceMs = ({ last }: Peer): number =>
    scene.nowMs - Math.max(startMs, last.get('AppendEntries')?.atMs ?? 0);
  const neglected = (): Peer | undefined =>
    scene.peers.find((peer) => silenceMs(peer) >= (peer.link === 'down' ? retryMs : maxDelayMs));
  await scene.until(
    () => scene.terms.leading !== term || neglected() !== undefined,
    longestTimeoutMs,
  );
  if (scene.terms.leading !== term) {
    const actual = `it moved to term ${scene.terms.maxSent}`;
    scene.checker.fail(
      rules.leaderKeepsLeading,
      `that n1 stays the leader of term ${term}`,
      actual,
    );
  }
  const peer = neglected();
  if (peer === undefined) return;
  const expected = `AppendEntries for ${peer.name} every 100 ms`;
  scene.checker.fail(
    rules.sendHeartbeats,
    expected,
    `none was sent for ${silenceMs(peer)} ms`,
    peer.name,
  );
}

async function stepsDown(scene: Scene): Promise<void> {
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  scene.situation(
    'n1 is the leader, and gets a heartbeat from a later term. Then that leader crashes.',
  );
  cut(scene, [n2, n3]);
  await probe(scene, makeLeader(scene, n3, scene.log.known));
  await nodeCampaigns(scene);

  scene.situation(
    'n1 is the leader. It can learn of a later term only from the responses from n2.',
  );
  heal(scene);
  await elect(scene);
  n2.term = scene.term + 3;
  scene.note(`n2 has entered term ${n2.term}.`);
  await campaignsBeyond(scene, n2.term, rules.leaderStepsDown);

  scene.situation(
    'n1 has been the leader for a long time. Then a response from n2 has a later term.',
  );
  await leadForLong(scene);
  const laterTerm = scene.term + 1;
  n2.term = laterTerm;
  await scene.until(() => scene.terms.maxReceived === laterTerm, 2 * maxDelayMs);
  await waitsWhenDeposed(scene, scene.nowMs);

  scene.situation('n1 is the leader, and n3 asks for its vote in a later term.');
  await elect(scene);
  await settle(scene);
  // A leader may ignore the following RequestVote. If it adopts the request's term instead, it must step down.
  n3.log = scene.log.known;
  const term = scene.term + 2;
  const answer = await askForVote(scene, n3, term);
  if (answer?.term === term && !answer.voteGranted && !scene.terms.mayBeSticky) {
    scene.checker.fail(
      rules.newTermNewVote,
      `a vote for n3 in term ${term}`,
      'n1 refused the vote',
    );
  }
  await scene.advance(2 * maxDelayMs);
}

async function leadsTwice(scene: Scene): Promise<void> {
  scene.situation('n1 is the leader, is deposed by n3, and wins again.');
  await elect(scene);
  await probe(scene, makeLeader(scene, scene.peer(3), scene.log.known));
  const { term } = await elect(scene);
  await expectHeartbeats(scene, term, scene.nowMs);

  scene.situation('n1 leads for a minute, and only n2 answers.');
  cut(scene, [scene.peer(3)]);
  await scene.passLongWait(() => scene.terms.leading === term);
  await expectHeartbeats(scene, term, scene.nowMs);
  scene.situation(
    'n1 has been the leader for a minute. The RequestVote from n3 in the same term arrives.',
  );
  await askForVote(scene, scene.peer(3), term);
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
  { number: 4, title: 'Heartbeats', page: '04-heartbeats.md', isExtra: false },
  [
    ...heartbeatChecks,
    { nodes: 3, cases: [keepsVoteForLong, toleratesRareHeartbeats, leadsTwice] },
  ],
);
