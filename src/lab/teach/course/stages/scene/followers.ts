/** Test helpers that simulate clients and followers while the node is the leader. */

import type { Rule } from '../../../../check/wire/mistake.ts';
import * as rules from '../rules/index.ts';
import { type Call, isRefused } from './client-watcher.ts';
import { type Body, hasEntries, showLog } from './messages.ts';
import type { Peer } from './peer.ts';
import type { Scene } from './scene.ts';
import { indexOf, meaningOf, show, write } from './store.ts';
import { dueMs, longestTimeoutMs, patienceMs, retryMs } from './timing.ts';

/**
 * The maximum number of requests that a leader may send to an idle follower within `dueMs`. Even a heartbeat on every
 * tick stays far below this limit.
 */
const maxIdleRequests = 100;

/**
 * Sends a client request, and waits until `holds` returns true. Retries on rejection, because a new leader may briefly
 * reject requests.
 */
async function insist(
  scene: Scene,
  command: Body,
  client: string,
  holds: (call: Call) => boolean,
): Promise<Call> {
  const start = scene.story.length;
  for (const endMs = scene.nowMs + longestTimeoutMs; ; await scene.pass(dueMs)) {
    scene.story.rewind(start);
    const call = await scene.call(command, client);
    await scene.until(() => holds(call) || isRefused(call), patienceOf(scene));
    if (!isRefused(call) || scene.nowMs >= endMs) return call;
  }
}

/** A timeout long enough to backtrack through the node's whole log, and replicate it again. */
function patienceOf(scene: Scene): number {
  return patienceMs(2 * scene.log.entries.length + 4);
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
    await insist(scene, command, client, ({ answer }) => answer !== null),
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
  await scene.until(() => calls.every(isSettled), patienceOf(scene));
  for (const call of calls) if (!isSettled(call)) resultOfCall(scene, call, rule);
}

function resultOfCall(scene: Scene, { request, answer }: Call, rule: Rule): Body {
  if (answer !== null && meaningOf(answer) === 'result') return answer;
  const index = request.body.type === 'read' ? 0 : indexOf(request.body, scene.log.committed);
  const reason = index > 0 ? `, because a majority has acknowledged it as entry ${index}` : '';
  return scene.judge.fail(
    rule,
    `the result of ${show(request.body)} for ${request.src}${reason}`,
    answer === null ? 'no answer was sent' : `it got ${show(answer)}`,
  );
}

/** Sends a client command, and asserts that the node appends it and sends it to at least one follower. */
export async function propose(scene: Scene, command: Body): Promise<Call> {
  const isSent = (): boolean => indexOf(command, scene.log.entries) > 0;
  const call = await insist(scene, command, 'c1', isSent);
  if (isSent()) return call;
  return scene.judge.fail(
    rules.replicateCommands,
    `AppendEntries with ${show(command)}`,
    isRefused(call) ? `the client got ${show(call.answer)}` : 'none was sent',
  );
}

/** Asserts that the node replicates its log, up to and including `command`, to each of `peers`. */
export async function expectCopies(
  scene: Scene,
  command: Body,
  rule: Rule,
  peers: readonly Peer[] = scene.peers,
): Promise<void> {
  const behind = (): Peer | undefined => peers.find(({ log }) => indexOf(command, log) === 0);
  await scene.until(() => behind() === undefined, patienceOf(scene));
  const peer = behind();
  if (peer === undefined) return;
  scene.judge.fail(
    rule,
    `that ${peer.name} gets the leader's log up to ${show(command)}`,
    `its log stays ${showLog(peer.log)}`,
    peer.name,
  );
}

/** Asserts that the leader sends only heartbeats to `peer`, a follower that is fully caught up. */
export async function expectRest(scene: Scene, peer: Peer): Promise<void> {
  const { name } = peer;
  const { judge } = scene;
  scene.situation(
    'n1 is the leader. Its followers have its whole log, and no client sends anything.',
  );
  await scene.pass(longestTimeoutMs);
  scene.story.rewind(0);
  let count = 0;
  scene.onSent = (message) => {
    if (message.dest !== name) return;
    count += 1;
    if (!hasEntries(message)) return;
    const came = `n1 sent entries that ${name} has acknowledged 2 s ago`;
    judge.fail(rules.restWhenIdle, `only heartbeats for ${name}`, came, name);
  };
  await scene.pass(dueMs);
  if (count === 0 || count > maxIdleRequests) {
    const came = `${count} requests came in ${dueMs} ms, after 2 s without a client`;
    const rule = count === 0 ? rules.sendHeartbeats : rules.restWhenIdle;
    judge.fail(rule, `a few heartbeats for ${name}`, came, name);
  }
  cut(scene, [peer]);
  await scene.pass(2 * dueMs);
  heal(scene, [peer]);
  scene.onSent = () => {};
}

/** Lets a new leader finish its first round of replication, and omits that from the trace. */
export async function settle(scene: Scene): Promise<void> {
  const start = scene.story.length;
  await scene.pass(2 * dueMs);
  await scene.drain();
  scene.story.rewind(start);
}

/** Holds back the next responses from `peers`, and then drops all further messages from the node to them. */
export async function holdResults(scene: Scene, peers: readonly Peer[]): Promise<void> {
  for (const peer of peers) peer.isSlow = true;
  await scene.until(() => peers.every(({ held }) => held.length > 0), dueMs);
  for (const peer of peers) peer.isSlow = false;
  cut(
    scene,
    peers,
    `The responses from ${namesOf(peers)} are delayed, and all further messages get lost.`,
  );
}

/** Delivers the responses from `peers` that were held back. */
export async function releaseResults(scene: Scene, peers: readonly Peer[]): Promise<void> {
  scene.say(`The delayed responses from ${namesOf(peers)} arrive.`);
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
  await scene.until(() => indexOf(first, peer.log) > 0, dueMs);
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
  scene.say(remark);
}

export function heal(scene: Scene, peers: readonly Peer[] = scene.peers): void {
  for (const peer of peers) peer.link = 'up';
  scene.say(`Messages reach ${namesOf(peers)} again.`);
}

function namesOf(peers: readonly Peer[]): string {
  const names = peers.map(({ name }) => name);
  return [names.slice(0, -1).join(', '), names.at(-1)].filter(Boolean).join(' and ');
}
