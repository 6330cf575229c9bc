/** The numbered chapters of docs/learn/guide share one structure, and no page has broken references. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readGuide } from './chapter.ts';
import { brokenReferences } from './references.ts';
import { structureProblems } from './structure.ts';

const pages = readGuide();
const guide = pages.filter(({ path }) => /\/(README|\d\d-)/.test(path));

for (const chapter of guide) {
  test(`${chapter.path} has the standard structure`, () => {
    assert.deepEqual(structureProblems(chapter, guide), []);
  });
}

for (const chapter of pages) {
  test(`${chapter.path} refers only to links, files and names that exist`, () => {
    assert.deepEqual(brokenReferences(chapter), []);
  });
}
