/** Runs in a build: executes the tests of several files in one process. */

import { beforeEach, test } from 'node:test';
import { setImmediate } from 'node:timers/promises';

// The reporter ends the run at the first failure, but it runs only when the tests yield to the event loop.
beforeEach(() => setImmediate());

const files = process.argv.slice(2);

async function load(): Promise<void> {
  for (const file of files) await import(`../../../${file}`);
}

const loading = load();
// Otherwise --test-force-exit ends the process as soon as the tests of the first files finish.
if (files.length > 1) test('all files are loaded', () => loading);
await loading;
