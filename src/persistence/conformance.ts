/**
 * A conformance test suite for `LogStore` implementations, usable with any test runner:
 *
 * ```ts
 * for (const { rule, run } of storeConformance) test(rule, () => run(new MyHarness()));
 * ```
 *
 * log-store.ts defines the contract. `PersistEffect` defines the order in which a write's fields take effect.
 */

import { type FailingStoreHarness, failingRules } from './conformance/failing.ts';
import { localSnapshotRules } from './conformance/local-snapshots.ts';
import { randomWalkRules } from './conformance/random-walk.ts';
import { receivedSnapshotRules } from './conformance/received-snapshots.ts';
import type { StoreRule } from './conformance/rule.ts';
import { snapshotPartsRules } from './conformance/snapshot-parts.ts';
import { writingRules } from './conformance/writing.ts';

export type { FailingStoreHarness } from './conformance/failing.ts';
export type { StoreRule } from './conformance/rule.ts';
export type { StoreHarness } from './conformance/store-tester.ts';

/** The conformance tests for a `LogStore`, except those that inject storage failures. */
export const storeConformance: readonly StoreRule[] = [
  ...writingRules,
  ...receivedSnapshotRules,
  ...localSnapshotRules,
  ...snapshotPartsRules,
  ...randomWalkRules,
];

/** The conformance tests for storage failures. They need a harness that can inject failures. */
export const failingStoreConformance: readonly StoreRule<FailingStoreHarness>[] = failingRules;
