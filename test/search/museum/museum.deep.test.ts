/**
 * Checks that every seeded bug is detected by the tests in its `caughtBy`. `make museum` instead runs all detectors on
 * all bugs, which takes longer.
 */

import assert from 'node:assert/strict';
import { availableParallelism } from 'node:os';
import { after, before, test } from 'node:test';
import { control, seededBugs } from './bugs/index.ts';
import { detectors } from './detectors/index.ts';
import { MutantBuilder } from './mutant-builder.ts';
import { inParallel } from './parallel.ts';
import type { SeededBug } from './seeded-bug.ts';

let builder: MutantBuilder | null = null;
before(async () => {
  builder = await MutantBuilder.open([control, ...seededBugs]);
});
after(() => builder?.close());

/** Returns the detectors in `caughtBy` that miss the bug. */
async function detectorsThatMiss(bug: SeededBug): Promise<string[]> {
  assert.ok(builder !== null);
  return builder.withBuild(bug, async (build) => {
    const missed: string[] = [];
    for (const detector of detectors) {
      const known = bug.caughtBy[detector.name];
      if (known === undefined) continue;
      const caught = await detector.run(build, { only: known });
      if (caught === null) missed.push(`${detector.name}: ${known}`);
    }
    return missed;
  });
}

test('every seeded bug is detected by the tests that it names', async () => {
  const survivors: string[] = [];
  await inParallel(seededBugs, Math.min(2, availableParallelism()), async (bug) => {
    const missed = await detectorsThatMiss(bug);
    const { number, title } = bug;
    if (missed.length > 0)
      survivors.push(`${number} ${title} is not caught by ${missed.join(', ')}`);
  });
  assert.deepEqual(survivors, []);
});

test('no detector reports a bug when only a comment is changed', async () => {
  assert.ok(builder !== null);
  await builder.withBuild(control, async (build) => {
    for (const detector of detectors) {
      const [only] = seededBugs.flatMap(({ caughtBy }) => caughtBy[detector.name] ?? []);
      const caught = await detector.run(build, only === undefined ? {} : { only });
      assert.equal(caught, null, detector.name);
    }
  });
});
