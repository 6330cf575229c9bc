/** Checks that the seeded bugs apply to the source, and that the generated README is up to date. */

import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { repositoryFile } from '../../support/process.ts';
import { MovedExhibit, mutate } from './exhibit.ts';
import { exhibits, listedCount } from './exhibits/index.ts';
import { nets } from './nets/index.ts';
import { renderPage } from './page.ts';
import { isCaught, readRecord } from './record.ts';

test('every seeded bug applies to the current source', () => {
  for (const exhibit of exhibits) {
    mutate(exhibit, readFileSync(repositoryFile(`src/${exhibit.file}`), 'utf8'));
  }
});

test('seeded bugs have unique numbers, and include all 50 well-known bugs', () => {
  const numbers = exhibits.map(({ number }) => number);
  assert.equal(new Set(numbers).size, numbers.length);
  const listed = numbers.filter((number) => number <= listedCount);
  assert.deepEqual(
    listed,
    listed.map((_, position) => position + 1),
  );
  assert.equal(listed.length, listedCount);
});

test('every seeded bug names at least one detector, and only detectors and scenarios that exist', () => {
  const names = nets.map(({ name }) => name);
  for (const { number, caughtBy } of exhibits) {
    const claims = Object.entries(caughtBy);
    assert.ok(claims.length > 0, `seeded bug ${number}`);
    for (const [net] of claims) assert.ok(names.includes(net), `seeded bug ${number}: ${net}`);
    const { rules } = caughtBy;
    if (rules === undefined) continue;
    assert.ok(existsSync(repositoryFile(`test/scenarios/${rules}.txt`)), rules);
  }
});

test('mutate throws unless the text to replace occurs exactly once', () => {
  const [exhibit] = exhibits;
  assert.ok(exhibit !== undefined);
  assert.throws(() => mutate(exhibit, 'something else'), MovedExhibit);
  const twice = `${exhibit.find}\n${exhibit.find}`;
  assert.throws(() => mutate(exhibit, twice), /occurs 2 times/);
  assert.equal(mutate(exhibit, `a ${exhibit.find} b`), `a ${exhibit.replace} b`);
});

test('the README of the mutation tests is up to date, and record.json has no undetected bug', () => {
  const record = readRecord();
  const page = readFileSync(repositoryFile('test/search/museum/README.md'), 'utf8');
  const wanted = renderPage(exhibits, nets, record);
  assert.equal(page, wanted, 'test/search/museum/README.md is out of date: make museum');
  for (const { number, title } of exhibits) {
    assert.ok(
      Object.values(record[number] ?? {}).some(isCaught),
      `${number} ${title}: make museum`,
    );
  }
});
