/** Test cases for client requests to a follower, or to a node that knows no leader. */

import type { Message } from '../../../../check/wire/violation.ts';
import { type Call, isRefused } from '../fixture/client-watcher.ts';
import {
  campaignAsPeer,
  elect,
  expectCampaign,
  expectCampaignDespite,
} from '../fixture/elections.ts';
import { type Fixture, replyTo } from '../fixture/fixture.ts';
import { cut, expectResult, heal, settle } from '../fixture/followers.ts';
import {
  expectForward,
  expectNoLeader,
  expectRelay,
  expectRelayed,
  serve,
} from '../fixture/forwarding.ts';
import {
  appendEntries,
  commitAndAwaitApply,
  keepLeading,
  makeLeader,
  probe,
  replicateLog,
} from '../fixture/leaders.ts';
import { cas, formatBody, read, write } from '../fixture/store.ts';
import { heartbeatMs, maxDelayMs, maxElectionWaitMs } from '../fixture/timing.ts';
import * as rules from '../rules/index.ts';

export async function hasNoLeader(fixture: Fixture): Promise<void> {
  fixture.beginCase('Clients write while n1 knows no leader. Later, n2 leads.');
  // If the node was given an initial log, it still follows the leader that sent it. Wait for the node to time out.
  if (fixture.initialLog.length > 0) await expectCampaign(fixture);
  await expectNoLeader(fixture, 9);
}

export async function waitsLongWithoutLeader(fixture: Fixture): Promise<void> {
  fixture.beginCase('A client writes while n1 knows no leader. n1 is elected a minute later.');
  const call = await fixture.call(write(9, 2));
  await fixture.passLongWait(() => call.response === null);
  if (isRefused(call) && call.response?.['code'] !== 11) {
    const expected = `error 11 for ${formatBody(call.request.body)}, or no reply yet`;
    fixture.checker.fail(
      rules.answerWithoutLeader,
      expected,
      `c1 got ${formatBody(call.response)}`,
    );
  }
  await elect(fixture);
  if (!(await fixture.until(() => call.response !== null, maxElectionWaitMs))) {
    const expected = `error 11 or the result of ${formatBody(call.request.body)}`;
    fixture.checker.fail(rules.answerWithoutLeader, expected, 'neither was sent');
  }
  await expectResult(fixture, write(9, 3), rules.advanceCommit);
}

export async function singleNodeIsAskedEarly(fixture: Fixture): Promise<void> {
  fixture.beginCase('n1 is the only node, and a client writes right after `init`.');
  const call = await fixture.call(write(1, 1));
  if (await fixture.until(() => call.response !== null, maxElectionWaitMs)) return;
  const expected = `error 11 or the result of ${formatBody(call.request.body)}`;
  fixture.checker.fail(rules.answerWithoutLeader, expected, 'neither was sent');
}

export async function forwards(fixture: Fixture): Promise<void> {
  fixture.beginCase('n1 follows n2, and a client writes.');
  const n2 = fixture.peer(2);
  await expectRelayed(fixture, n2, write(1, 1));
  await expectRelayed(fixture, n2, write(0, null));

  fixture.beginCase('n1 follows n2, and a client reads.');
  fixture.checker.blame(rules.relayAnswers, rules.readCommittedOnly, rules.confirmLeadership);
  for (const key of [1, 0]) await expectRelayed(fixture, n2, read(key));
  await commitAndAwaitApply(fixture, n2);
}

export async function keepsClientsApart(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n1 follows n2. Clients use the same msg_id, and the answers from n2 arrive in reverse order.',
  );
  const n2 = fixture.peer(2);
  const calls = [
    await fixture.call(cas(1, 1, 2), 'c2', 1),
    await fixture.call(cas(1, 1, 3), 'c3', 1),
    await fixture.call(cas(2, 1, 4), 'c4', 1),
    await fixture.call(cas(1, 2, 5), 'c4', 0),
  ];
  for (const call of calls) await expectForward(fixture, n2, call);
  const answers = calls.flatMap((call) => serve(fixture, n2, call)).reverse();
  await fixture.deliver(...answers);
  for (const call of calls) await expectRelay(fixture, n2, call);
  fixture.annotate("One of the leader's replies arrives a second time.");
  await fixture.deliver(...answers.slice(0, 1));
}

export async function relaysIndefiniteError(fixture: Fixture): Promise<void> {
  const n2 = fixture.peer(2);
  for (const code of [13, 0]) {
    fixture.beginCase(
      `The leader n2 answers a forwarded write with error ${code}, but then commits that write.`,
    );
    const call = await fixture.call(write(2, code));
    await expectForward(fixture, n2, call);
    const indefiniteError = { type: 'error', code, text: 'unknown' };
    const copies = call.forwards.filter(({ src }) => src === fixture.checker.id);
    await fixture.deliver(...copies.map((copy) => replyTo(copy, indefiniteError)));
    await keepLeading(fixture, n2, maxDelayMs);
    serve(fixture, n2, call);
  }
}

export async function relaysRefusal(fixture: Fixture): Promise<void> {
  fixture.beginCase('The leader n2 answers a forwarded write with error 11.');
  const n2 = fixture.peer(2);
  const call = await fixture.call(write(3, 1));
  await expectForward(fixture, n2, call);
  const [copy] = call.forwards;
  if (copy?.src !== fixture.checker.id) return;
  call.servedCount = 1;
  await fixture.deliver(replyTo(copy, { type: 'error', code: 11 }));
  // Error 11 guarantees that the command was not executed, so the node may retry instead of relaying the error.
  const isHandled = (): boolean => call.response !== null || call.forwards.length > 1;
  if (!(await keepLeading(fixture, n2, maxElectionWaitMs, isHandled))) {
    const expected = `error 11 for the ${formatBody(call.request.body)} from c1`;
    fixture.checker.fail(rules.relayAnswers, expected, 'none was sent');
  }
  await fixture.deliver(...serve(fixture, n2, call));
}

export async function forwardsForPeers(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n1 follows n2. n3 believes that n1 is the leader, and forwards a write to it.',
  );
  const n2 = fixture.peer(2);
  const call = await fixture.call(write(3, 2), 'n3');
  await keepLeading(fixture, n2, maxDelayMs);
  if (call.forwards.length === 0) return;
  await fixture.deliver(...serve(fixture, n2, call));
  await expectRelay(fixture, n2, call);
}

export async function knowsItsLeader(fixture: Fixture): Promise<void> {
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  fixture.beginCase(
    'n1 has to refuse the first heartbeat from the new leader n2. A heartbeat from the deposed leader n3 follows. A client writes.',
  );
  await replicateLog(fixture, n3, fixture.initialLog);
  makeLeader(fixture, n2, n3.log).add(null);
  await probe(fixture, n2);
  await probe(fixture, n3, 0);
  const call = await fixture.call(write(3, 3));
  await expectForward(fixture, n2, call);
  await fixture.deliver(...serve(fixture, n2, call));
  await expectRelay(fixture, n2, call);
}

export async function forgetsItsLeader(fixture: Fixture): Promise<void> {
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  fixture.beginCase('n1 has followed n2, and now campaigns. Clients write.');
  fixture.checker.blame(rules.forwardToLeader, rules.advertiseLastEntry);
  await expectCampaign(fixture);
  await expectNoLeader(fixture, 4);

  fixture.beginCase('n1 has followed n2, and votes for n3 in a later term. Clients write.');
  n3.log = [...n2.log];
  await campaignAsPeer(fixture, n3);
  await expectNoLeader(fixture, 5);

  fixture.beginCase(
    'n1 was the leader, and learns of a later term from a response. Clients write.',
  );
  await keepLeading(fixture, n2, maxDelayMs);
  await elect(fixture);
  await settle(fixture);
  const term = fixture.term + 1;
  n3.term = term;
  await fixture.until(() => fixture.terms.maxReceived === term, 2 * maxDelayMs);
  fixture.checker.blame(rules.answerWithoutLeader, rules.replicateCommands);
  await expectNoLeader(fixture, 6);
}

export async function keepsTimerForClients(fixture: Fixture): Promise<void> {
  let value = 0;
  const ask = (): Promise<Call> => fixture.call(write(8, ++value));
  fixture.beginCase('The leader n2 has crashed, and clients keep sending requests to n1.');
  await replicateLog(fixture, fixture.peer(2), fixture.peer(2).log);
  cut(fixture, fixture.peers);
  fixture.checker.blame(rules.forwardToLeader, rules.advertiseLastEntry);
  await expectCampaignDespite(fixture, ask, rules.clientsKeepTimer);
  fixture.beginCase('No peer responds to n1, and clients keep sending requests to n1.');
  await fixture.advance(maxDelayMs);
  await expectCampaignDespite(fixture, ask, rules.clientsKeepTimer);

  fixture.beginCase(
    'n1 has forwarded writes that were lost. Now it becomes leader, and its log must not contain them.',
  );
  fixture.checker.blame(rules.forwardToLeader, rules.advertiseLastEntry, rules.applyInOrder);
  heal(fixture);
  await elect(fixture);
  await expectResult(fixture, cas(8, 0, 0), rules.advanceCommit);
}

export async function followsNewLeader(fixture: Fixture): Promise<void> {
  fixture.beginCase('n3 has replaced n2 as the leader, and a client writes.');
  const n3 = await replicateLog(fixture, fixture.peer(3), fixture.peer(2).log);
  await expectRelayed(fixture, n3, write(1, 5));
}

export async function forwardsOnce(fixture: Fixture): Promise<void> {
  fixture.beginCase('The leader n3 commits a forwarded write, but its answer gets lost.');
  const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
  const call = await fixture.call(write(1, 6));
  await expectForward(fixture, n3, call);
  serve(fixture, n3, call);
  const isForwardedAgain = (): boolean => call.forwards.length > 1;
  await keepLeading(fixture, n3, maxElectionWaitMs, isForwardedAgain);
  await keepLeading(fixture, makeLeader(fixture, n2, n3.log), 3 * maxDelayMs, isForwardedAgain);
  serve(fixture, n2, call);
  fixture.checker.blame(rules.submitOnce, rules.describeOwnLog);
  await elect(fixture);
  await fixture.advance(3 * maxDelayMs);
}

export async function getsAnswersLate(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'n1 forwards three writes to n2. The replies from n2 arrive only after n1 has become leader.',
  );
  const n2 = await replicateLog(fixture, fixture.peer(2), fixture.log.known);
  const errors = [null, { type: 'error', code: 13, text: 'unknown' }, { type: 'error', code: 13 }];
  const answers: Message[] = [];
  for (const [key, error] of errors.entries()) {
    await keepLeading(fixture, n2, heartbeatMs);
    const call = await fixture.call(write(key, 1), `c${key + 1}`);
    await expectForward(fixture, n2, call);
    const copies = call.forwards.filter(({ src }) => src === fixture.checker.id);
    const results = serve(fixture, n2, call);
    answers.push(...(error === null ? results : copies.map((copy) => replyTo(copy, error))));
  }
  await commitAndAwaitApply(fixture, n2);
  await elect(fixture);
  await fixture.deliver(...answers);
  await expectResult(fixture, cas(0, 1, 2), rules.advanceCommit);
}

export async function forwardsOnceForLong(fixture: Fixture): Promise<void> {
  fixture.beginCase(
    'The leader n2 commits a forwarded write. Its answer gets lost, and a minute passes.',
  );
  const n2 = await replicateLog(fixture, fixture.peer(2), fixture.log.known);
  const call = await fixture.call(write(1, 1));
  await expectForward(fixture, n2, call);
  serve(fixture, n2, call);
  await keepLeading(fixture, n2, maxDelayMs);
  await fixture.passLongWait(async () => {
    await fixture.send(n2, appendEntries(n2, n2.log.length, n2.log.length));
    return call.forwards.length === 1;
  });
  serve(fixture, n2, call);
  await expectRelayed(fixture, n2, write(1, 2));
}
