/** Checks that a follower assembles a snapshot correctly when chunks are lost, duplicated or mixed. */

import { keepRunning } from '../../../../check/wire/wire-rules.ts';
import type { Program } from '../../program.ts';
import type { Failure } from '../../stage.ts';
import { elect } from '../fixture/elections.ts';
import { Fixture } from '../fixture/fixture.ts';
import { cut, expectReplicated, expectResult, heal } from '../fixture/followers.ts';
import { commit, commitAndAwaitApply, makeLeader, replicateLog } from '../fixture/leaders.ts';
import { type Body, is } from '../fixture/messages.ts';
import { compact } from '../fixture/setups.ts';
import { runChecks } from '../fixture/stage-of.ts';
import { read, write } from '../fixture/store.ts';
import { logSymptoms, mapSymptoms } from '../fixture/symptoms.ts';
import { timeoutForSteps } from '../fixture/timing.ts';
import * as rules from '../rules/index.ts';
import { chunksFrom, fetchSnapshot, install, type Snapshot } from './transfer.ts';

/** The key counts to try, in order, until the program splits its snapshot into chunks. 128 keys take 66 KB. */
const keyCounts = [8, 32, 128];

/**
 * Two successive snapshots from one leader. Their values have equal lengths, so a follower that mixes their chunks gets
 * a well-formed but wrong snapshot.
 */
interface SnapshotPair {
  readonly first: Snapshot;
  readonly second: Snapshot;
  /** The keys whose values differ between the two snapshots, spread evenly over the key range. */
  readonly keys: readonly number[];
  /** The chunks that a follower received while the leader switched from the first snapshot to the second. */
  readonly interrupted: readonly Body[];
}

/** Elects the node, and captures two successive snapshots from it. Returns null if it does not use chunks. */
async function takePair(fixture: Fixture, keyCount: number): Promise<SnapshotPair | null> {
  fixture.beginCase(
    `n1 is the leader, and sends a snapshot of ${keyCount} keys to n5 and n6. Before the transfer to n6 completes, n1 compacts its log again.`,
  );
  const [n5, n6, n7] = [fixture.peer(5), fixture.peer(6), fixture.peer(7)];
  const voters = fixture.peers.slice(0, 3);
  const allKeys = Array.from({ length: keyCount }, (_, at) => 100 + at);
  const fill = (key: number, letter: string): Body => write(key, letter.repeat(4 * keyCount));
  const log = allKeys.map((key) => ({ term: 1, command: fill(key, 'a') }));
  await commitAndAwaitApply(fixture, await replicateLog(fixture, fixture.peer(2), log));
  await compact(fixture);
  for (const voter of voters) voter.log = [...log];
  cut(fixture, [n5, n6, n7]);
  await elect(fixture, voters);
  const first = await fetchSnapshot(fixture, n5);
  if (first.chunks.length < 2) return null;

  const interrupted: Body[] = [];
  n6.respond = (request) => {
    if (is(request, 'InstallSnapshot') && interrupted.push(request) === 1) cut(fixture, [n6]);
    return n6.defaultResponse(request);
  };
  heal(fixture, [n6]);
  await fixture.until(() => interrupted.length > 0, timeoutForSteps(2 * keyCount));
  const keys = allKeys.filter((_, at) => at % (keyCount / 8) === 0);
  for (const key of keys) await expectResult(fixture, fill(key, 'b'), rules.indexesGoOn);
  await compact(fixture);
  heal(fixture, [n6]);
  const second = await fetchSnapshot(fixture, n7);
  await expectReplicated(fixture, write(n7.name, fixture.term), rules.sendSnapshot, [n6]);
  const end = interrupted.findIndex(({ done }) => done === true);
  return { first, second, keys, interrupted: interrupted.slice(0, end + 1) };
}

/** Faulty chunk sequences to deliver before the leader resends the snapshot, each with a description. */
function faultyChunkSequencesOf({
  first,
  second,
  interrupted,
}: SnapshotPair): [string, readonly Body[]][] {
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
  fixture: Fixture,
  pair: SnapshotPair,
  text: string,
  chunks: readonly Body[],
): Promise<void> {
  fixture.beginCase(
    `n1 gets ${text}. The leader sends the whole snapshot again. Then n1 becomes leader.`,
  );
  const isFirst = chunks.at(-1)?.['lastIncludedIndex'] === pair.first.log.length;
  const snapshot = isFirst ? pair.first : pair.second;
  const n2 = makeLeader(fixture, fixture.peer(2), snapshot.log);
  commit(fixture, n2);
  fixture.checker.blame(rules.keepChunksApart, keepRunning, ...logSymptoms, ...mapSymptoms);
  // Do not wait for responses. InstallSnapshotResult cannot report a missing chunk, so a follower may stay silent to
  // trigger a retransmission.
  for (const chunk of chunksFrom(n2, { ...snapshot, chunks })) await fixture.send(n2, chunk);
  await install(fixture, n2, snapshot);
  fixture.peer(3).log = [...snapshot.log];
  await elect(fixture);
  for (const key of pair.keys) await expectResult(fixture, read(key), rules.keepChunksApart);
}

/** Tests chunked snapshot transfer, and returns the first failure or null. A program that uses no chunks passes. */
export async function checkChunks(program: Program): Promise<Failure | null> {
  const pairs: SnapshotPair[] = [];
  for (const keyCount of keyCounts) {
    const failure = await new Fixture(program, { stage: 13, nodes: 7 }).run(async (fixture) => {
      const pair = await takePair(fixture, keyCount);
      if (pair !== null) pairs.push(pair);
    });
    if (failure !== null) return failure;
    if (pairs.length > 0) break;
  }
  const checks = pairs.flatMap((pair) =>
    faultyChunkSequencesOf(pair).map(([text, chunks]) => ({
      nodes: 3,
      cases: [(fixture: Fixture) => assembles(fixture, pair, text, chunks)],
    })),
  );
  return runChecks(program, 13, checks);
}
