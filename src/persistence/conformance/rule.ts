import { isError } from '../../common/realm.ts';
import { type StoreHarness, StoreTester } from './store-tester.ts';

/** One conformance test for a `LogStore`, in a form that any test runner can run. */
export interface StoreRule<Harness extends StoreHarness = StoreHarness> {
  /** The name of the test: the rule that it checks. */
  readonly rule: string;
  /**
   * Runs the test against a store opened through `harness`, then destroys the harness. On failure, rejects with an
   * Error that gives the test name and the expected and actual values. There is no timeout: if the store never
   * acknowledges a write, the promise never settles.
   */
  run(harness: Harness): Promise<void>;
}

export function storeRule<Harness extends StoreHarness = StoreHarness>(
  rule: string,
  scenario: (tester: StoreTester<Harness>) => Promise<void>,
): StoreRule<Harness> {
  return {
    rule,
    async run(harness) {
      try {
        const tester = await StoreTester.begin(harness);
        await scenario(tester);
        tester.assertNoViolation();
      } catch (cause) {
        const problem = isError(cause) ? cause.message : String(cause);
        throw new Error(`${rule}: ${problem}`, { cause });
      } finally {
        await harness.destroy();
      }
    },
  };
}
