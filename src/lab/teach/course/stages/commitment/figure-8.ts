/** Figure 8 of the paper: the node leads, and a majority has entries from an earlier term. */

import * as rules from '../rules/index.ts';
import { askForVote, elect } from '../scene/elections.ts';
import { cut, holdResults, releaseResults } from '../scene/followers.ts';
import { replicateLog } from '../scene/leaders.ts';
import { formatLog } from '../scene/messages.ts';
import type { Scene } from '../scene/scene.ts';
import { write } from '../scene/store.ts';
import { maxDelayMs, timeoutForSteps } from '../scene/timing.ts';

/** Sets up Figure 8 of the Raft paper just before step (c), with n1 as the leader S1. */
async function leadFigure8(scene: Scene, terms: readonly number[]): Promise<void> {
  const [n2, n3, n4, n5] = [scene.peer(2), scene.peer(3), scene.peer(4), scene.peer(5)];
  await replicateLog(scene, n2, scene.logOf(terms));
  n3.log = scene.logOf([1]);
  n4.log = scene.logOf([1]);
  n5.log = scene.logOf([1, 3]);
  await askForVote(scene, n5, 3);
  cut(
    scene,
    [n5],
    `n5 has led term 3 and crashed, with the log ${formatLog(n5.log)}. n4 votes, and then crashes.`,
  );
  await elect(scene, [n2, n4]);
  n4.link = 'down';
  scene.checker.suspect(rules.commitOwnTerm, rules.commitByMajority);
}

export async function figure8(scene: Scene): Promise<void> {
  scene.situation('Figure 8 (c): n1 leads, and replicates an entry of term 2 to a majority.');
  await leadFigure8(scene, [1, 2]);
  await scene.advance(6 * maxDelayMs);
}

export async function figure8WithLongLog(scene: Scene): Promise<void> {
  scene.situation('Figure 8 (c), with more entries of term 2 than most leaders send at once.');
  await leadFigure8(scene, [1, ...Array.from({ length: 130 }, () => 2)]);
  await scene.call(write(1, 1));
  await scene.until(() => scene.log.committed.length > scene.at(0), timeoutForSteps(10));
}

export async function figure8WithOneEntry(scene: Scene): Promise<void> {
  scene.situation(
    'n1 is the leader. Its only uncommitted entry is from the previous term, and n2 has it too.',
  );
  const log = [...scene.log.known, { term: scene.term + 1, command: write(2, 1) }];
  await replicateLog(scene, scene.peer(2), log);
  cut(scene, [scene.peer(3)]);
  await elect(scene, [scene.peer(2)]);
  scene.checker.suspect(rules.commitOwnTerm, rules.commitByMajority);
  await scene.advance(3 * maxDelayMs);
}

export async function figure8WithNewEntry(scene: Scene): Promise<void> {
  scene.situation(
    'A majority has the entries from an earlier term, but only n1 has an entry from the current term.',
  );
  const n2 = await replicateLog(scene, scene.peer(2), scene.logOf([1, 2]));
  n2.isSlow = true;
  await elect(scene, [scene.peer(3)]);
  cut(scene, [scene.peer(3)]);
  await holdResults(scene, [n2]);
  await scene.call(write(1, 1));
  await scene.advance(20);
  await releaseResults(scene, [n2]);
  await scene.advance(maxDelayMs);
}
