/** End-to-end tests of the store, with members as processes, real clients, and kill -9. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import {
  compactionRequest,
  deleteRangeRequest,
  type KeyValue,
  putRequest,
} from '../../../src/store/api/kv.ts';
import {
  leaseGrantRequest,
  leaseGrantResponse,
  leaseKeepAliveResponse,
  leaseRequest,
} from '../../../src/store/api/lease.ts';
import { statusResponse } from '../../../src/store/api/maintenance.ts';
import {
  type WatchResponse,
  watchCreateRequest,
  watchRequest,
  watchResponse,
} from '../../../src/store/api/watch.ts';
import { GrpcClient } from '../../../src/store/rpc/grpc/client.ts';
import { codes, type GrpcError } from '../../../src/store/rpc/grpc/status.ts';
import { freePorts } from '../../support/free-ports.ts';
import { repositoryFile, run } from '../../support/process.ts';
import { Members } from './members.ts';
import { Writers } from './writers.ts';

const hasEtcdctl = spawnSync('etcdctl', ['version']).status === 0;
const etcdctl = { skip: hasEtcdctl ? false : 'etcdctl is not installed' };

test('etcdctl works with the store', etcdctl, async () => {
  const { endpoints } = await Members.start(1);
  const ctl = async (...args: readonly string[]): Promise<string> => {
    const flags = ['--endpoints', endpoints, '--command-timeout', '1000s', ...args];
    const { status, stdout, stderr } = await run('etcdctl', flags, { ETCDCTL_API: '3' });
    assert.equal(status, 0, `${args.join(' ')}: ${stderr}`);
    return stdout;
  };
  assert.equal(await ctl('put', 'greeting', 'hello'), 'OK\n');
  assert.equal(await ctl('get', 'greeting'), 'greeting\nhello\n');
  await ctl('put', 'greeting', 'goodbye');
  assert.equal(await ctl('get', 'greeting', '--rev', '2', '--print-value-only'), 'hello\n');
  assert.equal(await ctl('del', 'g', '--prefix'), '1\n');
  assert.match(await ctl('compact', '4'), /^compacted revision 4/);
  assert.match(await ctl('member', 'list'), /started, n0, http/);
  await ctl('endpoint', 'health');
  assert.match(await ctl('endpoint', 'status'), /3\.6\.\d+/);
});

test('after a kill of any member, acknowledged writes and leases remain, and watches miss nothing', async () => {
  const members = await Members.start(3);
  const writers = new Writers(members.ports);
  const watcher = new ResumingWatcher(members.ports);
  const lease = await grantLease(members.ports);
  const renewals = keepRenewing(members.ports, lease, () => writers.isWriting);
  for (const at of [0, 1, 2, 0]) {
    await writers.waitForWrites();
    await members.kill(at);
    await writers.waitForWrites();
    await members.restart(at);
  }
  await writers.waitForWrites();
  const keys = await writers.stopAndVerify();
  assert.ok((await renewals) > 0);
  const hasLease = keys.some(({ key }) => key === 'leased');
  assert.ok(hasLease, 'a renewed lease must not expire');
  await watcher.end(keys);
});

/** Watches all keys, and resumes on the next member when one fails. */
class ResumingWatcher {
  readonly #ports: readonly number[];
  readonly #values = new Map<string, string>();
  #lastRevision = 1;
  #client: GrpcClient | null = null;
  #isStopped = false;

  constructor(ports: readonly number[]) {
    this.#ports = ports;
    void this.#watch(0);
  }

  async #watch(at: number): Promise<void> {
    const port = this.#ports[at % this.#ports.length] ?? 0;
    const client = await GrpcClient.connect(port).catch(() => null);
    this.#client = client;
    const resume = (): void => {
      if (!this.#isStopped) setTimeout(() => void this.#watch(at + 1), 10);
    };
    if (client === null) return resume();
    const stream = client.stream(
      '/etcdserverpb.Watch/Watch',
      {},
      {
        onMessage: (bytes) => this.#onResponse(watchResponse.decode(bytes)),
        onEnd: resume,
      },
    );
    const startRevision = this.#lastRevision + 1;
    const createRequest = { key: '\0', rangeEnd: '\0', startRevision };
    stream.send(watchRequest.encode({ createRequest: watchCreateRequest.create(createRequest) }));
  }

  #onResponse({ events }: WatchResponse): void {
    for (const { kv } of events) {
      assert.ok(
        kv !== undefined && kv.modRevision === this.#lastRevision + 1,
        'revision skipped or repeated',
      );
      this.#lastRevision = kv.modRevision;
      this.#values.set(kv.key, kv.value);
    }
  }

  /** Waits until the watch has seen exactly these key-value pairs, and then cancels it. */
  async end(kvs: readonly KeyValue[]): Promise<void> {
    const last = Math.max(...kvs.map(({ modRevision }) => modRevision));
    while (this.#lastRevision < last) await new Promise((resolve) => setTimeout(resolve, 10));
    this.#isStopped = true;
    this.#client?.close();
    assert.deepEqual(this.#values, new Map(kvs.map(({ key, value }) => [key, value])));
  }
}

/** Grants a short lease, and attaches a key to it. */
async function grantLease([port = 0]: readonly number[]): Promise<bigint> {
  const client = await GrpcClient.connect(port);
  const request = leaseGrantRequest.encode({ TTL: 30 });
  const { ID } = leaseGrantResponse.decode(
    await client.unary('/etcdserverpb.Lease/LeaseGrant', request),
  );
  const put = putRequest.encode({ key: 'leased', value: 'yes', lease: ID });
  await client.unary('/etcdserverpb.KV/Put', put);
  client.close();
  return ID;
}

/** Renews a lease on each member in turn. Returns the number of confirmed renewals. */
async function keepRenewing(
  ports: readonly number[],
  ID: bigint,
  shouldContinue: () => boolean,
): Promise<number> {
  let confirmed = 0;
  for (let at = 0; shouldContinue(); at++) {
    const client = await GrpcClient.connect(ports[at % ports.length] ?? 0).catch(() => null);
    if (client !== null) {
      const renewal = client.unary(
        '/etcdserverpb.Lease/LeaseKeepAlive',
        leaseRequest.encode({ ID }),
      );
      const { TTL } = await renewal.then(
        (bytes) => leaseKeepAliveResponse.decode(bytes),
        () => ({ TTL: null }),
      );
      assert.notEqual(TTL, 0, 'the lease must still exist');
      if (TTL !== null) confirmed++;
      client.close();
    }
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
  return confirmed;
}

test('a store over its quota rejects puts until keys are deleted and compacted', async () => {
  const { ports } = await Members.start(1, ['--quota-backend-bytes', '100000']);
  const client = await GrpcClient.connect(ports[0] ?? 0);
  const call = (method: string, request: Uint8Array) =>
    client.unary(`/etcdserverpb.${method}`, request);
  const put = (): Promise<unknown> =>
    call('KV/Put', putRequest.encode({ key: 'a', value: 'x'.repeat(50_000) }));
  const status = async () =>
    statusResponse.decode(await call('Maintenance/Status', Buffer.alloc(0)));
  for (let times = 0; times < 2; times++) await put();
  await assert.rejects(put(), /etcdserver: mvcc: database space exceeded/);
  assert.match((await status()).errors.join(), /alarm:NOSPACE/);
  await call('KV/DeleteRange', deleteRangeRequest.encode({ key: 'a' }));
  await call('KV/Compact', compactionRequest.encode({ revision: 4, physical: true }));
  await put();
  assert.deepEqual((await status()).errors, []);
  client.close();
});

test('a member that can no longer write its files exits and logs the reason', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-full-'));
  const [port = 0] = await freePorts(1);
  const url = `http://127.0.0.1:${port}`;
  const flags = `--data-dir '${directory}' --listen-client-urls ${url} --log-level fatal`;
  // Limit files to a few kilobytes, so that the member's writes fail.
  const script = `ulimit -f 8; exec '${repositoryFile('bin/raftwright')}' serve ${flags}`;
  const { status, stderr } = await run('/bin/sh', ['-c', script]);
  rmSync(directory, { recursive: true });
  assert.equal(status, 1, stderr);
  assert.match(stderr, /EFBIG/);
});

test('a member whose address is in use fails to start, and exits promptly', async () => {
  const { ports } = await Members.start(1);
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-taken-'));
  const url = `http://127.0.0.1:${ports[0]}`;
  const flags = ['serve', '--data-dir', directory, '--listen-client-urls', url];
  const { status, stderr } = await run(repositoryFile('bin/raftwright'), flags);
  rmSync(directory, { recursive: true });
  assert.equal(status, 1, stderr);
  assert.match(stderr, /EADDRINUSE/);
});

test('a member shuts down gracefully on a signal, exits with that signal, and restarts with its data', async () => {
  const members = await Members.start(1);
  const put = async () => {
    const client = await GrpcClient.connect(members.ports[0] ?? 0);
    const request = putRequest.encode({ key: 'a', value: 'b', prevKv: true });
    const response = await client.unary('/etcdserverpb.KV/Put', request);
    client.close();
    return response.toString('latin1');
  };
  await put();
  const watching = await GrpcClient.connect(members.ports[0] ?? 0);
  const watchEnds = new Promise<GrpcError | null>((resolve) => {
    watching.stream('/etcdserverpb.Watch/Watch', {}, { onMessage() {}, onEnd: resolve });
  });
  assert.equal(await members.kill(0, 'SIGTERM'), 'SIGTERM');
  const reason = await watchEnds;
  assert.equal(reason?.code, codes.unavailable);
  // The error must not be one of etcd's own, which client libraries pass to the application instead of retrying.
  assert.doesNotMatch(reason.message, /etcdserver/);
  await members.restart(0);
  assert.match(await put(), /a.*b/s);
});
