/** A snapshot must not change when the node applies later entries. */

import { elect } from '../fixture/elections.ts';
import type { Fixture } from '../fixture/fixture.ts';
import { cut, expectResult } from '../fixture/followers.ts';
import { commit, commitAndAwaitApply, makeLeader } from '../fixture/leaders.ts';
import type { Entry } from '../fixture/messages.ts';
import { compact } from '../fixture/setups.ts';
import type { Check } from '../fixture/stage-of.ts';
import { cas, read, write } from '../fixture/store.ts';
import { logSymptoms, mapSymptoms } from '../fixture/symptoms.ts';
import * as rules from '../rules/index.ts';
import { expectSnapshotCovers, fetchSnapshot, install, type Snapshot } from './transfer.ts';

/**
 * A log that detects double application: key 1 ends up as 2 if the two cas entries are applied once, and as 3 if twice.
 */
const nonIdempotentLog: readonly Entry[] = [write(1, 1), cas(1, 2, 3), cas(1, 1, 2)].map(
  (command) => ({
    term: 1,
    command,
  }),
);

const origins = ['taken', 'restarted with', 'installed'] as const;
type Origin = (typeof origins)[number];

/** Snapshots that a node sent only after applying later entries, keyed by how the node obtained the snapshot. */
type SnapshotsByOrigin = Map<Origin, Snapshot>;

/** Elects the node, and checks with a read that it applied each entry exactly once. n4 and n5 stay disconnected. */
async function expectAppliedOnce(fixture: Fixture): Promise<void> {
  const voters = fixture.peers.slice(0, 2);
  for (const voter of voters) voter.log = fixture.log.known;
  cut(fixture, fixture.peers.slice(2));
  await elect(fixture, voters);
  fixture.checker.blame(rules.copyTheMap, ...mapSymptoms);
  await expectResult(fixture, read(1), rules.copyTheMap);
}

async function capturesSnapshotsAfterApplying(
  fixture: Fixture,
  snapshots: SnapshotsByOrigin,
): Promise<void> {
  fixture.beginCase(
    'n1 takes a snapshot after write(1, 1), and applies cas(1, 2, 3), which fails, and cas(1, 1, 2). Then it becomes leader, crashes, and becomes leader again.',
  );
  fixture.checker.blame(rules.indexesGoOn, ...logSymptoms);
  const n2 = makeLeader(fixture, fixture.peer(2), nonIdempotentLog.slice(0, 1));
  await commitAndAwaitApply(fixture, n2);
  await compact(fixture);
  n2.log = [...nonIdempotentLog];
  await commitAndAwaitApply(fixture, n2);
  const start = fixture.trace.length;
  await expectAppliedOnce(fixture);
  snapshots.set('taken', await fetchSnapshot(fixture, fixture.peer(4)));
  fixture.trace.rewind(start);
  fixture.annotate('n1 has been the leader, and has saved more entries.');
  await fixture.restart();
  await expectAppliedOnce(fixture);
  const restored = await fetchSnapshot(fixture, fixture.peer(5));
  expectSnapshotCovers(fixture, restored, 1, rules.saveSnapshot);
  snapshots.set('restarted with', restored);
}

async function installsCapturedSnapshot(
  fixture: Fixture,
  snapshots: SnapshotsByOrigin,
  origin: Origin,
): Promise<void> {
  const snapshot = snapshots.get(origin);
  if (snapshot === undefined || snapshot.log.length === 0) return;
  fixture.beginCase(
    `Another process of your program has ${origin} a snapshot that contains write(1, 1). It sent that snapshot only after applying two more entries: cas(1, 2, 3), which fails, and cas(1, 1, 2). n1 receives the snapshot and the entries that follow it. Then n1 becomes leader.`,
  );
  fixture.checker.blame(rules.installSnapshot, ...logSymptoms);
  const n2 = makeLeader(fixture, fixture.peer(2), [
    ...snapshot.log,
    ...nonIdempotentLog.slice(snapshot.log.length),
  ]);
  commit(fixture, n2);
  await install(fixture, n2, snapshot);
  await commitAndAwaitApply(fixture, n2);
  await expectAppliedOnce(fixture);
  if (origin === 'taken') snapshots.set('installed', await fetchSnapshot(fixture, fixture.peer(4)));
}

/**
 * Creates the checks that a snapshot is unaffected by later entries. Call this once per program, because the first
 * check records snapshots that the others install.
 */
export function copyingChecks(): Check[] {
  const snapshots: SnapshotsByOrigin = new Map();
  return [
    { nodes: 5, cases: [(fixture) => capturesSnapshotsAfterApplying(fixture, snapshots)] },
    ...origins.map((origin) => ({
      nodes: 5,
      cases: [(fixture: Fixture) => installsCapturedSnapshot(fixture, snapshots, origin)],
    })),
  ];
}
