/**
 * The three tiers of tests. Each test belongs to one, and a lower tier does not register it.
 *
 * | tier | for | a whole file | one test |
 * |---|---|---|---|
 * | `make test` | tests of about a second, which need only Node.js | `x.test.ts` | `test` |
 * | `make integration` | slower ones, and those that need another program | `x.integration.test.ts` | `integrationTest` |
 * | `make deep` | long searches | `x.deep.test.ts` | `deepTest` |
 *
 * `node --test FILE` runs all but the deep tests. `DEEP=1` adds these, and `QUICK=1` leaves only the first tier.
 */

import { type TestContext, test } from 'node:test';

type Body = (t: TestContext) => void | Promise<void>;

interface Options {
  readonly skip?: string | boolean;
  readonly timeout?: number;
}

/** Registers a test, like `test` from node:test. */
interface Register {
  (name: string, body: Body): unknown;
  (name: string, options: Options, body: Body): unknown;
}

/** Whether `make deep` is running. Randomized tests try more inputs in that case. */
export const isDeep: boolean = process.env['DEEP'] === '1';

const omitTest: Register = () => {};

export const integrationTest: Register = process.env['QUICK'] === '1' ? omitTest : test;

export const deepTest: Register = isDeep ? test : omitTest;

/** Chooses the test tier for one case of a table-driven test: unless `isUsual`, the case runs only in `make deep`. */
export function deepUnless(isUsual: boolean): Register {
  return isUsual ? test : deepTest;
}
