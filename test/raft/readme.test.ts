/** Checks that src/raft/README.md links to every file of the Raft core, and mentions only identifiers that exist. */

import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { isDefined } from '../scenarios/index/definitions.ts';
import { repositoryFile } from '../support/process.ts';

const page = readFileSync(repositoryFile('src/raft/README.md'), 'utf8');

/** A link to a file of the core, and the rest of its line up to the next link. */
const mention = /\]\(([\w/-]+\.ts)\)([^[\n]*)/g;

const namesIn = (text: string): string[] =>
  [...text.matchAll(/`(\w+)[\w.]*`/g)].map(([, name = '']) => name);

test('src/raft/README.md links to exactly the source files of the core', () => {
  const files = readdirSync(repositoryFile('src/raft'), { recursive: true, encoding: 'utf8' });
  const linked = new Set([...page.matchAll(mention)].map(([, file]) => file));
  assert.deepEqual([...linked].sort(), files.filter((file) => file.endsWith('.ts')).sort());
});

test('each identifier after a link in src/raft/README.md is defined in the linked file', () => {
  const references = [...page.matchAll(mention)].flatMap(([, file, rest = '']) =>
    namesIn(rest).map((name) => ({ file: `src/raft/${file}`, name })),
  );
  assert.notEqual(references.length, 0);
  assert.deepEqual(
    references.filter((reference) => !isDefined(reference)),
    [],
  );
});

test('each identifier in the "short Raft" column of src/raft/README.md exists in course/raft.ts', () => {
  const file = 'course/raft.ts';
  const source = readFileSync(repositoryFile(file), 'utf8');
  const isField = (name: string) => new RegExp(`^ {2}(readonly )?${name}(:| =)`, 'm').test(source);
  const table = page.split('\n\n').find((block) => block.startsWith('| Figure 2 |')) ?? '';
  const names = table.split('\n').flatMap((row) => namesIn(row.split('|')[2] ?? ''));
  assert.notEqual(names.length, 0);
  assert.deepEqual(
    names.filter((name) => !isField(name) && !isDefined({ file, name })),
    [],
  );
});
