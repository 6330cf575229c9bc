/** Stage 5: logs that only grow. No entry conflicts with another. */

import { keepRunning } from '../../../check/wire/wire-rules.ts';
import type { Stage } from '../stage.ts';
import { elect, expectCampaign, repeat } from './fixture/elections.ts';
import type { Fixture } from './fixture/fixture.ts';
import {
  expectOnlyHeartbeats,
  expectReplicated,
  heal,
  holdResults,
  missNextWrite,
  propose,
  releaseResults,
} from './fixture/followers.ts';
import { append, makeLeader, probe, replicateLog } from './fixture/leaders.ts';
import { formatLog } from './fixture/messages.ts';
import { longLog, withSetups, withSimilarIds } from './fixture/setups.ts';
import { type Check, stageOf } from './fixture/stage-of.ts';
import { cas, write } from './fixture/store.ts';
import { maxElectionWaitMs } from './fixture/timing.ts';
import * as rules from './rules/index.ts';

async function storesEntries(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n2 is the leader, and sends its log to n1 in several requests. Heartbeats probe which entries n1 has.',
  );
  const n2 = makeLeader(fixture, fixture.peer(2), fixture.logOf([1, 1, 2, 2, 2]));
  n2.add(null);
  await probe(fixture, n2, fixture.at(1));
  await append(fixture, n2, fixture.at(1), fixture.at(2));
  await append(fixture, n2, fixture.at(0), fixture.at(1));
  await probe(fixture, n2, fixture.at(1));
  await probe(fixture, n2, fixture.at(2));
  await append(fixture, n2, fixture.at(1), fixture.at(4));
  await probe(fixture, n2, fixture.at(4));
}

async function refusesGaps(fixture: Fixture): Promise<void> {
  fixture.beginCase('A request from the leader n2 is lost, and later ones arrive.');
  const n2 = fixture.peer(2);
  await append(fixture, n2, fixture.at(5), fixture.at(6));
  await probe(fixture, n2, fixture.at(5));
  await probe(fixture, n2, fixture.at(6));
  fixture.annotate('n2 takes a long time to find the last index at which the logs agree.');
  await repeat(fixture, () => probe(fixture, n2, fixture.at(6)));
  await probe(fixture, n2, fixture.at(2));
}

async function storesOnce(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'A request from the leader n2 overlaps an earlier one. The next request arrives twice.',
  );
  const n2 = fixture.peer(2);
  for (const value of [1, 2, 3]) n2.add({ ...write(1, value), msg_id: 1, client: 'c9' });
  fixture.annotate(`The log of n1 is ${formatLog(fixture.log.entries)}.`);
  await append(fixture, n2, fixture.at(2), fixture.at(6));
  fixture.checker.blame(rules.storeOnce, rules.consistencyCheck);
  await probe(fixture, n2, fixture.at(7));
  await append(fixture, n2, fixture.at(6), fixture.at(8));
  await append(fixture, n2, fixture.at(6), fixture.at(8));
  await probe(fixture, n2, fixture.at(9));
  await probe(fixture, n2, fixture.at(8));
  fixture.annotate('n2 sends all of the earlier entries again in one request.');
  await append(fixture, n2, fixture.at(0), fixture.at(8));
  await expectCampaign(fixture);
  makeLeader(fixture, n2, n2.log);
}

async function resetsTimerOnEntries(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    "n1's responses are lost, so the leader n2 keeps resending entries, and sends no empty heartbeats.",
  );
  await repeat(fixture, () => append(fixture, fixture.peer(2), fixture.at(6), fixture.at(8)));
}

async function storesManyEntries(fixture: Fixture): Promise<void> {
  fixture.beginCase('The leader n2 sends 300 entries in one request.');
  const n2 = fixture.peer(2);
  for (let count = 0; count < 300; count++) n2.add(null);
  await append(fixture, n2, fixture.at(8));
  await probe(fixture, n2);
}

async function comparesTerms(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    "n3 is the new leader. Its log and n1's log have entries with different terms at the same indexes.",
  );
  const term = fixture.term + 1;
  const n3 = makeLeader(fixture, fixture.peer(3), fixture.logOf([1, 1, 1, term, term, term]));
  await append(fixture, n3, fixture.at(5), fixture.at(6));
  await probe(fixture, n3, fixture.at(4));
  fixture.annotate(
    `The logs also differ at index ${fixture.at(3)}, where n1's entry has the later term.`,
  );
  await probe(fixture, n3, fixture.at(3));

  fixture.beginCase(
    `The log of the new leader n2 differs from that of n1 from index ${fixture.at(1)} on.`,
  );
  const n2 = makeLeader(fixture, fixture.peer(2), fixture.logOf([term + 1, term + 1, term + 1]));
  await probe(fixture, n2, fixture.at(2));
  await append(fixture, n2, fixture.at(1));
  await probe(fixture, n2, fixture.at(0));
}

async function replicates(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n1 is the leader, and clients send commands. All followers start with the same log as n1.',
  );
  const log = fixture.logOf([1, 1, 2]);
  fixture.peer(2).term = 3;
  await replicateLog(fixture, fixture.peer(2), log);
  fixture.peer(3).log = [...log];
  await elect(fixture);
  await propose(fixture, write(1, 1));
  await expectReplicated(fixture, write(1, 1), rules.replicateCommands);
  const commands = [cas(1, 1, 0), write('', false), cas(0, null, [])];
  for (const [at, command] of commands.entries()) await fixture.call(command, `c${at + 2}`);
  for (const command of commands) await expectReplicated(fixture, command, rules.replicateCommands);
}

async function resendsLostEntries(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n1 is the leader. For 2 s, every request to n3 that carries an entry is lost.',
  );
  const n3 = fixture.peer(3);
  await holdResults(fixture, [n3]);
  await propose(fixture, write(1, 5));
  await fixture.advance(maxElectionWaitMs);
  await releaseResults(fixture, [n3]);
  heal(fixture, [n3]);
  await expectReplicated(fixture, write(1, 5), rules.resendLostEntries, [n3]);
}

async function advancesNextIndexOnce(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n1 is the leader. n3 acknowledges the same entry several times, and misses the next one.',
  );
  const n3 = fixture.peer(3);
  fixture.checker.blame(rules.moveBehindRequest, keepRunning);
  await missNextWrite(fixture, n3, write(4, 2));
  await fixture.deliver(...n3.heldResponses, ...n3.heldResponses);
  heal(fixture, [n3]);
  await expectReplicated(fixture, write(4, 2), rules.moveBehindRequest, [n3]);
}

async function replicatesFirstEntry(fixture: Fixture): Promise<void> {
  fixture.beginCase('n1 leads a new cluster, and a client sends the very first command.');
  await elect(fixture);
  await propose(fixture, write(1, 1));
  await expectReplicated(fixture, write(1, 1), rules.replicateCommands);
}

async function sendsOnlyHeartbeatsWhenIdle(fixture: Fixture): Promise<void> {
  await expectOnlyHeartbeats(fixture, fixture.peer(2));
}

/** Tests how the node stores entries as a follower. It never becomes leader in these cases. */
export const storingCheck: Check = {
  nodes: 3,
  cases: [
    storesEntries,
    refusesGaps,
    storesOnce,
    resetsTimerOnEntries,
    storesManyEntries,
    comparesTerms,
  ],
};

export const appendingChecks: readonly Check[] = [
  storingCheck,
  {
    nodes: 3,
    cases: [
      replicatesFirstEntry,
      sendsOnlyHeartbeatsWhenIdle,
      resendsLostEntries,
      advancesNextIndexOnce,
    ],
  },
  { nodes: 3, cases: [replicates, resendsLostEntries] },
];

export const appending: Stage = stageOf(
  { number: 5, title: 'Appending', page: '05-appending.md', isOptional: false },
  [
    ...appendingChecks,
    ...withSetups([longLog], appendingChecks),
    withSimilarIds(replicatesFirstEntry, (fixture) =>
      expectOnlyHeartbeats(fixture, fixture.peer(20)),
    ),
  ],
);
