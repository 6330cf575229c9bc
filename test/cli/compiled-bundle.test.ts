/** A bundle runs from its saved bytecode, and also without it. */

import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { run } from '../support/process.ts';

const subject = new URL('../../src/cli/compiled-bundle.js', import.meta.url);

test('another process accepts saved bytecode, and runs the source if that is missing or incompatible', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright bundle #'));
  t.after(() => rmSync(directory, { recursive: true }));
  const bundle = pathToFileURL(join(directory, 'program.cjs'));
  writeFileSync(bundle, "module.exports = () => require('node:path').extname(bundleUrl);\n");
  const printed = async (values: string, ...flags: string[]): Promise<string> => {
    const code = `import("${subject}").then((it, url = new URL("${bundle}")) => console.log('%s %s', ${values}))`;
    return (await run(process.execPath, [...flags, '-e', code])).stdout.trim();
  };
  const rejectedAndResult = 'it.compileBundle(url).cachedDataRejected, it.runBundle(url)()';

  assert.equal(await printed(rejectedAndResult), 'undefined .cjs');
  await printed('it.saveBytecode(url)');
  assert.equal(await printed(rejectedAndResult), 'false .cjs');
  assert.equal(await printed(rejectedAndResult, '--no-opt'), 'true .cjs');
  truncateSync(
    join(directory, readdirSync(directory).find((name) => name.endsWith('.bytecode')) ?? ''),
    100,
  );
  assert.equal(await printed(rejectedAndResult), 'true .cjs');
});
