/** The tarball has all files for running and compiling, and few others. */

import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join, normalize } from 'node:path';
import { test } from 'node:test';
import { repositoryFile } from '../../support/process.ts';
import { deepTest } from '../../support/tiers.ts';
import { pack } from './packed.ts';

interface Manifest {
  readonly bin: { readonly [name: string]: string };
  readonly exports: {
    readonly [path: string]: string | { readonly types: string; readonly default: string };
  };
}

const manifest: Manifest = JSON.parse(readFileSync(repositoryFile('package.json'), 'utf8'));
const tarball = pack();
const packed = new Set(tarball.files.map(({ path }) => path));
const read = (path: string): string => readFileSync(repositoryFile(path), 'utf8');

/** Returns these files with their transitive imports and workers, and asserts that all are packed. */
function reachableFiles(from: readonly string[], isTypes: boolean): ReadonlySet<string> {
  const found = new Set<string>();
  const visit = (path: string, importer: string): void => {
    if (found.has(path)) return;
    assert.ok(packed.has(path), `${importer} needs ${path}, which is not packed`);
    found.add(path);
    const links = /(?:from |import |import\(|new URL\()['"](\.[^'"]*[^'"/])['"]/g;
    for (const [, bundle] of read(path).matchAll(/\('(?:src|course)\/.*?\.ts', '(.*?)'\)/g))
      visit(`dist/programs/${bundle}.js`, path);
    for (const [, link = ''] of read(path).matchAll(links)) {
      const target = normalize(join(dirname(path), link));
      visit(isTypes ? target.replace(/\.ts$/, '.d.ts') : target, path);
    }
  };
  for (const path of from) visit(normalize(path), 'package.json');
  return found;
}

/** This script is run by its path, and is not listed under `bin`. */
const presets = 'maelstrom/run';
const entries = Object.values(manifest.exports).filter((target) => typeof target !== 'string');
const programs = reachableFiles(
  [
    ...Object.values(manifest.bin),
    presets,
    'bin/short-raft',
    ...entries.map((entry) => entry.default),
  ],
  false,
);
const types = reachableFiles(
  entries.map((entry) => entry.types),
  true,
);

test("the type declarations do not expose the replica, the core's state or the gRPC client", () => {
  const internals = /\/(replica\/replica|raft\/state|store\/rpc\/.*)\.d\.ts$/;
  assert.deepEqual(
    [...types].filter((path) => internals.test(path)),
    [],
  );
});

test('every packed script and declaration is reachable from an entry point or a command', () => {
  const built = [...packed].filter((path) => /^dist\/(programs|types)\//.test(path));
  assert.deepEqual(
    built.filter((path) => !programs.has(path) && !types.has(path)),
    [],
  );
});

test('the pure entry points import no Node.js modules', () => {
  const pure = ['raft', 'machine', 'checker'].map((name) => `dist/programs/entry-${name}.js`);
  for (const path of reachableFiles(pure, false)) assert.doesNotMatch(read(path), /"node:/, path);
});

test('each bundled entry point has the same exports and class names as its source', async () => {
  const namesIn = async (path: string) =>
    Object.entries<{ readonly name?: string }>(await import(repositoryFile(path))).map(
      ([key, value]) => (/^[A-Z]/.test(key) ? `${key}: ${value.name}` : key),
    );
  for (const entry of entries) {
    const source = entry.types.replace(/dist\/types\/(.*)\.d\.ts$/, 'src/$1.ts');
    assert.deepEqual(await namesIn(entry.default), await namesIn(source));
  }
});

test('the npm package contains every command, and every docs page that a command mentions', () => {
  for (const path of [...Object.values(manifest.bin), presets])
    assert.ok(packed.has(normalize(path)), path);
  const named = [...programs]
    .filter((path) => path.startsWith('dist/programs/'))
    .flatMap((path) => [...read(path).matchAll(/\bdocs\/[\w/-]+\.md/g)].map(([page]) => page));
  assert.ok(named.length > 0);
  for (const page of named) assert.ok(packed.has(page), `${page} is not packed`);
});

const isReferenceWritten = existsSync(repositoryFile('docs/api'));
const reference = { skip: isReferenceWritten ? false : '`make api` has not been run' };

deepTest('the API reference is packed, though git ignores it', reference, () => {
  for (const path of Object.keys(manifest.exports)) {
    const name = path === '.' ? 'raftwright' : path.slice(2);
    if (!name.endsWith('.json')) assert.ok(packed.has(`docs/api/${name}.md`), name);
  }
});

test("every link in the npm package's Markdown pages points to a file in the package", () => {
  const pages = [...packed].filter((path) => path.endsWith('.md'));
  const folders = new Set([...packed].flatMap((path) => foldersOf(path)));
  const links = pages.flatMap((page) =>
    [...read(page).matchAll(/\]\(([^)\s#]+)[^)\s]*\)|(?:src|srcset|href)="([^"#]+)/g)]
      .map(([, markdown, html]) => decodeURIComponent(markdown ?? html ?? ''))
      .filter((link) => !/^[a-z]+:/.test(link))
      .map((link) => ({ page, link, target: normalize(join(dirname(page), link, '.')) })),
  );
  assert.ok(links.length > 500, 'the scan found too few links');
  const dead = links.filter(({ target }) => !packed.has(target) && !folders.has(target));
  assert.deepEqual(dead, []);
});

/** The ancestor directories of a file, outermost first. */
function foldersOf(path: string): readonly string[] {
  const names = dirname(path).split('/');
  return names.map((_, at) => names.slice(0, at + 1).join('/'));
}

test('the package contains only files from the allowed paths', () => {
  const rules = [
    /^(README\.md|LICENSE|CHANGELOG\.md|SECURITY\.md|package\.json)$/,
    /^(bin|course|deploy|dist|docs|examples|maelstrom|monitoring)\//,
    // The Raft guide refers to these sources and test files.
    /^(src\/raft|test\/docs\/guide\/failing-run|test\/scenarios)\//,
    /^test\/.*\.md$/,
  ];
  for (const path of packed)
    assert.ok(
      rules.some((rule) => rule.test(path)),
      path,
    );
});

test('without the API reference, the package has less than 950 files and 7.8 MB', () => {
  const files = tarball.files.filter(({ path }) => !path.startsWith('docs/api/'));
  assert.ok(files.length < 950, `${files.length} files`);
  const bytes = files.reduce((sum, { size }) => sum + size, 0);
  assert.ok(bytes < 7.8e6, `${bytes} bytes`);
  assert.ok(tarball.size < 2.3e6, `the tarball has ${tarball.size} bytes`);
});
