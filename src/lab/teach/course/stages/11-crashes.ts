/** Stage 11: the node is killed right after it votes or acknowledges, and must have persisted that state. */

import type { Message, Rule } from '../../../check/wire/violation.ts';
import type { Stage } from '../stage.ts';
import { appendingChecks, storingCheck } from './05-appending.ts';
import { deletingCheck } from './06-repairing-logs.ts';
import { restrictionCheck } from './07-the-election-restriction.ts';
import { readChecks, readsInitialKeys } from './10-reads.ts';
import {
  askForVote,
  askForVoteTwice,
  campaignAsPeer,
  elect,
  expectCampaign,
  expectNoOldVote,
  voteOf,
  voteRequest,
} from './fixture/elections.ts';
import type { Fixture } from './fixture/fixture.ts';
import { cut, expectResult } from './fixture/followers.ts';
import { expectForward, serve } from './fixture/forwarding.ts';
import { lateResultChecks } from './fixture/late-results.ts';
import {
  append,
  appendEntries,
  commitAndAwaitApply,
  makeLeader,
  probe,
  replicateLog,
} from './fixture/leaders.ts';
import { leaseEndsInTime } from './fixture/leases.ts';
import { type Entry, formatLog } from './fixture/messages.ts';
import { blaming, longLog, restartOnce, restartOnLogChange, withSetups } from './fixture/setups.ts';
import { type Check, stageOf } from './fixture/stage-of.ts';
import { cas, formatBody, read, write } from './fixture/store.ts';
import { logSymptoms, mapSymptoms, termSymptoms, voteSymptoms } from './fixture/symptoms.ts';
import { maxDelayMs, maxElectionWaitMs } from './fixture/timing.ts';
import * as rules from './rules/index.ts';

const commitSymptoms = [
  ...mapSymptoms,
  rules.followerCommit,
  rules.commitOwnTerm,
  rules.commitByMajority,
];

const isSave = ({ dest }: Message): boolean => dest === 'disk';

/**
 * Restarts the node. If it then behaves as if it had forgotten its term, vote or log, the grader reports the failure as
 * a violation of a persistence rule.
 */
async function restart(fixture: Fixture): Promise<void> {
  await fixture.restart();
  const cause = (rule: Rule): Rule => (fixture.savedTooLate ? rules.saveBeforeSending : rule);
  fixture.checker.blame(cause(rules.saveTerm), ...termSymptoms);
  fixture.checker.blame(cause(rules.saveVote), ...voteSymptoms);
  fixture.checker.blame(cause(rules.saveLog), ...logSymptoms);
  fixture.checker.blame(rules.restartAsFollower, rules.leaderStepsDown, rules.stepDown);
  const late = fixture.savedTooLate
    ? ' The crash happened before a later save could take effect.'
    : '';
  fixture.annotate(
    `The new process gets ${JSON.stringify(fixture.saved).slice(0, 300)} as \`saved\`.${late}`,
  );
}

async function keepsTerm(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n1 crashes after it has answered a leader. Then a deposed leader sends a heartbeat.',
  );
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  n2.term = 2;
  n3.term = 3;
  fixture.crashAfter(({ body }) => body.type === 'AppendEntriesResult');
  await probe(fixture, n3);
  await restart(fixture);
  await probe(fixture, n2);
}

async function keepsVote(fixture: Fixture): Promise<void> {
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  fixture.beginCase(
    'n1 votes for n2 and crashes. After each restart, n3 requests a vote in the same term.',
  );
  fixture.crashAfter(({ body }) => body['voteGranted'] === true);
  const term = await campaignAsPeer(fixture, n2, rules.grantVote);
  await restart(fixture);
  await probe(fixture, n3);
  await askForVote(fixture, n3, term);
  await restart(fixture);
  await probe(fixture, n3);
  await askForVoteTwice(fixture, n3, term);
}

async function keepsOwnVote(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n1 crashes after its first RequestVote. Then n3 requests a vote in the same term.',
  );
  const { campaigns } = fixture.terms;
  const count = campaigns.length;
  fixture.crashAfter(() => campaigns.length > count);
  await fixture.until(() => campaigns.length > count, maxElectionWaitMs);
  const { term } = fixture;
  await restart(fixture);
  await askForVote(fixture, fixture.peer(3), term - 1);
  await askForVoteTwice(fixture, fixture.peer(3), term);
}

/** Events that move a node that has voted for n2 into a later term, each with a description. */
const termChangeTriggers: readonly (readonly [
  string,
  (fixture: Fixture, term: number) => Promise<unknown>,
])[] = [
  ['a vote for n3', (fixture, term) => askForVote(fixture, fixture.peer(3), term)],
  [
    'a RequestVote that it has to refuse',
    (fixture, term) =>
      fixture.ask(fixture.peer(3), {
        ...voteRequest('RequestVote', fixture.peer(3), term),
        lastLogIndex: 0,
        lastLogTerm: 0,
      }),
  ],
  [
    'a heartbeat from n3 that it has to refuse',
    (fixture, term) =>
      fixture.ask(fixture.peer(3), {
        ...appendEntries(fixture.peer(3), 0, 0),
        term,
        prevLogIndex: fixture.at(2),
        prevLogTerm: term,
      }),
  ],
  ['its own election timeout', (fixture) => fixture.until(() => !fixture.isUp, maxElectionWaitMs)],
];

async function savesVoteWithTerm(fixture: Fixture): Promise<void> {
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  fixture.beginCase('n1 follows n2.');
  n3.log = (await replicateLog(fixture, n2, fixture.logOf([1]))).log;
  for (const [cause, enter] of termChangeTriggers) {
    fixture.beginCase(
      `n1 has voted for n2. It crashes right after its first save for a later term, which is triggered by ${cause}.`,
    );
    const term = await campaignAsPeer(fixture, n2, rules.newTermNewVote);
    fixture.crashAfter(isSave);
    await enter(fixture, term + 1);
    await restart(fixture);
    fixture.checker.blame(rules.saveTogether, ...termSymptoms, ...voteSymptoms);
    await askForVoteTwice(fixture, n3, term);
    await expectNoOldVote(fixture, term + 1, rules.saveTogether);
  }
}

async function keepsTermOfRefusal(fixture: Fixture): Promise<void> {
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  for (const [cause, enter] of termChangeTriggers.slice(1, 3)) {
    fixture.beginCase(
      `n1 has voted for n2. It learns a later term from ${cause}, answers, and crashes.`,
    );
    n2.term = await campaignAsPeer(fixture, n2, rules.newTermNewVote);
    await enter(fixture, n2.term + 1);
    await restart(fixture);
    await probe(fixture, n2);
    await expectNoOldVote(fixture, n2.term + 1, rules.saveTogether);
  }

  fixture.beginCase(
    'n1 campaigns, and learns of a later term from a response. It sends a reply that carries that term, and then crashes.',
  );
  const { term } = await expectCampaign(fixture);
  await fixture.deliver(voteOf(n3, false, term + 2));
  await probe(fixture, n2);
  await restart(fixture);
  await probe(fixture, n2);
}

async function savesTermWithEntries(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n1 receives the first entry from a new leader, and crashes right after its first save.',
  );
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  makeLeader(fixture, n3, fixture.log.known).add(write(5, 1));
  fixture.crashAfter(isSave);
  await fixture.ask(n3, appendEntries(n3, n3.log.length - 1, n3.log.length));
  await restart(fixture);
  fixture.annotate(
    'To check what n1 has saved, the grader sends two heartbeats: one from a deposed leader, and one from n3.',
  );
  const before = await fixture.ask(n2, appendEntries(n2, 0, 0));
  const result = await fixture.ask(n3, appendEntries(n3, n3.log.length, n3.log.length));
  if (result?.['success'] !== true || Number(before?.['term']) >= n3.term) return;
  fixture.checker.fail(
    rules.saveTogether,
    `term ${n3.term} on the disk, because an entry of that term was saved`,
    `n1 started in term ${before?.['term']}`,
  );
}

async function keepsEntries(fixture: Fixture): Promise<void> {
  fixture.beginCase('n1 crashes after it has acknowledged entries.');
  const n2 = makeLeader(fixture, fixture.peer(2), fixture.logOf([1, 1, 1]));
  n2.add(null);
  await append(fixture, n2, fixture.at(0), fixture.at(1));
  fixture.crashAfter(({ body }) => body.type === 'AppendEntriesResult');
  await append(fixture, n2, fixture.at(1));
  await restart(fixture);
  await probe(fixture, n2);
}

async function keepsReplacement(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n1 receives a request that replaces its last entries, and crashes right after its first save.',
  );
  const old = fixture.log.known;
  const n3 = makeLeader(fixture, fixture.peer(3), fixture.logOf([1, 1, fixture.term + 1]));
  await probe(fixture, n3, fixture.at(2));
  fixture.crashAfter(isSave);
  await fixture.ask(n3, appendEntries(n3, fixture.at(0), fixture.at(3)));
  await restart(fixture);
  fixture.checker.blame(rules.saveTogether, rules.storeEntries);
  await probe(fixture, n3, fixture.at(2));
  fixture.annotate(
    'The grader sends two heartbeats to check whether n1 has its old log or the new log.',
  );
  const has = async (log: readonly Entry[]): Promise<boolean> => {
    const last = { prevLogIndex: log.length, prevLogTerm: log.at(-1)?.term };
    return (await fixture.ask(n3, { ...appendEntries(n3, 0, 0), ...last }))?.['success'] === true;
  };
  if (!(await has(old)) && !(await has(n3.log))) {
    const expected = `the log ${formatLog(old)} or ${formatLog(n3.log)} on the disk`;
    fixture.checker.fail(rules.saveTogether, expected, 'n1 has neither log');
  }
  await append(fixture, n3, fixture.at(2));

  fixture.beginCase(
    'n1 crashes after it has replaced its last entry. The length of its log is unchanged.',
  );
  const n2 = makeLeader(fixture, fixture.peer(2), fixture.logOf([1, 1, fixture.term + 1]));
  await probe(fixture, n2, fixture.at(2));
  fixture.crashAfter(({ body }) => body.type === 'AppendEntriesResult');
  await append(fixture, n2, fixture.at(2));
  await restart(fixture);
  await probe(fixture, n2);
}

async function keepsShorterLog(fixture: Fixture): Promise<void> {
  fixture.beginCase('n1 crashes after it has replaced its last two entries with a single entry.');
  const n3 = makeLeader(fixture, fixture.peer(3), fixture.logOf([1, fixture.term + 1]));
  await probe(fixture, n3, fixture.at(1));
  fixture.crashAfter(({ body }) => body.type === 'AppendEntriesResult');
  await append(fixture, n3, fixture.at(1));
  await restart(fixture);
  await probe(fixture, n3);
  await expectCampaign(fixture);
}

async function forgetsCandidacy(fixture: Fixture): Promise<void> {
  fixture.beginCase('n1 campaigns and crashes. The votes for n1 arrive after it has restarted.');
  const start = fixture.trace.length;
  await fixture.advance(maxElectionWaitMs);
  fixture.trace.rewind(start);
  await expectCampaign(fixture);
  const votes = fixture.peers.map((peer) => voteOf(peer));
  await restart(fixture);
  await fixture.deliver(...votes);
  fixture.checker.blame(rules.restartAsFollower, rules.electionTimeout);
  await expectCampaign(fixture);
}

async function keepsVoteOfKnownTerm(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n1 refuses to vote for n3, whose log is outdated. Then n1 votes for n2 in the same term, and crashes.',
  );
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  n2.log = [...n3.log];
  n3.log = [];
  const term = await campaignAsPeer(fixture, n3);
  fixture.crashAfter(({ body }) => body['voteGranted'] === true);
  await askForVote(fixture, n2, term);
  await restart(fixture);
  fixture.annotate('To see whether n1 remembers its vote, the grader gives n3 an up-to-date log.');
  n3.log = [...n2.log];
  await askForVoteTwice(fixture, n3, term);
}

async function leaderKeepsEntries(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n1 is the leader, commits a write that only n2 has acknowledged, and crashes after replying to the client.',
  );
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  await replicateLog(fixture, n2, fixture.logOf([1]));
  await elect(fixture);
  cut(fixture, [n3]);
  await expectResult(fixture, write(1, 1), rules.advanceCommit);
  fixture.trace.rewind(2);
  fixture.crashAfter(({ body }) => body.type === 'cas_ok');
  await expectResult(fixture, cas(1, 1, 2), rules.advanceCommit);
  await restart(fixture);
  await probe(fixture, makeLeader(fixture, n2, n2.log), fixture.log.committed.length);
}

async function leaderKeepsWhatItCommits(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n1 is the leader, and its messages reach only n2. It crashes when it first announces that an entry is committed.',
  );
  const n2 = fixture.peer(2);
  cut(fixture, [fixture.peer(3)]);
  fixture.crashAfter(({ body }) => Number(body['leaderCommit']) > fixture.at(0));
  await elect(fixture, [n2]);
  // Give the leader time to commit a no-op. If it appends none, the read or write below creates its first entry.
  await fixture.until(() => !fixture.isUp, 4 * maxDelayMs);
  for (const command of [read(1), write(1, 1)]) {
    if (fixture.isUp) await fixture.call(command);
    await fixture.until(() => !fixture.isUp, 4 * maxDelayMs);
  }
  await restart(fixture);
  fixture.annotate('No peer or client sends a message to n1.');
  await fixture.advance(2 * maxDelayMs);
  await probe(fixture, makeLeader(fixture, n2, n2.log), fixture.log.committed.length);
}

async function rebuildsItsMap(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n1 restarts with an uncommitted last entry, which a new leader replaces. Then n1 becomes leader.',
  );
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  // These commands detect double application: key 1 ends up as 4 if they are applied once, and as 5 if twice.
  for (const command of [cas(1, 4, 5), cas(1, 2, 4)]) n2.add(command);
  await commitAndAwaitApply(fixture, n2);
  const log = [...n2.log];
  n2.add(write(2, 3));
  await append(fixture, n2, fixture.log.committed.length);
  await restart(fixture);
  await replicateLog(fixture, n3, [...log, { term: fixture.term + 1, command: write(3, 4) }]);
  fixture.checker.blame(rules.rebuildState, ...commitSymptoms);
  await elect(fixture);
  for (const key of [1, 2, 3, 101]) await expectResult(fixture, read(key), rules.rebuildState);
}

async function ignoresOldAnswers(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    "n1 forwards a write and crashes. The leader's reply reaches the restarted process.",
  );
  const n2 = await replicateLog(fixture, fixture.peer(2), fixture.initialLog);
  const first = await fixture.call(write(1, 1));
  await expectForward(fixture, n2, first);
  const late = serve(fixture, n2, first);
  await restart(fixture);
  await probe(fixture, n2, 0);
  await expectForward(fixture, n2, await fixture.call(write(1, 2), 'c2'));
  fixture.checker.blame(rules.freshMessageIds, rules.answerAfterCommit);
  await fixture.deliver(...late);
  await fixture.advance(maxDelayMs);
}

async function singleNodeKeepsWrites(fixture: Fixture): Promise<void> {
  fixture.beginCase('n1 is the only node, and crashes after it has answered a write.');
  await fixture.advance(maxElectionWaitMs);
  fixture.crashAfter(({ body }) => body.type === 'write_ok');
  await expectResult(fixture, write(1, 1), rules.answerClients);
  await restart(fixture);
  await fixture.advance(maxElectionWaitMs);
  const answer = await expectResult(fixture, read(1), rules.rebuildState);
  if (answer['value'] === 1) return;
  const rule = fixture.savedTooLate ? rules.saveBeforeSending : rules.saveLog;
  fixture.checker.fail(rule, 'read_ok with the value 1', `c1 got ${formatBody(answer)}`);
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

const blamePersistence = blaming(
  [rules.saveLog, ...logSymptoms],
  [rules.rebuildState, ...commitSymptoms],
);

export const crashes: Stage = stageOf(
  {
    number: 11,
    title: 'Crashes and what must be on disk',
    page: '11-crashes.md',
    isOptional: false,
  },
  [
    { nodes: 3, cases: [keepsTerm, keepsVote, keepsOwnVote, forgetsCandidacy] },
    ...crashChecks,
    { nodes: 3, cases: [savesVoteWithTerm, keepsTermOfRefusal, savesTermWithEntries] },
    { nodes: 3, cases: [leaderKeepsWhatItCommits] },
    { nodes: 3, cases: [ignoresOldAnswers] },
    ...lateResultChecks('AppendEntries', ['has been restarted and leads']),
    { nodes: 1, cases: [singleNodeKeepsWrites] },
    { nodes: 5, cases: [(fixture) => leaseEndsInTime(fixture, true)] },
    ...withSetups([blamePersistence, longLog, restartOnce], checksAfterRestart),
    ...withSetups([blamePersistence, longLog, restartOnLogChange], [storingCheck, deletingCheck]),
  ],
);
