/** Builds the version before this one from the repository's history, to run it beside this one. */

import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after } from 'node:test';
import { build } from 'esbuild';
import { isDeep } from '../../deep.ts';
import { repositoryFile } from '../../process.ts';

/** The last commit of the version before this one. Change it with each release. */
const commit = '17dfbf5cee97d69f67fd17069ca7d0252be91ac5';

/** Its `ownLevel`. Tests rely on that of this version being higher. */
export const earlierLevel = 2;

const root = repositoryFile('');
const isKnown = spawnSync('git', ['cat-file', '-e', commit], { cwd: root }).status === 0;

const advice = `the clone has no commit ${commit}: run \`git fetch --unshallow\``;

/** The options of tests that need the earlier version. Only `make test` skips them without it. */
export const withHistory: { readonly skip: string | false } = {
  skip: isKnown || isDeep ? false : advice,
};

/** Resolves to the program `raftwright` of the earlier version. It is deleted after the tests. */
export async function earlierVersion(): Promise<string> {
  if (!isKnown) throw new Error(advice);
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-earlier-'));
  after(() => rmSync(directory, { recursive: true }));
  const archive = join(directory, 'archive.tar');
  const files = ['bin', 'src', 'package.json'];
  execFileSync('git', ['archive', '--output', archive, commit, ...files], { cwd: root });
  execFileSync('tar', ['-xf', archive, '-C', directory]);
  // As build.js does it, but without the compiler's checks and the pages.
  await build({
    absWorkingDir: directory,
    entryPoints: { raftwright: 'src/main.ts' },
    bundle: true,
    splitting: true,
    format: 'esm',
    platform: 'node',
    outdir: 'dist/programs',
    logLevel: 'error',
  });
  return join(directory, 'bin/raftwright');
}
