/** Test helpers that simulate clients and followers while the node is the leader. */

import type { Rule } from '../../../../check/wire/violation.ts';
import * as rules from '../rules/index.ts';
import { type Call, isRefused } from './client-watcher.ts';
import { type Body, formatLog, hasEntries } from './messages.ts';
import type { Peer } from './peer.ts';
import type { Fixture } from './scene.ts';
import { classifyResponse, formatBody, indexOf, write } from './store.ts';
import { maxDelayMs, maxElectionWaitMs, retryMs, timeoutForSteps } from './timing.ts';

/**
 * The maximum number of requests that a leader may send to an idle follower within `maxDelayMs`. Even a heartbeat on
 * every tick stays far below this limit.
 */
const maxIdleRequests = 100;

/**
 * Sends a client request, and waits until `isDone` returns true. Retries on rejection, because a new leader may
 * briefly reject requests.
 */
async function callWithRetries(
  fixture: Fixture,
  command: Body,
  client: string,
  isDone: (call: Call) => boolean,
): Promise<Call> {
  const start = fixture.trace.length;
  for (const endMs = fixture.nowMs + maxElectionWaitMs; ; await fixture.advance(maxDelayMs)) {
    fixture.trace.rewind(start);
    const call = await fixture.call(command, client);
    await fixture.until(() => isDone(call) || isRefused(call), replicationTimeoutMs(fixture));
    if (!isRefused(call) || fixture.nowMs >= endMs) return call;
  }
}

/** A timeout long enough to backtrack through the node's whole log, and replicate it again. */
function replicationTimeoutMs(fixture: Fixture): number {
  return timeoutForSteps(2 * fixture.log.entries.length + 4);
}

/** Sends a client command, and asserts that the node returns a result. `ClientWatcher` verifies the result's value. */
export async function expectResult(
  fixture: Fixture,
  command: Body,
  rule: Rule,
  client = 'c1',
): Promise<Body> {
  return resultOfCall(
    fixture,
    await callWithRetries(fixture, command, client, ({ response }) => response !== null),
    rule,
  );
}

/**
 * Waits for the results of pending calls. It also accepts a definite error, or an indefinite error for a command that
 * is then committed.
 */
export async function expectResults(
  fixture: Fixture,
  calls: readonly Call[],
  rule: Rule,
): Promise<void> {
  const isCommitted = ({ request }: Call): boolean =>
    indexOf(request.body, fixture.log.committed) > 0;
  const isSettled = (call: Call): boolean =>
    call.response !== null && (classifyResponse(call.response) !== 'unknown' || isCommitted(call));
  await fixture.until(() => calls.every(isSettled), replicationTimeoutMs(fixture));
  for (const call of calls) if (!isSettled(call)) resultOfCall(fixture, call, rule);
}

function resultOfCall(fixture: Fixture, { request, response }: Call, rule: Rule): Body {
  if (response !== null && classifyResponse(response) === 'result') return response;
  const index = request.body.type === 'read' ? 0 : indexOf(request.body, fixture.log.committed);
  const reason = index > 0 ? `, because a majority has acknowledged it as entry ${index}` : '';
  return fixture.checker.fail(
    rule,
    `the result of ${formatBody(request.body)} for ${request.src}${reason}`,
    response === null ? 'no answer was sent' : `the client got ${formatBody(response)}`,
  );
}

/** Sends a client command, and asserts that the node appends it and sends it to at least one follower. */
export async function propose(fixture: Fixture, command: Body): Promise<Call> {
  const isSent = (): boolean => indexOf(command, fixture.log.entries) > 0;
  const call = await callWithRetries(fixture, command, 'c1', isSent);
  if (isSent()) return call;
  return fixture.checker.fail(
    rules.replicateCommands,
    `AppendEntries with ${formatBody(command)}`,
    isRefused(call) ? `the client got ${formatBody(call.response)}` : 'none was sent',
  );
}

/** Asserts that the node replicates its log, up to and including `command`, to each of `peers`. */
export async function expectReplicated(
  fixture: Fixture,
  command: Body,
  rule: Rule,
  peers: readonly Peer[] = fixture.peers,
): Promise<void> {
  const findLaggingPeer = (): Peer | undefined =>
    peers.find(({ log }) => indexOf(command, log) === 0);
  await fixture.until(() => findLaggingPeer() === undefined, replicationTimeoutMs(fixture));
  const peer = findLaggingPeer();
  if (peer === undefined) return;
  fixture.checker.fail(
    rule,
    `that ${peer.name} gets the leader's log up to ${formatBody(command)}`,
    `its log stays ${formatLog(peer.log)}`,
    peer.name,
  );
}

/** Asserts that the leader sends only heartbeats to `peer`, a follower that is fully caught up. */
export async function expectOnlyHeartbeats(fixture: Fixture, peer: Peer): Promise<void> {
  const { name } = peer;
  const { checker } = fixture;
  fixture.beginCase(
    'n1 is the leader. Its followers have its whole log, and no client sends anything.',
  );
  await fixture.advance(maxElectionWaitMs);
  fixture.trace.rewind(0);
  let count = 0;
  fixture.onSent = (message) => {
    if (message.dest !== name) return;
    count += 1;
    if (!hasEntries(message)) return;
    const actual = `n1 sent entries that ${name} acknowledged 2 s ago`;
    checker.fail(rules.restWhenIdle, `only heartbeats for ${name}`, actual, name);
  };
  await fixture.advance(maxDelayMs);
  if (count === 0 || count > maxIdleRequests) {
    const actual = `n1 sent ${count} requests in ${maxDelayMs} ms, after 2 s without a client request`;
    const rule = count === 0 ? rules.sendHeartbeats : rules.restWhenIdle;
    checker.fail(rule, `a few heartbeats for ${name}`, actual, name);
  }
  cut(fixture, [peer]);
  await fixture.advance(2 * maxDelayMs);
  heal(fixture, [peer]);
  fixture.onSent = () => {};
}

/** Lets a new leader finish its first round of replication, and omits that from the trace. */
export async function settle(fixture: Fixture): Promise<void> {
  const start = fixture.trace.length;
  await fixture.advance(2 * maxDelayMs);
  await fixture.drain();
  fixture.trace.rewind(start);
}

/** Holds back the next responses from `peers`, and then drops all further messages from the node to them. */
export async function holdResults(fixture: Fixture, peers: readonly Peer[]): Promise<void> {
  for (const peer of peers) peer.holdsResponses = true;
  await fixture.until(
    () => peers.every(({ heldResponses }) => heldResponses.length > 0),
    maxDelayMs,
  );
  for (const peer of peers) peer.holdsResponses = false;
  cut(
    fixture,
    peers,
    `The responses from ${namesOf(peers)} are delayed, and all further messages get lost.`,
  );
}

/** Delivers the responses from `peers` that were held back. */
export async function releaseResults(fixture: Fixture, peers: readonly Peer[]): Promise<void> {
  fixture.annotate(`The delayed responses from ${namesOf(peers)} arrive.`);
  await fixture.deliver(...peers.flatMap(({ heldResponses }) => heldResponses.splice(0)));
}

/**
 * Lets `peer` receive one write in repeated AppendEntries requests while its responses are held back. Then disconnects
 * it, so that it misses the write `next`.
 */
export async function missNextWrite(fixture: Fixture, peer: Peer, next: Body): Promise<void> {
  const first = write(4, 1);
  peer.holdsResponses = true;
  await propose(fixture, first);
  await fixture.until(() => indexOf(first, peer.log) > 0, maxDelayMs);
  const count = peer.heldResponses.length;
  await fixture.until(() => peer.heldResponses.length > count, retryMs);
  await holdResults(fixture, [peer]);
  await fixture.call(next, 'c2');
}

export function cut(
  fixture: Fixture,
  peers: readonly Peer[],
  annotation = `Messages to ${namesOf(peers)} get lost.`,
): void {
  for (const peer of peers) peer.link = 'down';
  fixture.annotate(annotation);
}

export function heal(fixture: Fixture, peers: readonly Peer[] = fixture.peers): void {
  for (const peer of peers) peer.link = 'up';
  fixture.annotate(`Messages reach ${namesOf(peers)} again.`);
}

function namesOf(peers: readonly Peer[]): string {
  const names = peers.map(({ name }) => name);
  return [names.slice(0, -1).join(', '), names.at(-1)].filter(Boolean).join(' and ');
}
