/** End-to-end tests of `raftwright course`. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { launchOf } from '../../../src/lab/teach/course/launch.ts';
import { Child, hangMs, repositoryFile, run } from '../../support/process.ts';
import { deepTest, deepUnless } from '../../support/tiers.ts';
import { temporaryDirectory } from '../../system/package/packed.ts';

const bin = repositoryFile('bin/raftwright');
const hangTimeoutFlags = ['--hang-timeout', `${hangMs / 1000}`];
const course = (...args: string[]) => run(bin, ['course', ...args]);

for (const [language, tool] of [
  ['javascript', 'node'],
  ['typescript', 'node'],
  ['python', 'python3'],
  ['go', 'go'],
] as const) {
  const isMissing = spawnSync(tool, ['--version']).error !== undefined;
  const options = { skip: isMissing && `${tool} is missing` };
  const register = deepUnless(language !== 'go');
  register(`the skeleton for ${language} passes stage 0, and fails the next`, options, async () => {
    const root = temporaryDirectory();
    writeFileSync(join(root, 'package.json'), '{"type":"commonjs"}');
    const [directory, diagram] = [join(root, 'my raft'), join(root, 'diagram.html')];
    const started = await course('start', directory, '--language', language);
    assert.match(started.stdout, /Stage 1: A single node/);
    const flags = ['--hint', '--diagram', diagram, ...hangTimeoutFlags];
    const { status, stdout } = await course('check', directory, ...flags);
    assert.equal(status, 1);
    assert.match(stdout, /^Stage {2}0 .* passed .*\nStage .* FAILED\n\nRule/);
    assert.match(stdout, /^Hint 1\//m);
    assert.doesNotMatch(stdout, /^Hint 2\//m);
    const pages = [...stdout.matchAll(/^(?:Task|Guide) +([^#\n]+)/gm)];
    assert.deepEqual(
      pages.map(([, path = '']) => existsSync(path)),
      [true, true],
    );
    assert.match(readFileSync(diagram, 'utf8'), /The steps/);
  });
}

test('course start never overwrites files, and links to the docs for unsupported languages', async () => {
  const directory = temporaryDirectory();
  writeFileSync(join(directory, 'wire.py'), 'mine');
  const refused = await course('start', directory, '--language', 'Python');
  assert.equal(refused.status, 254);
  assert.equal(readFileSync(join(directory, 'wire.py'), 'utf8'), 'mine');
  assert.equal(existsSync(join(directory, 'node.py')), false);
  assert.match((await course('start', directory, '-l', 'rust')).stderr, /other-languages\.md/);
});

test('course check accepts a command with arguments, and exits with 0 if the stages pass', async () => {
  const node = repositoryFile('course/skeletons/javascript/node.mjs');
  const checked = await course(
    'check',
    '--up-to',
    '0',
    ...hangTimeoutFlags,
    '--',
    'node',
    '--no-warnings',
    node,
  );
  assert.equal(checked.status, 0);
});

test('course check explains why a program cannot be started', () => {
  const directory = temporaryDirectory();
  for (const [name, text, mode, pattern] of [
    ['plain', '#!/bin/sh\n', 0o644, /chmod \+x/],
    ['bare', 'echo\n', 0o755, /does not begin with "#!"/],
    ['windows', '#!/bin/sh\r\n', 0o755, /Windows line endings/],
    ['marked', '\uFEFF#!/bin/sh\n', 0o755, /byte order mark/],
    ['foreign', '#!/usr/bin/env no-such-language\n', 0o755, /not in PATH/],
    ['source.rs', 'fn main() {}', 0o644, /Compile it/],
  ] as const) {
    writeFileSync(join(directory, name), text, { mode });
    assert.throws(() => launchOf([join(directory, name)], directory), pattern);
  }
  assert.throws(() => launchOf([directory], directory), /no node\.py, .* found in /);
  assert.throws(() => launchOf([join(directory, 'missing.py')], directory), /does not exist/);
});

deepTest('the reference solution passes all course stages as real processes', async () => {
  const raft = repositoryFile('bin/short-raft');
  const { status, stdout } = await course('check', raft, '--seeds', '21..22', ...hangTimeoutFlags);
  assert.match(stdout, /Stages 0 to 12 pass/);
  assert.equal(status, 0);
});

for (const [pipe, end] of [
  ['stdout', '; cat >/dev/null'],
  ['stderr', ' >&2'],
]) {
  test(`course check escapes control characters and HTML from a node's ${pipe}`, async () => {
    const diagram = join(temporaryDirectory(), 'diagram.html');
    const script = join(temporaryDirectory(), 'my node');
    writeFileSync(script, `#!/bin/sh\necho '\u001b[2J<img src=x>'${end}\n`, { mode: 0o755 });
    const flags = ['--stderr', '--diagram', diagram, ...hangTimeoutFlags];
    const { stdout, stderr } = await course('check', script, ...flags);
    assert.ok(stdout.includes('\\u001b[2J<img src=x>'), stdout);
    assert.ok(!(stdout + stderr).includes('\u001b'));
    assert.match(readFileSync(diagram, 'utf8'), /&lt;img src=x/);
  });
}

test('Ctrl-C during course check kills the program and its children', {
  skip: !existsSync('/proc/self'),
}, async () => {
  const script = 'sleep 9999 & echo $! >&2; wait';
  const check = new Child(bin, [
    'course',
    'check',
    '--stderr',
    ...hangTimeoutFlags,
    '--',
    'sh',
    '-c',
    script,
  ]);
  await check.until(({ stderr }) => /n1\| \d+\n/.test(stderr));
  const [, pid] = /n1\| (\d+)/.exec(check.stderr) ?? [];
  check.process.kill('SIGINT');
  assert.equal((await check.ended).signal, 'SIGINT');
  // Wait until the process is gone, or a zombie.
  while (/\) [^Z]/.test((await run('cat', [`/proc/${pid}/stat`])).stdout));
});

test('course check prints a link to the cluster view when stage 12 fails', async () => {
  const diagram = join(temporaryDirectory(), 'my diagram.html');
  const skeleton = repositoryFile('course/skeletons/javascript/node.mjs');
  const flags = ['--stage', '12', '--diagram', diagram, ...hangTimeoutFlags];
  const { status, stdout } = await course('check', skeleton, ...flags);
  assert.equal(status, 1);
  const link = new URL(/^Cluster +(\S+)$/m.exec(stdout)?.[1] ?? assert.fail(stdout));
  assert.equal(link.hash, '#cluster');
  assert.match(readFileSync(link, 'utf8'), /<div id="cluster">/);
});
