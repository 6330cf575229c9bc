/** Checks that the seeded bugs apply to the source, and that the generated README is up to date. */

import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { repositoryFile } from '../../support/process.ts';
import { integrationTest } from '../../support/tiers.ts';
import { control, seededBugs, wellKnownCount } from './bugs/index.ts';
import { detectors } from './detectors/index.ts';
import { MutantBuilder } from './mutant-builder.ts';
import { renderPage } from './page.ts';
import { isCaught, readRecord } from './record.ts';
import { mutate, StaleBugError } from './seeded-bug.ts';

test('every seeded bug applies to the current source', () => {
  for (const bug of [control, ...seededBugs]) {
    mutate(bug, readFileSync(repositoryFile(`src/${bug.file}`), 'utf8'));
  }
});

integrationTest('every seeded bug passes the type checker', async () => {
  await assert.doesNotReject(async () => (await MutantBuilder.open(seededBugs)).close());
});

test('seeded bugs have unique numbers, and include all 50 well-known bugs', () => {
  const numbers = seededBugs.map(({ number }) => number);
  assert.equal(new Set(numbers).size, numbers.length);
  const listed = numbers.filter((number) => number <= wellKnownCount);
  assert.deepEqual(
    listed,
    listed.map((_, position) => position + 1),
  );
  assert.equal(listed.length, wellKnownCount);
});

test('every seeded bug names at least one detector, and only detectors and scenarios that exist', () => {
  const names = detectors.map(({ name }) => name);
  for (const { number, caughtBy } of seededBugs) {
    const claims = Object.entries(caughtBy);
    assert.ok(claims.length > 0, `seeded bug ${number}`);
    for (const [detector] of claims)
      assert.ok(names.includes(detector), `seeded bug ${number}: ${detector}`);
    const { rules } = caughtBy;
    if (rules === undefined) continue;
    assert.ok(existsSync(repositoryFile(`test/scenarios/${rules}.txt`)), rules);
  }
});

test('mutate throws unless the text to replace occurs exactly once', () => {
  const [bug] = seededBugs;
  assert.ok(bug !== undefined);
  assert.throws(() => mutate(bug, 'something else'), StaleBugError);
  const twice = `${bug.find}\n${bug.find}`;
  assert.throws(() => mutate(bug, twice), /occurs 2 times/);
  assert.equal(mutate(bug, `a ${bug.find} b`), `a ${bug.replace} b`);
});

test('the README of the mutation tests is up to date, and record.json has no undetected bug', () => {
  const record = readRecord();
  const page = readFileSync(repositoryFile('test/search/museum/README.md'), 'utf8');
  const expected = renderPage(seededBugs, detectors, record);
  assert.equal(page, expected, 'test/search/museum/README.md is out of date: run make museum');
  for (const { number, title } of seededBugs) {
    assert.ok(
      Object.values(record[number] ?? {}).some(isCaught),
      `${number} ${title} has no recorded detection: run make museum`,
    );
  }
});
