/** Stage 7: which logs get a vote. */

import type { Stage } from '../stage.ts';
import * as rules from './rules/index.ts';
import {
  askForVote,
  campaignsDespite,
  elect,
  expectVote,
  nodeCampaigns,
  rivalCampaigns,
} from './scene/elections.ts';
import { cut, propose } from './scene/followers.ts';
import { giveLog } from './scene/leaders.ts';
import { logOf, showLog } from './scene/messages.ts';
import type { Scene } from './scene/scene.ts';
import { stageOf } from './scene/stage-of.ts';
import { write } from './scene/store.ts';

const own = [1, 1, 3, 3];
/** The last two would be worse if numbers were compared as texts. */
const better = [
  own,
  [1, 1, 3, 3, 3],
  [1, 1, 4, 4],
  [1, 1, 4, 4, 4],
  [1, 4],
  [1, 10],
  [...own, 3, 3, 3, 3, 3, 3],
];
const worse = [[1, 1, 3], [1, 1, 2, 2], [1, 1, 2, 2, 2, 2], [1, 1], []];

async function comparesLogs(scene: Scene): Promise<void> {
  const n3 = scene.peer(3);
  scene.situation('n1 follows n2, which then crashes.');
  scene.peer(2).term = 4;
  await giveLog(scene, scene.peer(2), logOf(own));
  // Now it no longer believes in a leader, so only the log can make it refuse.
  await nodeCampaigns(scene);
  for (const terms of [...worse, ...better]) {
    n3.log = logOf(terms);
    scene.situation(`n1 has the log ${showLog(logOf(own))}. n3 campaigns with ${showLog(n3.log)}.`);
    await rivalCampaigns(scene, n3, better.includes(terms) ? rules.voteForUpToDate : undefined);
  }
}

async function keepsItsVote(scene: Scene): Promise<void> {
  scene.situation('n3 campaigns with an old log, and n2 in the same term with a good one.');
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  n3.log = logOf([1, 1]);
  const term = await rivalCampaigns(scene, n3);
  await askForVote(scene, n2, term - 1);
  await expectVote(scene, n2, term, rules.refusalKeepsVote);
}

async function keepsItsTimer(scene: Scene): Promise<void> {
  scene.situation('n3 has an old log and cannot win, but begins one election after the other.');
  await campaignsDespite(scene, () => askForVote(scene, scene.peer(3), scene.term + 2));
}

async function usesItsPresentLog(scene: Scene): Promise<void> {
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  scene.situation('A leader has replaced the last entries of n1, which is now shorter.');
  await giveLog(scene, n2, logOf([1, scene.term + 1]));
  await nodeCampaigns(scene);
  n3.log = logOf(own);
  await rivalCampaigns(scene, n3);
  await rivalCampaigns(scene, n2, rules.voteForUpToDate);

  scene.situation('n1 has appended an entry as the leader. n3 campaigns without that entry.');
  n3.log = [...n2.log];
  await elect(scene);
  cut(scene, [n3]);
  await propose(scene, write(1, 1));
  n2.term = scene.term + 1;
  scene.say(`n2 has entered term ${n2.term}.`);
  await nodeCampaigns(scene);
  await rivalCampaigns(scene, n3);
}

export const electionRestriction: Stage = stageOf(
  {
    number: 7,
    title: 'The election restriction',
    page: '07-the-election-restriction.md',
    isExtra: false,
  },
  [{ nodes: 3, cases: [comparesLogs, keepsItsVote, keepsItsTimer, usesItsPresentLog] }],
);
