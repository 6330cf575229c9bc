/** Starts servers for client tests: a raftwright store, or a real etcd if it is installed. */

import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, type TestContext, test } from 'node:test';
import { freePorts } from '../../support/free-ports.ts';
import { Child } from '../../support/process.ts';
import { Members } from '../server/members.ts';
import type { Certificate, TestCa } from './certificates.ts';

/** Test options that skip a test if etcd is not installed. */
export const needsEtcd: { readonly skip: false | string } = {
  skip:
    spawnSync('etcd', ['--version']).status === 0
      ? false
      : 'etcd is not installed: make integration',
};

export interface StoreOptions {
  /** The certificate of the server, and its CA. */
  readonly tls?: readonly [Certificate, TestCa];
  readonly flags?: readonly string[];
}

/** Starts one member, which is stopped after the tests. Returns its address. */
export type StartStore = (options?: StoreOptions) => Promise<string>;

function flagsOf({ tls, flags = [] }: StoreOptions): readonly string[] {
  if (tls === undefined) return flags;
  const [{ certFile, keyFile }] = tls;
  return ['--cert-file', certFile, '--key-file', keyFile, ...flags];
}

const startRaftwright: StartStore = async (options = {}) => {
  const { tls } = options;
  const peers = tls
    ? [
        ...['--peer-cert-file', tls[0].certFile, '--peer-key-file', tls[0].keyFile],
        ...['--peer-trusted-ca-file', tls[1].certFile],
      ]
    : [];
  const { ports } = await Members.start(1, [...flagsOf(options), ...peers]);
  return `${tls ? 'https' : 'http'}://127.0.0.1:${ports[0]}`;
};

export const startEtcd: StartStore = async (options = {}) => {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-etcd-'));
  const [port, peerPort] = await freePorts(2);
  const url = `${options.tls ? 'https' : 'http'}://127.0.0.1:${port}`;
  const peer = `http://127.0.0.1:${peerPort}`;
  const etcd = new Child('etcd', [
    ...['--data-dir', directory, '--listen-client-urls', url, '--advertise-client-urls', url],
    ...['--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer],
    ...['--initial-cluster', `default=${peer}`, ...flagsOf(options)],
  ]);
  after(async () => {
    etcd.process.kill('SIGKILL');
    await etcd.ended;
    rmSync(directory, { recursive: true });
  });
  await etcd.until(({ stderr }) => stderr.includes('ready to serve client requests'));
  return url;
};

/** Registers a test twice: against this store, and against etcd. */
export function testWithBothStores(
  name: string,
  work: (start: StartStore, t: TestContext) => Promise<void>,
): void {
  test(name, (t) => work(startRaftwright, t));
  test(`${name}; with etcd`, needsEtcd, (t) => work(startEtcd, t));
}
