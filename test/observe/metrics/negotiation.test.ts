/** The text format depends on the client's Accept header. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { negotiate } from '../../../src/observe/metrics/negotiation.ts';
import { openMetricsFormat } from '../../../src/observe/metrics/openmetrics-format.ts';
import { textFormat } from '../../../src/observe/metrics/text-format.ts';
import { createRandom, nextInteger } from '../../../src/raft/index.ts';

const name = new Map([
  [textFormat, 'text'],
  [openMetricsFormat, 'openmetrics'],
]);

/** Returns the name of the format that an Accept header selects. */
function chosen(accept: string | undefined): string | undefined {
  return name.get(negotiate(accept, [textFormat, openMetricsFormat]));
}

test('Accept: a client without a preference gets the Prometheus text format', () => {
  assert.equal(chosen(undefined), 'text');
  assert.equal(chosen(''), 'text');
  assert.equal(chosen('*/*'), 'text');
  assert.equal(chosen('text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8'), 'text');
});

test('Accept: the headers that Prometheus sends select OpenMetrics', () => {
  const headers = [
    // Prometheus 2.42
    'application/openmetrics-text;version=1.0.0,application/openmetrics-text;version=0.0.1;q=0.75,text/plain;version=0.0.4;q=0.5,*/*;q=0.1',
    // Prometheus 2.42 with native histograms, for which it prefers a format that is not offered here
    'application/vnd.google.protobuf;proto=io.prometheus.client.MetricFamily;encoding=delimited,application/openmetrics-text;version=1.0.0;q=0.8,application/openmetrics-text;version=0.0.1;q=0.75,text/plain;version=0.0.4;q=0.5,*/*;q=0.1',
    // Prometheus 3
    'application/openmetrics-text;version=1.0.0;escaping=allow-utf-8;q=0.6,application/openmetrics-text;version=0.0.1;q=0.5,text/plain;version=1.0.0;escaping=allow-utf-8;q=0.4,text/plain;version=0.0.4;q=0.3,*/*;q=0.2',
  ];
  for (const header of headers) assert.equal(chosen(header), 'openmetrics', header);
});

test('Accept: the format with the highest q-value wins', () => {
  assert.equal(chosen('text/plain;q=0.3,application/openmetrics-text;q=0.4'), 'openmetrics');
  assert.equal(chosen('application/openmetrics-text;q=0.4,text/plain;q=0.5'), 'text');
  assert.equal(chosen('text/plain;q=0.001,application/openmetrics-text;q=0'), 'text');
});

test('Accept: ties are broken by specificity, then by order in the header', () => {
  assert.equal(chosen('*/*,application/openmetrics-text'), 'openmetrics');
  assert.equal(chosen('text/*,application/openmetrics-text'), 'openmetrics');
  assert.equal(chosen('application/openmetrics-text,text/plain'), 'openmetrics');
  assert.equal(chosen('text/plain,application/openmetrics-text'), 'text');
});

test('Accept: the most specific range determines the q-value, regardless of its position', () => {
  assert.equal(chosen('*/*;q=1,text/plain;q=0.1'), 'openmetrics');
  assert.equal(chosen('text/plain;q=0.1,*/*;q=1'), 'openmetrics');
  assert.equal(chosen('text/*;q=0.9,text/plain;version=0.0.4;q=0.1,*/*;q=0.5'), 'openmetrics');
  assert.equal(chosen('application/*;q=0.4,text/*;q=0.5'), 'text');
});

test('Accept: q=0 excludes a format', () => {
  assert.equal(chosen('text/plain;q=0,*/*;q=0.1'), 'openmetrics');
  assert.equal(chosen('application/openmetrics-text;q=0.000,text/plain;q=0.1'), 'text');
  // If all formats are excluded, the default is better than an error.
  assert.equal(chosen('*/*;q=0'), 'text');
  assert.equal(chosen('text/plain;q=0'), 'text');
});

test('Accept: a range with an unsupported version does not match', () => {
  assert.equal(chosen('application/openmetrics-text;version=0.0.1,text/plain;q=0.1'), 'text');
  assert.equal(chosen('application/openmetrics-text;version=2.0.0'), 'text');
  assert.equal(
    chosen(
      'application/openmetrics-text; version=2.0.0, application/openmetrics-text; version="1.0.0"; q=0.2',
    ),
    'openmetrics',
  );
  assert.equal(
    chosen('text/plain;version=1.0.0,application/openmetrics-text;q=0.1'),
    'openmetrics',
  );
});

test('Accept: a range with a charset other than UTF-8 does not match', () => {
  assert.equal(chosen('application/openmetrics-text;charset=latin1,text/plain;q=0.1'), 'text');
  assert.equal(
    chosen('application/openmetrics-text;charset="UTF-8",text/plain;q=0.1'),
    'openmetrics',
  );
});

test('Accept: case and whitespace are ignored', () => {
  assert.equal(
    chosen(' Application/OpenMetrics-Text ; VERSION=1.0.0 ; Q=1 , TEXT/PLAIN ; q=0.5 ,'),
    'openmetrics',
  );
});

test('Accept: malformed ranges are ignored', () => {
  const broken = [
    'application/openmetrics-text;q=2',
    'application/openmetrics-text;q=-1',
    'application/openmetrics-text;q=0.1234',
    'application/openmetrics-text;q=',
    'application/openmetrics-text;q=high',
    'application/openmetrics-text;q',
    'application/openmetrics-text;=1',
    'application/openmetrics-text/1',
    'application openmetrics-text',
    '*/openmetrics-text',
    'application/',
    '/',
    ',,;;,',
    '\u0000',
  ];
  for (const element of broken) {
    assert.equal(chosen(element), 'text', element);
    assert.equal(chosen(`${element},text/plain;q=0.1`), 'text', element);
    assert.equal(chosen(`${element},application/openmetrics-text;q=0.1`), 'openmetrics', element);
  }
});

test('Accept: commas and semicolons inside quotes are not separators', () => {
  assert.equal(
    chosen('text/html;title="a,b;\\",text/plain",application/openmetrics-text;q=0.1'),
    'openmetrics',
  );
  assert.equal(chosen('text/html;title="never closed, application/openmetrics-text'), 'text');
});

test('Accept: an arbitrary header always selects one of the offered formats', () => {
  const random = createRandom(7);
  const parts = [
    'text/plain',
    'application/openmetrics-text',
    '*/*',
    'version=',
    '1.0.0',
    'q=',
    '0',
  ];
  const pieces = [...parts, '.', '1', ',', ';', '"', '\\', ' ', '\t', '=', '/', '*', 'é', '\u0000'];
  for (let round = 0; round < 20_000; round++) {
    const length = nextInteger(random, 0, 12);
    const header = Array.from({ length }, () => pieces[nextInteger(random, 0, pieces.length)]);
    assert.ok(chosen(header.join('')) !== undefined, header.join(''));
  }
});

test('Accept: a huge header is parsed in a single pass', () => {
  const padding = 'text/html;level=1;q=0.1,'.repeat(50_000);
  assert.equal(chosen(`${padding}application/openmetrics-text;q=0.1`), 'openmetrics');
  assert.equal(chosen(';'.repeat(1_000_000)), 'text');
  assert.equal(chosen('"'.repeat(1_000_001)), 'text');
  assert.equal(chosen('\\'.repeat(1_000_001)), 'text');
});
