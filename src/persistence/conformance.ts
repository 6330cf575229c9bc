/**
 * The contract of stores, as rules that run against any store with any test runner:
 *
 * ```ts
 * for (const { rule, run } of storeConformance) test(rule, () => run(new MyHarness()));
 * ```
 *
 * The contract is in store.ts, and the order of a write's parts in PersistEffect.
 */

import { type FailingStoreHarness, failingRules } from './conformance/failing.ts';
import { ownSnapshotRules } from './conformance/own-snapshots.ts';
import { randomWalkRules } from './conformance/random-walk.ts';
import type { StoreRule } from './conformance/rule.ts';
import { snapshotPartsRules } from './conformance/snapshot-parts.ts';
import { receivedSnapshotRules } from './conformance/snapshots.ts';
import { writingRules } from './conformance/writing.ts';

export type { FailingStoreHarness } from './conformance/failing.ts';
export type { StoreRule } from './conformance/rule.ts';
export type { StoreHarness } from './conformance/trial.ts';

/** The rules of the contract, except those for a medium that fails. */
export const storeConformance: readonly StoreRule[] = [
  ...writingRules,
  ...receivedSnapshotRules,
  ...ownSnapshotRules,
  ...snapshotPartsRules,
  ...randomWalkRules,
];

/** The rules for a medium that fails. They need a harness that can make it fail. */
export const failingStoreConformance: readonly StoreRule<FailingStoreHarness>[] = failingRules;
