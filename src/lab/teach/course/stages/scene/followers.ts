/** Test helpers that simulate clients and followers while the node is the leader. */

import type { Rule } from '../../../../check/wire/violation.ts';
import * as rules from '../rules/index.ts';
import { type Call, isRefused } from './client-watcher.ts';
import { type Body, formatLog, hasEntries } from './messages.ts';
import type { Peer } from './peer.ts';
import type { Scene } from './scene.ts';
import { indexOf, meaningOf, show, write } from './store.ts';
import { longestTimeoutMs, maxDelayMs, retryMs, timeoutForSteps } from './timing.ts';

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
  scene: Scene,
  command: Body,
  client: string,
  holds: (call: Call) => boolean,
): Promise<Call> {
  const start = scene.trace.length;
  for (const endMs = scene.nowMs + longestTimeoutMs; ; await scene.advance(maxDelayMs)) {
    scene.trace.rewind(start);
    const call = await scene.call(command, client);
    await scene.until(() => holds(call) || isRefused(call), replicationTimeoutMs(scene));
    if (!isRefused(call) || scene.nowMs >= endMs) return call;
  }
}

/** A timeout long enough to backtrack through the node's whole log, and replicate it again. */
function replicationTimeoutMs(scene: Scene): number {
  return timeoutForSteps(2 * scene.log.entries.length + 4);
}

/** Sends a client command, and asserts that the node returns a result. `ClientWatcher` verifies the result's value. */
export async function expectResult(
  scene: Scene,
  command: Body,
  rule: Rule,
  client = 'c1',
): Promise<Body> {
  return resultOfCall(
    scene,
    await callWithRetries(scene, command, client, ({ answer }) => answer !== null),
    rule,
  );
}

/**
 * Waits for the results of pending calls. It also accepts a definite error, or an indefinite error for a command that
 * is then committed.
 */
export async function expectResults(
  scene: Scene,
  calls: readonly Call[],
  rule: Rule,
): Promise<void> {
  const isCommitted = ({ request }: Call): boolean =>
    indexOf(request.body, scene.log.committed) > 0;
  const isSettled = (call: Call): boolean =>
    call.answer !== null && (meaningOf(call.answer) !== 'unknown' || isCommitted(call));
  await scene.until(() => calls.every(isSettled), replicationTimeoutMs(scene));
  for (const call of calls) if (!isSettled(call)) resultOfCall(scene, call, rule);
}

function resultOfCall(scene: Scene, { request, answer }: Call, rule: Rule): Body {
  if (answer !== null && meaningOf(answer) === 'result') return answer;
  const index = request.body.type === 'read' ? 0 : indexOf(request.body, scene.log.committed);
  const reason = index > 0 ? `, because a majority has acknowledged it as entry ${index}` : '';
  return scene.checker.fail(
    rule,
    `the result of ${show(request.body)} for ${request.src}${reason}`,
    answer === null ? 'no answer was sent' : `the client got ${show(answer)}`,
  );
}

/** Sends a client command, and asserts that the node appends it and sends it to at least one follower. */
export async function propose(scene: Scene, command: Body): Promise<Call> {
  const isSent = (): boolean => indexOf(command, scene.log.entries) > 0;
  const call = await callWithRetries(scene, command, 'c1', isSent);
  if (isSent()) return call;
  return scene.checker.fail(
    rules.replicateCommands,
    `AppendEntries with ${show(command)}`,
    isRefused(call) ? `the client got ${show(call.answer)}` : 'none was sent',
  );
}

/** Asserts that the node replicates its log, up to and including `command`, to each of `peers`. */
export async function expectReplicated(
  scene: Scene,
  command: Body,
  rule: Rule,
  peers: readonly Peer[] = scene.peers,
): Promise<void> {
  const behind = (): Peer | undefined => peers.find(({ log }) => indexOf(command, log) === 0);
  await scene.until(() => behind() === undefined, replicationTimeoutMs(scene));
  const peer = behind();
  if (peer === undefined) return;
  scene.checker.fail(
    rule,
    `that ${peer.name} gets the leader's log up to ${show(command)}`,
    `its log stays ${formatLog(peer.log)}`,
    peer.name,
  );
}

/** Asserts that the leader sends only heartbeats to `peer`, a follower that is fully caught up. */
export async function expectOnlyHeartbeats(scene: Scene, peer: Peer): Promise<void> {
  const { name } = peer;
  const { checker } = scene;
  scene.situation(
    'n1 is the leader. Its followers have its whole log, and no client sends anything.',
  );
  await scene.advance(longestTimeoutMs);
  scene.trace.rewind(0);
  let count = 0;
  scene.onSent = (message) => {
    if (message.dest !== name) return;
    count += 1;
    if (!hasEntries(message)) return;
    const actual = `n1 sent entries that ${name} acknowledged 2 s ago`;
    checker.fail(rules.restWhenIdle, `only heartbeats for ${name}`, actual, name);
  };
  await scene.advance(maxDelayMs);
  if (count === 0 || count > maxIdleRequests) {
    const actual = `n1 sent ${count} requests in ${maxDelayMs} ms, after 2 s without a client request`;
    const rule = count === 0 ? rules.sendHeartbeats : rules.restWhenIdle;
    checker.fail(rule, `a few heartbeats for ${name}`, actual, name);
  }
  cut(scene, [peer]);
  await scene.advance(2 * maxDelayMs);
  heal(scene, [peer]);
  scene.onSent = () => {};
}

/** Lets a new leader finish its first round of replication, and omits that from the trace. */
export async function settle(scene: Scene): Promise<void> {
  const start = scene.trace.length;
  await scene.advance(2 * maxDelayMs);
  await scene.drain();
  scene.trace.rewind(start);
}

/** Holds back the next responses from `peers`, and then drops all further messages from the node to them. */
export async function holdResults(scene: Scene, peers: readonly Peer[]): Promise<void> {
  for (const peer of peers) peer.isSlow = true;
  await scene.until(() => peers.every(({ held }) => held.length > 0), maxDelayMs);
  for (const peer of peers) peer.isSlow = false;
  cut(
    scene,
    peers,
    `The responses from ${namesOf(peers)} are delayed, and all further messages get lost.`,
  );
}

/** Delivers the responses from `peers` that were held back. */
export async function releaseResults(scene: Scene, peers: readonly Peer[]): Promise<void> {
  scene.note(`The delayed responses from ${namesOf(peers)} arrive.`);
  await scene.deliver(...peers.flatMap(({ held }) => held.splice(0)));
}

/**
 * Lets `peer` receive one write in repeated AppendEntries requests while its responses are held back. Then disconnects
 * it, so that it misses the write `next`.
 */
export async function missNextWrite(scene: Scene, peer: Peer, next: Body): Promise<void> {
  const first = write(4, 1);
  peer.isSlow = true;
  await propose(scene, first);
  await scene.until(() => indexOf(first, peer.log) > 0, maxDelayMs);
  const count = peer.held.length;
  await scene.until(() => peer.held.length > count, retryMs);
  await holdResults(scene, [peer]);
  await scene.call(next, 'c2');
}

export function cut(
  scene: Scene,
  peers: readonly Peer[],
  remark = `Messages to ${namesOf(peers)} get lost.`,
): void {
  for (const peer of peers) peer.link = 'down';
  scene.note(remark);
}

export function heal(scene: Scene, peers: readonly Peer[] = scene.peers): void {
  for (const peer of peers) peer.link = 'up';
  scene.note(`Messages reach ${namesOf(peers)} again.`);
}

function namesOf(peers: readonly Peer[]): string {
  const names = peers.map(({ name }) => name);
  return [names.slice(0, -1).join(', '), names.at(-1)].filter(Boolean).join(' and ');
}
