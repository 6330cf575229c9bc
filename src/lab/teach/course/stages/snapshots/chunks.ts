/** Checks that a follower assembles a snapshot correctly when chunks are lost, duplicated or mixed. */

import { keepRunning } from '../../../../check/wire/wire-rules.ts';
import type { Program } from '../../program.ts';
import type { Failure } from '../../stage.ts';
import * as rules from '../rules/index.ts';
import { elect } from '../scene/elections.ts';
import { cut, expectReplicated, expectResult, heal } from '../scene/followers.ts';
import { commit, letApply, makeLeader, replicateLog } from '../scene/leaders.ts';
import { type Body, is } from '../scene/messages.ts';
import { Scene } from '../scene/scene.ts';
import { compact } from '../scene/setups.ts';
import { runChecks } from '../scene/stage-of.ts';
import { read, write } from '../scene/store.ts';
import { logSymptoms, mapSymptoms } from '../scene/symptoms.ts';
import { timeoutForSteps } from '../scene/timing.ts';
import { chunksFrom, fetchSnapshot, install, type Snapshot } from './transfer.ts';

/** The key counts to try, in order, until the program splits its snapshot into chunks. 128 keys take 66 KB. */
const keyCounts = [8, 32, 128];

/**
 * Two successive snapshots from one leader. Their values have equal lengths, so a follower that mixes their chunks gets
 * a well-formed but wrong snapshot.
 */
interface Pair {
  readonly first: Snapshot;
  readonly second: Snapshot;
  /** The keys whose values differ between the two snapshots, spread evenly over the key range. */
  readonly keys: readonly number[];
  /** The chunks that a follower received while the leader switched from the first snapshot to the second. */
  readonly interrupted: readonly Body[];
}

/** Elects the node, and captures two successive snapshots from it. Returns null if it does not use chunks. */
async function takePair(scene: Scene, keyCount: number): Promise<Pair | null> {
  scene.situation(
    `n1 is the leader, and sends a snapshot of ${keyCount} keys to n5 and n6. Before the transfer to n6 completes, n1 compacts its log again.`,
  );
  const [n5, n6, n7] = [scene.peer(5), scene.peer(6), scene.peer(7)];
  const voters = scene.peers.slice(0, 3);
  const allKeys = Array.from({ length: keyCount }, (_, at) => 100 + at);
  const fill = (key: number, letter: string): Body => write(key, letter.repeat(4 * keyCount));
  const log = allKeys.map((key) => ({ term: 1, command: fill(key, 'a') }));
  await letApply(scene, await replicateLog(scene, scene.peer(2), log));
  await compact(scene);
  for (const voter of voters) voter.log = [...log];
  cut(scene, [n5, n6, n7]);
  await elect(scene, voters);
  const first = await fetchSnapshot(scene, n5);
  if (first.chunks.length < 2) return null;

  const interrupted: Body[] = [];
  n6.answer = (request) => {
    if (is(request, 'InstallSnapshot') && interrupted.push(request) === 1) cut(scene, [n6]);
    return n6.defaultResponse(request);
  };
  heal(scene, [n6]);
  await scene.until(() => interrupted.length > 0, timeoutForSteps(2 * keyCount));
  const keys = allKeys.filter((_, at) => at % (keyCount / 8) === 0);
  for (const key of keys) await expectResult(scene, fill(key, 'b'), rules.indexesGoOn);
  await compact(scene);
  heal(scene, [n6]);
  const second = await fetchSnapshot(scene, n7);
  await expectReplicated(scene, write(n7.name, scene.term), rules.sendSnapshot, [n6]);
  const end = interrupted.findIndex(({ done }) => done === true);
  return { first, second, keys, interrupted: interrupted.slice(0, end + 1) };
}

/** Faulty chunk sequences to deliver before the leader resends the snapshot, each with a description. */
function arrivalsOf({ first, second, interrupted }: Pair): [string, readonly Body[]][] {
  const [old, next] = [first.chunks, second.chunks];
  const half = Math.floor(Math.min(old.length, next.length) / 2);
  const [head, tail] = [next.slice(0, half), next.slice(half)];
  return [
    ['each chunk of a snapshot twice', next.flatMap((chunk) => [chunk, chunk])],
    ['a snapshot without one of its chunks', next.toSpliced(half - 1, 1)],
    ['the first chunks of a snapshot, and then a later snapshot', [...old.slice(0, half), ...next]],
    [
      'the first chunks of a snapshot, and the last chunks of a later snapshot',
      [...old.slice(0, half), ...tail],
    ],
    [
      'the chunks of a snapshot, interrupted by delayed chunks of an earlier snapshot',
      [...head, ...old.slice(half, -1), ...tail.slice(-1)],
    ],
    ['the chunks that your leader sent when it compacted again after the first chunk', interrupted],
  ];
}

async function assembles(
  scene: Scene,
  pair: Pair,
  text: string,
  chunks: readonly Body[],
): Promise<void> {
  scene.situation(
    `n1 gets ${text}. The leader sends the whole snapshot again. Then n1 becomes leader.`,
  );
  const isFirst = chunks.at(-1)?.['lastIncludedIndex'] === pair.first.log.length;
  const snapshot = isFirst ? pair.first : pair.second;
  const n2 = makeLeader(scene, scene.peer(2), snapshot.log);
  commit(scene, n2);
  scene.checker.suspect(rules.keepChunksApart, keepRunning, ...logSymptoms, ...mapSymptoms);
  // Do not wait for responses. InstallSnapshotResult cannot report a missing chunk, so a follower may stay silent to
  // trigger a retransmission.
  for (const chunk of chunksFrom(n2, { ...snapshot, chunks })) await scene.send(n2, chunk);
  await install(scene, n2, snapshot);
  scene.peer(3).log = [...snapshot.log];
  await elect(scene);
  for (const key of pair.keys) await expectResult(scene, read(key), rules.keepChunksApart);
}

/** Tests chunked snapshot transfer, and returns the first failure or null. A program that uses no chunks passes. */
export async function checkChunks(program: Program): Promise<Failure | null> {
  const pairs: Pair[] = [];
  for (const keyCount of keyCounts) {
    const failure = await new Scene(program, { stage: 13, nodes: 7 }).play(async (scene) => {
      const pair = await takePair(scene, keyCount);
      if (pair !== null) pairs.push(pair);
    });
    if (failure !== null) return failure;
    if (pairs.length > 0) break;
  }
  const checks = pairs.flatMap((pair) =>
    arrivalsOf(pair).map(([text, chunks]) => ({
      nodes: 3,
      cases: [(scene: Scene) => assembles(scene, pair, text, chunks)],
    })),
  );
  return runChecks(program, 13, checks);
}
