/** Stage 3: tests the node as a candidate. In this stage, the simulated peers do not respond to AppendEntries. */

import { indexFromOne } from '../../../check/wire/wire-rules.ts';
import type { Stage } from '../stage.ts';
import * as rules from './rules/index.ts';
import {
  askForVote,
  campaignsDespite,
  elect,
  expectVictory,
  expectVote,
  nodeCampaigns,
  repeat,
  rivalCampaigns,
  voteOf,
  voteRequest,
} from './scene/elections.ts';
import { is } from './scene/messages.ts';
import type { Peer } from './scene/peer.ts';
import { Scene } from './scene/scene.ts';
import { withSimilarIds } from './scene/setups.ts';
import { type Check, stageOf } from './scene/stage-of.ts';
import { maxDelayMs, tickMs } from './scene/timing.ts';

/**
 * The maximum number of election timeouts to sample. If they are drawn from a 100 ms range, two of these samples almost
 * certainly differ by at least `minSpreadMs`.
 */
const maxElections = 80;
const minSpreadMs = 60;

/** Waits for the node's next election, and returns the time since its previous election. */
async function nextTimeoutMs(scene: Scene): Promise<number> {
  const lastMs = scene.terms.campaigns.at(-1)?.atMs ?? 0;
  const timeoutMs = (await nodeCampaigns(scene)).atMs - lastMs;
  // Accept 100 ms instead of the required 150 ms, because buffered output can shorten the observed interval.
  if (timeoutMs >= 100) return timeoutMs;
  return scene.checker.fail(
    rules.electionTimeout,
    'a timeout of at least 150 ms',
    `${scene.checker.id} began an election after ${timeoutMs} ms`,
  );
}

async function campaignsAtRandomTimes(scene: Scene): Promise<void> {
  scene.situation('n1 does not hear from a leader, and no peer answers its requests.');
  const timeouts: number[] = [];
  // Skip the first timeout, which startup may distort.
  const spreadMs = (): number => Math.max(...timeouts.slice(1)) - Math.min(...timeouts.slice(1));
  while (timeouts.length < 16 || spreadMs() < minSpreadMs) {
    if (timeouts.length === maxElections) {
      const expected = 'timeouts from a range of 100 ms or more';
      const actual = `the timeouts of ${maxElections - 1} elections in a row differed by at most ${spreadMs()} ms`;
      scene.checker.fail(rules.randomTimeouts, expected, actual, 'n2');
    }
    timeouts.push(await nextTimeoutMs(scene));
  }
}

async function timeoutsDifferBetweenNodes(scene: Scene): Promise<void> {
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
    scene.note('The second process is named n0.');
    throw failure.mistake;
  }
  if (differs) return;
  const actual = `both processes began ${maxElections} elections at exactly the same times`;
  scene.checker.fail(rules.randomTimeouts, 'different timeouts on different nodes', actual, 'n2');
}

async function votesForItself(scene: Scene): Promise<void> {
  scene.situation('n1 and n2 campaign in the same term.');
  await askForVote(scene, scene.peer(2), (await nodeCampaigns(scene)).term);
}

async function waitsAfterVoting(scene: Scene): Promise<void> {
  scene.situation(
    'n2 keeps starting new elections, at intervals shorter than any election timeout.',
  );
  await rivalCampaigns(scene, scene.peer(2), rules.newTermNewVote);
  await repeat(scene, () => askForVote(scene, scene.peer(2), scene.term + 2));

  scene.situation("n1's vote never reaches n2, which keeps requesting it in the same term.");
  const term = await rivalCampaigns(scene, scene.peer(2), rules.newTermNewVote);
  await repeat(scene, () => askForVote(scene, scene.peer(2), term));
  scene.note('n2 crashes.');
  await nodeCampaigns(scene);
}

async function campaignsWhileRefusing(scene: Scene): Promise<void> {
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  for (const [lag, why] of [
    [0, 'in which n1 has voted for n2'],
    [1, 'that has ended'],
  ] as const) {
    scene.situation(`No leader sends heartbeats. n3 keeps asking for a vote in a term ${why}.`);
    const term = await rivalCampaigns(scene, n2, rules.newTermNewVote);
    await campaignsDespite(scene, () => askForVote(scene, n3, term - lag));
  }
}

async function yieldsToLaterTerms(scene: Scene): Promise<void> {
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  scene.situation(
    'n1 campaigns. It receives a refusal with a later term, and then a vote arrives.',
  );
  const { term } = await nodeCampaigns(scene);
  await scene.deliver(voteOf(n2, false, term + 5), voteOf(n3));
  await scene.advance(maxDelayMs);
  const answer = await askForVote(scene, n3, term);
  if (answer !== null && answer.term < term + 5) {
    const expected = `term ${term + 5}, adopted from n2's refusal`;
    scene.checker.fail(rules.stepDown, expected, `n1 answered with term ${answer.term}`);
  }
  await expectVote(scene, n2, term + 5, rules.newTermNewVote);

  scene.situation('n1 campaigns, and votes for n2 in a later term. Then a vote for n1 arrives.');
  await nodeCampaigns(scene);
  const late = voteOf(n3);
  await rivalCampaigns(scene, n2, rules.newTermNewVote);
  await scene.deliver(late);
  await scene.advance(maxDelayMs);
}

async function needsMajority(scene: Scene): Promise<void> {
  const { size, majority } = scene.checker;
  scene.situation(
    `n1 campaigns in a cluster of ${size}, and is one vote short. The others refuse.`,
  );
  await nodeCampaigns(scene);
  await scene.deliver(...scene.peers.map((peer, at) => voteOf(peer, at < majority - 2)));
  await scene.advance(maxDelayMs);
}

async function countsVotersOnce(scene: Scene): Promise<void> {
  const { size, majority } = scene.checker;
  scene.situation(
    `n1 campaigns in a cluster of ${size}, and is one vote short. Each vote arrives three times.`,
  );
  await nodeCampaigns(scene);
  const votes = scene.peers.slice(0, majority - 2).map((peer) => voteOf(peer));
  scene.checker.suspect(rules.countVotersOnce, rules.winByMajority);
  await scene.deliver(...votes, ...votes, ...votes);
  await scene.advance(maxDelayMs);
}

async function forgetsOldVotes(scene: Scene): Promise<void> {
  scene.situation('n1 campaigns twice in a cluster of 5, and gets one vote in each term.');
  scene.checker.suspect(rules.countCurrentVotes, rules.winByMajority);
  await nodeCampaigns(scene);
  await scene.deliver(voteOf(scene.peer(2)));
  const late = [voteOf(scene.peer(4)), voteOf(scene.peer(5))];
  await nodeCampaigns(scene);
  await scene.deliver(voteOf(scene.peer(3)));
  scene.note('Two votes of the earlier election arrive late.');
  await scene.deliver(...late);
  await scene.advance(maxDelayMs);
}

/** Asserts that `fields` are 0, as they must be for an empty log, in the first `type` request that the node sends. */
function expectZeros(scene: Scene, type: string, fields: readonly string[]): void {
  const watch = scene.onSent;
  let isFirst = true;
  scene.onSent = (message) => {
    watch(message);
    if (message.body.type !== type || !isFirst) return;
    isFirst = false;
    // A new leader may already have appended a no-op entry, in which case its log is not empty.
    if (message.body['prevLogTerm'] === scene.term && message.body['prevLogIndex'] === 1) return;
    const field = fields.find((name) => message.body[name] !== 0);
    if (field === undefined) return;
    const expected = `${field} 0, because the log is empty`;
    scene.checker.fail(indexFromOne, expected, `${field} is ${message.body[field]}`);
  };
}

async function wins(scene: Scene): Promise<void> {
  const { size, majority } = scene.checker;
  scene.situation(`n1 gets just enough votes in a cluster of ${size}. The others do not answer.`);
  expectZeros(scene, 'RequestVote', ['lastLogIndex', 'lastLogTerm']);
  expectZeros(scene, 'AppendEntries', ['prevLogIndex', 'prevLogTerm', 'leaderCommit']);
  const { wonMs } = await elect(scene, scene.peers.slice(1 - majority));
  const peerWithoutHeartbeat = (): Peer | undefined =>
    scene.peers.find(({ last }) => !last.has('AppendEntries'));
  if (
    await scene.until(
      () => peerWithoutHeartbeat() === undefined,
      (wonMs ?? 0) + maxDelayMs - scene.nowMs,
    )
  )
    return;
  scene.checker.fail(
    rules.announceVictory,
    'AppendEntries for every peer',
    `${peerWithoutHeartbeat()?.name} got none`,
  );
}

async function collectsVotes(scene: Scene): Promise<void> {
  scene.situation(
    'n1 campaigns in a cluster of 5. Between the granted votes, it receives refusals and a request from an earlier term.',
  );
  const campaign = await nodeCampaigns(scene);
  const votes = [true, false, false, true].map((isGranted, at) =>
    voteOf(scene.peer(at + 2), isGranted),
  );
  await scene.deliver(...votes.slice(0, 3));
  for (const term of [campaign.term, campaign.term - 1]) {
    await scene.send(scene.peer(3), voteRequest('RequestVote', scene.peer(3), term));
  }
  await scene.advance(tickMs);
  await scene.deliver(...votes.slice(3));
  await expectVictory(scene, campaign);
}

async function tellsVotersApart(scene: Scene): Promise<void> {
  scene.situation('n1 and n10 campaign in the same term.');
  await askForVote(scene, scene.peer(10), (await nodeCampaigns(scene)).term);

  scene.situation('n1 gets just enough votes to win. The voters include n10, n20, n2 and n21.');
  const campaign = await nodeCampaigns(scene);
  const voters = [10, 11, 12, 20, 2, 21, 3, 13, 4, 5].map((number) => scene.peer(number));
  await scene.deliver(...voters.map((peer) => voteOf(peer)));
  await expectVictory(scene, campaign);
}

async function keepsVoteAsLeader(scene: Scene): Promise<void> {
  scene.situation(
    'n1 has won the election. Then it receives RequestVote from n2, which campaigned in the same term.',
  );
  await askForVote(scene, scene.peer(2), scene.term);
}

async function ignoringLeaders(scene: Scene): Promise<void> {
  for (const peer of scene.peers) {
    peer.answer = (request) =>
      is(request, 'AppendEntries') ? null : peer.defaultResponse(request);
  }
}

export const electionChecks: readonly Check[] = [
  {
    nodes: 3,
    cases: [
      ignoringLeaders,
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
    cases: [ignoringLeaders, needsMajority, countsVotersOnce, forgetsOldVotes, collectsVotes],
  },
];

export const elections: Stage = stageOf(
  { number: 3, title: 'Elections', page: '03-elections.md', isExtra: false },
  [
    { nodes: 3, cases: [campaignsAtRandomTimes, timeoutsDifferBetweenNodes] },
    ...electionChecks,
    ...[5, 4, 2, 7].map((nodes) => ({
      nodes,
      cases: [ignoringLeaders, needsMajority, countsVotersOnce, wins],
    })),
    withSimilarIds(ignoringLeaders, needsMajority, tellsVotersApart),
  ],
);
