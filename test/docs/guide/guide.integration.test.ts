/**
 * The generated blocks of docs/learn/guide are up to date. `UPDATE=1`, or `make guide`, writes them
 * again.
 */

import { writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { diffLines } from '../../scenarios/diff.ts';
import { repositoryFile } from '../../support/process.ts';
import { GuideError } from './blocks.ts';
import { readGuide } from './chapter.ts';
import { regenerate } from './regenerate.ts';

/** Fails without a stack trace, because the error is in the chapter rather than in this file. */
function failWith(message: string): never {
  const error = new Error(message);
  error.stack = message;
  throw error;
}

for (const chapter of readGuide()) {
  test(`the generated blocks of ${chapter.path} are up to date`, async () => {
    const regenerated = await regenerate(chapter).catch((error: unknown) => {
      if (!(error instanceof GuideError)) throw error;
      return failWith(error.message);
    });
    if (regenerated === chapter.text) return;
    if (process.env['UPDATE'] === '1') writeFileSync(repositoryFile(chapter.path), regenerated);
    else
      failWith(
        `out of date; review the diff, then run make guide:\n${diffLines(chapter.text, regenerated)}`,
      );
  });
}
