/** The package as npm packs it, and a project that has installed it. */

import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after } from 'node:test';
import { repositoryFile } from '../../support/process.ts';

export interface PackedFile {
  readonly path: string;
  /** The file's size in bytes. */
  readonly size: number;
}

export interface Tarball {
  readonly path: string;
  /** The tarball's size in bytes. */
  readonly size: number;
  readonly files: readonly PackedFile[];
}

/** Creates a directory that is deleted after the tests. */
export function temporaryDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-package-'));
  after(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

/** Runs npm offline. Throws with npm's output if it fails. */
export function npm(directory: string, args: readonly string[]): string {
  return execFileSync('npm', ['--offline', '--no-audit', '--no-fund', ...args], {
    cwd: directory,
    encoding: 'utf8',
    stdio: 'pipe',
    maxBuffer: 64 * 1024 * 1024,
  });
}

let packed: Tarball | null = null;

/** Packs the package once for all tests of this process. */
export function pack(): Tarball {
  if (packed !== null) return packed;
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-packed-'));
  process.once('exit', () => rmSync(directory, { recursive: true, force: true }));
  packed = packInto(directory);
  return packed;
}

function packInto(directory: string): Tarball {
  const root = repositoryFile('');
  const output: unknown = JSON.parse(
    npm(root, ['pack', '--json', '--ignore-scripts', '--pack-destination', directory]),
  );
  // `npm pack --json` prints an array or, in newer versions of npm, an object keyed by package name.
  const [packResult] = Object.values(output as object) as {
    readonly filename: string;
    readonly size: number;
    readonly files: readonly PackedFile[];
  }[];
  if (packResult === undefined) throw new Error('npm pack produced no tarball');
  return {
    path: join(directory, packResult.filename),
    size: packResult.size,
    files: packResult.files,
  };
}

/** Creates a project, installs the tarball, and links the Node.js types. */
export function installInto(directory: string, tarball: Tarball): void {
  mkdirSync(directory, { recursive: true });
  const manifest = { name: 'consumer', version: '1.0.0', private: true, type: 'module' };
  writeFileSync(join(directory, 'package.json'), JSON.stringify(manifest));
  npm(directory, ['install', tarball.path]);
  const types = repositoryFile('node_modules/@types');
  symlinkSync(types, join(directory, 'node_modules/@types'));
}

/** Runs the installed node under the installed test harness, long enough for a verdict, and returns the output. */
export function runInstalledHarness(
  directory: string,
  workload: readonly string[] = ['-w', 'lin-kv', '--bin', 'node_modules/.bin/lin-kv'],
): string {
  for (let seconds = 1; ; seconds *= 2) {
    const flags = ['--node-count', '1', '--rate', '500', '--time-limit', `${seconds}`];
    const args = ['test', ...flags, ...workload];
    const { status, stdout, stderr } = spawnSync('node_modules/.bin/raftwright', args, {
      cwd: directory,
      encoding: 'utf8',
    });
    if (status !== 2 || seconds > 30) return stdout + stderr;
  }
}
