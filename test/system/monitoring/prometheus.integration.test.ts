/** Tests that a real Prometheus finds a cluster's nodes through file-based service discovery, and scrapes them. */

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { LiveCluster } from '../../maelstrom/live-cluster.ts';
import { hangMs, longTimeoutFlags } from '../../support/process.ts';
import { deepTest } from '../../support/tiers.ts';
import '../../lab/run/harness/long-startup-timeout.ts';
import { expressions } from './dashboard.ts';
import { families } from './families.ts';
import { Prometheus } from './prometheus.ts';
import { withoutPrometheus } from './tools.ts';

const skip = withoutPrometheus;
const timeout = hangMs;
let prometheus: Prometheus;
let cluster: LiveCluster;

before(async () => {
  if (skip !== false) return;
  prometheus = await Prometheus.start();
  cluster = await LiveCluster.start({
    nodeCount: 3,
    latency: { meanMs: 0, distribution: 'constant' },
    args: [...longTimeoutFlags, '--metrics-port', '0', '--metrics-targets', prometheus.targets],
  });
});

after(async () => {
  await cluster?.stop();
  await prometheus?.stop();
});

test('Prometheus discovers and scrapes every node, labelled with its name', {
  skip,
  timeout,
}, async () => {
  const up = await prometheus.until('three targets are up', async () => {
    const series = await prometheus.query('up{job="raftwright"} == 1');
    return series.length === 3 && series;
  });
  assert.deepEqual(up.map(({ metric }) => metric['node']).sort(), ['n0', 'n1', 'n2']);
  for (const { metric } of up) {
    assert.deepEqual(Object.keys(metric).sort(), [
      '__name__',
      'instance',
      'job',
      'node',
      'test_run',
    ]);
  }
});

test('scraped metrics show one leader, which all nodes know', { skip, timeout }, async () => {
  await prometheus.until('one leader, known to all', async () => {
    const [leader, ...more] = await prometheus.query('raft_is_leader == 1');
    if (leader?.metric['node'] !== cluster.leader || more.length > 0) return false;
    return (await prometheus.value('sum(raft_has_leader)')) === 3;
  });
  const members = await prometheus.query('raft_members{role="voter"}');
  assert.deepEqual(new Set(members.map(({ value }) => value)), new Set([3]));
});

test('the scraped commit index grows with writes on every node', { skip, timeout }, async () => {
  const before = await prometheus.until('a commit index', () =>
    prometheus.value('max(raft_commit_index)'),
  );
  for (let count = 0; count < 20; count++) {
    const { reply } = await cluster.ask('n1', { type: 'write', key: count, value: count });
    assert.equal(reply?.type, 'write_ok');
  }
  await prometheus.until('the commit index grows by 20 on all nodes', async () => {
    const minIndex = await prometheus.value('min(raft_commit_index)');
    return minIndex !== undefined && minIndex >= before + 20;
  });
});

test('request metrics count each request once, at the node that answers it', {
  skip,
  timeout,
}, async () => {
  const sent = { n0: 7, n1: 11, n2: 13 };
  for (const [node, count] of Object.entries(sent)) {
    await Promise.all(
      Array.from({ length: count }, () => cluster.ask(node, { type: 'read', key: 0 })),
    );
  }
  const counted = await prometheus.until('all reads are counted', async () => {
    const reads = await prometheus.query('sum by (node) (kv_requests_total{op="read"})');
    return reads.reduce((sum, { value }) => sum + value, 0) >= 31 && reads;
  });
  const byNode = Object.fromEntries(counted.map(({ metric, value }) => [metric['node'], value]));
  assert.deepEqual(byNode, sent);
  const duration = 'sum(kv_request_duration_seconds_count{op="read"})';
  assert.equal(await prometheus.value(duration), 31);
});

test('Prometheus reports the documented type for every metric family', {
  skip,
  timeout,
}, async () => {
  const metadata = (await prometheus.get('metadata')) as {
    readonly [family: string]: readonly { readonly type: string; readonly help: string }[];
  };
  const known = [...families.values()].flatMap((family) => {
    // OpenMetrics names a counter family without the _total suffix.
    const entries = metadata[family.name] ?? metadata[family.name.replace(/_total$/, '')];
    return entries === undefined ? [] : [{ family, told: entries }];
  });
  assert.ok(known.length >= 40, `${known.length} families`);
  for (const { family, told: entries } of known) {
    const types = new Set(entries.map(({ type }) => type));
    assert.deepEqual(types, new Set([family.type]), family.name);
  }
  // Every family that a node exports must be documented.
  const names = new Set(
    [...families.keys()].flatMap((name) => [name, name.replace(/_total$/, '')]),
  );
  assert.deepEqual(
    Object.keys(metadata).filter((name) => !names.has(name)),
    [],
  );
});

test('every expression of the dashboard can be evaluated', { skip, timeout }, async () => {
  for (const expression of expressions()) await prometheus.query(expression);
});

test('every alert can be evaluated, and a healthy cluster raises none', {
  skip,
  timeout,
}, async () => {
  const { groups } = (await prometheus.get('rules?type=alert')) as {
    readonly groups: readonly {
      readonly rules: readonly { readonly name: string; readonly health: string }[];
    }[];
  };
  const rules = groups.flatMap((group) => group.rules);
  assert.ok(rules.length >= 15);
  for (const { name, health } of rules) assert.equal(health, 'ok', name);
  assert.deepEqual(await prometheus.query('ALERTS{alertstate="firing"}'), []);
});

deepTest(
  'Prometheus reports a killed node as down, and rediscovers it at its new port',
  {
    skip,
    timeout,
  },
  async () => {
    const follower = cluster.nodes.find((node) => node !== cluster.leader) ?? '';
    const instanceWithUp = async (value: number): Promise<string | false> => {
      const [series] = await prometheus.query(`up{node="${follower}"} == ${value}`);
      return series?.metric['instance'] ?? false;
    };
    const before = await prometheus.until('the node is up', () => instanceWithUp(1));
    cluster.processes.kill([follower]);
    assert.equal(await prometheus.until('the node is down', () => instanceWithUp(0)), before);
    await prometheus.until('the alert is pending', async () => {
      const alert = `ALERTS{alertname="RaftwrightMemberDown",node="${follower}"}`;
      return (await prometheus.query(alert)).length === 1;
    });
    cluster.processes.startAll();
    const after = await prometheus.until('the node is up again', async () => {
      const instance = await instanceWithUp(1);
      return instance !== before && instance;
    });
    assert.notEqual(after, before);
    await prometheus.until('the old target is removed', async () => {
      return (await prometheus.query('up{job="raftwright"}')).length === 3;
    });
  },
);
