import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  decide,
  emptyMeasurements,
  type Measurements,
} from '../../../../src/store/server/space/pressure.ts';
import { defaultThresholds } from '../../../../src/store/tuning/thresholds.ts';

const mebibyte = 2 ** 20;

/** Computes the disk pressure decision for a member with 200 MiB of data. */
function decideWith(freeMebibytes: number, overrides: Partial<Measurements> = {}) {
  const [freeBytes, dataBytes] = [freeMebibytes * mebibyte, 200 * mebibyte];
  const sizes = { freeBytes, availableBytes: freeBytes, dataBytes, ownBytes: dataBytes };
  const measurements = {
    ...emptyMeasurements,
    ...sizes,
    largestTableBytes: 4 * mebibyte,
    ...overrides,
  };
  const decision = decide(measurements, defaultThresholds);
  const due = Object.entries(decision.actions).flatMap(([action, isDue]) => (isDue ? action : []));
  return { ...decision, due };
}

test('disk pressure rises as free space falls, and space-reclaiming compaction needs the least free space to run', () => {
  const decisions = [Number.POSITIVE_INFINITY, 2000, 500, 50, 20, 0].map((free) =>
    decideWith(free),
  );
  assert.equal(
    decisions.map(({ pressure }) => pressure).join(),
    'none,none,limited,tight,short,short',
  );
  for (const { floors } of decisions) {
    const { thinning, entries, deletions, puts, merges } = floors;
    assert.ok(0 < thinning && thinning < entries && entries < deletions);
    assert.ok(deletions < puts && puts < merges);
  }
});

test('a disk space shortage clears at a higher threshold than the one at which it begins', () => {
  assert.equal(decideWith(28).pressure, 'tight');
  assert.equal(decideWith(28, { wasShort: true }).pressure, 'short');
});

test('the disk space needed for lease expiry is withheld from puts, but not from deletions', () => {
  const { pressure, floors } = decideWith(100, { leasedBytes: 100 * mebibyte });
  assert.deepEqual([pressure, floors.deletions], ['short', decideWith(100).floors.deletions]);
});

test('garbage collection pauses for SSTable rewrites only when disk space is tight', () => {
  const turn = { garbage: 'collecting', dirtyBytes: 20 * mebibyte } as const;
  assert.deepEqual(decideWith(50, turn).due, ['reclaimSpace', 'holdCollector']);
  assert.deepEqual(decideWith(50, { ...turn, dirtyBytes: 0 }).due, []);
  assert.deepEqual(decideWith(500, turn).due, []);
});

test('a leader shrinks its SSTables to help a follower with a full disk, but does not delete its own quarantined files', () => {
  const measurements = { behind: 'follower', garbage: 'collected', releasableBytes: 1 } as const;
  assert.deepEqual(decideWith(2000, measurements).due, ['snapshot', 'reclaimSpace']);
});

test('ballast files grow into free space, and test whether a disk quota was raised while no puts are being written', () => {
  assert.equal(typeof decideWith(500).reserve, 'number');
  assert.equal(decideWith(500, { reserveBytes: 300 * mebibyte, idleMs: 999 }).reserve, 'shrink');
  const atLimit = { allowedBytes: 0, idleMs: 999 };
  assert.equal(typeof decideWith(0, atLimit).reserve, 'number');
  assert.equal(typeof decideWith(0, { ...atLimit, idleMs: 0 }).reserve, 'number');
  const tight = { ...atLimit, reserveBytes: 40 * mebibyte, availableBytes: 40 * mebibyte };
  assert.equal(typeof decideWith(0, tight).reserve, 'number');
  assert.equal(decideWith(0, { ...tight, idleMs: 0 }).reserve, 'keep');
  assert.equal(decideWith(0, { ...atLimit, sinceRefusalMs: 999 }).reserve, 'keep');
});

test('an oversized reserve never shrinks below its target: its last large file is replaced first', () => {
  const stepAt = (reserveMebibytes: number) =>
    decideWith(500, {
      dataBytes: 0,
      largestTableBytes: 0,
      idleMs: 999,
      reserveBytes: reserveMebibytes * mebibyte,
      oldestBallastBytes: 4 * mebibyte,
    }).reserve;
  // The target of an empty store is 1 MiB.
  assert.equal(typeof stepAt(4), 'number');
  assert.equal(typeof stepAt(4.9), 'number');
  assert.equal(stepAt(5), 'shrink');
});
