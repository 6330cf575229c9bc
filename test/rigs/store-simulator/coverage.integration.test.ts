/** The simulator reaches every mode (coverage point). A few seeds reach most, and each rare one has a directed plan. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  directedPlan,
  fullDiskPlan,
  oneSmallDiskPlan,
  type PlanOverrides,
  repeat,
  selfRepairPlan,
} from './directed-plans.ts';
import { simulatePlan, simulateStore } from './run.ts';
import { allModes, type CoveragePoint } from './world.ts';

/** Rare coverage points, each with a plan that reaches it. Add an entry if the random seeds below miss a point. */
const rareCoveragePoints: readonly (readonly [readonly CoveragePoint[], PlanOverrides])[] = [
  [
    ['a member is out of service'],
    { transientFaults: [{ kind: 'a partition', target: 'follower', restarts: false }] },
  ],
  [
    ['a read waits for a long slot', 'a read waits for a streaming slot'],
    {
      initialMembers: 1,
      keyCount: 300,
      gapMs: 1,
      thresholds: {
        answersBytes: 20_000,
        stepBytes: 500,
        firstPairs: 1,
        stepPairs: 2,
        quickSteps: 0,
        unreadBytes: 100,
        freeReadBytes: 0,
        smallAnswerBytes: 0,
        streamPartBytes: 100,
      },
      steps: [...repeat(10, 'fill'), ...repeat(100, 'stall', 'range', 'streamRange')],
    },
  ],
  [
    ['events come in fragments', 'a group of watches is postponed'],
    {
      initialMembers: 1,
      maxRequestBytes: 3000,
      flags: ['--max-request-bytes=3000'],
      thresholds: { messageOverheadBytes: 0, revisionBytes: 20_000, liveBytes: 200 },
      steps: repeat(15, 'fill', 'fill', 'watch', 'delete'),
    },
  ],
  [
    ['a write checks the size of its ranges first', 'a result is omitted'],
    {
      gapMs: 1,
      maxRequestBytes: 3000,
      flags: ['--max-request-bytes=3000'],
      thresholds: {
        messageOverheadBytes: 0,
        resultBytes: 300,
        answersBytes: 3000,
        smallAnswerBytes: 0,
      },
      steps: [...repeat(10, 'fill'), ...repeat(60, 'transact')],
    },
  ],
  [
    ['a write is rejected for exceeding the quota', 'the leader compacts automatically'],
    {
      initialMembers: 1,
      gapMs: 200,
      quotaBytes: 10_000,
      flags: ['--quota-backend-bytes=10000', '--auto-compaction-retention=1s'],
      steps: repeat(20, 'fill'),
    },
  ],
  [
    [
      'a full follower gets a snapshot',
      'a member lags until keys are deleted',
      'a full leader transfers leadership',
    ],
    oneSmallDiskPlan,
  ],
  [
    ['low space triggers a compaction'],
    { ...fullDiskPlan, initialMembers: 1, flags: ['--auto-compaction-mode=space'] },
  ],
  [
    ['a write times out waiting for space'],
    {
      ...fullDiskPlan,
      initialMembers: 1,
      thresholds: { ...fullDiskPlan.thresholds, spaceWaitMs: 10 },
    },
  ],
  [
    ['a deletion has no space for its copies'],
    {
      // The majority has space for the deletions, so the member with the small disk must apply them too.
      capacities: [200_000, 3_000_000, 3_000_000],
      gapMs: 50,
      keyCount: 1000,
      thresholds: { memtableBytes: 4000, deferredDeletions: 0, reservedDeletions: 0 },
      steps: [...repeat(30, 'fill'), ...repeat(8, 'delete')],
    },
  ],
  [
    [
      'the member waits for space',
      'a file system has a hidden limit',
      'a merge is aborted for lack of space',
    ],
    {
      initialMembers: 1,
      capacities: [300_000],
      gapMs: 100,
      keyCount: 1000,
      thresholds: { memtableBytes: 4000 },
      steps: repeat(20, 'fill', 'fill', 'breakDisk'),
    },
  ],
  [
    ['results beyond the reserve fail a snapshot'],
    {
      initialMembers: 1,
      capacities: [200_000],
      // Use long compressible values, which take much more space in a command's result than in an SSTable.
      longChance: 0.3,
      keyCount: 6,
      flags: ['--snapshot-count=1'],
      steps: repeat(30, 'put', 'transact', 'transact', 'breakDisk'),
    },
  ],
  [
    ['a batch waits for the log', 'a write is shed'],
    {
      gapMs: 100,
      thresholds: { applyDelayMs: 1 },
      steps: ['overload', 'watch', 'overload', 'kill', 'range'],
    },
  ],
  [['a user logs in'], { hasUsers: true, steps: ['setUpUsers', ...repeat(20, 'logIn')] }],
  [
    ['all members have repaired themselves', 'a crash interrupts a repair'],
    { ...selfRepairPlan, victims: 'inTurn', steps: repeat(9, 'fill', 'corrupt') },
  ],
  [
    [
      'a member reaches the daily repair limit',
      'the quarantined files of earlier repairs are deleted',
    ],
    { ...selfRepairPlan, victims: 'same', steps: repeat(12, 'fill', 'corrupt') },
  ],
  [
    ['a member is corrupted while it joins'],
    {
      ...selfRepairPlan,
      victims: 'any',
      gapMs: 100,
      steps: ['addMember', ...repeat(8, 'corrupt')],
    },
  ],
  [
    ['a corrupted majority keeps its files'],
    { ...selfRepairPlan, victims: 'majority', steps: repeat(3, 'corrupt') },
  ],
  [
    [
      'five members pass the liveness test',
      'members with timer flags pass the liveness test',
      'a member catches up in time by entries',
      'a member is added, promoted and removed in time',
    ],
    {
      initialMembers: 5,
      largeValueBytes: 30_000,
      network: { links: new Map(), electionMs: 1000 },
      flags: ['--heartbeat-interval=100', '--election-timeout=1000'],
    },
  ],
];

for (const [modes, overrides] of rareCoveragePoints)
  test(`a fixed store simulation plan reaches these coverage points: ${modes.join('; ')}`, async () => {
    let missed = modes;
    for (let variant = 1; missed.length > 0 && variant <= 30; variant++) {
      const { violation, reached } = await simulatePlan(directedPlan(overrides, variant));
      assert.equal(violation, null, `variant ${variant}: ${JSON.stringify(violation)}`);
      missed = missed.filter((mode) => !reached.has(mode));
    }
    assert.deepEqual(missed, []);
  });

test('the first store simulation seeds match the model, and reach all common coverage points', async () => {
  let missed = allModes.filter(
    (mode) => !rareCoveragePoints.some(([modes]) => modes.includes(mode)),
  );
  // Give up after 120 seeds, so that an unreachable coverage point fails the test instead of appearing to hang.
  for (let seed = 1; seed <= 20 || (missed.length > 0 && seed <= 120); seed++) {
    const { violation, reached } = await simulateStore(seed);
    assert.equal(violation, null, `seed ${seed}: ${JSON.stringify(violation)}`);
    missed = missed.filter((mode) => !reached.has(mode));
  }
  assert.deepEqual(missed, []);
});
