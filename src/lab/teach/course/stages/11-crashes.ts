/** Stage 11: the node is killed right after it votes or acknowledges, and must have persisted that state. */

import type { Message, Rule } from '../../../check/wire/violation.ts';
import type { Stage } from '../stage.ts';
import { appendingChecks, storingCheck } from './05-appending.ts';
import { deletingCheck } from './06-repairing-logs.ts';
import { restrictionCheck } from './07-the-election-restriction.ts';
import { readChecks, readsInitialKeys } from './10-reads.ts';
import * as rules from './rules/index.ts';
import {
  askForVote,
  askForVoteTwice,
  elect,
  expectNoOldVote,
  nodeCampaigns,
  rivalCampaigns,
  voteOf,
  voteRequest,
} from './scene/elections.ts';
import { cut, expectResult } from './scene/followers.ts';
import { expectForward, serve } from './scene/forwarding.ts';
import { lateResultChecks } from './scene/late-results.ts';
import {
  append,
  appendEntries,
  letApply,
  makeLeader,
  probe,
  replicateLog,
} from './scene/leaders.ts';
import { leaseEndsInTime } from './scene/leases.ts';
import { type Entry, formatLog } from './scene/messages.ts';
import type { Scene } from './scene/scene.ts';
import { blaming, longLog, restarted, restarts, withSetups } from './scene/setups.ts';
import { type Check, stageOf } from './scene/stage-of.ts';
import { cas, read, show, write } from './scene/store.ts';
import { logSymptoms, mapSymptoms, termSymptoms, voteSymptoms } from './scene/symptoms.ts';
import { longestTimeoutMs, maxDelayMs } from './scene/timing.ts';

const commitSymptoms = [
  ...mapSymptoms,
  rules.followerCommit,
  rules.commitOwnTerm,
  rules.commitByMajority,
];

const isSave = ({ dest }: Message): boolean => dest === 'disk';

/** Restarts the node, and attributes any later sign of lost state to the persistence rules. */
async function restart(scene: Scene): Promise<void> {
  await scene.restart();
  const cause = (rule: Rule): Rule => (scene.savedTooLate ? rules.saveBeforeSending : rule);
  scene.checker.suspect(cause(rules.saveTerm), ...termSymptoms);
  scene.checker.suspect(cause(rules.saveVote), ...voteSymptoms);
  scene.checker.suspect(cause(rules.saveLog), ...logSymptoms);
  scene.checker.suspect(rules.restartAsFollower, rules.leaderStepsDown, rules.stepDown);
  const late = scene.savedTooLate
    ? ' The crash happened before a later save could take effect.'
    : '';
  scene.note(
    `The new process gets ${JSON.stringify(scene.saved).slice(0, 300)} as \`saved\`.${late}`,
  );
}

async function keepsTerm(scene: Scene): Promise<void> {
  scene.situation(
    'n1 crashes after it has answered a leader. Then a deposed leader sends a heartbeat.',
  );
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  n2.term = 2;
  n3.term = 3;
  scene.crashAfter(({ body }) => body.type === 'AppendEntriesResult');
  await probe(scene, n3);
  await restart(scene);
  await probe(scene, n2);
}

async function keepsVote(scene: Scene): Promise<void> {
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  scene.situation(
    'n1 votes for n2 and crashes. After each restart, n3 requests a vote in the same term.',
  );
  scene.crashAfter(({ body }) => body['voteGranted'] === true);
  const term = await rivalCampaigns(scene, n2, rules.grantVote);
  await restart(scene);
  await probe(scene, n3);
  await askForVote(scene, n3, term);
  await restart(scene);
  await probe(scene, n3);
  await askForVoteTwice(scene, n3, term);
}

async function keepsOwnVote(scene: Scene): Promise<void> {
  scene.situation(
    'n1 crashes after its first RequestVote. Then n3 requests a vote in the same term.',
  );
  const { campaigns } = scene.terms;
  const count = campaigns.length;
  scene.crashAfter(() => campaigns.length > count);
  await scene.until(() => campaigns.length > count, longestTimeoutMs);
  const { term } = scene;
  await restart(scene);
  await askForVote(scene, scene.peer(3), term - 1);
  await askForVoteTwice(scene, scene.peer(3), term);
}

/** Events that move a node that has voted for n2 into a later term, each with a description. */
const laterTerms: readonly (readonly [string, (scene: Scene, term: number) => Promise<unknown>])[] =
  [
    ['a vote for n3', (scene, term) => askForVote(scene, scene.peer(3), term)],
    [
      'a RequestVote that it has to refuse',
      (scene, term) =>
        scene.ask(scene.peer(3), {
          ...voteRequest('RequestVote', scene.peer(3), term),
          lastLogIndex: 0,
          lastLogTerm: 0,
        }),
    ],
    [
      'a heartbeat from n3 that it has to refuse',
      (scene, term) =>
        scene.ask(scene.peer(3), {
          ...appendEntries(scene.peer(3), 0, 0),
          term,
          prevLogIndex: scene.at(2),
          prevLogTerm: term,
        }),
    ],
    ['its own election timeout', (scene) => scene.until(() => !scene.isUp, longestTimeoutMs)],
  ];

async function savesVoteWithTerm(scene: Scene): Promise<void> {
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  scene.situation('n1 follows n2.');
  n3.log = (await replicateLog(scene, n2, scene.logOf([1]))).log;
  for (const [cause, enter] of laterTerms) {
    scene.situation(
      `n1 has voted for n2. It crashes right after its first save for a later term, which is triggered by ${cause}.`,
    );
    const term = await rivalCampaigns(scene, n2, rules.newTermNewVote);
    scene.crashAfter(isSave);
    await enter(scene, term + 1);
    await restart(scene);
    scene.checker.suspect(rules.saveTogether, ...termSymptoms, ...voteSymptoms);
    await askForVoteTwice(scene, n3, term);
    await expectNoOldVote(scene, term + 1, rules.saveTogether);
  }
}

async function keepsTermOfRefusal(scene: Scene): Promise<void> {
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  for (const [cause, enter] of laterTerms.slice(1, 3)) {
    scene.situation(
      `n1 has voted for n2. It learns a later term from ${cause}, answers, and crashes.`,
    );
    n2.term = await rivalCampaigns(scene, n2, rules.newTermNewVote);
    await enter(scene, n2.term + 1);
    await restart(scene);
    await probe(scene, n2);
    await expectNoOldVote(scene, n2.term + 1, rules.saveTogether);
  }

  scene.situation(
    'n1 campaigns, learns a later term from a response, uses it in a reply, and crashes.',
  );
  const { term } = await nodeCampaigns(scene);
  await scene.deliver(voteOf(n3, false, term + 2));
  await probe(scene, n2);
  await restart(scene);
  await probe(scene, n2);
}

async function savesTermWithEntries(scene: Scene): Promise<void> {
  scene.situation(
    'n1 receives the first entry from a new leader, and crashes right after its first save.',
  );
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  makeLeader(scene, n3, scene.log.known).add(write(5, 1));
  scene.crashAfter(isSave);
  await scene.ask(n3, appendEntries(n3, n3.log.length - 1, n3.log.length));
  await restart(scene);
  scene.note(
    'To check what n1 has saved, the grader sends two heartbeats: one from a deposed leader, and one from n3.',
  );
  const before = await scene.ask(n2, appendEntries(n2, 0, 0));
  const result = await scene.ask(n3, appendEntries(n3, n3.log.length, n3.log.length));
  if (result?.['success'] !== true || Number(before?.['term']) >= n3.term) return;
  scene.checker.fail(
    rules.saveTogether,
    `term ${n3.term} on the disk, because an entry of that term was saved`,
    `n1 started in term ${before?.['term']}`,
  );
}

async function keepsEntries(scene: Scene): Promise<void> {
  scene.situation('n1 crashes after it has acknowledged entries.');
  const n2 = makeLeader(scene, scene.peer(2), scene.logOf([1, 1, 1]));
  n2.add(null);
  await append(scene, n2, scene.at(0), scene.at(1));
  scene.crashAfter(({ body }) => body.type === 'AppendEntriesResult');
  await append(scene, n2, scene.at(1));
  await restart(scene);
  await probe(scene, n2);
}

async function keepsReplacement(scene: Scene): Promise<void> {
  scene.situation(
    'n1 receives a request that replaces its last entries, and crashes right after its first save.',
  );
  const old = scene.log.known;
  const n3 = makeLeader(scene, scene.peer(3), scene.logOf([1, 1, scene.term + 1]));
  await probe(scene, n3, scene.at(2));
  scene.crashAfter(isSave);
  await scene.ask(n3, appendEntries(n3, scene.at(0), scene.at(3)));
  await restart(scene);
  scene.checker.suspect(rules.saveTogether, rules.storeEntries);
  await probe(scene, n3, scene.at(2));
  scene.note('The grader sends two heartbeats to check whether n1 has its old log or the new log.');
  const has = async (log: readonly Entry[]): Promise<boolean> => {
    const last = { prevLogIndex: log.length, prevLogTerm: log.at(-1)?.term };
    return (await scene.ask(n3, { ...appendEntries(n3, 0, 0), ...last }))?.['success'] === true;
  };
  if (!(await has(old)) && !(await has(n3.log))) {
    const expected = `the log ${formatLog(old)} or ${formatLog(n3.log)} on the disk`;
    scene.checker.fail(rules.saveTogether, expected, 'n1 has neither log');
  }
  await append(scene, n3, scene.at(2));

  scene.situation(
    'n1 crashes after it has replaced its last entry. The length of its log is unchanged.',
  );
  const n2 = makeLeader(scene, scene.peer(2), scene.logOf([1, 1, scene.term + 1]));
  await probe(scene, n2, scene.at(2));
  scene.crashAfter(({ body }) => body.type === 'AppendEntriesResult');
  await append(scene, n2, scene.at(2));
  await restart(scene);
  await probe(scene, n2);
}

async function keepsShorterLog(scene: Scene): Promise<void> {
  scene.situation('n1 crashes after it has replaced its last two entries with a single entry.');
  const n3 = makeLeader(scene, scene.peer(3), scene.logOf([1, scene.term + 1]));
  await probe(scene, n3, scene.at(1));
  scene.crashAfter(({ body }) => body.type === 'AppendEntriesResult');
  await append(scene, n3, scene.at(1));
  await restart(scene);
  await probe(scene, n3);
  await nodeCampaigns(scene);
}

async function forgetsCandidacy(scene: Scene): Promise<void> {
  scene.situation('n1 campaigns and crashes. The votes reach the restarted process.');
  const start = scene.trace.length;
  await scene.advance(longestTimeoutMs);
  scene.trace.rewind(start);
  await nodeCampaigns(scene);
  const votes = scene.peers.map((peer) => voteOf(peer));
  await restart(scene);
  await scene.deliver(...votes);
  scene.checker.suspect(rules.restartAsFollower, rules.electionTimeout);
  await nodeCampaigns(scene);
}

async function keepsVoteOfKnownTerm(scene: Scene): Promise<void> {
  scene.situation('n1 refuses n3 because of its log, votes for n2 in the same term, and crashes.');
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  n2.log = [...n3.log];
  n3.log = [];
  const term = await rivalCampaigns(scene, n3);
  scene.crashAfter(({ body }) => body['voteGranted'] === true);
  await askForVote(scene, n2, term);
  await restart(scene);
  scene.note('To see whether n1 remembers its vote, the grader gives n3 an up-to-date log.');
  n3.log = [...n2.log];
  await askForVoteTwice(scene, n3, term);
}

async function leaderKeepsEntries(scene: Scene): Promise<void> {
  scene.situation(
    'n1 is the leader, commits a write that only n2 has acknowledged, and crashes after replying to the client.',
  );
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  await replicateLog(scene, n2, scene.logOf([1]));
  await elect(scene);
  cut(scene, [n3]);
  await expectResult(scene, write(1, 1), rules.advanceCommit);
  scene.trace.rewind(2);
  scene.crashAfter(({ body }) => body.type === 'cas_ok');
  await expectResult(scene, cas(1, 1, 2), rules.advanceCommit);
  await restart(scene);
  await probe(scene, makeLeader(scene, n2, n2.log), scene.log.committed.length);
}

async function leaderKeepsWhatItCommits(scene: Scene): Promise<void> {
  scene.situation(
    'n1 is the leader, reaches only n2, and crashes when it first announces a commit.',
  );
  const n2 = scene.peer(2);
  cut(scene, [scene.peer(3)]);
  scene.crashAfter(({ body }) => Number(body['leaderCommit']) > scene.at(0));
  await elect(scene, [n2]);
  // Give the leader time to commit a no-op. If it appends none, the read or write below creates its first entry.
  await scene.until(() => !scene.isUp, 4 * maxDelayMs);
  for (const command of [read(1), write(1, 1)]) {
    if (scene.isUp) await scene.call(command);
    await scene.until(() => !scene.isUp, 4 * maxDelayMs);
  }
  await restart(scene);
  scene.note('No peer or client sends a message to n1.');
  await scene.advance(2 * maxDelayMs);
  await probe(scene, makeLeader(scene, n2, n2.log), scene.log.committed.length);
}

async function rebuildsItsMap(scene: Scene): Promise<void> {
  scene.situation(
    'n1 restarts with an uncommitted last entry, which a new leader replaces. Then n1 becomes leader.',
  );
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  // These commands detect double application: key 1 ends up as 4 if they are applied once, and as 5 if twice.
  for (const command of [cas(1, 4, 5), cas(1, 2, 4)]) n2.add(command);
  await letApply(scene, n2);
  const log = [...n2.log];
  n2.add(write(2, 3));
  await append(scene, n2, scene.log.committed.length);
  await restart(scene);
  await replicateLog(scene, n3, [...log, { term: scene.term + 1, command: write(3, 4) }]);
  scene.checker.suspect(rules.rebuildState, ...commitSymptoms);
  await elect(scene);
  for (const key of [1, 2, 3, 101]) await expectResult(scene, read(key), rules.rebuildState);
}

async function ignoresOldAnswers(scene: Scene): Promise<void> {
  scene.situation(
    "n1 forwards a write and crashes. The leader's reply reaches the restarted process.",
  );
  const n2 = await replicateLog(scene, scene.peer(2), scene.initialLog);
  const first = await scene.call(write(1, 1));
  await expectForward(scene, n2, first);
  const late = serve(scene, n2, first);
  await restart(scene);
  await probe(scene, n2, 0);
  await expectForward(scene, n2, await scene.call(write(1, 2), 'c2'));
  scene.checker.suspect(rules.freshMessageIds, rules.answerAfterCommit);
  await scene.deliver(...late);
  await scene.advance(maxDelayMs);
}

async function singleNodeKeepsWrites(scene: Scene): Promise<void> {
  scene.situation('n1 is the only node, and crashes after it has answered a write.');
  await scene.advance(longestTimeoutMs);
  scene.crashAfter(({ body }) => body.type === 'write_ok');
  await expectResult(scene, write(1, 1), rules.answerClients);
  await restart(scene);
  await scene.advance(longestTimeoutMs);
  const answer = await expectResult(scene, read(1), rules.rebuildState);
  if (answer['value'] === 1) return;
  const rule = scene.savedTooLate ? rules.saveBeforeSending : rules.saveLog;
  scene.checker.fail(rule, 'read_ok with the value 1', `c1 got ${show(answer)}`);
}

export const crashChecks: readonly Check[] = [
  { nodes: 3, cases: [keepsEntries, keepsReplacement, keepsShorterLog, keepsVoteOfKnownTerm] },
  { nodes: 3, cases: [leaderKeepsEntries, rebuildsItsMap] },
];

/** Checks from earlier stages that are repeated after the node has restarted and loaded its log from disk. */
export const checksAfterRestart: readonly Check[] = [
  { nodes: 3, cases: [readsInitialKeys] },
  restrictionCheck,
  ...appendingChecks.slice(-1),
  ...readChecks.slice(0, 1),
];

const blameTheDisk = blaming(
  [rules.saveLog, ...logSymptoms],
  [rules.rebuildState, ...commitSymptoms],
);

export const crashes: Stage = stageOf(
  { number: 11, title: 'Crashes and what must be on disk', page: '11-crashes.md', isExtra: false },
  [
    { nodes: 3, cases: [keepsTerm, keepsVote, keepsOwnVote, forgetsCandidacy] },
    ...crashChecks,
    { nodes: 3, cases: [savesVoteWithTerm, keepsTermOfRefusal, savesTermWithEntries] },
    { nodes: 3, cases: [leaderKeepsWhatItCommits] },
    { nodes: 3, cases: [ignoresOldAnswers] },
    ...lateResultChecks('AppendEntries', ['has been restarted and leads']),
    { nodes: 1, cases: [singleNodeKeepsWrites] },
    { nodes: 5, cases: [(scene) => leaseEndsInTime(scene, true)] },
    ...withSetups([blameTheDisk, longLog, restarted], checksAfterRestart),
    ...withSetups([blameTheDisk, longLog, restarts], [storingCheck, deletingCheck]),
  ],
);
