/** Stage 4: keeping a leader, and losing one. All logs are empty. */

import type { Stage } from '../stage.ts';
import * as rules from './rules/index.ts';
import {
  askForVote,
  campaignsDespite,
  elect,
  nodeCampaigns,
  rivalCampaigns,
  voteOf,
} from './scene/elections.ts';
import { cut, heal } from './scene/followers.ts';
import { crown, keepLeading, probe } from './scene/leaders.ts';
import type { Peer } from './scene/peer.ts';
import type { Scene } from './scene/scene.ts';
import { stageOf } from './scene/stage-of.ts';
import { dueMs, longestTimeoutMs } from './scene/timing.ts';

/** A leader may wait this long for a result, before it sends to that follower again. */
const retryMs = 1000;

async function followsLeader(scene: Scene): Promise<void> {
  scene.situation('n1 has voted for n3, but n2 has won that term, and sends heartbeats.');
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  n2.term = await rivalCampaigns(scene, n3, rules.grantVote);
  await keepLeading(scene, n2, longestTimeoutMs);
}

async function refusesDeposedLeader(scene: Scene): Promise<void> {
  scene.situation('n3 has replaced n2 as the leader, and has crashed. n2 still sends heartbeats.');
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  await probe(scene, crown(scene, n3, []));
  await campaignsDespite(scene, () => probe(scene, n2));
}

async function yieldsToWinner(scene: Scene): Promise<void> {
  scene.situation('n1 campaigns, but n2 wins that term.');
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  const { term } = await nodeCampaigns(scene);
  n2.term = term;
  scene.judge.suspect(rules.candidateYields, rules.stepDown, rules.acceptLeader);
  scene.judge.suspect(rules.oneVotePerTerm, rules.voteForYourself);
  await probe(scene, n2);
  await askForVote(scene, n3, term);
  scene.say('To see whether n1 is still a candidate, the grader sends it a vote.');
  await scene.deliver(voteOf(n3));
  await keepLeading(scene, n2, 2 * dueMs);
}

async function sendsHeartbeats(scene: Scene): Promise<void> {
  scene.situation('n1 leads. n2 answers it, and n3 does not. No client sends anything.');
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  const { term } = await elect(scene, [n2]);
  const startMs = scene.nowMs;
  await scene.deliver(voteOf(n3));
  await askForVote(scene, n3, term - 1);
  cut(scene, [n3]);
  const silenceMs = ({ last }: Peer): number =>
    scene.nowMs - Math.max(startMs, last.get('AppendEntries')?.atMs ?? 0);
  const neglected = (): Peer | undefined =>
    scene.peers.find((peer) => silenceMs(peer) > (peer === n3 ? retryMs : dueMs));
  await scene.until(
    () => scene.terms.leading !== term || neglected() !== undefined,
    longestTimeoutMs,
  );
  if (scene.terms.leading !== term) {
    const came = `it went on to term ${scene.terms.shown}`;
    scene.judge.fail(rules.leaderKeepsLeading, `that n1 stays the leader of term ${term}`, came);
  }
  const peer = neglected();
  if (peer === undefined) return;
  const expected = `AppendEntries for ${peer.name} every 100 ms`;
  scene.judge.fail(
    rules.sendHeartbeats,
    expected,
    `none came for ${silenceMs(peer)} ms`,
    peer.name,
  );
}

async function stepsDown(scene: Scene): Promise<void> {
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  scene.situation('n1 leads, and gets a heartbeat of a later term. Then that leader crashes.');
  cut(scene, [n2, n3]);
  await probe(scene, crown(scene, n3, []));
  await nodeCampaigns(scene);

  scene.situation('n1 leads. Only the results of n2 tell it of a later term.');
  heal(scene);
  await elect(scene);
  n2.term = scene.term + 3;
  scene.say(`n2 has entered term ${n2.term}.`);
  await nodeCampaigns(scene);

  scene.situation('n1 leads, and n3 asks for its vote in a later term.');
  await elect(scene);
  // A leader may ignore this request. If it adopts the term, the watchers expect a follower.
  await askForVote(scene, n3, scene.term + 2);
  await scene.pass(2 * dueMs);
}

export const heartbeats: Stage = stageOf(
  { number: 4, title: 'Heartbeats', page: '04-heartbeats.md', isExtra: false },
  [
    {
      nodes: 3,
      cases: [followsLeader, refusesDeposedLeader, yieldsToWinner, sendsHeartbeats, stepsDown],
    },
  ],
);
