/** The parts of `raftwright test` that do not depend on the workload. */

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { parseTestFlags } from '../../../src/lab/cli/test-command.ts';
import { repositoryFile, run } from '../../support/process.ts';

test('a word that is no flag goes to the node program, and is shown', () => {
  const printed: string[] = [];
  const { options } = parseTestFlags(
    // The first hyphen is a dash, as web pages print it.
    ['--bin', repositoryFile('bin/lin-kv'), '–-nemesis', 'partition', '--rate=7', '--', '--seed=3'],
    (line) => printed.push(line),
  );
  assert.deepEqual(options.args, ['–-nemesis', 'partition', '--seed=3']);
  assert.deepEqual(options.faults, []);
  assert.equal(options.rate, 7);
  assert.equal(printed.length, 1);
  assert.match(printed[0] ?? '', /node program.*: –-nemesis partition$/);
});

test('what a node prints cannot control the terminal', async (t) => {
  const store = mkdtempSync(join(tmpdir(), 'raftwright-test-command-'));
  t.after(() => rmSync(store, { recursive: true }));
  const bin = join(store, 'node');
  const script = "#!/bin/sh\necho '\x1b[2Jerr\u202e' >&2\necho '\x1b[2Jout\x9b'\n";
  writeFileSync(bin, script, { mode: 0o755 });
  const flags = ['--bin', bin, '--store', store, '--node-count', '1', '--log-stderr'];
  const { stdout } = await run(repositoryFile('bin/raftwright'), ['test', ...flags]);
  assert.ok(stdout.includes(String.raw`n0: \u001b[2Jerr\u202e`), stdout);
  assert.ok(stdout.includes(String.raw`\u001b[2Jout\u009b`), stdout);
  assert.doesNotMatch(stdout, /[^\P{Cc}\n]|\u202e/u);
});
