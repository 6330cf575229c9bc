/** A short script for a store, with every kind of operation. */

import {
  asLogIndex,
  asNodeId,
  asTerm,
  type Entry,
  membershipOf,
  type SnapshotMeta,
} from '../../src/raft/index.ts';
import type { StoreDriver } from './crash-harness.ts';

const membership = membershipOf([asNodeId('n1'), asNodeId('n2'), asNodeId('n3')]);

function command(index: number, term: number, text = `${index}@${term}`): Entry<string> {
  return {
    kind: 'command',
    index: asLogIndex(index),
    term: asTerm(term),
    command: text,
    bytes: text.length,
  };
}

const noop = (index: number, term: number): Entry<string> => ({
  kind: 'noop',
  index: asLogIndex(index),
  term: asTerm(term),
  bytes: 0,
});

const membershipEntry = (index: number, term: number): Entry<string> => ({
  kind: 'membership',
  index: asLogIndex(index),
  term: asTerm(term),
  membership,
  bytes: 0,
});

const vote = (currentTerm: number, votedFor: string | null) => ({
  currentTerm: asTerm(currentTerm),
  votedFor: votedFor === null ? null : asNodeId(votedFor),
});

const metaAt = (index: number, term: number): SnapshotMeta => ({
  index: asLogIndex(index),
  term: asTerm(term),
  membership: { index: asLogIndex(2), membership },
});

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

/** Creates a command longer than a disk sector, so that a crash can lose a sector in the middle of it. */
const longCommand = (letter: string): string => letter.repeat(1200);

export async function crashScript(driver: StoreDriver): Promise<void> {
  driver.write({ hardState: vote(1, 'n1'), entries: [noop(1, 1)] });
  await driver.waitUntilIdle();
  // A batch: the first write is in flight when the others arrive.
  driver.write({ entries: [membershipEntry(2, 1)] });
  driver.write({ entries: [command(3, 1), command(4, 1, longCommand('a'))] });
  driver.write({ entries: [command(5, 1)] });
  driver.write({ entries: [command(6, 1)] });
  await driver.waitUntilIdle();
  // A new leader truncates the old leader's entries.
  driver.write({ hardState: vote(2, null), truncateFrom: asLogIndex(5), entries: [noop(5, 2)] });
  driver.write({ truncateFrom: asLogIndex(5), entries: [command(5, 2, '\0'.repeat(1100))] });
  driver.write({ entries: [command(6, 2, longCommand('b'))] });
  await driver.waitUntilIdle();
  driver.saveSnapshot(metaAt(4, 1), bytes('a snapshot of its own'));
  driver.write({ hardState: vote(3, 'n3') });
  await driver.waitUntilIdle();
  driver.compact(4);
  driver.write({ entries: [command(7, 3), command(8, 3)] });
  await driver.waitUntilIdle();
  // Receive a snapshot that is never completed, then a complete snapshot followed by entries.
  const chunk = (index: number, offset: number, text: string, isLast: boolean) => ({
    snapshotChunk: { snapshot: metaAt(index, 3), offset, data: bytes(text), isLast },
  });
  driver.write(chunk(12, 0, 'given up', false));
  driver.write({ truncateFrom: asLogIndex(8) });
  await driver.waitUntilIdle();
  driver.write(chunk(20, 0, 'one, ', false));
  driver.write(chunk(20, 5, 'two, ', false));
  await driver.waitUntilIdle();
  driver.write({ ...chunk(20, 10, 'three', true), entries: [command(21, 3)] });
  driver.write({ entries: [command(22, 3)] });
  await driver.waitUntilIdle();
  for (let index = 23; index < 30; index++) {
    driver.write({ entries: [command(index, 3, `entry ${index}`.repeat(9))] });
    if (index % 3 === 0) await driver.waitUntilIdle();
  }
  driver.saveSnapshot(metaAt(27, 3), bytes('another snapshot of its own'));
  driver.write({ hardState: vote(4, 'n2'), truncateFrom: asLogIndex(29) });
  await driver.waitUntilIdle();
  driver.compact(25);
  await driver.waitUntilIdle();
  driver.write({ hardState: vote(5, null), entries: [noop(29, 5)] });
}
