/** Tests Figure 8 of the Raft paper: the node is the leader, and a majority has entries from an earlier term. */

import { askForVote, elect } from '../fixture/elections.ts';
import type { Fixture } from '../fixture/fixture.ts';
import { cut, holdResults, releaseResults } from '../fixture/followers.ts';
import { replicateLog } from '../fixture/leaders.ts';
import { formatLog } from '../fixture/messages.ts';
import { write } from '../fixture/store.ts';
import { maxDelayMs, timeoutForSteps } from '../fixture/timing.ts';
import * as rules from '../rules/index.ts';

/** Sets up Figure 8 of the Raft paper just before step (c), with n1 as the leader S1. */
async function leadFigure8(fixture: Fixture, terms: readonly number[]): Promise<void> {
  const [n2, n3, n4, n5] = [fixture.peer(2), fixture.peer(3), fixture.peer(4), fixture.peer(5)];
  await replicateLog(fixture, n2, fixture.logOf(terms));
  n3.log = fixture.logOf([1]);
  n4.log = fixture.logOf([1]);
  n5.log = fixture.logOf([1, 3]);
  await askForVote(fixture, n5, 3);
  cut(
    fixture,
    [n5],
    `n5 was the leader of term 3, and crashed with the log ${formatLog(n5.log)}. n4 votes for n1, and then crashes.`,
  );
  await elect(fixture, [n2, n4]);
  n4.link = 'down';
  fixture.checker.blame(rules.commitOwnTerm, rules.commitByMajority);
}

export async function figure8(fixture: Fixture): Promise<void> {
  fixture.beginCase('Figure 8 (c): n1 leads, and replicates an entry of term 2 to a majority.');
  await leadFigure8(fixture, [1, 2]);
  await fixture.advance(6 * maxDelayMs);
}

export async function figure8WithLongLog(fixture: Fixture): Promise<void> {
  fixture.beginCase('Figure 8 (c), with more entries of term 2 than most leaders send at once.');
  await leadFigure8(fixture, [1, ...Array.from({ length: 130 }, () => 2)]);
  await fixture.call(write(1, 1));
  await fixture.until(() => fixture.log.committed.length > fixture.at(0), timeoutForSteps(10));
}

export async function figure8WithOneEntry(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n1 is the leader. Its only uncommitted entry is from the previous term, and n2 has it too.',
  );
  const log = [...fixture.log.known, { term: fixture.term + 1, command: write(2, 1) }];
  await replicateLog(fixture, fixture.peer(2), log);
  cut(fixture, [fixture.peer(3)]);
  await elect(fixture, [fixture.peer(2)]);
  fixture.checker.blame(rules.commitOwnTerm, rules.commitByMajority);
  await fixture.advance(3 * maxDelayMs);
}

export async function figure8WithNewEntry(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'A majority has the entries from an earlier term, but only n1 has an entry from the current term.',
  );
  const n2 = await replicateLog(fixture, fixture.peer(2), fixture.logOf([1, 2]));
  n2.holdsResponses = true;
  await elect(fixture, [fixture.peer(3)]);
  cut(fixture, [fixture.peer(3)]);
  await holdResults(fixture, [n2]);
  await fixture.call(write(1, 1));
  await fixture.advance(20);
  await releaseResults(fixture, [n2]);
  await fixture.advance(maxDelayMs);
}
