/** docs/stability.md covers every entry point of the package, and names no others. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { exitStatus } from '../../../src/cli/exit-status.ts';
import { repositoryFile } from '../../support/process.ts';

const read = (path: string): string => readFileSync(repositoryFile(path), 'utf8');
const stabilityDoc = read('docs/stability.md');
const manifest: {
  readonly exports: { readonly [path: string]: unknown };
  readonly engines: { readonly node: string };
} = JSON.parse(read('package.json'));

test('docs/stability.md lists exactly the package entry points', () => {
  const documented = [...stabilityDoc.matchAll(/`(raftwright(?:\/[\w.]+)?)`/g)];
  const entries = Object.keys(manifest.exports).map((path) => path.replace(/^\./, 'raftwright'));
  assert.deepEqual(new Set(documented.map(([, entry]) => entry)), new Set(entries));
});

test('docs/stability.md names every command', () => {
  const commands = [...read('src/main.ts').matchAll(/^ {2}\['(\w+)', async/gm)];
  assert.ok(commands.length > 10, 'the scan found too few commands');
  const [, section = ''] = /## Commands([^#]*)/.exec(stabilityDoc) ?? [];
  for (const [, name] of commands) assert.match(section, RegExp(`[\` ]${name}\``));
});

test('docs/stability.md names the oldest Node.js that may be used, and every exit status', () => {
  const oldest = manifest.engines.node.replace('>=', '');
  assert.ok(stabilityDoc.includes(`Node.js ${oldest} or newer`));
  const [, statuses = ''] = /Exit statuses are stable: ([\s\S]*?)\. Human/.exec(stabilityDoc) ?? [];
  for (const status of Object.values(exitStatus)) assert.match(statuses, RegExp(`\\b${status} `));
});
