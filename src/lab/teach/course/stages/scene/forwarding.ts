/** Test helpers for requests that the node forwards to a simulated leader. */

import type { Message } from '../../../../check/wire/violation.ts';
import * as rules from '../rules/index.ts';
import type { Call } from './client-watcher.ts';
import { commit, keepLeading, probe, replicateLog } from './leaders.ts';
import type { Body } from './messages.ts';
import type { Peer } from './peer.ts';
import { type Fixture, replyTo } from './scene.ts';
import { formatBody, indexOf, resultOf, write } from './store.ts';
import { maxDelayMs, maxElectionWaitMs } from './timing.ts';

export async function expectForward(fixture: Fixture, leader: Peer, call: Call): Promise<void> {
  await fixture.until(() => call.forwards.length > 0 || call.response !== null, maxDelayMs);
  const dest = call.forwards[0]?.dest;
  if (dest === leader.name) return;
  const answer =
    call.response === null ? 'nothing was sent' : `the client got ${formatBody(call.response)}`;
  fixture.checker.fail(
    rules.forwardToLeader,
    `${formatBody(call.request.body)} to be forwarded to the leader ${leader.name}`,
    dest === undefined ? answer : `the request was forwarded to ${dest}`,
  );
}

/**
 * Makes the simulated leader commit a client request, if the node has forwarded it.
 *
 * @returns the leader's responses to the node, which the caller may deliver
 */
export function serve(fixture: Fixture, leader: Peer, call: Call): Message[] {
  const command = call.request.body;
  const answers: Message[] = [];
  for (const copy of call.forwards.slice(call.servedCount)) {
    call.servedCount += 1;
    if (command.type !== 'read' && indexOf(command, leader.log) > 0) {
      const actual = `${fixture.checker.id} forwarded it to ${copy.dest}, whose log already has it`;
      fixture.checker.fail(rules.submitOnce, `${formatBody(command)} once in the log`, actual);
    }
    const result = resultOf(command, leader.log);
    call.result = result;
    leader.add(copy.body);
    commit(fixture, leader);
    fixture.annotate(
      `${leader.name} commits ${formatBody(command)}, with the result ${formatBody(result)}.`,
    );
    // If the forwarded request kept the client as its `src`, the leader replies directly to the client.
    if (copy.src === fixture.checker.id) answers.push(replyTo(copy, result));
    else call.response = result;
  }
  return answers;
}

/** Asserts that the node relays the leader's response to the client. */
export async function expectRelay(fixture: Fixture, leader: Peer, call: Call): Promise<void> {
  await keepLeading(fixture, leader, maxDelayMs, () => call.response !== null);
  if (call.response !== null && formatBody(call.response) === formatBody(call.result)) return;
  const { src, body } = call.request;
  fixture.checker.fail(
    rules.relayAnswers,
    `${formatBody(call.result)} for ${src}, which is ${leader.name}'s reply to ${formatBody(body)}`,
    call.response === null ? 'none was sent' : `the client got ${formatBody(call.response)}`,
  );
}

/** Sends a client command, and asserts that the node forwards it to `leader` and relays the result. */
export async function expectRelayed(fixture: Fixture, leader: Peer, command: Body): Promise<void> {
  // Send a heartbeat that resets the node's election timer without revealing the leader's latest entries.
  await probe(fixture, leader, fixture.log.lastMatchingIndex(leader.log));
  const call = await fixture.call(command);
  await expectForward(fixture, leader, call);
  await fixture.deliver(...serve(fixture, leader, call));
  await expectRelay(fixture, leader, call);
}

/**
 * Sends two writes while the node knows no leader, and then makes n2 the leader. The node must either reject each write
 * with error 11, or queue it and forward it to n2.
 */
export async function expectNoLeader(fixture: Fixture, key: number): Promise<void> {
  const { checker, terms } = fixture;
  checker.blame(rules.answerWithoutLeader, rules.answerAfterCommit);
  const calls = [await fixture.call(write(key, 1)), await fixture.call(write(key, 2), 'c2')];
  await fixture.until(() => calls.every(({ response }) => response !== null), maxDelayMs);
  for (const { request, forwards, response } of calls) {
    const expected = `error 11 for ${formatBody(request.body)}, or no reply yet, because n1 knows no leader of term ${terms.maxSent}`;
    const dest = forwards[0]?.dest;
    if (dest !== undefined)
      checker.fail(rules.forwardToLeader, expected, `the request was forwarded to ${dest}`);
    if (response !== null && response['code'] !== 11) {
      checker.fail(
        rules.answerWithoutLeader,
        expected,
        `${request.src} got ${formatBody(response)}`,
      );
    }
  }
  const n2 = await replicateLog(fixture, fixture.peer(2), fixture.peer(2).log);
  const ignored = (): Call | undefined =>
    calls.find(({ response, forwards }) => response === null && forwards.length === 0);
  await keepLeading(fixture, n2, maxElectionWaitMs, () => ignored() === undefined);
  const command = ignored()?.request.body;
  if (command !== undefined) {
    const expected = `error 11 for ${formatBody(command)}, or that the request is forwarded to n2`;
    checker.fail(rules.answerWithoutLeader, expected, 'neither was sent');
  }
  await keepLeading(fixture, n2, maxDelayMs);
  await fixture.deliver(...calls.flatMap((call) => serve(fixture, n2, call)));
}
