/** Test helpers that simulate a leader while the node is a follower. */

import type { Rule } from '../../../../check/wire/mistake.ts';
import * as rules from '../rules/index.ts';
import { hasMovedOn, noAnswer } from './elections.ts';
import { type BodyOf, type Entry, hasEntry, is, showLog } from './messages.ts';
import type { Peer } from './peer.ts';
import type { Scene } from './scene.ts';
import { dueMs, heartbeatMs } from './timing.ts';

/** The peer becomes the leader of a new term, with this log. The node does not know it yet. */
export function crown(scene: Scene, peer: Peer, log: readonly Entry[]): Peer {
  const latest = Math.max(scene.term, ...scene.peers.map(({ term }) => term));
  peer.term = Math.max(latest + 1, log.at(-1)?.term ?? 0);
  peer.log = [...log];
  peer.commitIndex = scene.past.length;
  peer.link = 'up';
  const has = log.length > 0 ? `, with the log ${showLog(log)}` : '';
  scene.say(`${peer.name} leads term ${peer.term}${has}.`);
  return peer;
}

/** The leader commits its log with the help of other peers, and answers its clients. */
export function commit(scene: Scene, leader: Peer, index: number = leader.log.length): void {
  leader.commitIndex = index;
  if (index > scene.log.committed.length) scene.log.committed = leader.log.slice(0, index);
  scene.clients.acknowledged = Math.max(scene.clients.acknowledged, index);
  scene.clients.review();
}

/** The leader's request for the entries after index `after`, up to index `upTo`. */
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
 * The leader sends the entries after index `after`. The node must accept them exactly if it has
 * the entry at that index.
 *
 * @returns whether it has accepted them
 */
export async function append(
  scene: Scene,
  leader: Peer,
  after: number,
  upTo: number = leader.log.length,
): Promise<boolean> {
  const { judge, log } = scene;
  const request = appendEntries(leader, after, upTo);
  const isStale = leader.term < scene.terms.shown;
  const matches = hasEntry(log.entries, after, request.prevLogTerm);
  const facts = `the log of ${judge.id} should be ${showLog(log.entries)}`;
  const entry = `entry ${after} of term ${request.prevLogTerm}`;
  const result = await scene.ask(leader, request);
  if (result === null || !is(result, 'AppendEntriesResult'))
    noAnswer(scene, leader, 'AppendEntries');
  if (result.success && !matches) {
    const expected = `a refusal, because ${facts}, without an ${entry}`;
    judge.fail(rules.consistencyCheck, expected, 'it reported success');
  }
  if (!result.success && matches && !isStale && !hasMovedOn(scene, leader.term)) {
    // A request that begins inside a snapshot may be refused.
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
    judge.fail(rule, `success, because ${reason}`, `${judge.id} refused`);
  }
  const agreed = log.agreesUpTo(leader.log);
  if (result.success && (result.matchIndex ?? 0) > agreed) {
    judge.object(
      rules.honestMatchIndex,
      `a matchIndex of at most ${agreed}, because the logs agree only up to there`,
      `it is ${result.matchIndex}`,
    );
  }
  const rest = log.restAfter(request, result);
  const last = after + request.entries.length;
  if (result.success && rest === null && (result.matchIndex ?? last) < last) {
    judge.object(
      rules.honestMatchIndex,
      `the matchIndex ${last}, where the request ends`,
      `it is ${result.matchIndex}`,
    );
  }
  return rest === null ? result.success : append(scene, leader, rest, upTo);
}

/** A heartbeat, which asks whether the node has the leader's entry at this index. */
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
export async function giveLog(scene: Scene, peer: Peer, log: readonly Entry[]): Promise<Peer> {
  const start = scene.story.length;
  await append(scene, crown(scene, peer, log), scene.at(0));
  scene.story.rewind(start);
  const gift = log.length > 0 ? `has sent it the log ${showLog(log)}` : 'has sent it a heartbeat';
  scene.say(`${scene.judge.id} follows ${peer.name}, which leads term ${peer.term} and ${gift}.`);
  return peer;
}

/** The leader sends what the node lacks every 50 ms, until the condition holds or the time is over. */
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

/** The leader sends heartbeats for a minute. The trace summarizes this in one line. */
export async function keepLeadingForLong(scene: Scene, leader: Peer): Promise<void> {
  const start = scene.story.length;
  await scene.passLongWait(async () => {
    await scene.send(leader, appendEntries(leader, scene.at(0), scene.at(0)));
    return true;
  });
  scene.story.rewind(start);
  scene.say(`${leader.name} has sent heartbeats for a minute.`);
}

/** The leader commits its whole log, and gives the node time to apply it. The trace summarizes this in one line. */
export async function letApply(scene: Scene, leader: Peer): Promise<void> {
  const start = scene.story.length;
  commit(scene, leader);
  await keepLeading(scene, leader, 2 * dueMs);
  scene.story.rewind(start);
  scene.say(
    `${leader.name} has told n1 that the log is committed up to index ${leader.log.length}.`,
  );
}
