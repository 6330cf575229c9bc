/**
 * Checks the API reference. `make api` writes it to docs/api from the doc comments, and installs
 * what these tests need: TypeDoc, and a TypeScript version that has the compiler API.
 */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, normalize } from 'node:path';
import { test } from 'node:test';
import { repositoryFile } from '../../support/process.ts';

const tools = repositoryFile('test/docs/api-reference');
const pages = repositoryFile('docs/api');
const isGenerated = existsSync(join(tools, 'node_modules/typedoc')) && existsSync(pages);
const options = { skip: isGenerated ? false : '`make api` has not been run' };

test('every export is documented, and the types in its signature are exported too', options, () => {
  const result = spawnSync(process.execPath, [join(tools, 'surface.mjs')], {
    cwd: tools,
    encoding: 'utf8',
    maxBuffer: 64 * 1024 * 1024,
  });
  assert.equal(result.status, 0, result.stdout + result.stderr);
  const { findings }: { readonly findings: readonly string[] } = JSON.parse(result.stdout);
  assert.deepEqual(findings, [], findings.join('\n'));
});

/** A page's link anchors: those that GitHub generates for its headings, and its explicit HTML anchors. */
function anchorsOf(page: string): ReadonlySet<string> {
  const anchors = new Set([...page.matchAll(/<a id="([^"]+)">/g)].map(([, id = '']) => id));
  const counts = new Map<string, number>();
  for (const [, heading = ''] of page.matchAll(/^#+ (.*)$/gm)) {
    const name = heading
      .toLowerCase()
      .replaceAll(/[^\w\- ]/g, '')
      .replaceAll(' ', '-');
    const count = counts.get(name) ?? 0;
    counts.set(name, count + 1);
    anchors.add(count === 0 ? name : `${name}-${count}`);
  }
  return anchors;
}

test('the API reference has a page for each entry point, and no broken links', options, () => {
  const written = new Map(
    readdirSync(pages).map((name) => [name, readFileSync(join(pages, name), 'utf8')]),
  );
  const { exports }: { readonly exports: object } = JSON.parse(
    readFileSync(repositoryFile('package.json'), 'utf8'),
  );
  const entries = Object.keys(exports).filter((path) => !path.endsWith('.json'));
  const names = entries.map((path) => (path === '.' ? 'raftwright.md' : `${path.slice(2)}.md`));
  assert.deepEqual([...written.keys()].sort(), ['README.md', ...names].sort());
  const anchors = new Map([...written].map(([name, text]) => [name, anchorsOf(text)]));
  for (const [name, text] of written) {
    for (const [, page = '', anchor] of text.matchAll(/\]\(([\w./-]*)(?:#([^)]*))?\)/g)) {
      const path = normalize(join(dirname(name), page === '' ? name : page));
      assert.ok(existsSync(join(pages, path)), `${name} links to ${page}`);
      if (anchor === undefined) continue;
      assert.ok(anchors.get(path)?.has(anchor), `${name} links to ${path}#${anchor}`);
    }
  }
});
