import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { lockRequest } from '../../../../src/store/api/concurrency.ts';
import { rangeRequest } from '../../../../src/store/api/kv.ts';
import { healthCheckRequest, healthCheckResponse } from '../../../../src/store/api/maintenance.ts';
import { GrpcClient } from '../../../../src/store/rpc/grpc/client.ts';
import { Members, post } from '../members.ts';

test('--listen-metrics-urls serves health checks, but no keys', async () => {
  const members = await Members.start(1, ['--listen-metrics-urls', 'http://127.0.0.1:0']);
  const { ports } = members;
  // Port 0 selects a free port. The log must show that port, and not the scheme's default.
  const metricsPort = Number(
    /serving metrics.*"127\.0\.0\.1:(\d{4,})"/.exec(members.logOf(0))?.[1],
  );
  const request = { method: 'POST', body: '{"key":"YQ=="}' };
  const range = async (port = 0): Promise<number> =>
    (await fetch(`http://127.0.0.1:${port}/v3/kv/range`, request)).status;
  assert.deepEqual([await range(ports[0]), await range(metricsPort)], [200, 404]);
  const read = async (path: string): Promise<string> =>
    (await fetch(`http://127.0.0.1:${metricsPort}${path}`)).text();
  assert.equal(await read('/health'), '{"health":"true","reason":""}');
  assert.match(await read('/metrics'), /^etcd_server_has_leader 1$/m);
  const { id, lead } = JSON.parse(await read('/debug/vars'))['raft.status'];
  assert.equal(lead, id);
  assert.doesNotMatch(await read('/'), /<html/);
});

test('the gRPC health service reports SERVING even when the other members are stopped', async () => {
  const members = await Members.start(3);
  await Promise.all([members.kill(1), members.kill(2)]);
  const client = await GrpcClient.connect(members.ports[0] ?? 0);
  const check = async (service: string): Promise<number> => {
    const request = healthCheckRequest.encode({ service });
    const response = await client.unary('/grpc.health.v1.Health/Check', request);
    return healthCheckResponse.decode(response).status;
  };
  assert.equal(await check(''), 1);
  await assert.rejects(check('etcdserverpb.KV'), /unknown service/);

  const watch = (service: string): Promise<number> =>
    new Promise((resolve, reject) => {
      const receiver = {
        onMessage: (response: Buffer) => resolve(healthCheckResponse.decode(response).status),
        onEnd: reject,
      };
      const stream = client.stream('/grpc.health.v1.Health/Watch', {}, receiver);
      stream.send(healthCheckRequest.encode({ service }));
    });
  assert.deepEqual([await watch(''), await watch('etcdserverpb.KV')], [1, 3]);
  client.close();
});

/** Each series in the alerts and the dashboard of etcd's contrib/mixin, with the labels that they use. */
const usedByMixin = [
  ['etcd_disk_backend_commit_duration_seconds_bucket', 'le'],
  ['etcd_disk_wal_fsync_duration_seconds_bucket', 'le'],
  ['etcd_mvcc_db_total_size_in_bytes'],
  ['etcd_mvcc_db_total_size_in_use_in_bytes'],
  ['etcd_network_client_grpc_received_bytes_total'],
  ['etcd_network_client_grpc_sent_bytes_total'],
  ['etcd_network_peer_received_bytes_total'],
  ['etcd_network_peer_round_trip_time_seconds_bucket', 'To', 'le'],
  ['etcd_network_peer_sent_bytes_total'],
  ['etcd_network_peer_sent_failures_total', 'To'],
  ['etcd_server_has_leader'],
  ['etcd_server_leader_changes_seen_total'],
  ['etcd_server_proposals_applied_total'],
  ['etcd_server_proposals_committed_total'],
  ['etcd_server_proposals_failed_total'],
  ['etcd_server_proposals_pending'],
  ['etcd_server_quota_backend_bytes'],
  ['grpc_server_handled_total', 'grpc_code', 'grpc_method', 'grpc_service', 'grpc_type'],
  ['grpc_server_handling_seconds_bucket', 'grpc_method', 'grpc_type', 'le'],
  ['grpc_server_started_total', 'grpc_service', 'grpc_type'],
  ['process_resident_memory_bytes'],
] as const;

test("a member exports the metrics that etcd's dashboard and alerts use", async () => {
  const members = await Members.start(2);
  const { ports } = members;
  await post(ports[0], 'kv/put', { key: 'YQ==' });
  const both = [{ requestPut: { key: 'Yg==' } }, { requestDeleteRange: { key: 'YQ==' } }];
  await post(ports[0], 'kv/txn', { success: [{ requestRange: { key: 'YQ==' } }, ...both] });
  const client = await GrpcClient.connect(ports[0] ?? 0);
  await client.unary('/etcdserverpb.KV/Range', rangeRequest.encode({ key: 'a' }));
  client.close();
  const scrape = async (at: number): Promise<string> =>
    (await fetch(`http://127.0.0.1:${ports[at]}/metrics`)).text();
  const metrics = await scrape(0);
  const range = 'grpc_method="Range",grpc_service="etcdserverpb.KV",grpc_type="unary"';
  for (const series of [
    `grpc_server_started_total{${range}}`,
    `grpc_server_handled_total{grpc_code="OK",${range}}`,
    `grpc_server_handling_seconds_count{${range}}`,
    'etcd_disk_wal_fsync_duration_seconds_count',
    'etcd_mvcc_db_total_size_in_bytes',
    'etcd_mvcc_db_total_size_in_use_in_bytes',
    'etcd_network_client_grpc_received_bytes_total',
    'etcd_network_client_grpc_sent_bytes_total',
    'etcd_network_peer_received_bytes_total',
    'etcd_network_peer_sent_bytes_total',
    'etcd_server_has_leader',
    'etcd_server_leader_changes_seen_total',
    'etcd_server_proposals_applied_total',
    'etcd_server_proposals_committed_total',
    'etcd_server_quota_backend_bytes',
    'os_fd_used',
    'process_resident_memory_bytes',
  ]) {
    const line = metrics.split('\n').find((text) => text.startsWith(`${series} `));
    assert.ok(Number(line?.slice(series.length)) > 0, `${series}: ${line}`);
  }
  const counts = { put_total: 2, range_total: 2, delete_total: 1, txn_total: 1 };
  for (const [name, count] of Object.entries(counts)) {
    assert.match(metrics, new RegExp(`^etcd_mvcc_${name} ${count}$`, 'm'));
  }
  assert.match(metrics, /^etcd_debugging_mvcc_keys_total 1$/m);
  assert.match(metrics, /^etcd_server_version\{server_version="3\.6\.\d+"\} 1$/m);
  assert.match(metrics, /^etcd_server_proposals_pending \d/m);
  assert.match(metrics, /^etcd_server_proposals_failed_total\{reason="\w+"\} \d/m);
  // Only the leader measures round trips.
  const combinedMetrics = metrics + (await scrape(1));
  for (const [name, ...labels] of usedByMixin) {
    const pairs = labels.map((label) => `(?=.*[{,]${label}=")`).join('');
    assert.match(combinedMetrics, new RegExp(`^${name}${pairs}[{ ]`, 'm'));
  }

  const id = /^etcd_server_id\{server_id="(\w+)"/m.exec(await scrape(1))?.[1];
  const failures = async (): Promise<number> =>
    Number(new RegExp(`_sent_failures_total\\{To="${id}"\\} (\\d+)`).exec(await scrape(0))?.[1]);
  const before = await failures();
  assert.ok(before >= 0);
  await members.kill(1);
  // etcd's alert on peer failures needs the counter to keep rising while the peer is down.
  while ((await failures()) < before + 2) await setTimeout(20);
  assert.match(
    await scrape(0),
    new RegExp(`^etcd_network_active_peers.*Remote="${id}"\\} 0$`, 'm'),
  );
});

test("Lock calls are counted, but not timed, so that waiting does not fire etcd's alert on slow requests", async () => {
  const [port = 0] = (await Members.start(1)).ports;
  const client = await GrpcClient.connect(port);
  await client.unary('/v3lockpb.Lock/Lock', lockRequest.encode({ name: 'lock' }));
  client.close();
  const metrics = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
  assert.match(metrics, /^grpc_server_handled_total\{grpc_code="OK",grpc_method="Lock".* 1$/m);
  assert.doesNotMatch(metrics, /^grpc_server_handling_seconds.*"Lock"/m);
});

test('metrics are exported when the keys are on disk', async () => {
  const { ports } = await Members.start(1, ['--keys-in-memory-bytes', '0']);
  await post(ports[0], 'kv/put', { key: 'YQ==' });
  const metrics = await (await fetch(`http://127.0.0.1:${ports[0]}/metrics`)).text();
  assert.match(metrics, /^etcd_mvcc_put_total 1$/m);
});
