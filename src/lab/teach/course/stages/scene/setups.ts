/**
 * Repeats checks under harder conditions. A *setup* is a case that runs first in its process. It gives the node an
 * initial log, or starts a disturbance that continues during the other cases.
 */

import type { Rule } from '../../../../check/wire/violation.ts';
import { voteRequest } from './elections.ts';
import { commitAndAwaitApply, replicateLog } from './leaders.ts';
import { type Entry, formatLog } from './messages.ts';
import type { Fixture } from './scene.ts';
import type { Case, Check } from './stage-of.ts';
import { cas, write } from './store.ts';
import { heartbeatMs } from './timing.ts';

/** Returns copies of the checks that run the given setup steps before their own test cases. */
export function withSetups(setups: readonly Case[], checks: readonly Check[]): Check[] {
  return checks.map((check) => ({ ...check, cases: [...setups, ...check.cases] }));
}

/**
 * An initial log with keys that collide, and values that are lost, under naive serialization. No case writes these
 * keys.
 */
export const edgeCaseLog: readonly Entry[] = [
  write('name', 'Ada'),
  write(7, { a: [] }),
  null,
  write('7', ''),
  write(true, false),
  write('true', 0),
  write([7], null),
  cas('name', 'Ada', 'Bob'),
].map((command) => ({ term: 1, command }));

function describeSetup(fixture: Fixture, description: string): void {
  fixture.setupNotes = [...fixture.setupNotes, description];
}

/**
 * Setup that starts every log with eight committed entries. The following tests then cross from index 9 to 10, which
 * exposes indexes that are compared as strings.
 */
export async function longLog(fixture: Fixture): Promise<void> {
  fixture.beginCase('n2 is the leader, and sends n1 its first log entries.');
  await commitAndAwaitApply(fixture, await replicateLog(fixture, fixture.peer(2), edgeCaseLog));
  fixture.initialLog = edgeCaseLog;
  for (const peer of fixture.peers) {
    peer.log = [...edgeCaseLog];
    peer.term = 1;
  }
  describeSetup(fixture, `Its log begins with ${edgeCaseLog.length} committed entries of term 1.`);
}

/** Runs the cases in a cluster where some node IDs share a prefix or suffix. */
export function withSimilarIds(...cases: Case[]): Check {
  const describeIds: Case = async (fixture) =>
    describeSetup(
      fixture,
      'The nodes are n1 to n21, so some names are alike: n1 and n10, or n2 and n20.',
    );
  return { nodes: 21, cases: [describeIds, ...cases] };
}

/** Restarts the node, so that later cases run on state that was loaded from disk. */
export async function restartOnce(fixture: Fixture): Promise<void> {
  await fixture.restart();
  describeSetup(fixture, 'The node was then restarted.');
}

/** Registers `act` to run before each message delivery at which `state()` has a new value. */
function onChange(fixture: Fixture, state: () => string, act: () => Promise<unknown>): void {
  const earlier = fixture.beforeDelivery;
  let last = state();
  fixture.beforeDelivery = async () => {
    await earlier();
    if (state() === last) return;
    last = state();
    await act();
  };
}

/** Setup that restarts the node after each change to its log. Suitable only for tests in which it stays a follower. */
export async function restartOnLogChange(fixture: Fixture): Promise<void> {
  const { entries } = fixture.log;
  onChange(
    fixture,
    () => `${formatLog(entries)} ${entries.at(-1)?.term}`,
    () => fixture.restart(),
  );
  describeSetup(fixture, 'The node is restarted after each change to its log.');
}

export async function compact(fixture: Fixture): Promise<void> {
  await fixture.deliver({ src: 'disk', dest: fixture.checker.id, body: { type: 'compact' } });
}

/** Setup that asks the node to compact its log now, and again whenever it may have applied more entries. */
export async function compactOnCommit(fixture: Fixture): Promise<void> {
  const { log, terms } = fixture;
  await compact(fixture);
  onChange(
    fixture,
    () => `${log.announcedCommitIndex} ${log.committed.length} ${terms.maxSent}`,
    () => compact(fixture),
  );
  describeSetup(
    fixture,
    'The node is told to compact its log after each commit, and in each term.',
  );
}

/** Setup in which the last peer sends a PreVote every 50 ms, claiming a log that is more up to date than any other. */
export async function injectPreVotes(fixture: Fixture): Promise<void> {
  const peer = fixture.peer(fixture.checker.size);
  onChange(
    fixture,
    () => `${Math.floor(fixture.nowMs / heartbeatMs)} ${fixture.terms.maxSent}`,
    () => {
      const request = voteRequest('PreVote', peer, fixture.term + 10);
      return fixture.send(peer, { ...request, lastLogIndex: 1000, lastLogTerm: fixture.term + 9 });
    },
  );
  describeSetup(
    fixture,
    `Throughout this test, ${peer.name} asks for pre-votes, and never campaigns.`,
  );
}

/**
 * Returns a setup that reports rule violations under their likely root cause. For example, if a test passed without
 * compaction and fails with it, the grader reports a snapshot rule.
 *
 * @param causes each lists the rule to report, followed by the rules that it replaces. The first match wins.
 */
export function blaming(...causes: (readonly [cause: Rule, ...symptoms: Rule[]])[]): Case {
  return async ({ checker }) => {
    checker.causeOf = (symptom) => causes.find((it) => it.includes(symptom))?.[0] ?? symptom;
  };
}
