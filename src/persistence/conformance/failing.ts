/** Conformance tests for a store whose storage medium fails. */

import { type StoreRule, storeRule } from './rule.ts';
import { command, commands, hardState, metaAt, text } from './samples.ts';
import { assertThat, type StoreHarness, type StoreTester } from './store-tester.ts';

/** A `StoreHarness` that can also inject storage failures. */
export interface FailingStoreHarness extends StoreHarness {
  /** Starts injecting failures: every durable write fails until `recover` or the next `open`. */
  fail(): void;
  /** Called after `fail`. Stops injecting failures. */
  recover(): void;
}

async function assertFails(outcome: Promise<void>, what: string): Promise<void> {
  const failed = await outcome.then(
    () => false,
    () => true,
  );
  assertThat(failed, () => `${what} was reported as durable`);
}

async function assertAllFail(tester: StoreTester<FailingStoreHarness>): Promise<void> {
  const failures = [
    tester.queue({ entries: [command(6)] }),
    tester.queue({ hardState: hardState(2, 'n2') }),
    tester.queue({ entries: commands(7, 9) }),
  ];
  for (const failure of failures) await assertFails(failure, 'a write that failed');
}

export const failingRules: readonly StoreRule<FailingStoreHarness>[] = [
  storeRule(
    'a failed write is not acknowledged, and earlier durable writes are kept',
    async (tester) => {
      await tester.write({ hardState: hardState(1, 'n1'), entries: commands(1, 5) });
      tester.harness.fail();
      await assertAllFail(tester);
      await tester.reopen();
      await tester.write({ entries: [command(tester.acknowledged.lastIndex + 1, 3)] });
      await tester.reopen();
    },
  ),

  storeRule(
    'after a failure, every later write fails even if the medium has recovered',
    async (tester) => {
      await tester.write({ hardState: hardState(1, 'n1'), entries: commands(1, 5) });
      tester.harness.fail();
      await assertFails(tester.queue({ entries: [command(6)] }), 'a write that failed');
      tester.harness.recover();
      await assertFails(tester.queue({ entries: [command(7)] }), 'a write after a failed one');
      await assertFails(tester.queue({}), 'a barrier after a failed write');
      await tester.reopen();
    },
  ),

  storeRule('a failed snapshot save keeps the previous snapshot', async (tester) => {
    await tester.write({ entries: commands(1, 9) });
    await tester.save(metaAt(4), text('before'));
    tester.harness.fail();
    await assertFails(tester.queueSave(metaAt(8), text('after')), 'a failed snapshot save');
    await tester.assertRead([4, 0, 10], text('before'));
    await tester.reopen();
  }),
];
