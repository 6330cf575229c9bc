/** The parts of `raftwright test` that do not depend on the workload. */

import assert from 'node:assert/strict';
import { mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { parseTestFlags, testCommand } from '../../../src/lab/cli/test-command.ts';
import { repositoryFile, run } from '../../support/process.ts';

test('raftwright test passes positional arguments to the node program, and prints them', () => {
  const printed: string[] = [];
  const { options } = parseTestFlags(
    // The first character of `–-nemesis` is an en dash, as in a command copied from a web page.
    ['--bin', repositoryFile('bin/lin-kv'), '–-nemesis', 'partition', '--rate=7', '--', '--seed=3'],
    (line) => printed.push(line),
  );
  assert.deepEqual(options.args, ['–-nemesis', 'partition', '--seed=3']);
  assert.deepEqual(options.faults, []);
  assert.equal(options.rate, 7);
  assert.equal(printed.length, 1);
  assert.match(printed[0] ?? '', /node program.*: –-nemesis partition$/);
});

const parse = (...args: string[]) => parseTestFlags(args, () => {}).options;

test('raftwright test rejects a node flag before --, and suggests using --', () => {
  for (const flags of [['--metrics-port', '9500'], ['--machine=kafka'], ['--in-memory'], ['-x']]) {
    assert.throws(
      () => parse('--bin', repositoryFile('bin/lin-kv'), ...flags),
      /Unknown option '-.*after "--"/,
    );
  }
});

test('--bin with arguments is rejected with the corrected command, and a path may contain spaces', async (t) => {
  const directory = realpathSync(mkdtempSync(join(tmpdir(), 'raftwright-test-command-')));
  t.after(() => rmSync(directory, { recursive: true }));
  const bin = join(directory, 'my node');
  for (const path of [bin, join(directory, 'my')])
    writeFileSync(path, '#!/bin/sh\n', { mode: 0o755 });
  assert.equal(parse('--bin', bin).bin, bin);
  assert.throws(() => parse('--bin', `${bin} --seed 1`), /--bin '.*my node' -- --seed 1\n/);
  assert.throws(() => parse('--bin', 'sh node.sh'), /--bin sh -- node\.sh\n.*absolute/);
  assert.throws(() => parse('--bin', join(directory, 'no node')), /--bin does not exist/);
  await assert.rejects(
    testCommand(['-w', 'store', '--store', directory, '--bin', 'sh etcd.sh']),
    /without arguments.* exec sh etcd\.sh "\$@"/,
  );
});

test('terminal control characters in node output are escaped', async (t) => {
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
