/** Stage 3: the node as a candidate. Nobody answers its AppendEntries yet. */

import type { Stage } from '../stage.ts';
import * as rules from './rules/index.ts';
import {
  askForVote,
  campaignsDespite,
  elect,
  expectVote,
  nodeCampaigns,
  repeat,
  rivalCampaigns,
  voteOf,
} from './scene/elections.ts';
import { is } from './scene/messages.ts';
import type { Peer } from './scene/peer.ts';
import { Scene } from './scene/scene.ts';
import { stageOf } from './scene/stage-of.ts';
import { dueMs } from './scene/timing.ts';

/** Enough elections to see two different timeouts, even if the node has only two values. */
const maxElections = 30;

/** The time from one election of the node to its next. */
async function nextTimeoutMs(scene: Scene): Promise<number> {
  const lastMs = scene.terms.campaigns.at(-1)?.atMs ?? 0;
  const timeoutMs = (await nodeCampaigns(scene)).atMs - lastMs;
  // Two requests that each wait for a timer of 100 ms can be that close.
  if (timeoutMs >= 100) return timeoutMs;
  return scene.judge.fail(
    rules.electionTimeout,
    'a timeout of at least 150 ms',
    `${scene.judge.id} began an election after ${timeoutMs} ms`,
  );
}

async function campaignsAtRandomTimes(scene: Scene): Promise<void> {
  scene.situation('n1 hears no leader, and nobody answers its requests.');
  const timeouts: number[] = [];
  // The first timeout may differ only because of the start.
  const varies = (): boolean => new Set(timeouts.slice(1)).size > 1;
  while (timeouts.length < 6 || !varies()) {
    if (timeouts.length === maxElections) {
      const came = `${maxElections - 1} elections in a row each began ${timeouts.at(-1)} ms after the one before`;
      scene.judge.fail(rules.randomTimeouts, 'timeouts that differ', came, 'n2');
    }
    timeouts.push(await nextTimeoutMs(scene));
  }
}

async function differsFromItsTwin(scene: Scene): Promise<void> {
  scene.situation('Two processes of the program start together, with different names and seeds.');
  const twin = new Scene(scene.program, { stage: 3, nodes: 3, id: 'n0' });
  let differs = false;
  const failure = await twin.play(async () => {
    for (let count = 0; count < maxElections && !differs; count++) {
      const campaign = scene.terms.campaigns[count] ?? (await nodeCampaigns(scene));
      differs = campaign.atMs !== (await nodeCampaigns(twin)).atMs;
    }
  });
  if (failure !== null) {
    scene.say('The second process is named n0.');
    throw failure.mistake;
  }
  if (differs) return;
  const came = `both began ${maxElections} elections at the very same times`;
  scene.judge.fail(rules.randomTimeouts, 'different timeouts on different nodes', came, 'n2');
}

async function votesForItself(scene: Scene): Promise<void> {
  scene.situation('n1 and n2 campaign in the same term.');
  await askForVote(scene, scene.peer(2), (await nodeCampaigns(scene)).term);
}

async function waitsAfterVoting(scene: Scene): Promise<void> {
  scene.situation('n2 begins one election after the other, faster than any timeout.');
  await rivalCampaigns(scene, scene.peer(2), rules.newTermNewVote);
  await repeat(scene, () => askForVote(scene, scene.peer(2), scene.term + 2));
}

async function campaignsWhileRefusing(scene: Scene): Promise<void> {
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  for (const [lag, why] of [
    [0, 'in which n1 has voted for n2'],
    [1, 'that is over'],
  ] as const) {
    scene.situation(`No leader is heard. n3 keeps asking for a vote in a term ${why}.`);
    const term = await rivalCampaigns(scene, n2, rules.newTermNewVote);
    await campaignsDespite(scene, () => askForVote(scene, n3, term - lag));
  }
}

async function yieldsToLaterTerms(scene: Scene): Promise<void> {
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  scene.situation('n1 campaigns. A refusal tells it of a later term, and then a vote arrives.');
  const { term } = await nodeCampaigns(scene);
  await scene.deliver(voteOf(n2, false, term + 5), voteOf(n3));
  await scene.pass(dueMs);
  const answer = await askForVote(scene, n3, term);
  if (answer !== null && answer.term < term + 5) {
    const expected = `term ${term + 5}, which the refusal of n2 had`;
    scene.judge.fail(rules.stepDown, expected, `n1 answered with term ${answer.term}`);
  }
  await expectVote(scene, n2, term + 5, rules.newTermNewVote);

  scene.situation('n1 campaigns, and votes for n2 in a later term. Then a vote for n1 arrives.');
  await nodeCampaigns(scene);
  const late = voteOf(n3);
  await rivalCampaigns(scene, n2, rules.newTermNewVote);
  await scene.deliver(late);
  await scene.pass(dueMs);
}

async function needsMajority(scene: Scene): Promise<void> {
  const { size, majority } = scene.judge;
  scene.situation(
    `n1 campaigns in a cluster of ${size}, and is one vote short. The others refuse.`,
  );
  await nodeCampaigns(scene);
  await scene.deliver(...scene.peers.map((peer, at) => voteOf(peer, at < majority - 2)));
  await scene.pass(dueMs);
}

async function countsVotersOnce(scene: Scene): Promise<void> {
  scene.situation('n1 campaigns in a cluster of 5. The vote of n2 arrives three times.');
  await nodeCampaigns(scene);
  const vote = voteOf(scene.peer(2));
  scene.judge.suspect(rules.countVotersOnce, rules.winByMajority);
  await scene.deliver(vote, vote, vote);
  await scene.pass(dueMs);
}

async function forgetsOldVotes(scene: Scene): Promise<void> {
  scene.situation('n1 campaigns twice in a cluster of 5, and gets one vote in each term.');
  scene.judge.suspect(rules.countCurrentVotes, rules.winByMajority);
  await nodeCampaigns(scene);
  await scene.deliver(voteOf(scene.peer(2)));
  const late = [voteOf(scene.peer(4)), voteOf(scene.peer(5))];
  await nodeCampaigns(scene);
  await scene.deliver(voteOf(scene.peer(3)));
  scene.say('Two votes of the earlier election arrive late.');
  await scene.deliver(...late);
  await scene.pass(dueMs);
}

async function wins(scene: Scene): Promise<void> {
  const { size, majority } = scene.judge;
  scene.situation(`n1 gets just enough votes in a cluster of ${size}. The others do not answer.`);
  const { wonMs } = await elect(scene, scene.peers.slice(1 - majority));
  const untold = (): Peer | undefined => scene.peers.find(({ last }) => !last.has('AppendEntries'));
  if (await scene.until(() => untold() === undefined, (wonMs ?? 0) + dueMs - scene.nowMs)) return;
  scene.judge.fail(
    rules.announceVictory,
    'AppendEntries for every peer',
    `${untold()?.name} got none`,
  );
}

async function keepsVoteAsLeader(scene: Scene): Promise<void> {
  scene.situation('n1 has won. The request of n2, which has campaigned in the same term, arrives.');
  await askForVote(scene, scene.peer(2), scene.term);
}

async function ignoringLeaders(scene: Scene): Promise<void> {
  for (const peer of scene.peers) {
    peer.answer = (request) => (is(request, 'AppendEntries') ? null : peer.usualAnswer(request));
  }
}

export const elections: Stage = stageOf(
  { number: 3, title: 'Elections', page: '03-elections.md', isExtra: false },
  [
    {
      nodes: 3,
      cases: [
        ignoringLeaders,
        campaignsAtRandomTimes,
        differsFromItsTwin,
        votesForItself,
        waitsAfterVoting,
        campaignsWhileRefusing,
        needsMajority,
        yieldsToLaterTerms,
        wins,
        keepsVoteAsLeader,
      ],
    },
    { nodes: 5, cases: [ignoringLeaders, needsMajority, countsVotersOnce, forgetsOldVotes, wins] },
    { nodes: 4, cases: [ignoringLeaders, needsMajority, wins] },
  ],
);
