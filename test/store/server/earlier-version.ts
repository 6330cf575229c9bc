/** Builds an earlier release from the repository's history, to run it beside this one. */

import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after } from 'node:test';
import { build } from 'esbuild';
import { repositoryFile } from '../../support/process.ts';

/** The commits of the releases that tests run beside this version. Add each new one. */
export const releases = {
  '0.2.0': '17dfbf5cee97d69f67fd17069ca7d0252be91ac5',
  '0.3.0': '421ad34d9bab901d00cbfadd6de141ab6c6132fa',
  '0.4.0': '8dd90042dc024f04de4f9fb634125c2ce662385e',
} as const;

/** `ownLevel` of 0.2.0, which is lower than that of this version. */
export const earlierLevel = 2;

const root = repositoryFile('');
const isKnown = Object.values(releases).every(
  (commit) => spawnSync('git', ['cat-file', '-e', commit], { cwd: root }).status === 0,
);

const advice = 'the clone lacks the commits of earlier releases: run `git fetch --unshallow`';

/** Resolves to the program `raftwright` of the earlier version. It is deleted after the tests. */
export async function earlierVersion(commit: string = releases['0.2.0']): Promise<string> {
  if (!isKnown) throw new Error(advice);
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-earlier-'));
  after(() => rmSync(directory, { recursive: true }));
  const archive = join(directory, 'archive.tar');
  const files = ['bin', 'src', 'package.json'];
  execFileSync('git', ['archive', '--output', archive, commit, ...files], { cwd: root });
  execFileSync('tar', ['-xf', archive, '-C', directory]);
  // As build/bundle.js does it, but without the compiler's checks and the pages.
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
