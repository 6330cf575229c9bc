/** Tests of the guide's block generator and chapter checks. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seededBugs } from '../../search/museum/bugs/index.ts';
import { blocksOf } from './blocks.ts';
import type { Chapter } from './chapter.ts';
import { definitionOf, findDefinition } from './definition.ts';
import { takeExcerpt } from './excerpt.ts';
import { runnerWith } from './mutant-runner.ts';
import { brokenReferences } from './references.ts';
import { regenerate } from './regenerate.ts';
import { diffOf, seededBugOf } from './seeded-bugs.ts';
import { structureProblems } from './structure.ts';
import { fold } from './wrap.ts';

/** Runs the generator on a chapter with a single block, and returns that block's new contents. */
async function generateBlock(
  comment: string,
  ...lines: readonly string[]
): Promise<readonly string[]> {
  const text = [comment, '```text', ...lines, '```', ''].join('\n');
  const regenerated = await regenerate({ path: 'docs/learn/guide/x.md', text });
  return regenerated.split('\n').slice(2, -2);
}

test('regenerating a "play" block of the guide reruns its scenario script and replaces the old trace', async () => {
  const lines = await generateBlock(
    '<!-- play -->',
    'cluster n1',
    'elect n1',
    '  what it was',
    'logs',
  );
  assert.deepEqual(lines.slice(0, 3), [
    'cluster n1',
    'elect n1',
    '  n1 is leader of term 1, commit 1',
  ]);
  assert.equal(lines[3], 'logs');
  assert.deepEqual(await generateBlock('<!-- play -->', ...lines), lines);
});

test('a "play: on" block of the guide continues the scenario script of the previous block', async () => {
  const text =
    '<!-- play -->\n```text\ncluster n1\n```\n<!-- play: on -->\n```text\nelect n1\n```\n';
  const regenerated = await regenerate({ path: 'docs/learn/guide/x.md', text });
  assert.match(
    regenerated,
    /on -->\n```text\nelect n1\n {2}n1 is leader of term 1, commit 1\n```\n$/,
  );
});

test('a failed expectation in a "play" block of the guide is an error, unless the block seeds a bug', async () => {
  const script = ['cluster n1 n2 n3', 'elect n1 by n2', 'expect n1 follower'];
  await assert.rejects(
    generateBlock('<!-- play -->', ...script),
    /x\.md:1: .*\n.*expect n1 follower/,
  );
  assert.match(
    (await generateBlock('<!-- play with exhibit 1 -->', ...script)).join('\n'),
    /FAILS: n1: leader/,
  );
});

test('a "scenario" block of the guide with a seeded bug ends at the first safety violation', async () => {
  const comment = '<!-- scenario: guided/figure-8-d.txt with exhibit 1 from "elect n5" -->';
  assert.deepEqual(await generateBlock(comment), [
    'elect n5 by n2 n3 n4',
    '  UNSAFE: n2 commits 2@3:noop where 2@2 is committed',
  ]);
});

test('runnerWith rejects a seeded bug in a source file that no scenario executes', async () => {
  const bug = seededBugs.find(({ file }) => file === 'persistence/file-store.ts');
  assert.ok(bug !== undefined);
  await assert.rejects(runnerWith(bug), /no scenario runs src\/persistence\/file-store\.ts/);
});

test('a "commands" block of the guide runs in the repository root and keeps files between commands', async () => {
  const lines = await generateBlock(
    '<!-- commands -->',
    '$ ls Makefile > out.txt',
    '$ cat out.txt',
    'old',
  );
  assert.deepEqual(lines, ['$ ls Makefile > out.txt', '$ cat out.txt', 'Makefile']);
});

test('a "compare" block of the guide lists the seeded bugs that the given test techniques catch', async () => {
  const query = 'rules or stories, and no other';
  const lines = await generateBlock('<!-- compare -->', query, '  1 2 3');
  assert.deepEqual(lines, [query, '  11 12 24 32']);
  const [, late = ''] = await generateBlock('<!-- compare -->', 'exploration, and not simulation');
  assert.ok(late.split(' ').includes('28'), late);
  assert.deepEqual(await generateBlock('<!-- compare -->', 'crashes, and not crashes'), [
    'crashes, and not crashes',
    '  none',
  ]);
  await assert.rejects(
    generateBlock('<!-- compare -->', 'luck, and no other'),
    /unknown detector "luck"/,
  );
  await assert.rejects(
    generateBlock('<!-- compare -->', 'rules alone'),
    /"rules alone" is neither/,
  );
});

test('an invalid guide directive is rejected with its file and line', async () => {
  assert.throws(() => blocksOf('a.md', 'x\n<!-- note to myself -->'), /a\.md:2/);
  assert.throws(() => blocksOf('a.md', '<!-- play -->\n\n```text\n```'), /a block of code/);
  await assert.rejects(generateBlock('<!-- show: it -->'), /unknown block kind "show"/);
  await assert.rejects(generateBlock('<!-- exhibit: 9999 -->'), /no seeded bug 9999/);
  await assert.rejects(
    generateBlock('<!-- code: src/raft/log.ts nothing -->'),
    /no definition of nothing/,
  );
});

test('a guide excerpt must start at a unique line, and also includes the indented lines that follow its end line', () => {
  const lines = ['a', '  1', 'b', '  2', '    3', 'c', 'b'];
  assert.deepEqual(takeExcerpt(lines, { from: 'a', to: 'b' }), ['a', '  1', 'b', '  2', '    3']);
  assert.deepEqual(takeExcerpt(lines, { from: '2', to: null }), ['  2', '    3', 'c', 'b']);
  assert.throws(() => takeExcerpt(lines, { from: 'b', to: null }), /2 lines begin/);
  assert.throws(() => takeExcerpt(lines, { from: 'c', to: 'a' }), /no line begins with "a"/);
});

test('findDefinition extracts complete functions, types, constants and methods', () => {
  const one = [
    '/** Why. */',
    'export function f(',
    '  a: A,',
    '}: B): void {',
    '  g();',
    '}',
    'h();',
  ];
  assert.deepEqual(findDefinition(one, 'f'), one.slice(0, 6));
  const two = [
    'type T =',
    '  | A',
    '  | B;',
    '',
    'const n = 1;',
    'class C {',
    '  m() {',
    '  }',
    '}',
  ];
  assert.deepEqual(findDefinition(two, 'T'), two.slice(0, 3));
  assert.deepEqual(findDefinition(two, 'n'), ['const n = 1;']);
  assert.deepEqual(findDefinition(two, 'm'), ['  m() {', '  }']);
  assert.equal(definitionOf('src/raft/raft.ts', 'Raft').at(-1), '}');
});

test('the diff of a seeded bug shows whole lines, with unchanged context', () => {
  assert.deepEqual(diffOf(seededBugOf(31)), [
    '@@ src/raft/log.ts, isUpToDate @@',
    '- return otherTerm !== ownTerm ? otherTerm > ownTerm : otherIndex >= lastIndex(log);',
    '+ return otherIndex >= lastIndex(log);',
  ]);
  for (const bug of seededBugs) assert.ok(diffOf(bug).length > 1, bug.title);
});

test('long trace lines are wrapped', () => {
  const words = 'word '.repeat(20).trimEnd();
  assert.deepEqual(fold(words), [words]);
  assert.deepEqual(fold(`  ${words} end of it`), [
    `  ${words.slice(0, 94)}`,
    '      word end of it',
  ]);
});

const validChapter = `# 1. Title

> Why?

See [the log](x.md#files).

## Files

- [src/raft/log.ts](../../../src/raft/log.ts): \`isUpToDate\`

## Exercises

### One

<details>

[Seeded bug 1](../../../test/search/museum/README.md).

</details>

### Two

<details>

[Seeded bug 2](../../../test/search/museum/README.md).

</details>

## Next

[Contents](README.md)
`;
const pages = (text: string): readonly Chapter[] => [
  { path: 'docs/learn/guide/README.md', text: '1. [Title](01-x.md)' },
  { path: 'docs/learn/guide/01-x.md', text },
];
const structureProblemsOf = (text: string): readonly string[] => {
  const guide = pages(text);
  return guide.flatMap((chapter) => structureProblems(chapter, guide));
};

test('the chapter structure check reports each missing element', () => {
  assert.deepEqual(structureProblemsOf(validChapter), []);
  const without = (part: string): string =>
    structureProblemsOf(validChapter.replace(part, 'x')).join('\n');
  assert.deepEqual(structureProblemsOf(validChapter.replace('See [the log](x.md#files).', '')), []);
  assert.match(without('# 1. Title'), /the title/);
  assert.match(without('## Files'), /the last sections/);
  assert.match(without('### Two'), /1 exercises/);
  assert.match(
    without('[Seeded bug 2](../../../test/search/museum/README.md)'),
    /"Two" names no seeded bug/,
  );
  assert.match(without('bug 1]'), /"One" names no seeded bug/);
  assert.match(
    structureProblemsOf(validChapter.replace('Seeded bug 1', 'Seeded bug 999')).join(),
    /no seeded bug 999/,
  );
  assert.match(without('[Contents](README.md)'), /does not lead to README/);
  assert.match(
    structureProblemsOf(validChapter.replace('Title', 'Other')).join(),
    /of the list is not "1. Other"/,
  );
  assert.match(
    structureProblemsOf(`${validChapter}${'long '.repeat(21)}`).join(),
    /has 105 characters/,
  );
});

test('the chapter reference check reports broken links, files and names', () => {
  const referenceProblems = (text: string): string =>
    brokenReferences({ path: 'docs/learn/guide/README.md', text }).join('\n');
  assert.equal(
    referenceProblems(
      '[a](../../../test/scenarios/rules.md#state-figure-2) `src/raft/log.ts` test/docs/guide/play.ts',
    ),
    '',
  );
  assert.equal(referenceProblems('[a](../theatre/index.html#scenario=guided%2Felection.txt)'), '');
  assert.match(referenceProblems('[a](nothing.md)'), /nothing\.md, which is not there/);
  assert.match(
    referenceProblems('[a](../../../test/scenarios/rules.md#nothing)'),
    /no such heading exists/,
  );
  assert.match(
    referenceProblems('[a](../theatre/index.html#scenario=nothing.txt)'),
    /no scenario of/,
  );
  assert.match(referenceProblems('see `src/raft/nothing.ts`'), /src\/raft\/nothing\.ts is named/);
  assert.match(referenceProblems('test/nothing.ts'), /test\/nothing\.ts is named/);
  const files = '## Files\n\n- [log](../../../src/raft/log.ts): `isUpToDate`,\n  `nothing`\n';
  assert.match(referenceProblems(files), /does not define nothing/);
});
