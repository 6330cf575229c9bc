/** Test cases for client requests to a leader, which may be deposed while the requests are pending. */

import type { Call } from '../fixture/client-watcher.ts';
import { campaignAsPeer, elect } from '../fixture/elections.ts';
import type { Fixture } from '../fixture/fixture.ts';
import { cut, expectResult, expectResults, heal, settle } from '../fixture/followers.ts';
import { serve } from '../fixture/forwarding.ts';
import { commit, keepLeading, makeLeader, replicateLog } from '../fixture/leaders.ts';
import type { Body, Entry } from '../fixture/messages.ts';
import type { Peer } from '../fixture/peer.ts';
import { cas, formatBody, indexOf, write } from '../fixture/store.ts';
import { maxDelayMs, timeoutForSteps } from '../fixture/timing.ts';
import * as rules from '../rules/index.ts';

export async function commitsAfterLongWait(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n1 is the leader, and replicates a write to n2. Then n1 receives nothing for a minute, until n2 leads and commits the write.',
  );
  const n2 = fixture.peer(2);
  const [call] = await appendWithoutCommit(fixture, write(1, 1), [n2]);
  fixture.checker.blame(rules.submitOnce, rules.describeOwnLog);
  await fixture.passLongWait();
  const next = await fixture.call(write(1, 2), 'c2');
  await fixture.advance(maxDelayMs);
  makeLeader(fixture, n2, n2.log).add(write(2, 1));
  commit(fixture, n2);
  await keepLeading(fixture, n2, 2 * maxDelayMs);
  for (const waiting of [call, next]) serve(fixture, n2, waiting);
}

export async function servesFollowers(fixture: Fixture): Promise<void> {
  fixture.beginCase('n1 is the leader, and n2 forwards client requests to it.');
  await expectResult(fixture, write(1, 7), rules.serveForwarded, 'n2');
  const calls = [await fixture.call(cas(1, 0, 8), 'n2'), await fixture.call(write(2, 9), 'n2')];
  await expectResults(fixture, calls, rules.serveForwarded);
}

/** Elects n1, and has it append a write that only `peers` receive. Returns the call, and the log before the write. */
async function appendWithoutCommit(
  fixture: Fixture,
  command: Body,
  peers: readonly Peer[],
): Promise<[Call, Entry[]]> {
  for (const peer of fixture.peers) peer.log = fixture.log.known;
  await elect(fixture);
  await settle(fixture);
  const log = fixture.log.known;
  cut(
    fixture,
    fixture.peers.filter((peer) => !peers.includes(peer)),
  );
  const call = await fixture.call(command);
  const isSent = (): boolean =>
    [fixture.log.entries, ...peers.map(({ log }) => log)].every((log) => indexOf(command, log) > 0);
  await fixture.until(isSent, 2 * maxDelayMs);
  for (const peer of fixture.peers) peer.link = 'down';
  return [call, log];
}

export async function losesItsEntry(fixture: Fixture): Promise<void> {
  for (const [value, other] of [write(1, 0), null].entries()) {
    fixture.beginCase(
      `n1 is deposed while a client waits. The new leader commits ${other === null ? 'a no-op' : 'another command'} at the client's index.`,
    );
    const [call, log] = await appendWithoutCommit(fixture, write(1, value + 1), []);
    const n3 = makeLeader(fixture, fixture.peer(3), log);
    n3.add(other);
    n3.add(write(2, value));
    commit(fixture, n3);
    fixture.checker.blame(rules.answerOwnEntry, rules.answerAfterCommit);
    await keepLeading(fixture, n3, 2 * maxDelayMs);
    await fixture.deliver(...serve(fixture, n3, call));
    await keepLeading(fixture, n3, maxDelayMs);
    heal(fixture);
  }
}

export async function losesToOlderEntry(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    "n1 is deposed while a client waits. The new leader commits an entry from an earlier term at the client's index.",
  );
  const n3 = fixture.peer(3);
  await campaignAsPeer(fixture, n3);
  const log = fixture.logOf([fixture.term, fixture.term]);
  for (const peer of fixture.peers) peer.link = 'only votes';
  await elect(fixture, [fixture.peer(2)]);
  const call = await fixture.call(write(1, 1));
  await fixture.advance(maxDelayMs);
  makeLeader(fixture, n3, log).add(null);
  commit(fixture, n3);
  fixture.checker.blame(rules.answerOwnEntry, rules.answerAfterCommit);
  await keepLeading(fixture, n3, 2 * maxDelayMs);
  serve(fixture, n3, call);
}

export async function truncatedEntryIsCommittedLater(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n1 is deposed, and the entry of a waiting client is removed from its log. But n2 has a copy of that entry, and commits it.',
  );
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  const [call, log] = await appendWithoutCommit(fixture, write(1, 3), [n2]);
  makeLeader(fixture, n3, log).add(write(1, 4));
  fixture.checker.blame(rules.answerOwnEntry, rules.answerAfterCommit);
  await keepLeading(fixture, n3, 2 * maxDelayMs);
  fixture.annotate('n3 crashes. Only n1 has received the entry that n3 appended.');
  makeLeader(fixture, n2, n2.log).add(write(2, 5));
  fixture.annotate(
    `n2 commits an entry of its own term, which also commits ${formatBody(call.request.body)}.`,
  );
  commit(fixture, n2);
  await keepLeading(fixture, n2, 2 * maxDelayMs);
  serve(fixture, n2, call);
}

export async function leadsAgain(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n1 is deposed while clients wait, and their entries are removed from its log. Then n1 becomes leader again.',
  );
  const [, log] = await appendWithoutCommit(fixture, write(1, 1), []);
  for (const value of [2, 3]) await fixture.call(write(1, value), `c${value}`);
  await fixture.advance(maxDelayMs);
  await replicateLog(fixture, fixture.peer(3), [
    ...log,
    { term: fixture.term + 1, command: write(2, 1) },
  ]);
  heal(fixture);
  await elect(fixture);
  fixture.checker.blame(rules.answerOwnEntry, rules.answerAfterCommit);
  for (const value of [2, 3])
    await expectResult(fixture, write(2, value), rules.advanceCommit, 'c4');
}

export async function losesToIdenticalCommand(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n1 is deposed while a cas is pending. At the same log index, the new leader commits an identical cas from another client.',
  );
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  await settle(fixture);
  const log = fixture.log.known;
  cut(fixture, fixture.peers);
  // Bypass `fixture.call`, which tracks requests by their command and cannot tell identical commands apart.
  const body = { ...cas(2, 3, 4), msg_id: 1 };
  fixture.log.commands.set(formatBody(body), 1);
  await fixture.deliver({ src: n2.name, dest: fixture.checker.id, body });
  await fixture.until(() => indexOf(body, fixture.log.entries) > 0, maxDelayMs);
  makeLeader(fixture, n3, log).add(body);
  commit(fixture, n3);
  if (!(await keepLeading(fixture, n3, 2 * maxDelayMs, () => n2.lastByType.has('cas_ok')))) return;
  const expected = `no cas_ok for n2, because only the ${formatBody(body)} of the other client has succeeded`;
  fixture.checker.fail(rules.answerOwnEntry, expected, 'n2 got cas_ok');
}

export async function appendsEqualCommands(fixture: Fixture): Promise<void> {
  fixture.beginCase('n1 is the leader, and n2 forwards identical cas requests from two clients.');
  const n2 = fixture.peer(2);
  await elect(fixture);
  await expectResult(fixture, write(1, 1), rules.advanceCommit);
  // Bypass `fixture.call`, which tracks requests by their command and cannot tell identical commands apart.
  const command = cas(1, 1, 2);
  fixture.log.commands.set(formatBody(command), 2);
  const answers: string[] = [];
  fixture.onSent = ({ dest, body }) => {
    if (dest === n2.name && /^(cas_ok|error)$/.test(body.type)) answers.push(formatBody(body));
  };
  for (let count = 0; count < 2; count++) await fixture.send(n2, command);
  await fixture.until(() => answers.length === 2, timeoutForSteps(4));
  if (answers.toSorted().join() === 'cas_ok,error 22') return;
  const expected = `cas_ok for one ${formatBody(command)}, and error 22 for the other`;
  fixture.checker.fail(
    rules.serveForwarded,
    expected,
    `n2 got ${answers.join(' and ') || 'nothing'}`,
  );
}
