/** Stage 7: the node must vote only for candidates whose log is at least as up to date as its own. */

import type { Stage } from '../stage.ts';
import * as rules from './rules/index.ts';
import { comparisonsOf } from './scene/candidates.ts';
import {
  askForVote,
  campaignsDespite,
  elect,
  expectVote,
  leadForLong,
  nodeCampaigns,
  rivalCampaigns,
  waitsWhenDeposed,
} from './scene/elections.ts';
import { cut, heal, propose } from './scene/followers.ts';
import { replicateLog } from './scene/leaders.ts';
import { formatLog } from './scene/messages.ts';
import type { Scene } from './scene/scene.ts';
import { longLog, withSetups } from './scene/setups.ts';
import { type Check, stageOf } from './scene/stage-of.ts';
import { write } from './scene/store.ts';

async function comparesLogs(scene: Scene): Promise<void> {
  const n3 = scene.peer(3);
  for (const { own, worse, better } of comparisonsOf(scene)) {
    scene.situation('n1 follows n2, which then crashes.');
    await replicateLog(scene, scene.peer(2), own);
    // Let the node's election timer expire first. It can then no longer reject a candidate because it recently heard
    // from a leader, so any rejection is due to the log comparison.
    await nodeCampaigns(scene);
    for (const log of [...worse, ...better]) {
      n3.log = log;
      scene.situation(`n1 has the log ${formatLog(own)}. n3 campaigns with ${formatLog(log)}.`);
      const mustGrant = better.includes(log) ? rules.voteForUpToDate : undefined;
      const term = await rivalCampaigns(scene, n3, mustGrant);
      scene.note('n3 requests a vote again in the same term.');
      await askForVote(scene, n3, term);
    }
  }
}

async function keepsItsVote(scene: Scene): Promise<void> {
  scene.situation(
    'n3 campaigns with an outdated log. Then n2 campaigns in the same term with an up-to-date log.',
  );
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  n3.log = scene.logOf([1, 1]);
  const term = await rivalCampaigns(scene, n3);
  await askForVote(scene, n2, term - 1);
  await expectVote(scene, n2, term, rules.refusalKeepsVote);
}

async function votesOnceForAnyLog(scene: Scene): Promise<void> {
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  scene.situation(
    'n1 has voted for n2. n3 requests a vote in the same term, with a more up-to-date log.',
  );
  const old = n3.log;
  n3.log = [...n2.log, { term: scene.term - 1, command: null }];
  await askForVote(scene, n3, scene.term);
  scene.situation('n1 campaigns. n3 requests a vote in the same term, with a more up-to-date log.');
  await askForVote(scene, n3, (await nodeCampaigns(scene)).term);
  n3.log = old;
}

async function keepsItsTimer(scene: Scene): Promise<void> {
  scene.situation('n3 has an outdated log and cannot win, but keeps starting new elections.');
  await campaignsDespite(scene, () => askForVote(scene, scene.peer(3), scene.term + 2));
}

async function usesItsPresentLog(scene: Scene): Promise<void> {
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  scene.situation("A leader has replaced the last entries of n1's log, which is now shorter.");
  n3.log = scene.log.known;
  await replicateLog(scene, n2, scene.logOf([1, scene.term + 1]));
  await nodeCampaigns(scene);
  await rivalCampaigns(scene, n3);
  await rivalCampaigns(scene, n2, rules.voteForUpToDate);

  scene.situation('n1 has appended an entry as the leader. n3 campaigns without that entry.');
  n3.log = [...n2.log];
  await elect(scene);
  cut(scene, [n3]);
  await propose(scene, write(1, 1));
  n2.term = scene.term + 1;
  scene.note(`n2 has entered term ${n2.term}.`);
  await nodeCampaigns(scene);
  await rivalCampaigns(scene, n3);
}

async function refusesAsLeader(scene: Scene): Promise<void> {
  scene.situation(
    'n1 has been the leader for a long time. n3 campaigns in a later term, with an empty log.',
  );
  const n3 = scene.peer(3);
  heal(scene);
  await leadForLong(scene);
  cut(scene, [n3]);
  n3.log = [];
  const [askedMs, term] = [scene.nowMs, scene.term + 1];
  // A leader is allowed to ignore this RequestVote, in which case there is nothing more to check.
  if ((await askForVote(scene, n3, term))?.term !== term) return;
  heal(scene);
  await waitsWhenDeposed(scene, askedMs);
}

export const restrictionCheck: Check = {
  nodes: 3,
  cases: [
    comparesLogs,
    keepsItsVote,
    votesOnceForAnyLog,
    keepsItsTimer,
    usesItsPresentLog,
    refusesAsLeader,
  ],
};

export const electionRestriction: Stage = stageOf(
  {
    number: 7,
    title: 'The election restriction',
    page: '07-the-election-restriction.md',
    isExtra: false,
  },
  [restrictionCheck, ...withSetups([longLog], [restrictionCheck])],
);
