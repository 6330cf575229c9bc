/** A bundle runs from its saved bytecode, and also without it. */

import assert from 'node:assert/strict';
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { run } from '../support/process.ts';

const subject = new URL('../../src/cli/compiled-bundle.js', import.meta.url);

const source = "module.exports = () => require('node:path').extname(bundleUrl) + 1;\n";

/** Evaluates and prints expressions in a fresh process, so that V8's in-memory code cache cannot affect them. */
async function printed(bundle: URL, values: string, ...flags: string[]): Promise<string> {
  const code = `import("${subject}").then((it, url = new URL("${bundle}")) => console.log('%s %s', ${values}))`;
  return (await run(process.execPath, [...flags, '-e', code])).stdout.trim();
}

/** `cachedDataRejected` is undefined if V8 was given no bytecode. */
const rejectedAndResult = 'it.compileBundle(url).cachedDataRejected, it.runBundle(url)()';

async function savedBundle(t: TestContext): Promise<{ bundle: URL; bytecode: string }> {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright bundle #'));
  t.after(() => rmSync(directory, { recursive: true }));
  const bundle = pathToFileURL(join(directory, 'program.cjs'));
  writeFileSync(bundle, source);
  await printed(bundle, 'it.saveBytecode(url)');
  const name = readdirSync(directory).find((name) => name.endsWith('.bytecode')) ?? assert.fail();
  return { bundle, bytecode: join(directory, name) };
}

test('saved bytecode is used by another process, and ignored under different V8 flags', async (t) => {
  const { bundle } = await savedBundle(t);
  assert.equal(await printed(bundle, rejectedAndResult), 'false .cjs1');
  assert.equal(await printed(bundle, rejectedAndResult, '--no-opt'), 'true .cjs1');
});

const faults: Record<string, (file: string) => void> = {
  missing: (file) => rmSync(file),
  empty: (file) => truncateSync(file, 0),
  truncated: (file) => truncateSync(file, 100),
  'partly zeroed': (file) => writeFileSync(file, readFileSync(file).fill(0, 100, 200)),
  unreadable: (file) => {
    rmSync(file);
    mkdirSync(file);
  },
};

for (const [name, inject] of Object.entries(faults)) {
  test(`a bundle runs from its source if its bytecode is ${name}`, async (t) => {
    const { bundle, bytecode } = await savedBundle(t);
    inject(bytecode);
    assert.equal(await printed(bundle, rejectedAndResult), 'undefined .cjs1');
  });
}

test('editing a bundle invalidates its bytecode even if the length stays the same', async (t) => {
  const { bundle } = await savedBundle(t);
  writeFileSync(bundle, source.replace('+ 1', '+ 2'));
  assert.equal(await printed(bundle, rejectedAndResult), 'undefined .cjs2');
});
