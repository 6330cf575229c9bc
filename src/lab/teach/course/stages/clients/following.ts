/** Test cases for client requests to a follower, or to a node that knows no leader. */

import type { Message } from '../../../../check/wire/violation.ts';
import * as rules from '../rules/index.ts';
import { type Call, isRefused } from '../scene/client-watcher.ts';
import { campaignsDespite, elect, nodeCampaigns, rivalCampaigns } from '../scene/elections.ts';
import { cut, expectResult, heal, settle } from '../scene/followers.ts';
import {
  expectForward,
  expectNoLeader,
  expectRelay,
  expectRelayed,
  serve,
} from '../scene/forwarding.ts';
import {
  appendEntries,
  keepLeading,
  letApply,
  makeLeader,
  probe,
  replicateLog,
} from '../scene/leaders.ts';
import { answerTo, type Scene } from '../scene/scene.ts';
import { cas, read, show, write } from '../scene/store.ts';
import { heartbeatMs, longestTimeoutMs, maxDelayMs } from '../scene/timing.ts';

export async function hasNoLeader(scene: Scene): Promise<void> {
  scene.situation('Clients write while n1 knows no leader. Later, n2 leads.');
  // If the setup replicated an initial log, the node still knows that leader. Let it time out and forget the leader.
  if (scene.initialLog.length > 0) await nodeCampaigns(scene);
  await expectNoLeader(scene, 9);
}

export async function waitsLongWithoutLeader(scene: Scene): Promise<void> {
  scene.situation('A client writes while n1 knows no leader. n1 is elected a minute later.');
  const call = await scene.call(write(9, 2));
  await scene.passLongWait(() => call.answer === null);
  if (isRefused(call) && call.answer?.['code'] !== 11) {
    const expected = `error 11 for ${show(call.request.body)}, or no reply yet`;
    scene.checker.fail(rules.answerWithoutLeader, expected, `c1 got ${show(call.answer)}`);
  }
  await elect(scene);
  if (!(await scene.until(() => call.answer !== null, longestTimeoutMs))) {
    const expected = `error 11 or the result of ${show(call.request.body)}`;
    scene.checker.fail(rules.answerWithoutLeader, expected, 'neither was sent');
  }
  await expectResult(scene, write(9, 3), rules.advanceCommit);
}

export async function singleNodeIsAskedEarly(scene: Scene): Promise<void> {
  scene.situation('n1 is the only node, and a client writes right after `init`.');
  const call = await scene.call(write(1, 1));
  if (await scene.until(() => call.answer !== null, longestTimeoutMs)) return;
  const expected = `error 11 or the result of ${show(call.request.body)}`;
  scene.checker.fail(rules.answerWithoutLeader, expected, 'neither was sent');
}

export async function forwards(scene: Scene): Promise<void> {
  scene.situation('n1 follows n2, and a client writes.');
  const n2 = scene.peer(2);
  await expectRelayed(scene, n2, write(1, 1));
  await expectRelayed(scene, n2, write(0, null));

  scene.situation('n1 follows n2, and a client reads.');
  scene.checker.suspect(rules.relayAnswers, rules.readCommittedOnly, rules.confirmLeadership);
  for (const key of [1, 0]) await expectRelayed(scene, n2, read(key));
  await letApply(scene, n2);
}

export async function keepsClientsApart(scene: Scene): Promise<void> {
  scene.situation(
    'n1 follows n2. Clients use the same msg_id, and the answers from n2 arrive in reverse order.',
  );
  const n2 = scene.peer(2);
  const calls = [
    await scene.call(cas(1, 1, 2), 'c2', 1),
    await scene.call(cas(1, 1, 3), 'c3', 1),
    await scene.call(cas(2, 1, 4), 'c4', 1),
    await scene.call(cas(1, 2, 5), 'c4', 0),
  ];
  for (const call of calls) await expectForward(scene, n2, call);
  const answers = calls.flatMap((call) => serve(scene, n2, call)).reverse();
  await scene.deliver(...answers);
  for (const call of calls) await expectRelay(scene, n2, call);
  scene.note("One of the leader's replies arrives a second time.");
  await scene.deliver(...answers.slice(0, 1));
}

export async function relaysIndefiniteError(scene: Scene): Promise<void> {
  const n2 = scene.peer(2);
  for (const code of [13, 0]) {
    scene.situation(
      `The leader n2 answers a forwarded write with error ${code}, and then commits it.`,
    );
    const call = await scene.call(write(2, code));
    await expectForward(scene, n2, call);
    const indefiniteError = { type: 'error', code, text: 'unknown' };
    const copies = call.forwards.filter(({ src }) => src === scene.checker.id);
    await scene.deliver(...copies.map((copy) => answerTo(copy, indefiniteError)));
    await keepLeading(scene, n2, maxDelayMs);
    serve(scene, n2, call);
  }
}

export async function relaysRefusal(scene: Scene): Promise<void> {
  scene.situation('The leader n2 answers a forwarded write with error 11.');
  const n2 = scene.peer(2);
  const call = await scene.call(write(3, 1));
  await expectForward(scene, n2, call);
  const [copy] = call.forwards;
  if (copy?.src !== scene.checker.id) return;
  call.served = 1;
  await scene.deliver(answerTo(copy, { type: 'error', code: 11 }));
  // Error 11 guarantees that the command was not executed, so the node may retry instead of relaying the error.
  const isHandled = (): boolean => call.answer !== null || call.forwards.length > 1;
  if (!(await keepLeading(scene, n2, longestTimeoutMs, isHandled))) {
    const expected = `error 11 for the ${show(call.request.body)} from c1`;
    scene.checker.fail(rules.relayAnswers, expected, 'none was sent');
  }
  await scene.deliver(...serve(scene, n2, call));
}

export async function forwardsForPeers(scene: Scene): Promise<void> {
  scene.situation('n1 follows n2. n3 believes that n1 is the leader, and forwards a write to it.');
  const n2 = scene.peer(2);
  const call = await scene.call(write(3, 2), 'n3');
  await keepLeading(scene, n2, maxDelayMs);
  if (call.forwards.length === 0) return;
  await scene.deliver(...serve(scene, n2, call));
  await expectRelay(scene, n2, call);
}

export async function knowsItsLeader(scene: Scene): Promise<void> {
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  scene.situation(
    'n1 has to refuse the first heartbeat from the new leader n2. A heartbeat from the deposed leader n3 follows. A client writes.',
  );
  await replicateLog(scene, n3, scene.initialLog);
  makeLeader(scene, n2, n3.log).add(null);
  await probe(scene, n2);
  await probe(scene, n3, 0);
  const call = await scene.call(write(3, 3));
  await expectForward(scene, n2, call);
  await scene.deliver(...serve(scene, n2, call));
  await expectRelay(scene, n2, call);
}

export async function forgetsItsLeader(scene: Scene): Promise<void> {
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  scene.situation('n1 has followed n2, and now campaigns. Clients write.');
  scene.checker.suspect(rules.forwardToLeader, rules.advertiseLastEntry);
  await nodeCampaigns(scene);
  await expectNoLeader(scene, 4);

  scene.situation('n1 has followed n2, and votes for n3 in a later term. Clients write.');
  n3.log = [...n2.log];
  await rivalCampaigns(scene, n3);
  await expectNoLeader(scene, 5);

  scene.situation('n1 was the leader, and learns of a later term from a response. Clients write.');
  await keepLeading(scene, n2, maxDelayMs);
  await elect(scene);
  await settle(scene);
  const term = scene.term + 1;
  n3.term = term;
  await scene.until(() => scene.terms.maxReceived === term, 2 * maxDelayMs);
  scene.checker.suspect(rules.answerWithoutLeader, rules.replicateCommands);
  await expectNoLeader(scene, 6);
}

export async function keepsTimerForClients(scene: Scene): Promise<void> {
  let value = 0;
  const ask = (): Promise<Call> => scene.call(write(8, ++value));
  scene.situation('The leader n2 has crashed, and clients keep sending requests to n1.');
  await replicateLog(scene, scene.peer(2), scene.peer(2).log);
  cut(scene, scene.peers);
  scene.checker.suspect(rules.forwardToLeader, rules.advertiseLastEntry);
  await campaignsDespite(scene, ask, rules.clientsKeepTimer);
  scene.situation('No peer responds to n1, and clients keep sending requests to n1.');
  await scene.advance(maxDelayMs);
  await campaignsDespite(scene, ask, rules.clientsKeepTimer);

  scene.situation(
    'n1 has forwarded writes that were lost. Now it becomes leader, and its log must not contain them.',
  );
  scene.checker.suspect(rules.forwardToLeader, rules.advertiseLastEntry, rules.applyInOrder);
  heal(scene);
  await elect(scene);
  await expectResult(scene, cas(8, 0, 0), rules.advanceCommit);
}

export async function followsNewLeader(scene: Scene): Promise<void> {
  scene.situation('n3 has replaced n2 as the leader, and a client writes.');
  const n3 = await replicateLog(scene, scene.peer(3), scene.peer(2).log);
  await expectRelayed(scene, n3, write(1, 5));
}

export async function forwardsOnce(scene: Scene): Promise<void> {
  scene.situation('The leader n3 commits a forwarded write, but its answer gets lost.');
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  const call = await scene.call(write(1, 6));
  await expectForward(scene, n3, call);
  serve(scene, n3, call);
  const isForwardedAgain = (): boolean => call.forwards.length > 1;
  await keepLeading(scene, n3, longestTimeoutMs, isForwardedAgain);
  await keepLeading(scene, makeLeader(scene, n2, n3.log), 3 * maxDelayMs, isForwardedAgain);
  serve(scene, n2, call);
  scene.checker.suspect(rules.submitOnce, rules.describeOwnLog);
  await elect(scene);
  await scene.advance(3 * maxDelayMs);
}

export async function getsAnswersLate(scene: Scene): Promise<void> {
  scene.situation('n1 forwards three writes to n2. The answers arrive only when n1 leads.');
  const n2 = await replicateLog(scene, scene.peer(2), scene.log.known);
  const errors = [null, { type: 'error', code: 13, text: 'unknown' }, { type: 'error', code: 13 }];
  const answers: Message[] = [];
  for (const [key, error] of errors.entries()) {
    await keepLeading(scene, n2, heartbeatMs);
    const call = await scene.call(write(key, 1), `c${key + 1}`);
    await expectForward(scene, n2, call);
    const copies = call.forwards.filter(({ src }) => src === scene.checker.id);
    const results = serve(scene, n2, call);
    answers.push(...(error === null ? results : copies.map((copy) => answerTo(copy, error))));
  }
  await letApply(scene, n2);
  await elect(scene);
  await scene.deliver(...answers);
  await expectResult(scene, cas(0, 1, 2), rules.advanceCommit);
}

export async function forwardsOnceForLong(scene: Scene): Promise<void> {
  scene.situation(
    'The leader n2 commits a forwarded write. Its answer gets lost, and a minute passes.',
  );
  const n2 = await replicateLog(scene, scene.peer(2), scene.log.known);
  const call = await scene.call(write(1, 1));
  await expectForward(scene, n2, call);
  serve(scene, n2, call);
  await keepLeading(scene, n2, maxDelayMs);
  await scene.passLongWait(async () => {
    await scene.send(n2, appendEntries(n2, n2.log.length, n2.log.length));
    return call.forwards.length === 1;
  });
  serve(scene, n2, call);
  await expectRelayed(scene, n2, write(1, 2));
}
