/** Stage 5: logs that only grow. No entry conflicts with another. */

import { keepRunning } from '../../../check/wire/wire-rules.ts';
import type { Stage } from '../stage.ts';
import * as rules from './rules/index.ts';
import { elect, nodeCampaigns, repeat } from './scene/elections.ts';
import {
  expectOnlyHeartbeats,
  expectReplicated,
  heal,
  holdResults,
  missNextWrite,
  propose,
  releaseResults,
} from './scene/followers.ts';
import { append, makeLeader, probe, replicateLog } from './scene/leaders.ts';
import { formatLog } from './scene/messages.ts';
import type { Scene } from './scene/scene.ts';
import { longLog, withSetups, withSimilarIds } from './scene/setups.ts';
import { type Check, stageOf } from './scene/stage-of.ts';
import { cas, write } from './scene/store.ts';
import { longestTimeoutMs } from './scene/timing.ts';

async function storesEntries(scene: Scene): Promise<void> {
  scene.situation(
    'n2 is the leader, and sends its log to n1 in several requests. Heartbeats probe which entries n1 has.',
  );
  const n2 = makeLeader(scene, scene.peer(2), scene.logOf([1, 1, 2, 2, 2]));
  n2.add(null);
  await probe(scene, n2, scene.at(1));
  await append(scene, n2, scene.at(1), scene.at(2));
  await append(scene, n2, scene.at(0), scene.at(1));
  await probe(scene, n2, scene.at(1));
  await probe(scene, n2, scene.at(2));
  await append(scene, n2, scene.at(1), scene.at(4));
  await probe(scene, n2, scene.at(4));
}

async function refusesGaps(scene: Scene): Promise<void> {
  scene.situation('A request from the leader n2 is lost, and later ones arrive.');
  const n2 = scene.peer(2);
  await append(scene, n2, scene.at(5), scene.at(6));
  await probe(scene, n2, scene.at(5));
  await probe(scene, n2, scene.at(6));
  scene.note('n2 takes a long time to find the last index at which the logs agree.');
  await repeat(scene, () => probe(scene, n2, scene.at(6)));
  await probe(scene, n2, scene.at(2));
}

async function storesOnce(scene: Scene): Promise<void> {
  scene.situation(
    'A request from the leader n2 overlaps an earlier one. The next request arrives twice.',
  );
  const n2 = scene.peer(2);
  for (const value of [1, 2, 3]) n2.add({ ...write(1, value), msg_id: 1, client: 'c9' });
  scene.note(`The log of n1 is ${formatLog(scene.log.entries)}.`);
  await append(scene, n2, scene.at(2), scene.at(6));
  scene.checker.suspect(rules.storeOnce, rules.consistencyCheck);
  await probe(scene, n2, scene.at(7));
  await append(scene, n2, scene.at(6), scene.at(8));
  await append(scene, n2, scene.at(6), scene.at(8));
  await probe(scene, n2, scene.at(9));
  await probe(scene, n2, scene.at(8));
  scene.note('n2 sends all of the earlier entries again in one request.');
  await append(scene, n2, scene.at(0), scene.at(8));
  await nodeCampaigns(scene);
  makeLeader(scene, n2, n2.log);
}

async function hearsBusyLeader(scene: Scene): Promise<void> {
  scene.situation(
    'The responses from n1 get lost, so every request from the leader n2 has entries.',
  );
  await repeat(scene, () => append(scene, scene.peer(2), scene.at(6), scene.at(8)));
}

async function storesManyEntries(scene: Scene): Promise<void> {
  scene.situation('The leader n2 sends 300 entries in one request.');
  const n2 = scene.peer(2);
  for (let count = 0; count < 300; count++) n2.add(null);
  await append(scene, n2, scene.at(8));
  await probe(scene, n2);
}

async function comparesTerms(scene: Scene): Promise<void> {
  scene.situation(
    'The new leader n3 and n1 have entries with different terms at the same indexes.',
  );
  const term = scene.term + 1;
  const n3 = makeLeader(scene, scene.peer(3), scene.logOf([1, 1, 1, term, term, term]));
  await append(scene, n3, scene.at(5), scene.at(6));
  await probe(scene, n3, scene.at(4));
  scene.note(`The term at index ${scene.at(3)} differs, too, and this time n1 has the later term.`);
  await probe(scene, n3, scene.at(3));

  scene.situation(
    `The log of the new leader n2 differs from that of n1 from index ${scene.at(1)} on.`,
  );
  const n2 = makeLeader(scene, scene.peer(2), scene.logOf([term + 1, term + 1, term + 1]));
  await probe(scene, n2, scene.at(2));
  await append(scene, n2, scene.at(1));
  await probe(scene, n2, scene.at(0));
}

async function replicates(scene: Scene): Promise<void> {
  scene.situation(
    'n1 is the leader, and clients send commands. All followers start with the same log as n1.',
  );
  const log = scene.logOf([1, 1, 2]);
  scene.peer(2).term = 3;
  await replicateLog(scene, scene.peer(2), log);
  scene.peer(3).log = [...log];
  await elect(scene);
  await propose(scene, write(1, 1));
  await expectReplicated(scene, write(1, 1), rules.replicateCommands);
  const commands = [cas(1, 1, 0), write('', false), cas(0, null, [])];
  for (const [at, command] of commands.entries()) await scene.call(command, `c${at + 2}`);
  for (const command of commands) await expectReplicated(scene, command, rules.replicateCommands);
}

async function sendsAgain(scene: Scene): Promise<void> {
  scene.situation('n1 is the leader. For 2 s, every request to n3 that carries an entry is lost.');
  const n3 = scene.peer(3);
  await holdResults(scene, [n3]);
  await propose(scene, write(1, 5));
  await scene.advance(longestTimeoutMs);
  await releaseResults(scene, [n3]);
  heal(scene, [n3]);
  await expectReplicated(scene, write(1, 5), rules.resendLostEntries, [n3]);
}

async function movesOnce(scene: Scene): Promise<void> {
  scene.situation(
    'n1 is the leader. n3 acknowledges the same entry several times, and misses the next one.',
  );
  const n3 = scene.peer(3);
  scene.checker.suspect(rules.moveBehindRequest, keepRunning);
  await missNextWrite(scene, n3, write(4, 2));
  await scene.deliver(...n3.held, ...n3.held);
  heal(scene, [n3]);
  await expectReplicated(scene, write(4, 2), rules.moveBehindRequest, [n3]);
}

async function replicatesFirstEntry(scene: Scene): Promise<void> {
  scene.situation('n1 leads a new cluster, and a client sends the very first command.');
  await elect(scene);
  await propose(scene, write(1, 1));
  await expectReplicated(scene, write(1, 1), rules.replicateCommands);
}

async function restsWhenIdle(scene: Scene): Promise<void> {
  await expectOnlyHeartbeats(scene, scene.peer(2));
}

/** Tests how the node stores entries as a follower. It never becomes leader in these cases. */
export const storingCheck: Check = {
  nodes: 3,
  cases: [
    storesEntries,
    refusesGaps,
    storesOnce,
    hearsBusyLeader,
    storesManyEntries,
    comparesTerms,
  ],
};

export const appendingChecks: readonly Check[] = [
  storingCheck,
  { nodes: 3, cases: [replicatesFirstEntry, restsWhenIdle, sendsAgain, movesOnce] },
  { nodes: 3, cases: [replicates, sendsAgain] },
];

export const appending: Stage = stageOf(
  { number: 5, title: 'Appending', page: '05-appending.md', isExtra: false },
  [
    ...appendingChecks,
    ...withSetups([longLog], appendingChecks),
    withSimilarIds(replicatesFirstEntry, (scene) => expectOnlyHeartbeats(scene, scene.peer(20))),
  ],
);
