/** Test cases for client requests to a leader, which may be deposed while the requests are pending. */

import * as rules from '../rules/index.ts';
import type { Call } from '../scene/client-watcher.ts';
import { elect, rivalCampaigns } from '../scene/elections.ts';
import { cut, expectResult, expectResults, heal, settle } from '../scene/followers.ts';
import { serve } from '../scene/forwarding.ts';
import { commit, keepLeading, makeLeader, replicateLog } from '../scene/leaders.ts';
import type { Body, Entry } from '../scene/messages.ts';
import type { Peer } from '../scene/peer.ts';
import type { Scene } from '../scene/scene.ts';
import { cas, indexOf, show, write } from '../scene/store.ts';
import { maxDelayMs, timeoutForSteps } from '../scene/timing.ts';

export async function commitsAfterLongWait(scene: Scene): Promise<void> {
  scene.situation(
    'n1 is the leader, and replicates a write to n2. Then n1 receives nothing for a minute, until n2 leads and commits the write.',
  );
  const n2 = scene.peer(2);
  const [call] = await appendAlone(scene, write(1, 1), [n2]);
  scene.checker.suspect(rules.submitOnce, rules.describeOwnLog);
  await scene.passLongWait();
  const next = await scene.call(write(1, 2), 'c2');
  await scene.advance(maxDelayMs);
  makeLeader(scene, n2, n2.log).add(write(2, 1));
  commit(scene, n2);
  await keepLeading(scene, n2, 2 * maxDelayMs);
  for (const waiting of [call, next]) serve(scene, n2, waiting);
}

export async function servesFollowers(scene: Scene): Promise<void> {
  scene.situation('n1 is the leader, and n2 forwards the requests of its clients.');
  await expectResult(scene, write(1, 7), rules.serveForwarded, 'n2');
  const calls = [await scene.call(cas(1, 0, 8), 'n2'), await scene.call(write(2, 9), 'n2')];
  await expectResults(scene, calls, rules.serveForwarded);
}

/** Elects n1, and has it append a write that only `peers` receive. Returns the call, and the log before the write. */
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
  await scene.until(isSent, 2 * maxDelayMs);
  for (const peer of scene.peers) peer.link = 'down';
  return [call, log];
}

export async function losesItsEntry(scene: Scene): Promise<void> {
  for (const [value, other] of [write(1, 0), null].entries()) {
    scene.situation(
      `n1 is deposed while a client waits. The new leader commits ${other === null ? 'a no-op' : 'another command'} at the client's index.`,
    );
    const [call, log] = await appendAlone(scene, write(1, value + 1), []);
    const n3 = makeLeader(scene, scene.peer(3), log);
    n3.add(other);
    n3.add(write(2, value));
    commit(scene, n3);
    scene.checker.suspect(rules.answerOwnEntry, rules.answerAfterCommit);
    await keepLeading(scene, n3, 2 * maxDelayMs);
    await scene.deliver(...serve(scene, n3, call));
    await keepLeading(scene, n3, maxDelayMs);
    heal(scene);
  }
}

export async function losesToOlderEntry(scene: Scene): Promise<void> {
  scene.situation(
    "n1 is deposed while a client waits. The new leader commits an entry from an earlier term at the client's index.",
  );
  const n3 = scene.peer(3);
  await rivalCampaigns(scene, n3);
  const log = scene.logOf([scene.term, scene.term]);
  for (const peer of scene.peers) peer.link = 'only votes';
  await elect(scene, [scene.peer(2)]);
  const call = await scene.call(write(1, 1));
  await scene.advance(maxDelayMs);
  makeLeader(scene, n3, log).add(null);
  commit(scene, n3);
  scene.checker.suspect(rules.answerOwnEntry, rules.answerAfterCommit);
  await keepLeading(scene, n3, 2 * maxDelayMs);
  serve(scene, n3, call);
}

export async function entryComesBack(scene: Scene): Promise<void> {
  scene.situation(
    'n1 is deposed and loses the entry of a waiting client. But n2 has a copy, and commits it.',
  );
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  const [call, log] = await appendAlone(scene, write(1, 3), [n2]);
  makeLeader(scene, n3, log).add(write(1, 4));
  scene.checker.suspect(rules.answerOwnEntry, rules.answerAfterCommit);
  await keepLeading(scene, n3, 2 * maxDelayMs);
  scene.note('n3 crashes. Only n1 has received the entry that n3 appended.');
  makeLeader(scene, n2, n2.log).add(write(2, 5));
  scene.note(`n2 commits an entry of its own term, which also commits ${show(call.request.body)}.`);
  commit(scene, n2);
  await keepLeading(scene, n2, 2 * maxDelayMs);
  serve(scene, n2, call);
}

export async function leadsAgain(scene: Scene): Promise<void> {
  scene.situation(
    'n1 is deposed while clients wait, and loses their entries. Then it becomes leader again.',
  );
  const [, log] = await appendAlone(scene, write(1, 1), []);
  for (const value of [2, 3]) await scene.call(write(1, value), `c${value}`);
  await scene.advance(maxDelayMs);
  await replicateLog(scene, scene.peer(3), [
    ...log,
    { term: scene.term + 1, command: write(2, 1) },
  ]);
  heal(scene);
  await elect(scene);
  scene.checker.suspect(rules.answerOwnEntry, rules.answerAfterCommit);
  for (const value of [2, 3]) await expectResult(scene, write(2, value), rules.advanceCommit, 'c4');
}

export async function losesToIdenticalCommand(scene: Scene): Promise<void> {
  scene.situation(
    'n1 is deposed while a cas is pending. At the same log index, the new leader commits an identical cas from another client.',
  );
  const [n2, n3] = [scene.peer(2), scene.peer(3)];
  await settle(scene);
  const log = scene.log.known;
  cut(scene, scene.peers);
  // Bypass `fixture.call`, which tracks requests by their command and cannot tell identical commands apart.
  const body = { ...cas(2, 3, 4), msg_id: 1 };
  scene.log.commands.set(show(body), 1);
  await scene.deliver({ src: n2.name, dest: scene.checker.id, body });
  await scene.until(() => indexOf(body, scene.log.entries) > 0, maxDelayMs);
  makeLeader(scene, n3, log).add(body);
  commit(scene, n3);
  if (!(await keepLeading(scene, n3, 2 * maxDelayMs, () => n2.last.has('cas_ok')))) return;
  const expected = `no cas_ok for n2, because only the ${show(body)} of the other client has succeeded`;
  scene.checker.fail(rules.answerOwnEntry, expected, 'n2 got cas_ok');
}

export async function appendsEqualCommands(scene: Scene): Promise<void> {
  scene.situation('n1 is the leader, and n2 forwards identical cas requests from two clients.');
  const n2 = scene.peer(2);
  await elect(scene);
  await expectResult(scene, write(1, 1), rules.advanceCommit);
  // Bypass `fixture.call`, which tracks requests by their command and cannot tell identical commands apart.
  const command = cas(1, 1, 2);
  scene.log.commands.set(show(command), 2);
  const answers: string[] = [];
  scene.onSent = ({ dest, body }) => {
    if (dest === n2.name && /^(cas_ok|error)$/.test(body.type)) answers.push(show(body));
  };
  for (let count = 0; count < 2; count++) await scene.send(n2, command);
  await scene.until(() => answers.length === 2, timeoutForSteps(4));
  if (answers.toSorted().join() === 'cas_ok,error 22') return;
  const expected = `cas_ok for one ${show(command)}, and error 22 for the other`;
  scene.checker.fail(
    rules.serveForwarded,
    expected,
    `n2 got ${answers.join(' and ') || 'nothing'}`,
  );
}
