/** The metrics of running nodes, read by a parser, by `promtool` and by Prometheus. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { freePort } from '../../support/free-ports.ts';
import { Child, hangMs } from '../../support/process.ts';
import { runLoad, startLiveCluster } from './live-cluster.ts';

/** The metric names that are part of the public interface. */
const names = `
  raft_term raft_is_leader raft_has_leader raft_is_learner raft_state raft_node_info
  raft_leader_changes_seen_total raft_leaderless_seconds_total raft_members raft_commit_index
  raft_applied_index raft_durable_index raft_first_log_index raft_last_log_index raft_log_entries
  raft_log_size_bytes raft_leader_last_contact_timestamp_seconds
  raft_quorum_last_ack_timestamp_seconds raft_elections_started_total raft_elections_won_total
  raft_vote_requests_total raft_step_downs_total raft_election_duration_seconds
  raft_leadership_transfers_total raft_peer_match_index raft_peer_next_index
  raft_peer_inflight_messages raft_peer_state raft_peer_last_contact_timestamp_seconds
  raft_peer_round_trip_time_seconds raft_messages_sent_total raft_messages_received_total
  raft_messages_dropped_total raft_peer_sent_bytes_total raft_peer_received_bytes_total
  raft_append_rejections_total raft_append_batch_entries raft_proposals_total
  raft_proposals_failed_total raft_proposals_pending raft_commit_duration_seconds
  raft_apply_duration_seconds raft_apply_batch_entries raft_reads_total
  raft_read_index_duration_seconds raft_forwarded_requests_total raft_wal_fsync_duration_seconds
  raft_wal_write_duration_seconds raft_wal_written_bytes_total raft_wal_size_bytes
  raft_wal_segments raft_wal_repairs_total raft_snapshot_create_duration_seconds
  raft_snapshot_install_duration_seconds raft_snapshots_sent_total raft_snapshots_installed_total
  raft_log_compacted_entries_total raft_snapshot_last_index raft_snapshot_size_bytes
  raft_tick_delay_seconds kv_requests_total kv_request_duration_seconds kv_requests_inflight
  kv_duplicate_requests_total kv_keys kv_size_bytes maelstrom_messages_received_total
  maelstrom_messages_sent_total maelstrom_errors_sent_total maelstrom_malformed_lines_total
  maelstrom_stdout_buffered_bytes process_cpu_seconds_total process_resident_memory_bytes
  process_start_time_seconds process_open_fds process_max_fds nodejs_eventloop_lag_seconds
  nodejs_eventloop_lag_min_seconds nodejs_eventloop_lag_max_seconds
  nodejs_eventloop_lag_mean_seconds nodejs_eventloop_lag_stddev_seconds
  nodejs_eventloop_lag_p50_seconds nodejs_eventloop_lag_p90_seconds
  nodejs_eventloop_lag_p99_seconds nodejs_gc_duration_seconds nodejs_heap_size_used_bytes
  nodejs_version_info`
  .trim()
  .split(/\s+/);

const openMetrics = 'application/openmetrics-text;version=1.0.0';

/** Skips a test if `tool`, which comes from Debian's `prometheus` package, is not installed. */
function requiresTool(tool: string): { readonly skip: string | false } {
  const isInstalled = spawnSync(tool, ['--version']).status === 0;
  return { skip: isInstalled ? false : `${tool} is not installed: run make tools` };
}

test('every public metric has samples in a running cluster, in both exposition formats', {
  timeout: hangMs,
}, async (t) => {
  const cluster = await startLiveCluster(t);
  await runLoad(cluster);
  for (const [accept, type] of [
    ['text/plain', /^text\/plain; version=0\.0\.4;/],
    [openMetrics, /^application\/openmetrics-text; version=1\.0\.0;/],
  ] as const) {
    const scrapeAll = () =>
      Promise.all(cluster.names.map((_, node) => cluster.scrape(node, accept)));
    let scrapes = await scrapeAll();
    // The event loop lag is exported only if the node has sampled it since its last scrape.
    while (!scrapes.some(({ text }) => /^nodejs_eventloop_lag_min/m.test(text))) {
      await setTimeout(50);
      scrapes = await scrapeAll();
    }
    for (const scrape of scrapes) assert.match(scrape.type, type);
    const samples = scrapes
      .flatMap(({ text }) => text.split('\n'))
      .filter((line) => !line.startsWith('#'));
    const missing = names.filter(
      (name) => !samples.some((line) => new RegExp(`^${name}(_count)?[{ ]`).test(line)),
    );
    assert.deepEqual(missing, [], accept);
    assert.ok(!samples.some((line) => line.endsWith(' NaN')), 'no sample is NaN');
  }
});

test('the bytes that a node counts as sent match the bytes that its peer counts as received', async (t) => {
  const cluster = await startLiveCluster(t, 2);
  await runLoad(cluster);
  const value = (text: string, name: string): number =>
    Number(new RegExp(`^${name}\\S* (\\d+)$`, 'm').exec(text)?.[1]);
  const before = (await cluster.scrape(0)).text;
  const between = (await cluster.scrape(1)).text;
  const after = (await cluster.scrape(0)).text;
  const received = value(between, 'raft_peer_received_bytes_total');
  assert.ok(
    received >= value(before, 'raft_peer_sent_bytes_total'),
    'all bytes sent earlier were received',
  );
  assert.ok(
    received <= value(after, 'raft_peer_sent_bytes_total'),
    'no more bytes were received than sent',
  );
  assert.ok(received > 10_000, `${received} bytes`);
});

test("a node's metrics pass promtool", requiresTool('promtool'), async (t) => {
  const cluster = await startLiveCluster(t);
  await runLoad(cluster);
  for (const node of cluster.names.keys()) {
    const { text } = await cluster.scrape(node);
    const options = { input: text, encoding: 'utf8', timeout: hangMs } as const;
    const { status, stdout, stderr } = spawnSync('promtool', ['check', 'metrics'], options);
    assert.deepEqual([status, stdout, stderr], [0, '', '']);
  }
});

test('Prometheus scrapes a node, including exemplars', requiresTool('prometheus'), async (t) => {
  const cluster = await startLiveCluster(t);
  await runLoad(cluster);
  const directory = await mkdtemp(join(tmpdir(), 'raftwright-prometheus-'));
  const config = join(directory, 'prometheus.yml');
  const targets = cluster.ports.map((port) => `127.0.0.1:${port}`);
  await writeFile(
    config,
    JSON.stringify({
      global: { scrape_interval: '1s', scrape_timeout: '1s' },
      scrape_configs: [{ job_name: 'raft', static_configs: [{ targets }] }],
    }),
  );
  const address = `127.0.0.1:${await freePort()}`;
  const prometheus = new Child('prometheus', [
    `--config.file=${config}`,
    `--storage.tsdb.path=${join(directory, 'data')}`,
    `--web.listen-address=${address}`,
    '--enable-feature=exemplar-storage',
  ]);
  t.after(async () => {
    prometheus.process.kill('SIGKILL');
    await prometheus.ended;
    await rm(directory, { recursive: true, force: true });
  });
  const queryApi = async (path: string): Promise<unknown> => {
    const signal = AbortSignal.timeout(hangMs);
    const response = await fetch(`http://${address}/api/v1/${path}`, { signal }).catch(() => null);
    const answer = (await response?.json().catch(() => null)) as { readonly data?: unknown } | null;
    return answer?.data ?? null;
  };
  await until(async () => {
    const data = (await queryApi('targets')) as { activeTargets: { health: string }[] } | null;
    const up = data?.activeTargets.filter(({ health }) => health === 'up') ?? [];
    return up.length === 3 ? up : null;
  });

  const now = (performance.timeOrigin + performance.now()) / 1000;
  const query = `query_exemplars?query=raft_commit_duration_seconds_bucket&start=${now - 600}&end=${now + 600}`;
  const found = await until(async () => {
    const data = (await queryApi(query)) as { exemplars: { labels: object }[] }[] | null;
    return data !== null && data.length > 0 ? data : null;
  });
  assert.match(JSON.stringify(found[0]?.exemplars[0]?.labels), /^\{"log_index":"\d+"\}$/);
});

/** Polls until the result is not null. */
async function until<Found>(poll: () => Promise<Found | null>): Promise<Found> {
  const deadlineMs = performance.now() + hangMs;
  for (;;) {
    const found = await poll();
    if (found !== null) return found;
    assert.ok(performance.now() < deadlineMs, 'timed out while polling Prometheus');
    await setTimeout(50);
  }
}
