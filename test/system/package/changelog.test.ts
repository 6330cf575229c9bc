/** CHANGELOG.md describes the newest version in full, and keeps only what an upgrade needs of older ones. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { version } from '../../../src/common/version.ts';
import { repositoryFile } from '../../support/process.ts';

/** Splits Markdown into sections at the headings of one level, such as `##`. */
function sectionsOf(text: string, headingPrefix: string): { title: string; body: string }[] {
  const [, ...parts] = text.split(RegExp(`^${headingPrefix} `, 'm'));
  return parts.map((part) => {
    const [title = '', ...lines] = part.split('\n');
    return { title, body: lines.join('\n').trim() };
  });
}

const versions = sectionsOf(readFileSync(repositoryFile('CHANGELOG.md'), 'utf8'), '##');

test("the changelog starts with the package's version, and each older version names its commit", () => {
  const [first, ...older] = versions.map(({ title }) => title);
  assert.match(first ?? '', /^\S+ \((unreleased|commit [\da-f]{7,})\)$/);
  assert.equal(first?.split(' ')[0], version);
  for (const title of older) assert.match(title, /^\d+\.\d+\.\d+ \(commit [\da-f]{7,}\)$/);
  assert.equal(older.at(-1), '0.1.0 (commit 020f429)');
});

test('the newest changelog version begins with its upgrade steps, and lists the corrections of each product first', () => {
  const kinds = ['Fixed', 'Added', 'Changed'];
  const body = versions[0]?.body ?? '';
  const [first, ...sections] = sectionsOf(body, '###');
  assert.equal(first?.title, 'Upgrade');
  for (const product of sections.filter(({ title }) => title !== 'Security')) {
    const found = product.body.split('\n').map((line) => /^- (\w+): /.exec(line)?.[1]);
    const sorted = kinds.flatMap((kind) => found.filter((it) => it === kind));
    assert.deepEqual(found, sorted, product.title);
  }
});

test('older changelog versions list only security fixes and upgrade steps', () => {
  for (const { title, body } of versions.slice(1, -1)) {
    const headings = sectionsOf(body, '###').map((section) => section.title);
    assert.match(headings.join(), /^(Security,)?Upgrade$/, title);
  }
});
