/** Checks for broken links between pages, and in messages, help and comments. */

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { repositoryFile } from '../support/process.ts';
import { anchorOf, linksOf, sectionsOf } from './guide/markdown.ts';

const read = (file: string): string => readFileSync(repositoryFile(file), 'utf8');

const files = execFileSync('git', ['ls-files', '--cached', '--others', '--exclude-standard'], {
  cwd: repositoryFile('.'),
  encoding: 'utf8',
})
  .split('\n')
  .filter((file) => statSync(repositoryFile(file), { throwIfNoEntry: false })?.isFile());
const pages = files.filter((file) => file.endsWith('.md'));

/** Whether a path is in docs/api, which `make api` generates and git ignores. */
const isGenerated = (file: string): boolean => /^docs\/api\b/.test(file);

function targetExists(file: string, anchor: string | null): boolean {
  if (!existsSync(repositoryFile(file))) return isGenerated(file);
  if (anchor === null || !file.endsWith('.md')) return true;
  return sectionsOf(read(file)).some(({ title }) => anchorOf(title) === anchor);
}

const targetsOf = (page: string) =>
  linksOf(read(page)).map(({ file, anchor }) => ({
    file: file === '' ? page : join(dirname(page), file),
    anchor,
  }));

test('links between Markdown pages point to existing files and headings', () => {
  assert.ok(pages.length > 50, 'expected more than 50 pages');
  const dead = pages.flatMap((page) =>
    targetsOf(page)
      .filter(({ file, anchor }) => !targetExists(file, anchor))
      .map(({ file, anchor }) => `${page}: ${file}#${anchor ?? ''}`),
  );
  assert.deepEqual(dead, []);
});

test('source paths mentioned in Markdown pages exist', () => {
  const dead = pages.flatMap((page) =>
    [...read(page).matchAll(/`(src\/[\w./-]+)`/g)]
      .filter(([, file = '']) => !targetExists(file, null))
      .map(([, file]) => `${page}: ${file}`),
  );
  assert.deepEqual(dead, []);
});

test('the index of the manual links to each page, or to the first page of its folder', () => {
  const listed = targetsOf('docs/README.md').map(({ file }) => file);
  const isListed = (page: string): boolean =>
    listed.includes(page) || listed.includes(join(dirname(page), 'README.md'));
  const missing = pages.filter((page) => /^docs\/(?!README)/.test(page) && !isListed(page));
  assert.deepEqual(missing, []);
});

/** Matches `docs/a.md`, `docs/a.md#heading`, `"Heading" in docs/a.md`, or `docs/a.md, "Heading"`. */
const mention =
  /(?:"(?<before>[^"\n]+)" in )?(?<![\w./-])(?<file>docs\/[\w./-]*\w)(?![\w./-]*\$)(?:#(?<anchor>[\w-]+)|, "(?<after>[^"\n]+)")?/g;

test('messages, help and comments name only pages and headings that exist', () => {
  // Skip this file and the tests of the guide's checks, which deliberately mention nonexistent pages.
  const exemptFiles = ['test/docs/links.test.ts', 'test/docs/guide/generator.test.ts'];
  const mentions = files
    .filter((source) => !exemptFiles.includes(source))
    .flatMap((source) =>
      [...read(source).matchAll(mention)].map(({ 0: text, groups = {} }) => {
        const heading = groups['anchor'] ?? groups['before'] ?? groups['after'];
        const anchor = heading === undefined ? null : anchorOf(heading);
        return { source, text, file: groups['file'] ?? '', anchor };
      }),
    );
  assert.ok(mentions.length > 100, 'expected more than 100 mentions of pages');
  const dead = mentions.filter(({ file, anchor }) => !targetExists(file, anchor));
  assert.deepEqual(
    dead.map(({ source, text }) => `${source}: ${text}`),
    [],
  );
});
