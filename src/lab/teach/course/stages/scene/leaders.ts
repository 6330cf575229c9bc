/** Test helpers that simulate a leader while the node is a follower. */

import type { Rule } from '../../../../check/wire/violation.ts';
import * as rules from '../rules/index.ts';
import { failNoResponse, hasCampaignedAfter } from './elections.ts';
import { type BodyOf, type Entry, formatLog, hasEntry, is } from './messages.ts';
import type { Peer } from './peer.ts';
import type { Fixture } from './scene.ts';
import { heartbeatMs, maxDelayMs } from './timing.ts';

/** Makes `peer` the leader of a new term with the given log, without sending anything to the node under test. */
export function makeLeader(fixture: Fixture, peer: Peer, log: readonly Entry[]): Peer {
  const latest = Math.max(fixture.term, ...fixture.peers.map(({ term }) => term));
  peer.term = Math.max(latest + 1, log.at(-1)?.term ?? 0);
  peer.log = [...log];
  peer.commitIndex = fixture.initialLog.length;
  peer.link = 'up';
  const logText = log.length > 0 ? `, with the log ${formatLog(log)}` : '';
  fixture.annotate(`${peer.name} leads term ${peer.term}${logText}.`);
  return peer;
}

/** Marks the simulated leader's log as committed and acknowledged to clients up to `index`. Sends no messages. */
export function commit(fixture: Fixture, leader: Peer, index: number = leader.log.length): void {
  leader.commitIndex = index;
  if (index > fixture.log.committed.length) fixture.log.committed = leader.log.slice(0, index);
  fixture.clients.acknowledgedIndex = Math.max(fixture.clients.acknowledgedIndex, index);
  fixture.clients.checkRefusedCalls();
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
  fixture: Fixture,
  leader: Peer,
  after: number,
  upTo: number = leader.log.length,
): Promise<boolean> {
  const { checker, log } = fixture;
  const request = appendEntries(leader, after, upTo);
  const isStale = leader.term < fixture.terms.maxSent;
  const matches = hasEntry(log.entries, after, request.prevLogTerm);
  const expectedLogText = `the log of ${checker.id} should be ${formatLog(log.entries)}`;
  const entry = `entry ${after} of term ${request.prevLogTerm}`;
  const result = await fixture.ask(leader, request);
  if (result === null || !is(result, 'AppendEntriesResult'))
    failNoResponse(fixture, leader, 'AppendEntries');
  if (result.success && !matches) {
    const expected = `a refusal, because ${expectedLogText}, without an ${entry}`;
    checker.fail(rules.consistencyCheck, expected, 'it reported success');
  }
  if (!result.success && matches && !isStale && !hasCampaignedAfter(fixture, leader.term)) {
    // A node may reject a request whose prevLogIndex it has compacted, so retry from its snapshot index.
    if (after < log.maxSnapshotIndex) {
      return append(fixture, leader, log.maxSnapshotIndex, Math.max(upTo, log.maxSnapshotIndex));
    }
    const [rule, reason]: [Rule, string] =
      after === 0
        ? [
            rules.acceptLeader,
            `${leader.name} leads term ${leader.term}, and every log matches at index 0`,
          ]
        : [rules.storeEntries, `${expectedLogText}, with an ${entry}`];
    checker.fail(rule, `success, because ${reason}`, `${checker.id} refused`);
  }
  const matchingIndex = log.lastMatchingIndex(leader.log);
  if (result.success && (result.matchIndex ?? 0) > matchingIndex) {
    checker.failIfEnforced(
      rules.honestMatchIndex,
      `a matchIndex of at most ${matchingIndex}, because the logs agree only up to that index`,
      `matchIndex is ${result.matchIndex}`,
    );
  }
  const resendAfter = log.resendIndexOf(request, result);
  const last = after + request.entries.length;
  if (result.success && resendAfter === null && (result.matchIndex ?? last) < last) {
    checker.failIfEnforced(
      rules.honestMatchIndex,
      `the matchIndex ${last}, where the request ends`,
      `matchIndex is ${result.matchIndex}`,
    );
  }
  return resendAfter === null ? result.success : append(fixture, leader, resendAfter, upTo);
}

/** Sends a heartbeat with `index` as prevLogIndex, to test whether the node has the leader's entry at that index. */
export function probe(
  fixture: Fixture,
  leader: Peer,
  index: number = leader.log.length,
): Promise<boolean> {
  return append(fixture, leader, index, index);
}

/**
 * Makes the peer the leader of a new term, and replicates this log to the node. The trace summarizes this in one line.
 */
export async function replicateLog(
  fixture: Fixture,
  peer: Peer,
  log: readonly Entry[],
): Promise<Peer> {
  const start = fixture.trace.length;
  await append(fixture, makeLeader(fixture, peer, log), fixture.at(0));
  fixture.trace.rewind(start);
  const summary =
    log.length > 0 ? `has sent it the log ${formatLog(log)}` : 'has sent it a heartbeat';
  fixture.annotate(
    `${fixture.checker.id} follows ${peer.name}, which leads term ${peer.term} and ${summary}.`,
  );
  return peer;
}

/** Sends AppendEntries with the node's missing entries every 50 ms, until `isDone` is true or `limitMs` elapses. */
export async function keepLeading(
  fixture: Fixture,
  leader: Peer,
  limitMs: number,
  isDone: () => boolean = () => false,
): Promise<boolean> {
  for (const endMs = fixture.nowMs + limitMs; !isDone() && fixture.nowMs < endMs; ) {
    const nextMs = fixture.nowMs + heartbeatMs;
    await append(fixture, leader, fixture.log.lastMatchingIndex(leader.log));
    await fixture.until(isDone, nextMs - fixture.nowMs);
  }
  return isDone();
}

/** Sends heartbeats from the simulated leader for a minute. The failure trace shows this as a single line. */
export async function keepLeadingForLong(fixture: Fixture, leader: Peer): Promise<void> {
  const start = fixture.trace.length;
  await fixture.passLongWait(async () => {
    await fixture.send(leader, appendEntries(leader, fixture.at(0), fixture.at(0)));
    return true;
  });
  fixture.trace.rewind(start);
  fixture.annotate(`${leader.name} has sent heartbeats for a minute.`);
}

/**
 * Commits the simulated leader's whole log, and gives the node time to apply it. The failure trace shows this as a
 * single line.
 */
export async function commitAndAwaitApply(fixture: Fixture, leader: Peer): Promise<void> {
  const start = fixture.trace.length;
  commit(fixture, leader);
  await keepLeading(fixture, leader, 2 * maxDelayMs);
  fixture.trace.rewind(start);
  fixture.annotate(
    `${leader.name} has told n1 that the log is committed up to index ${leader.log.length}.`,
  );
}
