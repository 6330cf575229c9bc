/** package.json is the single source of the version number. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { build } from 'esbuild';
import { repositoryFile } from '../../support/process.ts';
import { temporaryDirectory } from './packed.ts';

const readJson = (path: string) => JSON.parse(readFileSync(repositoryFile(path), 'utf8'));
const manifest: {
  readonly version: string;
  readonly exports: { readonly [path: string]: string | { readonly default: string } };
} = readJson('package.json');
const { version } = manifest;

test("npm's lock file has the version of package.json", () => {
  const lock = readJson('package-lock.json');
  assert.deepEqual([lock.version, lock.packages[''].version], [version, version]);
});

test('the programs print the version without reading package.json, and without a warning', () => {
  const copy = temporaryDirectory();
  for (const folder of ['bin', 'dist/programs']) {
    cpSync(repositoryFile(folder), join(copy, folder), { recursive: true });
  }
  writeFileSync(join(copy, 'package.json'), '{ "type": "module" }');
  const printed = (program: string, ...args: string[]): string => {
    const command = [join(copy, 'bin', program), ...args, '--version'];
    const { stdout, stderr } = spawnSync(process.execPath, command, { encoding: 'utf8' });
    assert.equal(stderr, '');
    return stdout;
  };
  assert.equal(printed('raftwright'), `raftwright ${version}\n`);
  assert.equal(printed('raft-node'), `raft-node of raftwright ${version}\n`);
  assert.ok(printed('raftwright', 'serve').endsWith(`\nraftwright Version: ${version}\n`));
});

test('no entry point reads package.json at run time, so users can bundle the library', async () => {
  const entryPoints = Object.values(manifest.exports).flatMap((target) =>
    typeof target === 'string' ? [] : repositoryFile(target.default),
  );
  const { outputFiles } = await build({
    entryPoints,
    bundle: true,
    format: 'esm',
    platform: 'node',
    outdir: 'unwritten',
    write: false,
    logLevel: 'error',
  });
  assert.equal(outputFiles.length, entryPoints.length);
  for (const { text, path } of outputFiles) assert.ok(!text.includes('/package.json'), path);
});
