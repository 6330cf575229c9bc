import { mkdtempSync } from 'node:fs';
import { resolve } from 'node:path';

/** The test runner's mocking API: `vi` in Vitest, or `jest` in Jest. */
export const runner = globalThis.vi ?? import.meta.jest;

export const newDirectory = () => mkdtempSync(resolve('data-'));

const running = [];

/** Stops a node, an array of nodes or a store after the test. */
export async function managed(starting) {
  const started = await starting;
  running.push(...[started].flat());
  return started;
}

afterEach(async () => {
  // Restore mocks before timers. In the opposite order, restoring a spy would reinstall a fake timer.
  runner.restoreAllMocks();
  runner.useRealTimers();
  await Promise.all(running.splice(0).map((each) => each.stop()));
});
