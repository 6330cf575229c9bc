/**
 * Builds etcd and the Go programs in test/benchmarks with optimizations, from the Go modules of test/support/etcd. The
 * first build of etcd takes minutes.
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

function buildFolder(name: string): string {
  const folder = repositoryFile(`test/benchmarks/${name}`);
  const sources = readdirSync(folder).map((file) => join(folder, file));
  return build(name, sources);
}

export const buildLoad = (): string => buildFolder('load');

/** Builds the lin-kv node on etcd-io/raft, and returns its path with the versions of the library and of Go. */
export function buildEtcdRaftNode(): { bin: string; raftVersion: string; goVersion: string } {
  const bin = buildFolder('etcd-raft-node');
  const buildInfo = `${execFileSync('go', ['version', '-m', bin])}`;
  const [, goVersion, raftVersion] =
    /: go(\S+).*go\.etcd\.io\/raft\/v3\sv(\S+)/s.exec(buildInfo) ?? [];
  if (goVersion !== undefined && raftVersion !== undefined) return { bin, raftVersion, goVersion };
  throw new Error(`cannot find the versions of Go and etcd-io/raft in: ${buildInfo}`);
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
