/** Real clients of a member that is out of service. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { healthCheckResponse } from '../../../../src/store/api/maintenance.ts';
import type { StoreClient } from '../../../../src/store/client/index.ts';
import { connect } from '../../../../src/store/client/index.ts';
import { startCluster, startStore } from '../../../../src/store/embedded/index.ts';
import { CallNotStartedError, GrpcClient } from '../../../../src/store/rpc/grpc/client.ts';
import { freePorts } from '../../../support/free-ports.ts';
import { hangMs, run } from '../../../support/process.ts';
import { Members, post } from '../members.ts';
import { needsSmallDisk, SmallDisk } from '../space/small-disk.ts';

const needsEtcdctl = {
  skip: spawnSync('etcdctl', ['version']).status !== 0 && 'etcdctl is not installed',
};

/** Fills a disk, and writes more than its member has reserved. */
async function overfill(disk: SmallDisk, client: StoreClient<string>): Promise<void> {
  disk.fillFreeSpace();
  for (let count = 0; count < 12; count++)
    await client.put('large', randomBytes(750_000).toString('base64'));
}

test('clients fail over from a follower with a full disk', needsSmallDisk, async (t) => {
  const members = await Members.unstarted(3, ['--election-timeout=1000']);
  const disk = await SmallDisk.mount(64);
  members.setFlags(2, '--data-dir', `${disk.path}/data`);
  await Promise.all([members.restart(0), members.restart(1)]);
  await members.restart(2);
  const endpoints = members.endpoints.split(',');
  const [port = 0, url] = [members.ports[2], `http://${endpoints[2]}`];
  const writer = connect({ endpoints: endpoints.slice(0, 2), timeoutMs: hangMs });
  // Each client connects to a random member first.
  const clients = Array.from({ length: 20 }, () => connect({ endpoints, timeoutMs: hangMs }));
  t.after(() => {
    for (const client of [writer, ...clients]) client.close();
  });
  const watches = clients.slice(0, 10).map((client) => client.watch('key'));
  await Promise.all(watches.map(({ ready }) => ready));
  const body = JSON.stringify({ create_request: { key: btoa('key') } });
  const jsonWatch = await fetch(`${url}/v3/watch`, { method: 'POST', body });

  await overfill(disk, writer);
  await members.untilLogged(2, /out of service/);
  await writer.put('key', 'changed');

  await t.test(
    'clients of an out-of-service member continue their watches and writes on other members',
    async () => {
      for (const watch of watches) assert.equal((await watch.next()).value?.value, 'changed');
      for (const client of clients) await client.put('other', '');
    },
  );

  await t.test(
    'etcdctl retries a write that an out-of-service member rejects',
    needsEtcdctl,
    async () => {
      const { stderr } = await run('etcdctl', [
        `--endpoints=${url}`,
        '--command-timeout=60s',
        'put',
        'a',
        'b',
      ]);
      assert.match(stderr, /"attempt":1,/);
    },
  );

  await t.test(
    'the JSON gateway of an out-of-service member ends its streams, and answers new requests with 503',
    async () => {
      assert.match(await jsonWatch.text(), /out of service/);
      assert.equal((await post(port, 'kv/range', { key: btoa('key') })).status, 503);
    },
  );

  await t.test(
    'an out-of-service member refuses a new gRPC stream, so the client knows that the call was never processed',
    async () => {
      const client = await GrpcClient.connect(port);
      const renewal = client.unary('/etcdserverpb.Lease/LeaseKeepAlive', new Uint8Array(0));
      await assert.rejects(
        renewal.finally(() => client.close()),
        CallNotStartedError,
      );
    },
  );

  await t.test(
    'an out-of-service member sends GOAWAY on a connection after rejecting a call on it',
    async () => {
      const session = connectHttp2(url);
      session.request({ ':method': 'POST', ':path': '/v3/kv/range' }).end('{}').resume();
      await once(session, 'goaway');
      session.destroy();
    },
  );

  await t.test(
    'on an out-of-service member, /health reports the cause, and the Status RPC still succeeds',
    async () => {
      assert.match(await (await fetch(`${url}/health`)).text(), /"false".*(space|out of service)/);
      assert.equal((await post(port, 'maintenance/status', {})).status, 200);
    },
  );
});

test(
  'a program whose embedded member has a full disk loses its lock to another program',
  needsSmallDisk,
  async () => {
    const disk = await SmallDisk.mount(64);
    const largeDisk = await SmallDisk.mount(1024);
    const ports = await freePorts(3);
    const peers = ports.map((port, at) => `n${at}=127.0.0.1:${port}`).join();
    const start = (name: string, { path }: SmallDisk) =>
      startStore({ name, peers, directory: `${path}/${name}`, timeoutMs: hangMs, log() {} });
    await using first = await start('n0', largeDisk);
    await using second = await start('n1', largeDisk);
    await second.ready;
    await using full = await start('n2', disk);
    await full.ready;
    const lock = await full.client.lock('job', { ttlSeconds: 5 });

    await overfill(disk, first.client);

    await first.client.lock('job');
    assert.ok(lock.signal.aborted);
  },
);

test(
  'a partitioned member rejects the first logins of etcdctl, and issues a local auth token only when etcdctl retries',
  needsEtcdctl,
  async () => {
    await using cluster = await startCluster(3, { rootPassword: 'secret', timeoutMs: hangMs });
    const member = await cluster.leader();
    await cluster.partition(member);
    const client = await GrpcClient.connect(Number(new URL(member.endpoint).port));
    const check = () => client.unary('/grpc.health.v1.Health/Check', new Uint8Array(0));
    while (healthCheckResponse.decode(await check()).status === 1) await setTimeout(100);
    client.close();

    const flags = [
      `--endpoints=${member.endpoint}`,
      '--user=root:secret',
      '--dial-timeout=60s',
      '--command-timeout=60s',
    ];
    const { status, stderr } = await run('etcdctl', [...flags, 'endpoint', 'status']);

    assert.equal(status, 0, stderr);
    assert.match(stderr, /there is no connection available/);
  },
);
