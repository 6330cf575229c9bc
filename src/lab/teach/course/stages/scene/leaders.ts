/** Test helpers that simulate a leader while the node is a follower. */

import type { Rule } from '../../../../check/wire/violation.ts';
import * as rules from '../rules/index.ts';
import { failNoResponse, hasMovedOn } from './elections.ts';
import { type BodyOf, type Entry, formatLog, hasEntry, is } from './messages.ts';
import type { Peer } from './peer.ts';
import type { Scene } from './scene.ts';
import { heartbeatMs, maxDelayMs } from './timing.ts';

/** Makes `peer` the leader of a new term with the given log, without sending anything to the node under test. */
export function makeLeader(scene: Scene, peer: Peer, log: readonly Entry[]): Peer {
  const latest = Math.max(scene.term, ...scene.peers.map(({ term }) => term));
  peer.term = Math.max(latest + 1, log.at(-1)?.term ?? 0);
  peer.log = [...log];
  peer.commitIndex = scene.initialLog.length;
  peer.link = 'up';
  const has = log.length > 0 ? `, with the log ${formatLog(log)}` : '';
  scene.note(`${peer.name} leads term ${peer.term}${has}.`);
  return peer;
}

/** Marks the simulated leader's log as committed and acknowledged to clients up to `index`. Sends no messages. */
export function commit(scene: Scene, leader: Peer, index: number = leader.log.length): void {
  leader.commitIndex = index;
  if (index > scene.log.committed.length) scene.log.committed = leader.log.slice(0, index);
  scene.clients.acknowledged = Math.max(scene.clients.acknowledged, index);
  scene.clients.checkRefusedCalls();
}

/** Builds the simulated leader's AppendEntries request for the index range (`after`, `upTo`]. */
export function appendEntries(leader: Peer, after: number, upTo: number): BodyOf<'AppendEntries'> {
  return {
    type: 'AppendEntries',
    term: leader.term,
    leaderId: leader.name,
    prevLogIndex: after,
    prevLogTerm: leader.log[after - 1]?.term ?? 0,
    entries: leader.log.slice(after, upTo),
    leaderCommit: leader.commitIndex,
  };
}

/**
 * Sends the simulated leader's entries after index `after`. Asserts that the node accepts them if and only if its log
 * matches the leader's at that index.
 *
 * @returns whether the node accepted the entries
 */
export async function append(
  scene: Scene,
  leader: Peer,
  after: number,
  upTo: number = leader.log.length,
): Promise<boolean> {
  const { checker, log } = scene;
  const request = appendEntries(leader, after, upTo);
  const isStale = leader.term < scene.terms.maxSent;
  const matches = hasEntry(log.entries, after, request.prevLogTerm);
  const facts = `the log of ${checker.id} should be ${formatLog(log.entries)}`;
  const entry = `entry ${after} of term ${request.prevLogTerm}`;
  const result = await scene.ask(leader, request);
  if (result === null || !is(result, 'AppendEntriesResult'))
    failNoResponse(scene, leader, 'AppendEntries');
  if (result.success && !matches) {
    const expected = `a refusal, because ${facts}, without an ${entry}`;
    checker.fail(rules.consistencyCheck, expected, 'it reported success');
  }
  if (!result.success && matches && !isStale && !hasMovedOn(scene, leader.term)) {
    // A node may reject a request whose prevLogIndex it has compacted, so retry from its snapshot index.
    if (after < log.compacted) {
      return append(scene, leader, log.compacted, Math.max(upTo, log.compacted));
    }
    const [rule, reason]: [Rule, string] =
      after === 0
        ? [
            rules.acceptLeader,
            `${leader.name} leads term ${leader.term}, and every log matches at index 0`,
          ]
        : [rules.storeEntries, `${facts}, with an ${entry}`];
    checker.fail(rule, `success, because ${reason}`, `${checker.id} refused`);
  }
  const agreed = log.agreesUpTo(leader.log);
  if (result.success && (result.matchIndex ?? 0) > agreed) {
    checker.failIfEnforced(
      rules.honestMatchIndex,
      `a matchIndex of at most ${agreed}, because the logs agree only up to that index`,
      `matchIndex is ${result.matchIndex}`,
    );
  }
  const rest = log.restAfter(request, result);
  const last = after + request.entries.length;
  if (result.success && rest === null && (result.matchIndex ?? last) < last) {
    checker.failIfEnforced(
      rules.honestMatchIndex,
      `the matchIndex ${last}, where the request ends`,
      `matchIndex is ${result.matchIndex}`,
    );
  }
  return rest === null ? result.success : append(scene, leader, rest, upTo);
}

/** Sends a heartbeat with `index` as prevLogIndex, to test whether the node has the leader's entry at that index. */
export function probe(
  scene: Scene,
  leader: Peer,
  index: number = leader.log.length,
): Promise<boolean> {
  return append(scene, leader, index, index);
}

/**
 * Makes the peer the leader of a new term, and replicates this log to the node. The trace summarizes this in one line.
 */
export async function replicateLog(scene: Scene, peer: Peer, log: readonly Entry[]): Promise<Peer> {
  const start = scene.trace.length;
  await append(scene, makeLeader(scene, peer, log), scene.at(0));
  scene.trace.rewind(start);
  const summary =
    log.length > 0 ? `has sent it the log ${formatLog(log)}` : 'has sent it a heartbeat';
  scene.note(
    `${scene.checker.id} follows ${peer.name}, which leads term ${peer.term} and ${summary}.`,
  );
  return peer;
}

/** Sends AppendEntries with the node's missing entries every 50 ms, until `isDone` is true or `limitMs` elapses. */
export async function keepLeading(
  scene: Scene,
  leader: Peer,
  limitMs: number,
  holds: () => boolean = () => false,
): Promise<boolean> {
  for (const endMs = scene.nowMs + limitMs; !holds() && scene.nowMs < endMs; ) {
    const nextMs = scene.nowMs + heartbeatMs;
    await append(scene, leader, scene.log.agreesUpTo(leader.log));
    await scene.until(holds, nextMs - scene.nowMs);
  }
  return holds();
}

/** Sends heartbeats from the simulated leader for a minute. The failure trace shows this as a single line. */
export async function keepLeadingForLong(scene: Scene, leader: Peer): Promise<void> {
  const start = scene.trace.length;
  await scene.passLongWait(async () => {
    await scene.send(leader, appendEntries(leader, scene.at(0), scene.at(0)));
    return true;
  });
  scene.trace.rewind(start);
  scene.note(`${leader.name} has sent heartbeats for a minute.`);
}

/**
 * Commits the simulated leader's whole log, and gives the node time to apply it. The failure trace shows this as a
 * single line.
 */
export async function letApply(scene: Scene, leader: Peer): Promise<void> {
  const start = scene.trace.length;
  commit(scene, leader);
  await keepLeading(scene, leader, 2 * maxDelayMs);
  scene.trace.rewind(start);
  scene.note(
    `${leader.name} has told n1 that the log is committed up to index ${leader.log.length}.`,
  );
}
