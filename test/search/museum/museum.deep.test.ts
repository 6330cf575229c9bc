/**
 * Checks that every seeded bug is detected by the tests in its `caughtBy`. `make museum` instead runs all detectors on
 * all bugs, which takes longer.
 */

import assert from 'node:assert/strict';
import { availableParallelism } from 'node:os';
import { after, before, test } from 'node:test';
import type { Exhibit } from './exhibit.ts';
import { control, exhibits } from './exhibits/index.ts';
import { nets } from './nets/index.ts';
import { inParallel } from './parallel.ts';
import { Workshop } from './workshop.ts';

let workshop: Workshop | null = null;
before(async () => {
  workshop = await Workshop.open([control, ...exhibits]);
});
after(() => workshop?.close());

/** Returns the detectors in `caughtBy` that miss the bug. */
async function letsThrough(exhibit: Exhibit): Promise<string[]> {
  assert.ok(workshop !== null);
  return workshop.withBuild(exhibit, async (build) => {
    const idle: string[] = [];
    for (const net of nets) {
      const known = exhibit.caughtBy[net.name];
      if (known === undefined) continue;
      const caught = await net.run(build, { seeds: 1, known, isQuick: true });
      if (caught === null) idle.push(`${net.name}: ${known}`);
    }
    return idle;
  });
}

test('every seeded bug is detected by the tests that it names', async () => {
  const survivors: string[] = [];
  await inParallel(exhibits, Math.min(2, availableParallelism()), async (exhibit) => {
    const idle = await letsThrough(exhibit);
    const { number, title } = exhibit;
    if (idle.length > 0) survivors.push(`${number} ${title} is not caught by ${idle.join(', ')}`);
  });
  assert.deepEqual(survivors, []);
});

test('no detector reports a bug when only a comment is changed', async () => {
  assert.ok(workshop !== null);
  await workshop.withBuild(control, async (build) => {
    for (const net of nets) {
      const [known = null] = exhibits.flatMap(({ caughtBy }) => caughtBy[net.name] ?? []);
      const caught = await net.run(build, { seeds: 1, known, isQuick: true });
      assert.equal(caught, null, net.name);
    }
  });
});
