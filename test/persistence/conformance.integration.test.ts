/** The conformance rules for stores accept correct stores, and reject stores with seeded bugs. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type FailingStoreHarness,
  failingStoreConformance,
  type LogStore,
  MemoryStore,
  type StoreHarness,
  type StoreRule,
  storeConformance,
} from '../../src/persistence/index.ts';
import { buggyDelayedStores } from './buggy-delayed-stores.ts';
import { buggySnapshotStores } from './buggy-snapshot-stores.ts';
import { buggyStreamingStores, withStreamingSnapshots } from './buggy-streaming-stores.ts';
import { buggyWriteStores } from './buggy-write-stores.ts';
import { delayedHarness } from './delayed-store.ts';

/** A harness whose medium is the store itself, so a crash loses nothing. */
function inMemoryHarness(store: LogStore<string>): StoreHarness {
  return {
    async open() {
      return store;
    },
    async close() {},
    async crash() {},
    async destroy() {},
  };
}

for (const { rule, run } of storeConformance) {
  test(`MemoryStore: ${rule}`, () => run(inMemoryHarness(new MemoryStore())));
  test(`store with delayed writes: ${rule}`, () => run(delayedHarness()));
  test(`store with streaming snapshots: ${rule}`, () =>
    run(inMemoryHarness(withStreamingSnapshots(new MemoryStore()))));
}

for (const { rule, run } of failingStoreConformance) {
  test(`store with delayed writes: ${rule}`, () => run(delayedHarness()));
}

/** The first rule that a store breaks, or null. */
async function firstViolatedRule<Harness extends StoreHarness>(
  rules: readonly StoreRule<Harness>[],
  harness: () => Harness,
): Promise<string | null> {
  for (const { rule, run } of rules) {
    const problem = await run(harness()).then(
      () => null,
      (error: Error) => error.message,
    );
    if (problem !== null) {
      assert.ok(problem.startsWith(`${rule}: `), problem);
      return rule;
    }
  }
  return null;
}

for (const { defect, create } of [
  ...buggyWriteStores,
  ...buggySnapshotStores,
  ...buggyStreamingStores,
]) {
  test(`the conformance suite rejects a store that ${defect}`, async () => {
    const harness = (): StoreHarness => inMemoryHarness(create(new MemoryStore()));
    assert.notEqual(await firstViolatedRule(storeConformance, harness), null);
  });
}

for (const { defect, create } of buggyDelayedStores) {
  test(`the conformance suite rejects a store that ${defect}`, async () => {
    const rules: readonly StoreRule<FailingStoreHarness>[] = [
      ...failingStoreConformance,
      ...storeConformance,
    ];
    assert.notEqual(await firstViolatedRule(rules, () => delayedHarness(create)), null);
  });
}
