/** The museum's exhibits fit the source, and its page is up to date. */

import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { repositoryFile } from '../../support/process.ts';
import { MovedExhibit, mutate } from './exhibit.ts';
import { exhibits, listedCount } from './exhibits/index.ts';
import { nets } from './nets/index.ts';
import { renderPage } from './page.ts';
import { isCaught, readRecord } from './record.ts';

test('each exhibit fits the source', () => {
  for (const exhibit of exhibits) {
    mutate(exhibit, readFileSync(repositoryFile(`src/${exhibit.file}`), 'utf8'));
  }
});

test('each of the fifty is on show, and no two have one number', () => {
  const numbers = exhibits.map(({ number }) => number);
  assert.equal(new Set(numbers).size, numbers.length);
  const listed = numbers.filter((number) => number <= listedCount);
  assert.deepEqual(
    listed,
    listed.map((_, position) => position + 1),
  );
  assert.equal(listed.length, listedCount);
});

test('each exhibit says what catches it', () => {
  const names = nets.map(({ name }) => name);
  for (const { number, caughtBy } of exhibits) {
    const claims = Object.entries(caughtBy);
    assert.ok(claims.length > 0, `exhibit ${number}`);
    for (const [net] of claims) assert.ok(names.includes(net), `exhibit ${number}: ${net}`);
    const { rules } = caughtBy;
    if (rules === undefined) continue;
    assert.ok(existsSync(repositoryFile(`test/scenarios/${rules}.txt`)), rules);
  }
});

test('an exhibit whose text has moved says so', () => {
  const [exhibit] = exhibits;
  assert.ok(exhibit !== undefined);
  assert.throws(() => mutate(exhibit, 'something else'), MovedExhibit);
  const twice = `${exhibit.find}\n${exhibit.find}`;
  assert.throws(() => mutate(exhibit, twice), /stands 2 times/);
  assert.equal(mutate(exhibit, `a ${exhibit.find} b`), `a ${exhibit.replace} b`);
});

test('test/search/museum/README.md is what the exhibits and the record say, and nothing is at large', () => {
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
