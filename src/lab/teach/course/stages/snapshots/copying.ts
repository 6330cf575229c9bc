/** A snapshot must not change when the node applies later entries. */

import * as rules from '../rules/index.ts';
import { elect } from '../scene/elections.ts';
import { cut, expectResult } from '../scene/followers.ts';
import { commit, letApply, makeLeader } from '../scene/leaders.ts';
import type { Entry } from '../scene/messages.ts';
import type { Scene } from '../scene/scene.ts';
import { compact } from '../scene/setups.ts';
import type { Check } from '../scene/stage-of.ts';
import { cas, read, write } from '../scene/store.ts';
import { logSymptoms, mapSymptoms } from '../scene/symptoms.ts';
import { expectEnd, fetchSnapshot, install, type Snapshot } from './transfer.ts';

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
type Aged = Map<Origin, Snapshot>;

/** Elects the node, and checks with a read that it applied each entry exactly once. n4 and n5 stay disconnected. */
async function expectAppliedOnce(scene: Scene): Promise<void> {
  const voters = scene.peers.slice(0, 2);
  for (const voter of voters) voter.log = scene.log.known;
  cut(scene, scene.peers.slice(2));
  await elect(scene, voters);
  scene.checker.suspect(rules.copyTheMap, ...mapSymptoms);
  await expectResult(scene, read(1), rules.copyTheMap);
}

async function agesSnapshot(scene: Scene, aged: Aged): Promise<void> {
  scene.situation(
    'n1 takes a snapshot after write(1, 1), and applies cas(1, 2, 3), which fails, and cas(1, 1, 2). Then it becomes leader, crashes, and becomes leader again.',
  );
  scene.checker.suspect(rules.indexesGoOn, ...logSymptoms);
  const n2 = makeLeader(scene, scene.peer(2), nonIdempotentLog.slice(0, 1));
  await letApply(scene, n2);
  await compact(scene);
  n2.log = [...nonIdempotentLog];
  await letApply(scene, n2);
  const start = scene.trace.length;
  await expectAppliedOnce(scene);
  aged.set('taken', await fetchSnapshot(scene, scene.peer(4)));
  scene.trace.rewind(start);
  scene.note('n1 has been the leader, and has saved more entries.');
  await scene.restart();
  await expectAppliedOnce(scene);
  const restored = await fetchSnapshot(scene, scene.peer(5));
  expectEnd(scene, restored, 1, rules.saveSnapshot);
  aged.set('restarted with', restored);
}

async function installsAged(scene: Scene, aged: Aged, origin: Origin): Promise<void> {
  const snapshot = aged.get(origin);
  if (snapshot === undefined || snapshot.log.length === 0) return;
  scene.situation(
    `Another process of your program has ${origin} a snapshot of write(1, 1), and applied cas(1, 2, 3), which fails, and cas(1, 1, 2). That process sent the snapshot only after applying both. n1 receives the snapshot and the entries that follow it. Then n1 becomes leader.`,
  );
  scene.checker.suspect(rules.installSnapshot, ...logSymptoms);
  const n2 = makeLeader(scene, scene.peer(2), [
    ...snapshot.log,
    ...nonIdempotentLog.slice(snapshot.log.length),
  ]);
  commit(scene, n2);
  await install(scene, n2, snapshot);
  await letApply(scene, n2);
  await expectAppliedOnce(scene);
  if (origin === 'taken') aged.set('installed', await fetchSnapshot(scene, scene.peer(4)));
}

/**
 * Creates the checks that a snapshot is unaffected by later entries. Call this once per program, because the first
 * check records snapshots that the others install.
 */
export function copyingChecks(): Check[] {
  const aged: Aged = new Map();
  return [
    { nodes: 5, cases: [(scene) => agesSnapshot(scene, aged)] },
    ...origins.map((origin) => ({
      nodes: 5,
      cases: [(scene: Scene) => installsAged(scene, aged, origin)],
    })),
  ];
}
