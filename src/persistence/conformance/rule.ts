import { isError } from '../../common/realm.ts';
import { type StoreHarness, StoreTester } from './store-tester.ts';

/** One conformance test for a `LogStore`, in a form that any test runner can run. */
export interface StoreRule<Harness extends StoreHarness = StoreHarness> {
  /** The name of the test: the rule that it checks. */
  readonly rule: string;
  /**
   * Tests a store of this harness, and destroys the harness at the end. Rejects when the store
   * breaks the rule, with an Error that names the rule, what was expected and what was found. If
   * the store never acknowledges a write, this never settles.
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
