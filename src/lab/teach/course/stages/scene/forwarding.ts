/** Test helpers for requests that the node forwards to a simulated leader. */

import type { Message } from '../../../../check/wire/violation.ts';
import * as rules from '../rules/index.ts';
import type { Call } from './client-watcher.ts';
import { commit, keepLeading, probe, replicateLog } from './leaders.ts';
import type { Body } from './messages.ts';
import type { Peer } from './peer.ts';
import { answerTo, type Scene } from './scene.ts';
import { indexOf, resultOf, show, write } from './store.ts';
import { longestTimeoutMs, maxDelayMs } from './timing.ts';

export async function expectForward(scene: Scene, leader: Peer, call: Call): Promise<void> {
  await scene.until(() => call.forwards.length > 0 || call.answer !== null, maxDelayMs);
  const dest = call.forwards[0]?.dest;
  if (dest === leader.name) return;
  const answer = call.answer === null ? 'nothing was sent' : `the client got ${show(call.answer)}`;
  scene.checker.fail(
    rules.forwardToLeader,
    `${show(call.request.body)} to be forwarded to the leader ${leader.name}`,
    dest === undefined ? answer : `the request was forwarded to ${dest}`,
  );
}

/**
 * Makes the simulated leader commit a client request, if the node has forwarded it.
 *
 * @returns the leader's responses to the node, which the caller may deliver
 */
export function serve(scene: Scene, leader: Peer, call: Call): Message[] {
  const command = call.request.body;
  const answers: Message[] = [];
  for (const copy of call.forwards.slice(call.served)) {
    call.served += 1;
    if (command.type !== 'read' && indexOf(command, leader.log) > 0) {
      const actual = `${scene.checker.id} forwarded it to ${copy.dest}, whose log already has it`;
      scene.checker.fail(rules.submitOnce, `${show(command)} once in the log`, actual);
    }
    const result = resultOf(command, leader.log);
    call.result = result;
    leader.add(copy.body);
    commit(scene, leader);
    scene.note(`${leader.name} commits ${show(command)}, with the result ${show(result)}.`);
    // If the forwarded request kept the client as its `src`, the leader replies directly to the client.
    if (copy.src === scene.checker.id) answers.push(answerTo(copy, result));
    else call.answer = result;
  }
  return answers;
}

/** Asserts that the node relays the leader's response to the client. */
export async function expectRelay(scene: Scene, leader: Peer, call: Call): Promise<void> {
  await keepLeading(scene, leader, maxDelayMs, () => call.answer !== null);
  if (call.answer !== null && show(call.answer) === show(call.result)) return;
  const { src, body } = call.request;
  scene.checker.fail(
    rules.relayAnswers,
    `${show(call.result)} for ${src}, which is ${leader.name}'s reply to ${show(body)}`,
    call.answer === null ? 'none was sent' : `the client got ${show(call.answer)}`,
  );
}

/** Sends a client command, and asserts that the node forwards it to `leader` and relays the result. */
export async function expectRelayed(scene: Scene, leader: Peer, command: Body): Promise<void> {
  // Send a heartbeat that resets the node's election timer without revealing the leader's latest entries.
  await probe(scene, leader, scene.log.agreesUpTo(leader.log));
  const call = await scene.call(command);
  await expectForward(scene, leader, call);
  await scene.deliver(...serve(scene, leader, call));
  await expectRelay(scene, leader, call);
}

/**
 * Sends two writes while the node knows no leader, and then makes n2 the leader. The node must either reject each write
 * with error 11, or queue it and forward it to n2.
 */
export async function expectNoLeader(scene: Scene, key: number): Promise<void> {
  const { checker, terms } = scene;
  checker.suspect(rules.answerWithoutLeader, rules.answerAfterCommit);
  const calls = [await scene.call(write(key, 1)), await scene.call(write(key, 2), 'c2')];
  await scene.until(() => calls.every(({ answer }) => answer !== null), maxDelayMs);
  for (const { request, forwards, answer } of calls) {
    const expected = `error 11 for ${show(request.body)}, or no reply yet, because n1 knows no leader of term ${terms.maxSent}`;
    const dest = forwards[0]?.dest;
    if (dest !== undefined)
      checker.fail(rules.forwardToLeader, expected, `the request was forwarded to ${dest}`);
    if (answer !== null && answer['code'] !== 11) {
      checker.fail(rules.answerWithoutLeader, expected, `${request.src} got ${show(answer)}`);
    }
  }
  const n2 = await replicateLog(scene, scene.peer(2), scene.peer(2).log);
  const ignored = (): Call | undefined =>
    calls.find(({ answer, forwards }) => answer === null && forwards.length === 0);
  await keepLeading(scene, n2, longestTimeoutMs, () => ignored() === undefined);
  const command = ignored()?.request.body;
  if (command !== undefined) {
    const expected = `error 11 for ${show(command)}, or that the request is forwarded to n2`;
    checker.fail(rules.answerWithoutLeader, expected, 'neither was sent');
  }
  await keepLeading(scene, n2, maxDelayMs);
  await scene.deliver(...calls.flatMap((call) => serve(scene, n2, call)));
}
