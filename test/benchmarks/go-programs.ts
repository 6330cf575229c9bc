/**
 * Builds etcd and test/benchmarks/load with optimizations, from the Go modules of test/support/etcd. The first build
 * takes minutes.
 */

import { execFileSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { repositoryFile } from '../support/process.ts';

/** Builds a Go program, and returns the path of its executable. */
function build(name: string, sources: readonly string[]): string {
  const file = repositoryFile(`.tools/bench/${name}`);
  try {
    execFileSync('go', ['build', '-buildvcs=false', '-trimpath', '-o', file, ...sources], {
      cwd: repositoryFile('test/support/etcd'),
      env: { ...process.env, CGO_ENABLED: '0' },
    });
  } catch (cause) {
    throw new Error(`cannot build ${name}: install the Go version in test/support/etcd/go.mod`, {
      cause,
    });
  }
  return file;
}

export function buildLoad(): string {
  const folder = repositoryFile('test/benchmarks/load');
  const sources = readdirSync(folder).map((name) => join(folder, name));
  return build('load', sources);
}

export interface Program {
  readonly name: string;
  readonly command: readonly string[];
}

/** @throws Error if `ETCD` is not the path of an etcd executable */
export function findEtcd(): Program {
  const file = process.env['ETCD'] || build('etcd', ['go.etcd.io/etcd/server/v3']);
  const version = /etcd Version: (\S+)/.exec(`${execFileSync(file, ['--version'])}`)?.[1];
  if (version !== undefined) return { name: `etcd ${version}`, command: [file] };
  throw new Error(`ETCD must be the path of etcd, but ${file} --version printed no etcd version`);
}
