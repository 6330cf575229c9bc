/** The stored scrapes of a node become OpenMetrics. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RunFiles } from '../../../../src/lab/run/recorded/files.ts';
import {
  readScrapes,
  scrapesAsOpenMetrics,
} from '../../../../src/lab/run/recorded/scrapes-openmetrics.ts';
import { repositoryFile } from '../../../support/process.ts';

test('a stored file of scrapes yields a point of each series at each scrape', () => {
  const scrapes = readScrapes(new RunFiles(repositoryFile('test/lab/run/recorded/scrapes')), 'n1');
  const text = [...scrapesAsOpenMetrics([{ target: ['node="n1"'], scrapes }], new Set())].join('');
  const valuesOf = (series: string): string[] =>
    text
      .split('\n')
      .flatMap((line) => (line.startsWith(`${series} `) ? (line.split(' ')[1] ?? '') : []));
  assert.match(text, /^# TYPE raft_election_reasons counter$/m);
  assert.deepEqual(valuesOf('raft_election_timeout_seconds{node="n1"}'), ['0.14', '0.14', '0.14']);
  const labels = 'node="n1",kind="command"';
  assert.deepEqual(valuesOf(`kv_batch_requests_bucket{${labels},le="1.0"}`), ['0', '0', '4']);
  assert.deepEqual(valuesOf(`kv_batch_requests_count{${labels}}`), ['0', '0', '5']);
  assert.deepEqual(valuesOf(`kv_batch_requests_sum{${labels}}`), ['0', '0', '6']);
});
