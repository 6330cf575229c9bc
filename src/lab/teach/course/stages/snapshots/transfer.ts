/**
 * Captures snapshots from the node, and replays them as InstallSnapshot requests. The grader cannot create snapshots
 * itself, because each program defines its own format.
 */

import type { Rule } from '../../../../check/wire/violation.ts';
import type { Program } from '../../program.ts';
import type { Failure } from '../../stage.ts';
import { elect, failNoResponse } from '../fixture/elections.ts';
import { Fixture } from '../fixture/fixture.ts';
import { cut, expectReplicated, expectResult, heal } from '../fixture/followers.ts';
import { commitAndAwaitApply, replicateLog } from '../fixture/leaders.ts';
import { type Body, type Entry, is } from '../fixture/messages.ts';
import type { Peer } from '../fixture/peer.ts';
import { compact, edgeCaseLog } from '../fixture/setups.ts';
import { keysOf, read, write } from '../fixture/store.ts';
import { mapSymptoms } from '../fixture/symptoms.ts';
import * as rules from '../rules/index.ts';

/** A snapshot captured from the node: its InstallSnapshot requests, and the entries that it covers. */
export interface Snapshot {
  chunks: readonly Body[];
  log: readonly Entry[];
}

/**
 * Makes the peer drop the node's first snapshot transfer and accept a retransmission, which is stored in `snapshot`.
 *
 * @param lossMs also drop retransmissions that start within this time after the first transfer
 */
export function receiveSnapshot(
  fixture: Fixture,
  peer: Peer,
  snapshot: Snapshot,
  lossMs = 0,
): void {
  const chunks = new Map<number, Body>();
  let firstMs: number | null = null;
  let isLost = true;
  peer.respond = (request) => {
    if (!is(request, 'InstallSnapshot')) return peer.defaultResponse(request);
    const { offset } = request;
    if (firstMs === null) {
      if (offset !== 0) {
        fixture.checker.fail(
          rules.sendSnapshot,
          'a first chunk with offset 0',
          `the first chunk has offset ${offset}`,
        );
      }
      firstMs = fixture.nowMs;
      fixture.annotate(
        `This snapshot gets lost${lossMs > 0 ? `, and so do all retries for ${lossMs} ms` : ''}.`,
      );
    } else if (offset === 0 && fixture.nowMs >= firstMs + lossMs) isLost = false;
    if (isLost) return null;
    chunks.set(offset, request);
    if (request.done) {
      snapshot.chunks = [...chunks].sort(([a], [b]) => a - b).map(([, chunk]) => chunk);
      snapshot.log = fixture.log.committed.slice(0, request.lastIncludedIndex);
    }
    return peer.defaultResponse(request);
  };
}

/** Reconnects a peer with an empty log, and returns the snapshot that the leader sends it (empty if none is sent). */
export async function fetchSnapshot(fixture: Fixture, peer: Peer, lossMs = 0): Promise<Snapshot> {
  const snapshot: Snapshot = { chunks: [], log: [] };
  const command = write(peer.name, fixture.term);
  await expectResult(fixture, command, rules.indexesGoOn);
  receiveSnapshot(fixture, peer, snapshot, lossMs);
  heal(fixture, [peer]);
  await expectReplicated(fixture, command, rules.sendSnapshot, [peer]);
  return snapshot;
}

/** Starts another process of the program, and makes it snapshot `log`. Returns the snapshot, or the failure. */
export async function snapshotOf(
  program: Program,
  log: readonly Entry[],
): Promise<Snapshot | Failure> {
  let snapshot: Snapshot = { chunks: [], log: [] };
  const failure = await new Fixture(program, { stage: 13, nodes: 3 }).run(async (fixture) => {
    const [n2, n3] = [fixture.peer(2), fixture.peer(3)];
    await commitAndAwaitApply(fixture, await replicateLog(fixture, n2, log));
    await compact(fixture);
    cut(fixture, [n3]);
    await elect(fixture, [n2]);
    snapshot = await fetchSnapshot(fixture, n3);
    expectSnapshotCovers(fixture, snapshot, log.length, rules.takeSnapshot);
  });
  return failure ?? snapshot;
}

/** Asserts that the snapshot covers `index`, which the node had applied before its last `compact` request. */
export function expectSnapshotCovers(
  fixture: Fixture,
  { log }: Snapshot,
  index: number,
  rule: Rule,
): void {
  if (log.length >= index) return;
  fixture.checker.fail(
    rule,
    `a snapshot up to index ${index}, because n1 had applied that entry before \`compact\``,
    log.length === 0
      ? 'n1 still sent the entries that it should have compacted'
      : `the snapshot that n1 sent ends at index ${log.length}`,
  );
}

/** Returns a captured snapshot's InstallSnapshot requests, rewritten with the simulated leader's ID and term. */
export function chunksFrom(leader: Peer, { chunks }: Snapshot): Body[] {
  return chunks.map((chunk) => ({ ...chunk, term: leader.term, leaderId: leader.name }));
}

export async function install(fixture: Fixture, leader: Peer, snapshot: Snapshot): Promise<void> {
  for (const chunk of chunksFrom(leader, snapshot)) {
    if ((await fixture.ask(leader, chunk)) === null)
      failNoResponse(fixture, leader, 'InstallSnapshot');
  }
}

/** Elects the node, and sends it reads to check that its key-value map reflects the committed log. */
export async function expectMap(fixture: Fixture, rule: Rule): Promise<void> {
  for (const peer of fixture.peers) peer.log = fixture.log.known;
  await elect(fixture);
  fixture.checker.blame(rule, ...mapSymptoms);
  for (const key of [1, 2, 101, 102, 'name']) await expectResult(fixture, read(key), rule);
  fixture.checker.blame(rules.keepKeysAndValues, ...mapSymptoms);
  for (const key of keysOf(edgeCaseLog)) await expectResult(fixture, read(key), rule);
}
