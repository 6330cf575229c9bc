/** Builds etcd and the Go programs in test/benchmarks with optimizations. The first build of etcd takes minutes. */

import { execFileSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { repositoryFile } from '../support/process.ts';

/** Builds a Go program, and returns the path of its executable. */
function build(name: string, sources: readonly string[], module: string): string {
  const file = repositoryFile(`.tools/bench/${name}`);
  try {
    execFileSync('go', ['build', '-buildvcs=false', '-trimpath', '-o', file, ...sources], {
      cwd: repositoryFile(module),
      env: { ...process.env, CGO_ENABLED: '0' },
    });
  } catch (cause) {
    throw new Error(`cannot build ${name}: install the Go version in ${module}/go.mod`, {
      cause,
    });
  }
  return file;
}

/** The latest release of etcd. The conformance tests use the release whose API the store implements. */
const etcdModule = 'test/benchmarks/etcd';

export const buildEtcdutl = (): string =>
  build('etcdutl', ['go.etcd.io/etcd/etcdutl/v3'], etcdModule);

export function buildLoad(): string {
  const folder = repositoryFile('test/benchmarks/load');
  const sources = readdirSync(folder).map((file) => join(folder, file));
  return build('load', sources, 'test/support/etcd');
}

/** A program on another Raft library, with the versions of that library and of Go. */
interface Peer {
  readonly bin: string;
  readonly raftVersion: string;
  readonly goVersion: string;
}

/** Each peer is a Go module of its own, so that its library's version does not depend on etcd's. */
function buildPeer(name: string, library: string): Peer {
  const bin = build(name, ['.'], `test/benchmarks/${name}`);
  const buildInfo = `${execFileSync('go', ['version', '-m', bin])}`;
  const [, goVersion, raftVersion] =
    new RegExp(`: go(\\S+).*${library}\\sv(\\S+)`, 's').exec(buildInfo) ?? [];
  if (goVersion !== undefined && raftVersion !== undefined) return { bin, raftVersion, goVersion };
  throw new Error(`cannot find the versions of Go and ${library} in: ${buildInfo}`);
}

export const buildEtcdRaftNode = (): Peer => buildPeer('etcd-raft-node', 'go.etcd.io/raft/v3');

export const buildHashicorpCounter = (): Peer =>
  buildPeer('hashicorp-counter', 'github.com/hashicorp/raft');

export interface Program {
  readonly name: string;
  readonly command: readonly string[];
}

/** @throws Error if `ETCD` is not the path of an etcd executable */
export function findEtcd(): Program {
  const file = process.env['ETCD'] || build('etcd', ['go.etcd.io/etcd/server/v3'], etcdModule);
  const version = /etcd Version: (\S+)/.exec(`${execFileSync(file, ['--version'])}`)?.[1];
  if (version !== undefined) return { name: `etcd ${version}`, command: [file] };
  throw new Error(`ETCD must be the path of etcd, but ${file} --version printed no etcd version`);
}
