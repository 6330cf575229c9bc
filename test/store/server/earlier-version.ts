/** Builds an earlier release from the repository's history, to run it beside this one. */

import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after } from 'node:test';
import { pathToFileURL } from 'node:url';
import { build } from 'esbuild';
import type * as library from '../../../src/library/index.ts';
import { repositoryFile } from '../../support/process.ts';

/** The commits of the releases whose stored data this version must open. Add each new release here. */
export const releases = {
  '0.1.0': '020f42925c0136579f284c8c17ab198c968803d3',
  '0.2.0': '17dfbf5cee97d69f67fd17069ca7d0252be91ac5',
  '0.3.0': '421ad34d9bab901d00cbfadd6de141ab6c6132fa',
  '0.4.0': '8dd90042dc024f04de4f9fb634125c2ce662385e',
  '0.5.0': 'd91ecdf177c7593a1730721f43e9518e9accdf12',
  '0.6.0': 'f95f75dff89b0673e55aafcc6b8b5c242b1e0393',
  '0.7.0': 'cca26efe8290ff075382fa05567454171de7aaa8',
  '0.8.0': '073e02996555402024d7d699150203b3340479c3',
} as const;

/** The oldest release that can share a cluster with this version. */
export const oldestPeer: string = releases['0.8.0'];

const root = repositoryFile('');
const hasReleaseCommits = Object.values(releases).every(
  (commit) => spawnSync('git', ['cat-file', '-e', commit], { cwd: root }).status === 0,
);

const shallowCloneMessage =
  'the clone lacks the commits of earlier releases: run `git fetch --unshallow`';

/** Builds an earlier release, and resolves to the path of its executable. The build is deleted after the tests. */
export async function earlierVersion(commit: string): Promise<string> {
  return join(await buildRelease(commit, { raftwright: 'src/main.ts' }), 'bin/raftwright');
}

/** Imports the `raftwright` entry point of an earlier version. */
export async function earlierLibrary(commit: string): Promise<typeof library> {
  const { status } = spawnSync('git', ['cat-file', '-e', `${commit}:src/library`], { cwd: root });
  const folder = status === 0 ? 'library' : 'embedding';
  const directory = await buildRelease(commit, { library: `src/${folder}/index.ts` });
  return import(pathToFileURL(join(directory, 'dist/programs/library.js')).href);
}

/** Returns a directory with these files of a release. It is deleted after the tests. */
export function extractRelease(commit: string, files: readonly string[]): string {
  if (!hasReleaseCommits) throw new Error(shallowCloneMessage);
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-earlier-'));
  after(() => rmSync(directory, { recursive: true }));
  const archive = join(directory, 'archive.tar');
  execFileSync('git', ['archive', '--output', archive, commit, ...files], { cwd: root });
  execFileSync('tar', ['-xf', archive, '-C', directory]);
  return directory;
}

async function buildRelease(commit: string, entryPoints: Record<string, string>): Promise<string> {
  const directory = extractRelease(commit, ['bin', 'src', 'package.json']);
  // Bundle the release as scripts/bundle.js does, but without type checking or the web pages.
  await build({
    absWorkingDir: directory,
    entryPoints,
    bundle: true,
    splitting: true,
    format: 'esm',
    platform: 'node',
    outdir: 'dist/programs',
    logLevel: 'error',
  });
  return directory;
}
