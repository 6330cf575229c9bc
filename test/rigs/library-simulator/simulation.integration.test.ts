/** Tests the `startNode` simulation: a correct node passes every kind of step, and a broken node is detected. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startNodeOn } from '../../../src/library/node/assemble-node.ts';
import { repositoryFile, run } from '../../support/process.ts';
import { isDeep } from '../../support/tiers.ts';
import { type Plan, stepNames } from './plan.ts';
import { simulateLibrary } from './run.ts';
import { type Rule, rules } from './world.ts';

for (const [seed, step] of stepNames.entries()) {
  test(`the library simulation finds no violation in the ${step} step`, async () => {
    const snapshotEntries = step === 'largeState' ? 100_000 : 15;
    const { violations, acknowledged } = await simulateLibrary(seed, {
      steps: [step],
      snapshotEntries,
    });
    assert.deepEqual(violations, []);
    assert.ok(acknowledged > 50);
  });
}

for (const step of ['wipeFounder', 'wipe', 'removeRejoining'] as const) {
  test(`the library simulation finds no violation in the ${step} step of a grown cluster`, async () => {
    const plan = { steps: [step], grows: true, rejoinAs: 'learner' } as const;
    assert.deepEqual((await simulateLibrary(1, plan)).violations, []);
  });
}

test('raftwright simulate --library finds no violation in random plans', async () => {
  const count = isDeep ? 200 : 15;
  const args = ['simulate', '--library', '--seeds', `${count}`, '--json'];
  const { stdout, status } = await run(process.execPath, [
    repositoryFile('bin/raftwright'),
    ...args,
  ]);
  const { runs, failures } = JSON.parse(stdout);
  assert.deepEqual([failures, runs, status], [[], count, 0]);
});

const brokenNodes: readonly [Rule, string, Partial<Plan>, typeof startNodeOn][] = [
  [
    'version',
    'ignores its machine version',
    { version: 2, steps: [] },
    (host, { machineVersion: _, ...options }) => startNodeOn(host, options),
  ],
  [
    'ready',
    'reports ready before it has caught up',
    { steps: ['restart'] },
    async (...args) =>
      Object.defineProperty(await startNodeOn(...args), 'ready', { value: Promise.resolve() }),
  ],
  [
    'running',
    'stops after few failed snapshots',
    { steps: ['undefinedField'] },
    (host, options) =>
      startNodeOn(
        { ...host, minSnapshotInterval: { snapshotEntries: 0, snapshotBytes: 0 } },
        { ...options, settings: { snapshotEntries: 1, snapshotBytes: 1 } },
      ),
  ],
  [
    'running',
    'takes snapshots of a version that the cluster does not run',
    { steps: ['canary', 'canary', 'canary'], snapshotEntries: 15 },
    (host, options) =>
      startNodeOn(
        { ...host, minSnapshotInterval: { snapshotEntries: 0, snapshotBytes: 0 } },
        options,
      ),
  ],
  [
    'wrong',
    'does not compare states',
    { steps: ['wrongState'] },
    (host, options) => startNodeOn(host, { ...options, compareStates: false }),
  ],
  [
    'wrong',
    'serves although apply is nondeterministic',
    { steps: ['nondeterminism'] },
    (host, options) => startNodeOn(host, { ...options, compareStates: false }),
  ],
  [
    'divergenceRecovery',
    'writes no backup after it has stopped',
    { steps: ['nondeterminism'] },
    async (...args) =>
      Object.assign(await startNodeOn(...args), { backup: () => Promise.reject() }),
  ],
  [
    'recovery',
    "ignores the surviving node's data after quorum loss",
    { steps: ['loseQuorum'] },
    (host, { backup: _, ...options }) => startNodeOn(host, options),
  ],
  [
    'initial',
    'replays its log from the initial state of a new program',
    { steps: ['upgrade'], startsLarge: false, snapshotEntries: 100_000 },
    (host, options) =>
      startNodeOn(host, {
        ...options,
        machine: () => Object.assign(options.machine(), { restore() {} }),
      }),
  ],
  [
    'blackHole',
    'stays ready behind an MTU black hole',
    { steps: ['mtuBlackHole'], snapshotEntries: 100_000 },
    (host, { metrics: _, ...options }) => startNodeOn(host, options),
  ],
  [
    'prompt',
    'is ready, but completes no command',
    { steps: [] },
    async (...args) =>
      Object.assign(await startNodeOn(...args), { command: () => new Promise<never>(() => {}) }),
  ],
];

for (const [rule, defect, plan, startNode] of brokenNodes) {
  test(`the library simulation detects a node that ${defect}`, async () => {
    const { violations } = await simulateLibrary(1, { keepsState: false, ...plan }, startNode);
    assert.ok(
      violations.some((violation) => violation.rule === rules[rule]),
      JSON.stringify(violations),
    );
  });
}
