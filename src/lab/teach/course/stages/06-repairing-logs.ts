/** Stage 6: divergent logs. Tests the node as the leader and as each follower in Figure 7 of the Raft paper. */

import { indexFromOne } from '../../../check/wire/wire-rules.ts';
import type { Stage } from '../stage.ts';
import * as rules from './rules/index.ts';
import { askForVote, elect, nodeCampaigns } from './scene/elections.ts';
import {
  cut,
  expectOnlyHeartbeats,
  expectReplicated,
  heal,
  propose,
  releaseResults,
  settle,
} from './scene/followers.ts';
import { lateResultChecks } from './scene/late-results.ts';
import { append, keepLeadingForLong, makeLeader, probe, replicateLog } from './scene/leaders.ts';
import type { Scene } from './scene/scene.ts';
import { longLog, withSetups } from './scene/setups.ts';
import { type Check, stageOf } from './scene/stage-of.ts';
import { write } from './scene/store.ts';
import { maxDelayMs } from './scene/timing.ts';

const leaderOfFigure7 = [1, 1, 1, 4, 4, 5, 5, 6, 6, 6];
const followersOfFigure7 = Object.entries({
  a: [1, 1, 1, 4, 4, 5, 5, 6, 6],
  b: [1, 1, 1, 4],
  c: [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 6],
  d: [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 7, 7],
  e: [1, 1, 1, 4, 4, 4, 4],
  f: [1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3],
});

async function deletesSuffix(scene: Scene): Promise<void> {
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  for (const [agreeing, after] of [
    [1, 1],
    [0, 0],
    [2, 0],
  ] as const) {
    const conflict = scene.at(agreeing + 1);
    scene.situation(
      `n1 has entries from a deposed leader. The new leader n3 has a different entry at index ${conflict}.`,
    );
    const term = scene.term + 1;
    const old = [term, term, term, term];
    await replicateLog(scene, n2, scene.logOf(old));
    makeLeader(scene, n3, scene.logOf([...old.slice(0, agreeing), n2.term + 1]));
    scene.checker.suspect(rules.deleteConflicts, rules.storeEntries, rules.consistencyCheck);
    await append(scene, n3, scene.at(after));
    await probe(scene, n3, conflict);
    scene.note('To see whether the old entries are gone, the grader elects a node that has them.');
    makeLeader(scene, n2, scene.logOf(old));
    for (let index = scene.at(4); index > conflict; index--) await probe(scene, n2, index);
  }
}

async function comparesOnlyTerms(scene: Scene): Promise<void> {
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  const term = scene.term + 1;
  const log = scene.logOf([term, term]);
  await replicateLog(scene, n2, log);
  const conflicts = [
    [
      'a later',
      n3,
      log.map((entry, at) => (at < scene.at(1) ? entry : { ...entry, term: term + 1 })),
    ],
    ['an earlier', n2, log],
  ] as const;
  for (const [which, leader, entries] of conflicts) {
    scene.situation(
      `A new leader's entry ${scene.at(2)} has the same command as n1's entry at that index, but ${which} term.`,
    );
    scene.checker.suspect(rules.deleteConflicts, rules.storeEntries);
    await append(scene, makeLeader(scene, leader, entries), scene.at(1));
    await probe(scene, leader);
  }
  await nodeCampaigns(scene);
}

async function keepsWhatAgrees(scene: Scene): Promise<void> {
  const n2 = scene.peer(2);
  const requests = [
    ['An earlier, shorter request from the leader arrives late.', 1, 2],
    ['An earlier heartbeat from the leader arrives late.', 2, 2],
    ['The very first request from the leader arrives late.', 0, 1],
    ['The very first heartbeat from the leader arrives late.', 0, 0],
    ['A request arrives before the entries that precede it, so n1 must refuse it.', 5, 6],
  ] as const;
  for (const [situation, after, upTo] of requests) {
    scene.situation(situation);
    scene.checker.suspect(rules.deleteConflicts, rules.storeEntries);
    const term = scene.term + 1;
    await replicateLog(scene, n2, scene.logOf([term, term, term, term]));
    await probe(scene, n2, scene.at(4));
    n2.log = scene.logOf([term, term, term, term, term, term]);
    scene.checker.suspect(rules.deleteOnlyConflicts, rules.storeEntries);
    await append(scene, n2, scene.at(after), scene.at(upTo));
    scene.note(`The grader sends a heartbeat to check whether n1 still has entry ${scene.at(4)}.`);
    await probe(scene, n2, scene.at(4));
  }
}

async function ignoresDeposedLeader(scene: Scene): Promise<void> {
  scene.situation('The deposed leader n2 sends entries that conflict with those of the leader n3.');
  const term = scene.term + 1;
  const n3 = await replicateLog(scene, scene.peer(3), scene.logOf([term, term]));
  scene.checker.suspect(rules.refuseStaleLeader, rules.storeEntries);
  await append(scene, scene.peer(2), scene.at(0), scene.at(2));
  await probe(scene, n3);
}

async function keepsLogInNewTerm(scene: Scene): Promise<void> {
  const log = scene.log.known;
  for (const after of [scene.at(1), scene.at(0)]) {
    scene.situation(
      "A new leader has all of n1's entries. Its first AppendEntries ends before n1's last entry.",
    );
    const n2 = makeLeader(scene, scene.peer(2), log);
    scene.checker.suspect(rules.deleteOnlyConflicts, rules.storeEntries);
    await append(scene, n2, after, scene.at(1));
    await probe(scene, n2);
  }
}

async function keepsLogForLong(scene: Scene): Promise<void> {
  scene.situation('n1 has entries from the leader n2, which commits none of them for a minute.');
  const n2 = await replicateLog(scene, scene.peer(2), scene.logOf([1, 1]));
  await keepLeadingForLong(scene, n2);
  scene.checker.suspect(rules.deleteOnlyConflicts, rules.storeEntries);
  await probe(scene, n2);
}

async function isRepaired(scene: Scene): Promise<void> {
  for (const [name, terms] of followersOfFigure7) {
    // Terms cannot decrease, so offset the terms of Figure 7 to reuse one process for all six followers.
    const base = 10 * Math.ceil((scene.term + 1) / 10);
    const raised = (log: readonly number[]): number[] => log.map((term) => base + term);
    scene.situation(`n1 is follower (${name}) of Figure 7, with all terms raised by ${base}.`);
    scene.checker.suspect(rules.deleteConflicts, rules.storeEntries);
    await replicateLog(scene, scene.peer(2), scene.logOf(raised(terms)));
    const leader = makeLeader(scene, scene.peer(3), scene.logOf(raised([...leaderOfFigure7, 8])));
    let after = scene.at(leaderOfFigure7.length);
    while (after > 0 && !(await probe(scene, leader, after))) after--;
    // Start the request with a matching entry, as if the leader had backtracked too far.
    await append(scene, leader, Math.max(after - 1, 0));
    await probe(scene, leader);
    leader.add(write(1, base));
    await probe(scene, leader);
  }
}

async function repairs(scene: Scene): Promise<void> {
  scene.situation('n1 is the leader of Figure 7, and n2 to n7 are its followers (a) to (f).');
  scene.checker.suspect(rules.backUp, indexFromOne);
  await replicateLog(scene, scene.peer(2), scene.logOf(leaderOfFigure7));
  for (const [at, [, terms]] of followersOfFigure7.entries())
    scene.peer(at + 2).log = scene.logOf(terms);
  await askForVote(scene, scene.peer(5), 7);
  await elect(
    scene,
    [2, 3, 6, 7].map((number) => scene.peer(number)),
  );
  await propose(scene, write(1, 1));
  await expectReplicated(scene, write(1, 1), rules.backUp);
}

async function repairsFromTheStart(scene: Scene): Promise<void> {
  scene.situation(
    `n1 is the leader. n3 has an empty log, and the log of n4 differs from index ${scene.at(1)} on.`,
  );
  scene.checker.suspect(rules.backUp, indexFromOne);
  const log = scene.logOf([2, 2, 3, 3, 3]);
  await replicateLog(scene, scene.peer(2), log);
  scene.peer(3).log = [];
  scene.peer(4).log = scene.logOf([1, 1, 1, 1, 1, 1, 1]);
  scene.peer(5).log = [...log];
  await elect(scene);
  await propose(scene, write(1, 1));
  await expectReplicated(scene, write(1, 1), rules.backUp);
}

async function leadsAgain(scene: Scene): Promise<void> {
  scene.situation(
    "n1 was the leader in an earlier term. Another leader has since truncated n1's log, and now n1 is elected again.",
  );
  const [n2, n3, n4] = [scene.peer(2), scene.peer(3), scene.peer(4)];
  await settle(scene);
  const log = scene.log.known;
  cut(scene, scene.peers.slice(1));
  for (const value of [2, 3, 4, 5]) await scene.call(write(1, value));
  await scene.advance(maxDelayMs);
  cut(scene, [n2]);
  scene.trace.rewind(0);
  await replicateLog(scene, n3, [...log, { term: scene.term + 1, command: write(2, 1) }]);
  heal(scene);
  await elect(scene, [n3, n4]);
  await propose(scene, write(1, 6));
  await expectReplicated(scene, write(1, 6), rules.backUp);
}

async function survivesLateResults(scene: Scene): Promise<void> {
  scene.situation('n1 repairs the log of n3, whose responses arrive twice, and again much later.');
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  await replicateLog(scene, n2, scene.logOf([1, 1, 2]));
  scene.checker.suspect(rules.surviveLateResults, rules.describeOwnLog, indexFromOne);
  n3.copies = 2;
  n3.isSlow = true;
  await elect(scene, [n2]);
  await scene.until(() => n3.held.length > 0, maxDelayMs);
  const late = [...n3.held];
  await releaseResults(scene, [n3]);
  late.push(...n3.held);
  n3.isSlow = false;
  await propose(scene, write(1, 1));
  await expectReplicated(scene, write(1, 1), rules.surviveLateResults, [n3]);
  await settle(scene);
  scene.note('The first refusals from n3 arrive again.');
  await scene.deliver(...late, ...late, ...late, ...late, ...late, ...late);
  await propose(scene, write(1, 2));
  await expectReplicated(scene, write(1, 2), rules.surviveLateResults, [n3]);
  await scene.advance(maxDelayMs);
  n3.copies = 1;
  await expectOnlyHeartbeats(scene, n3);
}

async function keepsLogWhenDeposed(scene: Scene): Promise<void> {
  scene.situation(
    'n1 appends an entry, and is deposed at once by n3, which has received that entry.',
  );
  await propose(scene, write(1, 3));
  scene.checker.suspect(rules.deleteOnlyConflicts, rules.storeEntries);
  await probe(scene, makeLeader(scene, scene.peer(3), scene.log.known));
}

async function stopsRepairing(scene: Scene): Promise<void> {
  scene.situation(
    'n1 has just been elected. Its followers refuse its first requests, with a later term.',
  );
  await replicateLog(scene, scene.peer(2), scene.logOf([1, 1, 1]));
  for (const peer of scene.peers) peer.link = 'only votes';
  const { term } = await elect(scene);
  for (const peer of scene.peers) peer.term = term + 1;
  heal(scene);
  await scene.advance(3 * maxDelayMs);
}

/** Tests how the node deletes conflicting entries as a follower. It never becomes leader in these cases. */
export const deletingCheck: Check = { nodes: 3, cases: [deletesSuffix, comparesOnlyTerms] };

export const repairingChecks: readonly Check[] = [
  {
    nodes: 3,
    cases: [
      ...deletingCheck.cases,
      keepsWhatAgrees,
      ignoresDeposedLeader,
      keepsLogInNewTerm,
      isRepaired,
    ],
  },
  { nodes: 7, cases: [repairs] },
  { nodes: 5, cases: [repairsFromTheStart, leadsAgain] },
  { nodes: 3, cases: [survivesLateResults, keepsLogWhenDeposed] },
  { nodes: 3, cases: [stopsRepairing] },
];

export const repairingLogs: Stage = stageOf(
  { number: 6, title: 'Repairing logs', page: '06-repairing-logs.md', isExtra: false },
  [
    ...repairingChecks,
    { nodes: 3, cases: [keepsLogForLong] },
    ...lateResultChecks('AppendEntries'),
    ...lateResultChecks('RequestVote'),
    ...withSetups([longLog], repairingChecks),
  ],
);
