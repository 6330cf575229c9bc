/** Runs a real etcd process, and fills its log with requests of every kind. */

import { spawnSync } from 'node:child_process';
import { after } from 'node:test';
import { freePorts } from '../../../support/free-ports.ts';
import { Child } from '../../../support/process.ts';
import { post } from '../members.ts';

export const skip: string | false =
  spawnSync('/bin/sh', ['-c', 'etcd --version']).status === 0
    ? false
    : 'etcd and etcdutl are not installed: make integration';

export interface MemberConfig {
  readonly port: number;
  readonly peer: string;
  /** The member's flags, except `--initial-cluster`. */
  readonly flags: readonly string[];
}

export async function newMemberConfig(name: string, directory: string): Promise<MemberConfig> {
  const [port = 0, peerPort] = await freePorts(2);
  const [url, peer] = [`http://127.0.0.1:${port}`, `http://127.0.0.1:${peerPort}`];
  const flags = [
    ...['--name', name, '--data-dir', directory],
    ...['--listen-client-urls', url, '--advertise-client-urls', url],
    ...['--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer],
  ];
  return { port, peer, flags };
}

/** Resolves when etcd or the store serves clients. */
export async function startServer(program: string, args: readonly string[]): Promise<Child> {
  const child = new Child(program, [...args]);
  after(() => killAndWait(child));
  await child.until(({ stderr }) => /ready to serve client requests/.test(stderr));
  await child.until(({ stderr }) => /serving (insecure )?client (traffic|requests)/.test(stderr));
  return child;
}

export async function killAndWait(child: Child): Promise<void> {
  child.process.kill('SIGKILL');
  await child.ended;
}

export const b64 = (text: string): string => Buffer.from(text).toString('base64');

/** Sends requests of every kind. etcd rejects many of them, some only at apply time. */
export async function sendAllRequestKinds(port: number): Promise<void> {
  let token: string | undefined;
  const call = (path: string, body: object = {}) => post(port, path, body, token);
  const login = async (name: string, password: string): Promise<void> => {
    token = undefined;
    token = String((await call('auth/authenticate', { name, password })).body['token']);
  };
  const pair = (key: string, more = {}) => ({ key: b64(key), value: b64(`of ${key}`), ...more });
  const put = (key: string, more = {}) => call('kv/put', pair(key, more));
  const putOperations = (key: string) => [{ requestPut: pair(key) }];
  const grant = (name: string, permType: string, key: string, end = '') =>
    call('auth/role/grant', { name, perm: { permType, key: b64(key), range_end: b64(end) } });

  for (const ID of [1, 2, 3]) await call('lease/grant', { ID, TTL: 5000 + ID });
  await call('lease/grant', { ID: 1, TTL: 7 });
  await call('lease/grant', { ID: 4, TTL: 9_000_000_001 });
  for (let at = 0; at < 12; at++) await put(`key ${at % 5}`, { lease: at % 4 });
  await put('no lease', { lease: 99 });
  await put('key 1', { value: '', ignore_value: true });
  await call('kv/deleterange', { key: b64('key 3'), range_end: b64('key 5') });
  await call('lease/revoke', { ID: 2 });
  await call('kv/compaction', { revision: 9 });
  await call('kv/compaction', { revision: 900 });
  for (let round = 0; round < 2; round++) {
    const compare = [{ key: b64('once'), target: 'VERSION', version: 0 }];
    const failure = [{ requestTxn: { success: putOperations('again') } }];
    await call('kv/txn', { compare, success: putOperations('once'), failure });
  }
  for (const revision of [3, 10]) {
    const success = [
      { requestRange: { key: b64('key 0'), revision } },
      ...putOperations(`at ${revision}`),
    ];
    await call('kv/txn', { success });
  }

  await call('maintenance/alarm', { action: 'ACTIVATE', memberID: 5, alarm: 'NOSPACE' });
  await put('refused when full');
  await call('kv/txn', {
    failure: putOperations('x'),
    success: [{ requestDeleteRange: { key: b64('once') } }],
  });
  await call('lease/grant', { ID: 5, TTL: 5000 });
  await call('kv/deleterange', { key: b64('again') });
  await call('maintenance/alarm', { action: 'DEACTIVATE', memberID: 5, alarm: 'NOSPACE' });

  for (const name of ['root', 'app', 'gone']) {
    await call('auth/user/add', { name, password: 'first' });
    await call('auth/role/add', { name });
    await call('auth/user/grant', { user: name, role: name });
  }
  await call('auth/user/add', { name: 'machine', options: { no_password: true } });
  await call('auth/user/changepw', { name: 'app', password: 'second' });
  await grant('app', 'READWRITE', 'app/', 'app0');
  for (const permType of ['WRITE', 'READ']) await grant('app', permType, 'app/');
  await grant('app', 'WRITE', 'revoked');
  await call('auth/role/revoke', { role: 'app', key: b64('revoked') });
  await call('auth/user/revoke', { name: 'gone', role: 'gone' });
  await call('auth/role/delete', { role: 'gone' });
  await call('auth/user/delete', { name: 'gone' });
  await call('auth/enable');
  await put('refused without a user');
  await login('root', 'first');
  await put('of root', { lease: 3 });
  await login('app', 'second');
  await put('app/allowed');
  await put('revoked');
  await put('app/with the lease of root', { lease: 3 });
  await call('kv/deleterange', { key: b64('of root') });
  await call('kv/txn', {
    success: putOperations('app/half'),
    failure: putOperations('other half'),
  });
  await call('lease/revoke', { ID: 3 });
  await call('auth/role/add', { name: 'refused' });
  await login('root', 'first');
  await call('auth/disable');
  token = undefined;
  await put('last');
}
