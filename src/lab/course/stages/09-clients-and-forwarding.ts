/** Stage 9: clients of a follower, and of a leader that is deposed. */

import type { Stage } from '../stage.ts';
import * as rules from './rules/index.ts';
import type { Call } from './scene/client-watcher.ts';
import { elect } from './scene/elections.ts';
import { cut, expectResult, expectResults, heal, settle } from './scene/followers.ts';
import { expectForward, expectRelay, expectRelayed, serve } from './scene/forwarding.ts';
import { commit, crown, giveLog, keepLeading } from './scene/leaders.ts';
import type { Body, Entry } from './scene/messages.ts';
import type { Peer } from './scene/peer.ts';
import { answerTo, type Scene } from './scene/scene.ts';
import { stageOf } from './scene/stage-of.ts';
import { cas, indexOf, show, write } from './scene/store.ts';
import { dueMs, longestTimeoutMs } from './scene/timing.ts';

async function hasNoLeader(scene: Scene): Promise<void> {
  scene.situation('A client writes while n1 knows no leader. Later, n2 leads.');
  const call = await scene.call(write(9, 1));
  await scene.pass(dueMs);
  const n2 = await giveLog(scene, scene.peer(2), []);
  const isHandled = (): boolean => call.answer !== null || call.forwards.length > 0;
  if (!(await keepLeading(scene, n2, longestTimeoutMs, isHandled))) {
    const expected = 'error 11 for the client, or its request for n2';
    scene.judge.fail(rules.answerWithoutLeader, expected, 'neither came');
  }
  await keepLeading(scene, n2, dueMs);
  await scene.deliver(...serve(scene, n2, call));
}

async function forwards(scene: Scene): Promise<void> {
  scene.situation('n1 follows n2, and a client writes.');
  await expectRelayed(scene, scene.peer(2), write(1, 1));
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
  ];
  for (const call of calls) await expectForward(scene, n2, call);
  await scene.deliver(...calls.flatMap((call) => serve(scene, n2, call)).reverse());
  for (const call of calls) await expectRelay(scene, n2, call);
}

async function relaysDoubt(scene: Scene): Promise<void> {
  scene.situation('The leader n2 answers a forwarded write with error 13, and then commits it.');
  const n2 = scene.peer(2);
  const call = await scene.call(write(1, 4));
  await expectForward(scene, n2, call);
  const doubt = { type: 'error', code: 13, text: 'unknown' };
  const copies = call.forwards.filter(({ src }) => src === scene.judge.id);
  await scene.deliver(...copies.map((copy) => answerTo(copy, doubt)));
  await keepLeading(scene, n2, dueMs);
  serve(scene, n2, call);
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
  await elect(scene);
  await settle(scene);
  const log = scene.log.known;
  cut(
    scene,
    scene.peers.filter((peer) => !peers.includes(peer)),
  );
  const call = await scene.call(command);
  await scene.until(() => indexOf(command, scene.log.entries) > 0, dueMs);
  for (const peer of scene.peers) peer.link = 'down';
  return [call, log];
}

async function losesItsEntry(scene: Scene): Promise<void> {
  scene.situation(
    "n1 is deposed while a client waits. The new leader commits another command at the client's index.",
  );
  const [call, log] = await appendAlone(scene, write(1, 1), []);
  const n3 = crown(scene, scene.peer(3), log);
  n3.add(write(1, 2));
  commit(scene, n3);
  scene.judge.suspect(rules.answerOwnEntry, rules.answerAfterCommit);
  await keepLeading(scene, n3, 2 * dueMs);
  await scene.deliver(...serve(scene, n3, call));
  await keepLeading(scene, n3, dueMs);
  heal(scene);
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
  scene.log.commands.add(show(body));
  await scene.deliver({ src: n2.name, dest: scene.judge.id, body });
  await scene.until(() => indexOf(body, scene.log.entries) > 0, dueMs);
  crown(scene, n3, log).add(body);
  commit(scene, n3);
  if (!(await keepLeading(scene, n3, 2 * dueMs, () => n2.last.has('cas_ok')))) return;
  const expected = `no cas_ok for n2, because only the ${show(body)} of the other client has succeeded`;
  scene.judge.fail(rules.answerOwnEntry, expected, 'n2 got cas_ok');
}

export const clientsAndForwarding: Stage = stageOf(
  {
    number: 9,
    title: 'Clients and forwarding',
    page: '09-clients-and-forwarding.md',
    isExtra: false,
  },
  [
    {
      nodes: 3,
      cases: [
        hasNoLeader,
        forwards,
        keepsClientsApart,
        relaysDoubt,
        followsNewLeader,
        forwardsOnce,
        servesFollowers,
      ],
    },
    { nodes: 5, cases: [losesItsEntry, entryComesBack] },
    { nodes: 3, cases: [leadsAgain, losesToItsTwin] },
  ],
);
