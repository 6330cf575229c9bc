/** Stage 6: divergent logs. Tests the node as the leader and as each follower in Figure 7 of the Raft paper. */

import { indexFromOne } from '../../../check/wire/wire-rules.ts';
import type { Stage } from '../stage.ts';
import { askForVote, elect, expectCampaign } from './fixture/elections.ts';
import type { Fixture } from './fixture/fixture.ts';
import {
  cut,
  expectOnlyHeartbeats,
  expectReplicated,
  heal,
  propose,
  releaseResults,
  settle,
} from './fixture/followers.ts';
import { lateResultChecks } from './fixture/late-results.ts';
import { append, keepLeadingForLong, makeLeader, probe, replicateLog } from './fixture/leaders.ts';
import { longLog, withSetups } from './fixture/setups.ts';
import { type Check, stageOf } from './fixture/stage-of.ts';
import { write } from './fixture/store.ts';
import { maxDelayMs } from './fixture/timing.ts';
import * as rules from './rules/index.ts';

const figure7LeaderTerms = [1, 1, 1, 4, 4, 5, 5, 6, 6, 6];
const figure7FollowerTerms = Object.entries({
  a: [1, 1, 1, 4, 4, 5, 5, 6, 6],
  b: [1, 1, 1, 4],
  c: [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 6],
  d: [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 7, 7],
  e: [1, 1, 1, 4, 4, 4, 4],
  f: [1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3],
});

async function deletesSuffix(fixture: Fixture): Promise<void> {
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  for (const [agreeing, after] of [
    [1, 1],
    [0, 0],
    [2, 0],
  ] as const) {
    const conflict = fixture.at(agreeing + 1);
    fixture.beginCase(
      `n1 has entries from a deposed leader. The new leader n3 has a different entry at index ${conflict}.`,
    );
    const term = fixture.term + 1;
    const old = [term, term, term, term];
    await replicateLog(fixture, n2, fixture.logOf(old));
    makeLeader(fixture, n3, fixture.logOf([...old.slice(0, agreeing), n2.term + 1]));
    fixture.checker.blame(rules.deleteConflicts, rules.storeEntries, rules.consistencyCheck);
    await append(fixture, n3, fixture.at(after));
    await probe(fixture, n3, conflict);
    fixture.annotate(
      'To see whether the old entries are gone, the grader elects a node that has them.',
    );
    makeLeader(fixture, n2, fixture.logOf(old));
    for (let index = fixture.at(4); index > conflict; index--) await probe(fixture, n2, index);
  }
}

async function comparesOnlyTerms(fixture: Fixture): Promise<void> {
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  const term = fixture.term + 1;
  const log = fixture.logOf([term, term]);
  await replicateLog(fixture, n2, log);
  const conflicts = [
    [
      'a later',
      n3,
      log.map((entry, at) => (at < fixture.at(1) ? entry : { ...entry, term: term + 1 })),
    ],
    ['an earlier', n2, log],
  ] as const;
  for (const [which, leader, entries] of conflicts) {
    fixture.beginCase(
      `A new leader's entry ${fixture.at(2)} has the same command as n1's entry at that index, but ${which} term.`,
    );
    fixture.checker.blame(rules.deleteConflicts, rules.storeEntries);
    await append(fixture, makeLeader(fixture, leader, entries), fixture.at(1));
    await probe(fixture, leader);
  }
  await expectCampaign(fixture);
}

async function keepsMatchingEntries(fixture: Fixture): Promise<void> {
  const n2 = fixture.peer(2);
  const requests = [
    ['An earlier, shorter request from the leader arrives late.', 1, 2],
    ['An earlier heartbeat from the leader arrives late.', 2, 2],
    ['The very first request from the leader arrives late.', 0, 1],
    ['The very first heartbeat from the leader arrives late.', 0, 0],
    ['A request arrives before the entries that precede it, so n1 must refuse it.', 5, 6],
  ] as const;
  for (const [situation, after, upTo] of requests) {
    fixture.beginCase(situation);
    fixture.checker.blame(rules.deleteConflicts, rules.storeEntries);
    const term = fixture.term + 1;
    await replicateLog(fixture, n2, fixture.logOf([term, term, term, term]));
    await probe(fixture, n2, fixture.at(4));
    n2.log = fixture.logOf([term, term, term, term, term, term]);
    fixture.checker.blame(rules.deleteOnlyConflicts, rules.storeEntries);
    await append(fixture, n2, fixture.at(after), fixture.at(upTo));
    fixture.annotate(
      `The grader sends a heartbeat to check whether n1 still has entry ${fixture.at(4)}.`,
    );
    await probe(fixture, n2, fixture.at(4));
  }
}

async function ignoresDeposedLeader(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'The deposed leader n2 sends entries that conflict with those of the leader n3.',
  );
  const term = fixture.term + 1;
  const n3 = await replicateLog(fixture, fixture.peer(3), fixture.logOf([term, term]));
  fixture.checker.blame(rules.refuseStaleLeader, rules.storeEntries);
  await append(fixture, fixture.peer(2), fixture.at(0), fixture.at(2));
  await probe(fixture, n3);
}

async function keepsLogInNewTerm(fixture: Fixture): Promise<void> {
  const log = fixture.log.known;
  for (const after of [fixture.at(1), fixture.at(0)]) {
    fixture.beginCase(
      "A new leader has all of n1's entries. Its first AppendEntries ends before n1's last entry.",
    );
    const n2 = makeLeader(fixture, fixture.peer(2), log);
    fixture.checker.blame(rules.deleteOnlyConflicts, rules.storeEntries);
    await append(fixture, n2, after, fixture.at(1));
    await probe(fixture, n2);
  }
}

async function keepsLogForLong(fixture: Fixture): Promise<void> {
  fixture.beginCase('n1 has entries from the leader n2, which commits none of them for a minute.');
  const n2 = await replicateLog(fixture, fixture.peer(2), fixture.logOf([1, 1]));
  await keepLeadingForLong(fixture, n2);
  fixture.checker.blame(rules.deleteOnlyConflicts, rules.storeEntries);
  await probe(fixture, n2);
}

async function acceptsFigure7Repairs(fixture: Fixture): Promise<void> {
  for (const [name, terms] of figure7FollowerTerms) {
    // One process plays all six followers in turn. Its term cannot decrease, so add an offset to Figure 7's terms.
    const base = 10 * Math.ceil((fixture.term + 1) / 10);
    const raised = (log: readonly number[]): number[] => log.map((term) => base + term);
    fixture.beginCase(`n1 is follower (${name}) of Figure 7, with all terms raised by ${base}.`);
    fixture.checker.blame(rules.deleteConflicts, rules.storeEntries);
    await replicateLog(fixture, fixture.peer(2), fixture.logOf(raised(terms)));
    const leader = makeLeader(
      fixture,
      fixture.peer(3),
      fixture.logOf(raised([...figure7LeaderTerms, 8])),
    );
    let after = fixture.at(figure7LeaderTerms.length);
    while (after > 0 && !(await probe(fixture, leader, after))) after--;
    // Start the request with a matching entry, as if the leader had backtracked too far.
    await append(fixture, leader, Math.max(after - 1, 0));
    await probe(fixture, leader);
    leader.add(write(1, base));
    await probe(fixture, leader);
  }
}

async function repairsFigure7Followers(fixture: Fixture): Promise<void> {
  fixture.beginCase('n1 is the leader of Figure 7, and n2 to n7 are its followers (a) to (f).');
  fixture.checker.blame(rules.backUp, indexFromOne);
  await replicateLog(fixture, fixture.peer(2), fixture.logOf(figure7LeaderTerms));
  for (const [at, [, terms]] of figure7FollowerTerms.entries())
    fixture.peer(at + 2).log = fixture.logOf(terms);
  await askForVote(fixture, fixture.peer(5), 7);
  await elect(
    fixture,
    [2, 3, 6, 7].map((number) => fixture.peer(number)),
  );
  await propose(fixture, write(1, 1));
  await expectReplicated(fixture, write(1, 1), rules.backUp);
}

async function repairsFromTheStart(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    `n1 is the leader. n3 has an empty log, and the log of n4 differs from index ${fixture.at(1)} on.`,
  );
  fixture.checker.blame(rules.backUp, indexFromOne);
  const log = fixture.logOf([2, 2, 3, 3, 3]);
  await replicateLog(fixture, fixture.peer(2), log);
  fixture.peer(3).log = [];
  fixture.peer(4).log = fixture.logOf([1, 1, 1, 1, 1, 1, 1]);
  fixture.peer(5).log = [...log];
  await elect(fixture);
  await propose(fixture, write(1, 1));
  await expectReplicated(fixture, write(1, 1), rules.backUp);
}

async function leadsAgain(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    "n1 was the leader in an earlier term. Another leader has since truncated n1's log, and now n1 is elected again.",
  );
  const [n2, n3, n4] = [fixture.peer(2), fixture.peer(3), fixture.peer(4)];
  await settle(fixture);
  const log = fixture.log.known;
  cut(fixture, fixture.peers.slice(1));
  for (const value of [2, 3, 4, 5]) await fixture.call(write(1, value));
  await fixture.advance(maxDelayMs);
  cut(fixture, [n2]);
  fixture.trace.rewind(0);
  await replicateLog(fixture, n3, [...log, { term: fixture.term + 1, command: write(2, 1) }]);
  heal(fixture);
  await elect(fixture, [n3, n4]);
  await propose(fixture, write(1, 6));
  await expectReplicated(fixture, write(1, 6), rules.backUp);
}

async function survivesLateResults(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n1 repairs the log of n3, whose responses arrive twice, and again much later.',
  );
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  await replicateLog(fixture, n2, fixture.logOf([1, 1, 2]));
  fixture.checker.blame(rules.surviveLateResults, rules.describeOwnLog, indexFromOne);
  n3.copies = 2;
  n3.holdsResponses = true;
  await elect(fixture, [n2]);
  await fixture.until(() => n3.heldResponses.length > 0, maxDelayMs);
  const late = [...n3.heldResponses];
  await releaseResults(fixture, [n3]);
  late.push(...n3.heldResponses);
  n3.holdsResponses = false;
  await propose(fixture, write(1, 1));
  await expectReplicated(fixture, write(1, 1), rules.surviveLateResults, [n3]);
  await settle(fixture);
  fixture.annotate('The first refusals from n3 arrive again.');
  await fixture.deliver(...late, ...late, ...late, ...late, ...late, ...late);
  await propose(fixture, write(1, 2));
  await expectReplicated(fixture, write(1, 2), rules.surviveLateResults, [n3]);
  await fixture.advance(maxDelayMs);
  n3.copies = 1;
  await expectOnlyHeartbeats(fixture, n3);
}

async function keepsLogWhenDeposed(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n1 appends an entry, and is deposed at once by n3, which has received that entry.',
  );
  await propose(fixture, write(1, 3));
  fixture.checker.blame(rules.deleteOnlyConflicts, rules.storeEntries);
  await probe(fixture, makeLeader(fixture, fixture.peer(3), fixture.log.known));
}

async function stopsRepairing(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n1 has just been elected. Its followers refuse its first requests, in responses that carry a later term.',
  );
  await replicateLog(fixture, fixture.peer(2), fixture.logOf([1, 1, 1]));
  for (const peer of fixture.peers) peer.link = 'only votes';
  const { term } = await elect(fixture);
  for (const peer of fixture.peers) peer.term = term + 1;
  heal(fixture);
  await fixture.advance(3 * maxDelayMs);
}

/** Tests how the node deletes conflicting entries as a follower. It never becomes leader in these cases. */
export const deletingCheck: Check = { nodes: 3, cases: [deletesSuffix, comparesOnlyTerms] };

export const repairingChecks: readonly Check[] = [
  {
    nodes: 3,
    cases: [
      ...deletingCheck.cases,
      keepsMatchingEntries,
      ignoresDeposedLeader,
      keepsLogInNewTerm,
      acceptsFigure7Repairs,
    ],
  },
  { nodes: 7, cases: [repairsFigure7Followers] },
  { nodes: 5, cases: [repairsFromTheStart, leadsAgain] },
  { nodes: 3, cases: [survivesLateResults, keepsLogWhenDeposed] },
  { nodes: 3, cases: [stopsRepairing] },
];

export const repairingLogs: Stage = stageOf(
  { number: 6, title: 'Repairing logs', page: '06-repairing-logs.md', isOptional: false },
  [
    ...repairingChecks,
    { nodes: 3, cases: [keepsLogForLong] },
    ...lateResultChecks('AppendEntries'),
    ...lateResultChecks('RequestVote'),
    ...withSetups([longLog], repairingChecks),
  ],
);
