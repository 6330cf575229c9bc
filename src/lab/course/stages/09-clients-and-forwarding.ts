/** Stage 9: clients of a follower, and of a leader that is deposed. */

import type { Stage } from '../stage.ts';
import * as rules from './rules/index.ts';
import type { Call } from './scene/client-watcher.ts';
import { campaignsDespite, elect, nodeCampaigns, rivalCampaigns } from './scene/elections.ts';
import { cut, expectResult, expectResults, heal, settle } from './scene/followers.ts';
import {
  expectForward,
  expectNoLeader,
  expectRelay,
  expectRelayed,
  serve,
} from './scene/forwarding.ts';
import {
  appendEntries,
  commit,
  crown,
  giveLog,
  keepLeading,
  letApply,
  probe,
} from './scene/leaders.ts';
import type { Body, Entry } from './scene/messages.ts';
import type { Peer } from './scene/peer.ts';
import { answerTo, type Scene } from './scene/scene.ts';
import { type Check, stageOf } from './scene/stage-of.ts';
import { cas, indexOf, read, show, write } from './scene/store.ts';
import { dueMs, longestTimeoutMs, patienceMs } from './scene/timing.ts';

async function hasNoLeader(scene: Scene): Promise<void> {
  scene.situation('Clients write while n1 knows no leader. Later, n2 leads.');
  // It has heard the leader of its past.
  if (scene.past.length > 0) await nodeCampaigns(scene);
  await expectNoLeader(scene, 9);
}

async function waitsLongWithoutLeader(scene: Scene): Promise<void> {
  scene.situation('A client writes while n1 knows no leader. Only after a minute does n1 win.');
  const call = await scene.call(write(9, 2));
  await scene.passLongWait(() => call.answer === null);
  await elect(scene);
  if (!(await scene.until(() => call.answer !== null, longestTimeoutMs))) {
    const expected = `error 11 or the result of ${show(call.request.body)}`;
    scene.judge.fail(rules.answerWithoutLeader, expected, 'neither came');
  }
  await expectResult(scene, write(9, 3), rules.advanceCommit);
}

async function singleNodeIsAskedEarly(scene: Scene): Promise<void> {
  scene.situation('n1 is the only node, and a client writes right after `init`.');
  const call = await scene.call(write(1, 1));
  if (await scene.until(() => call.answer !== null, longestTimeoutMs)) return;
  const expected = `error 11 or the result of ${show(call.request.body)}`;
  scene.judge.fail(rules.answerWithoutLeader, expected, 'neither came');
}

async function forwards(scene: Scene): Promise<void> {
  scene.situation('n1 follows n2, and a client writes.');
  const n2 = scene.peer(2);
  await expectRelayed(scene, n2, write(1, 1));
  await expectRelayed(scene, n2, write(0, null));

  scene.situation('n1 follows n2, and a client reads.');
  scene.judge.suspect(rules.relayAnswers, rules.readCommittedOnly, rules.confirmLeadership);
  for (const key of [1, 0]) await expectRelayed(scene, n2, read(key));
  await letApply(scene, n2);
}

async function keepsClientsApart(scene: Scene): Promise<void> {
  scene.situation(
    'n1 follows n2. Clients use the same msg_id, and the answers of n2 come in reverse.',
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
  scene.say('An answer arrives again.');
  await scene.deliver(...answers.slice(0, 1));
}

async function relaysDoubt(scene: Scene): Promise<void> {
  const n2 = scene.peer(2);
  for (const code of [13, 0]) {
    scene.situation(
      `The leader n2 answers a forwarded write with error ${code}, and then commits it.`,
    );
    const call = await scene.call(write(2, code));
    await expectForward(scene, n2, call);
    const doubt = { type: 'error', code, text: 'unknown' };
    const copies = call.forwards.filter(({ src }) => src === scene.judge.id);
    await scene.deliver(...copies.map((copy) => answerTo(copy, doubt)));
    await keepLeading(scene, n2, dueMs);
    serve(scene, n2, call);
  }
}

async function relaysRefusal(scene: Scene): Promise<void> {
  scene.situation('The leader n2 answers a forwarded write with error 11.');
  const n2 = scene.peer(2);
  const call = await scene.call(write(3, 1));
  await expectForward(scene, n2, call);
  const [copy] = call.forwards;
  if (copy?.src !== scene.judge.id) return;
  call.served = 1;
  await scene.deliver(answerTo(copy, { type: 'error', code: 11 }));
  // The command has not happened, so the node may try again.
  const isHandled = (): boolean => call.answer !== null || call.forwards.length > 1;
  if (!(await keepLeading(scene, n2, longestTimeoutMs, isHandled))) {
    const expected = `error 11 for the ${show(call.request.body)} of c1`;
    scene.judge.fail(rules.relayAnswers, expected, 'none came');
  }
  await scene.deliver(...serve(scene, n2, call));
}

async function passesOnForPeers(scene: Scene): Promise<void> {
  scene.situation('n1 follows n2. n3 takes n1 for the leader, and forwards a write to it.');
  const n2 = scene.peer(2);
  const call = await scene.call(write(3, 2), 'n3');
  await keepLeading(scene, n2, dueMs);
  if (call.forwards.length === 0) return;
  await scene.deliver(...serve(scene, n2, call));
  await expectRelay(scene, n2, call);
}

async function knowsItsLeader(scene: Scene): Promise<void> {
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  scene.situation(
    'n1 has to refuse the first heartbeat of the new leader n2. One of the deposed n3 follows. A client writes.',
  );
  await giveLog(scene, n3, scene.past);
  crown(scene, n2, n3.log).add(null);
  await probe(scene, n2);
  await probe(scene, n3, 0);
  const call = await scene.call(write(3, 3));
  await expectForward(scene, n2, call);
  await scene.deliver(...serve(scene, n2, call));
  await expectRelay(scene, n2, call);
}

async function forgetsItsLeader(scene: Scene): Promise<void> {
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  scene.situation('n1 has followed n2, and now campaigns. Clients write.');
  scene.judge.suspect(rules.forwardToLeader, rules.advertiseLastEntry);
  await nodeCampaigns(scene);
  await expectNoLeader(scene, 4);

  scene.situation('n1 has followed n2, and votes for n3 in a later term. Clients write.');
  n3.log = [...n2.log];
  await rivalCampaigns(scene, n3);
  await expectNoLeader(scene, 5);

  scene.situation('n1 has led, and a result tells it of a later term. Clients write.');
  await keepLeading(scene, n2, dueMs);
  await elect(scene);
  await settle(scene);
  const term = scene.term + 1;
  n3.term = term;
  await scene.until(() => scene.terms.offered === term, 2 * dueMs);
  scene.judge.suspect(rules.answerWithoutLeader, rules.replicateCommands);
  await expectNoLeader(scene, 6);
}

async function keepsTimerForClients(scene: Scene): Promise<void> {
  let value = 0;
  const ask = (): Promise<Call> => scene.call(write(8, ++value));
  scene.situation('The leader n2 has crashed, and clients keep sending requests to n1.');
  await giveLog(scene, scene.peer(2), scene.peer(2).log);
  cut(scene, scene.peers);
  scene.judge.suspect(rules.forwardToLeader, rules.advertiseLastEntry);
  await campaignsDespite(scene, ask, rules.clientsKeepTimer);
  scene.situation('Nobody answers n1, and clients keep sending requests to it.');
  await scene.pass(dueMs);
  await campaignsDespite(scene, ask, rules.clientsKeepTimer);

  scene.situation('n1 has forwarded writes that got lost. Now it leads, and must not have them.');
  scene.judge.suspect(rules.forwardToLeader, rules.advertiseLastEntry, rules.applyInOrder);
  heal(scene);
  await elect(scene);
  await expectResult(scene, cas(8, 0, 0), rules.advanceCommit);
}

async function followsNewLeader(scene: Scene): Promise<void> {
  scene.situation('n3 has replaced n2 as the leader, and a client writes.');
  const n3 = await giveLog(scene, scene.peer(3), scene.peer(2).log);
  await expectRelayed(scene, n3, write(1, 5));
}

async function forwardsOnce(scene: Scene): Promise<void> {
  scene.situation('The leader n3 commits a forwarded write, but its answer gets lost.');
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  const call = await scene.call(write(1, 6));
  await expectForward(scene, n3, call);
  serve(scene, n3, call);
  const isForwardedAgain = (): boolean => call.forwards.length > 1;
  await keepLeading(scene, n3, longestTimeoutMs, isForwardedAgain);
  await keepLeading(scene, crown(scene, n2, n3.log), 3 * dueMs, isForwardedAgain);
  serve(scene, n2, call);
  scene.judge.suspect(rules.submitOnce, rules.describeOwnLog);
  await elect(scene);
  await scene.pass(3 * dueMs);
}

async function forwardsOnceForLong(scene: Scene): Promise<void> {
  scene.situation(
    'The leader n2 commits a forwarded write. Its answer gets lost, and a minute passes.',
  );
  const n2 = await giveLog(scene, scene.peer(2), scene.log.known);
  const call = await scene.call(write(1, 1));
  await expectForward(scene, n2, call);
  serve(scene, n2, call);
  await keepLeading(scene, n2, dueMs);
  await scene.passLongWait(async () => {
    await scene.send(n2, appendEntries(n2, n2.log.length, n2.log.length));
    return call.forwards.length === 1;
  });
  serve(scene, n2, call);
  await expectRelayed(scene, n2, write(1, 2));
}

async function commitsAfterLongWait(scene: Scene): Promise<void> {
  scene.situation(
    'n1 leads, and n2 gets a write. Then n1 hears nobody for a minute, until n2 leads and commits the write.',
  );
  const n2 = scene.peer(2);
  const [call] = await appendAlone(scene, write(1, 1), [n2]);
  scene.judge.suspect(rules.submitOnce, rules.describeOwnLog);
  await scene.passLongWait();
  const next = await scene.call(write(1, 2), 'c2');
  await scene.pass(dueMs);
  crown(scene, n2, n2.log).add(write(2, 1));
  commit(scene, n2);
  await keepLeading(scene, n2, 2 * dueMs);
  for (const waiting of [call, next]) serve(scene, n2, waiting);
}

async function servesFollowers(scene: Scene): Promise<void> {
  scene.situation('n1 leads, and n2 forwards the requests of its clients.');
  await expectResult(scene, write(1, 7), rules.serveForwarded, 'n2');
  const calls = [await scene.call(cas(1, 0, 8), 'n2'), await scene.call(write(2, 9), 'n2')];
  await expectResults(scene, calls, rules.serveForwarded);
}

/** n1 leads, and appends a write that only these peers get. Returns the log before it. */
async function appendAlone(
  scene: Scene,
  command: Body,
  peers: readonly Peer[],
): Promise<[Call, Entry[]]> {
  for (const peer of scene.peers) peer.log = scene.log.known;
  await elect(scene);
  await settle(scene);
  const log = scene.log.known;
  cut(
    scene,
    scene.peers.filter((peer) => !peers.includes(peer)),
  );
  const call = await scene.call(command);
  const isSent = (): boolean =>
    [scene.log.entries, ...peers.map(({ log }) => log)].every((log) => indexOf(command, log) > 0);
  await scene.until(isSent, 2 * dueMs);
  for (const peer of scene.peers) peer.link = 'down';
  return [call, log];
}

async function losesItsEntry(scene: Scene): Promise<void> {
  for (const [value, other] of [write(1, 0), null].entries()) {
    scene.situation(
      `n1 is deposed while a client waits. The new leader commits ${other === null ? 'a no-op' : 'another command'} at the client's index.`,
    );
    const [call, log] = await appendAlone(scene, write(1, value + 1), []);
    const n3 = crown(scene, scene.peer(3), log);
    n3.add(other);
    n3.add(write(2, value));
    commit(scene, n3);
    scene.judge.suspect(rules.answerOwnEntry, rules.answerAfterCommit);
    await keepLeading(scene, n3, 2 * dueMs);
    await scene.deliver(...serve(scene, n3, call));
    await keepLeading(scene, n3, dueMs);
    heal(scene);
  }
}

async function losesToOlderEntry(scene: Scene): Promise<void> {
  scene.situation(
    "n1 is deposed while a client waits. The new leader commits an entry of an earlier term at the client's index.",
  );
  const n3 = scene.peer(3);
  await rivalCampaigns(scene, n3);
  const log = scene.logOf([scene.term, scene.term]);
  for (const peer of scene.peers) peer.link = 'only votes';
  await elect(scene, [scene.peer(2)]);
  const call = await scene.call(write(1, 1));
  await scene.pass(dueMs);
  crown(scene, n3, log).add(null);
  commit(scene, n3);
  scene.judge.suspect(rules.answerOwnEntry, rules.answerAfterCommit);
  await keepLeading(scene, n3, 2 * dueMs);
  serve(scene, n3, call);
}

async function entryComesBack(scene: Scene): Promise<void> {
  scene.situation(
    'n1 is deposed and loses the entry of a waiting client. But n2 has a copy, and commits it.',
  );
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  const [call, log] = await appendAlone(scene, write(1, 3), [n2]);
  crown(scene, n3, log).add(write(1, 4));
  scene.judge.suspect(rules.answerOwnEntry, rules.answerAfterCommit);
  await keepLeading(scene, n3, 2 * dueMs);
  scene.say('n3 crashes. Only n1 has got its entry.');
  crown(scene, n2, n2.log).add(write(2, 5));
  scene.say(`n2 commits an entry of its own, and with it ${show(call.request.body)}.`);
  commit(scene, n2);
  await keepLeading(scene, n2, 2 * dueMs);
  serve(scene, n2, call);
}

async function leadsAgain(scene: Scene): Promise<void> {
  scene.situation(
    'n1 is deposed while clients wait, and loses their entries. Then it leads again.',
  );
  const [, log] = await appendAlone(scene, write(1, 1), []);
  for (const value of [2, 3]) await scene.call(write(1, value), `c${value}`);
  await scene.pass(dueMs);
  await giveLog(scene, scene.peer(3), [...log, { term: scene.term + 1, command: write(2, 1) }]);
  heal(scene);
  await elect(scene);
  scene.judge.suspect(rules.answerOwnEntry, rules.answerAfterCommit);
  for (const value of [2, 3]) await expectResult(scene, write(2, value), rules.advanceCommit, 'c4');
}

async function losesToItsTwin(scene: Scene): Promise<void> {
  scene.situation(
    'n1 is deposed while a cas waits. At its index, the new leader commits an equal cas of another client.',
  );
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  await settle(scene);
  const log = scene.log.known;
  cut(scene, scene.peers);
  // The watchers know a call by its command, so they must not see this one.
  const body = { ...cas(2, 3, 4), msg_id: 1 };
  scene.log.commands.set(show(body), 1);
  await scene.deliver({ src: n2.name, dest: scene.judge.id, body });
  await scene.until(() => indexOf(body, scene.log.entries) > 0, dueMs);
  crown(scene, n3, log).add(body);
  commit(scene, n3);
  if (!(await keepLeading(scene, n3, 2 * dueMs, () => n2.last.has('cas_ok')))) return;
  const expected = `no cas_ok for n2, because only the ${show(body)} of the other client has succeeded`;
  scene.judge.fail(rules.answerOwnEntry, expected, 'n2 got cas_ok');
}

async function appendsEqualCommands(scene: Scene): Promise<void> {
  scene.situation('n1 leads, and n2 forwards an equal cas of two clients.');
  const n2 = scene.peer(2);
  await elect(scene);
  await expectResult(scene, write(1, 1), rules.advanceCommit);
  // The watchers know a call by its command, so they must not see these.
  const command = cas(1, 1, 2);
  scene.log.commands.set(show(command), 2);
  const answers: string[] = [];
  scene.onSent = ({ dest, body }) => {
    if (dest === n2.name && /^(cas_ok|error)$/.test(body.type)) answers.push(show(body));
  };
  for (let count = 0; count < 2; count++) await scene.send(n2, command);
  await scene.until(() => answers.length === 2, patienceMs(4));
  if (answers.toSorted().join() === 'cas_ok,error 22') return;
  const expected = `cas_ok for one ${show(command)}, and error 22 for the other`;
  scene.judge.fail(rules.serveForwarded, expected, `n2 got ${answers.join(' and ') || 'nothing'}`);
}

export const clientChecks: readonly Check[] = [
  {
    nodes: 3,
    cases: [
      hasNoLeader,
      forwards,
      keepsClientsApart,
      relaysDoubt,
      relaysRefusal,
      passesOnForPeers,
      followsNewLeader,
      forwardsOnce,
      servesFollowers,
    ],
  },
  { nodes: 5, cases: [losesItsEntry, entryComesBack] },
  { nodes: 3, cases: [leadsAgain, losesToItsTwin] },
  { nodes: 3, cases: [knowsItsLeader, forgetsItsLeader, keepsTimerForClients] },
];

export const clientsAndForwarding: Stage = stageOf(
  {
    number: 9,
    title: 'Clients and forwarding',
    page: '09-clients-and-forwarding.md',
    isExtra: false,
  },
  [
    ...clientChecks,
    { nodes: 3, cases: [losesToOlderEntry] },
    { nodes: 3, cases: [appendsEqualCommands] },
    { nodes: 3, cases: [waitsLongWithoutLeader] },
    { nodes: 1, cases: [singleNodeIsAskedEarly] },
    { nodes: 3, cases: [forwardsOnceForLong] },
    { nodes: 5, cases: [commitsAfterLongWait] },
  ],
);
