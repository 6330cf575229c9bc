/** Evaluates the dashboard's panels on given series with promtool, on virtual time. */

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { dashboard, withVariables } from './dashboard.ts';
import { promtool, withoutPrometheus } from './tools.ts';

const skip = withoutPrometheus;

/** Values by series, in promtool's notation: one every 5 s, from time 0. The `job` label is implied. */
type Scrapes = { readonly [series: string]: string };

/** The values of one query, by their labels other than `job`. */
type Shown = { readonly [labels: string]: number };

/** Asserts the values of each query of a panel at `time`, to three decimal places. */
function assertPanel(title: string, scrapes: Scrapes, time: string, ...expected: Shown[]): void {
  const { targets = [] } = dashboard.panels.find((panel) => panel.title === title) ?? {};
  assert.equal(targets.length, expected.length, title);
  const unitTest = {
    interval: '5s',
    input_series: Object.entries(scrapes).map(([series, values]) => ({
      series: series.replace('{', '{job="raftwright",'),
      values,
    })),
    promql_expr_test: targets.map(({ expr }, position) => ({
      expr: `round(sum without (job) (${withVariables(expr)}), 0.001)`,
      eval_time: time,
      exp_samples: Object.entries(expected[position] ?? {}).map(([labels, value]) => ({
        labels: `{${labels}}`,
        value,
      })),
    })),
  };
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-panels-'));
  const file = join(directory, 'test.json'); // JSON is YAML
  writeFileSync(file, JSON.stringify({ evaluation_interval: '5s', tests: [unitTest] }));
  const { isSuccess, output } = promtool('test', 'rules', file);
  rmSync(directory, { recursive: true });
  assert.ok(isSuccess, output);
}

test('the last contact includes neither the age of the scrape nor clock skew', { skip }, () => {
  // The clock of the leader n0 is 30 s ahead of Prometheus, and that of n1 is 60 s ahead.
  const scrapes = {
    'raft_is_leader{node="n0"}': '1 1',
    'raft_scrape_timestamp_seconds{node="n0"}': '30 35',
    'raft_quorum_last_ack_timestamp_seconds{node="n0"}': '29.9 34.9',
    'raft_peer_last_contact_timestamp_seconds{node="n0",peer="n1"}': '29.9 34.9',
    'raft_peer_last_contact_timestamp_seconds{node="n0",peer="n2"}': '23 23',
    'raft_is_leader{node="n1"}': '0 0',
    'raft_scrape_timestamp_seconds{node="n1"}': '60 65',
    'raft_leader_last_contact_timestamp_seconds{node="n1"}': '59.95 64.95',
    'raft_peer_last_contact_timestamp_seconds{node="n1",peer="n0"}': '59.95 64.95',
  };
  assertPanel('Last contact', scrapes, '9s', { 'node="n1"': 0.05 }, { 'node="n0"': 0.1 });
  assertPanel('Last contact with peers', scrapes, '9s', {
    'node="n0",peer="n1"': 0.1,
    'node="n0",peer="n2"': 12,
  });
});

test('panels that join series work while the series of two test runs overlap', { skip }, () => {
  const scrapes = Object.fromEntries(
    ['node="n0",test_run="a"', 'node="n0",test_run="b"'].flatMap((node) => [
      [`raft_state{${node},state="follower"}`, '0'],
      [`raft_state{${node},state="pre_candidate"}`, '0'],
      [`raft_state{${node},state="candidate"}`, '0'],
      [`raft_state{${node},state="leader"}`, '1'],
      [`raft_peer_state{${node},peer="n1",state="replicate"}`, '0'],
      [`raft_peer_state{${node},peer="n1",state="probe"}`, '1'],
      [`raft_peer_state{${node},peer="n1",state="snapshot"}`, '0'],
      [`raft_last_log_index{${node}}`, '10'],
      [`raft_peer_match_index{${node},peer="n1"}`, '7'],
    ]),
  );
  assertPanel('Roles', scrapes, '0s', { 'node="n0"': 4 });
  assertPanel('Follower replication state', scrapes, '0s', { 'node="n0",peer="n1"': 2 });
  assertPanel('Lag of followers', scrapes, '0s', {
    'node="n0",peer="n1",test_run="a"': 3,
    'node="n0",peer="n1",test_run="b"': 3,
  });
});

test('a restarted node that catches up does not raise the commit rate', { skip }, () => {
  const scrapes = {
    'raft_commit_index{node="n0"}': '10000+50x24',
    'raft_commit_index{node="n1"}': '_x18 0 10950+50x5',
  };
  assertPanel('Committed', scrapes, '2m', { '': 10 });
});
