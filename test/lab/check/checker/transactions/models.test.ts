/**
 * Compares each model's forbidden anomalies with Elle's (`elle.consistency-model`, version 0.2.8), with its anomaly
 * names translated to ours. Neither checker handles predicate reads.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type AnomalyName,
  anomalyNames,
  type ModelName,
  modelNamed,
  modelNames,
  ruledOutBy,
} from '../../../../../src/lab/check/checker/transactions/models.ts';

const cycles = ['G0', 'G1c', 'G-single', 'G-nonadjacent', 'G2-item'] as const;

/** Returns the first `count` cycle classes, with each of the given suffixes. */
function firstCycles(count: number, ...orders: readonly ('' | '-process' | '-realtime')[]) {
  return orders.flatMap((order) =>
    cycles.slice(0, count).map((it): AnomalyName => `${it}${order}`),
  );
}

const uncommitted: readonly AnomalyName[] = ['duplicate-elements', 'cyclic-versions'];
const committed: readonly AnomalyName[] = [
  ...uncommitted,
  'G1a',
  'G1b',
  'dirty-update',
  'incompatible-order',
  'future-read',
];
const isolated: readonly AnomalyName[] = [...committed, 'internal', 'lost-update'];

const elle: { readonly [model in ModelName]: readonly AnomalyName[] } = {
  'read-uncommitted': [...uncommitted, ...firstCycles(1, '')],
  'read-committed': [...committed, ...firstCycles(2, '')],
  'monotonic-view': [...committed, ...firstCycles(2, '')],
  'monotonic-snapshot-read': [...committed, ...firstCycles(2, '')],
  'monotonic-atomic-view': [...committed, ...firstCycles(2, '')],
  'read-atomic': [...committed, 'internal', ...firstCycles(2, '')],
  'causal-cerone': [...committed, 'internal', ...firstCycles(2, '')],
  prefix: [...committed, 'internal', ...firstCycles(2, '')],
  'update-atomic': [...isolated, ...firstCycles(2, '')],
  'parallel-snapshot-isolation': [...isolated, ...firstCycles(2, '')],
  'cursor-stability': [...committed, 'lost-update', ...firstCycles(2, '')],
  'consistent-view': [...committed, 'lost-update', ...firstCycles(3, '')],
  'forward-consistent-view': [...committed, 'lost-update', ...firstCycles(3, '')],
  'update-serializable': [...committed, 'lost-update', ...firstCycles(3, '')],
  'repeatable-read': [...committed, 'lost-update', ...firstCycles(5, '')],
  'snapshot-isolation': [...isolated, ...firstCycles(4, '')],
  serializable: [...isolated, ...firstCycles(5, '')],
  'strong-session-read-uncommitted': [...uncommitted, ...firstCycles(1, '', '-process')],
  'strong-session-read-committed': [...committed, ...firstCycles(2, '', '-process')],
  'strong-session-snapshot-isolation': [...isolated, ...firstCycles(4, '', '-process')],
  'strong-session-serializable': [...isolated, ...firstCycles(5, '', '-process')],
  'strong-read-uncommitted': [...uncommitted, ...firstCycles(1, '', '-process', '-realtime')],
  'strong-read-committed': [...committed, ...firstCycles(2, '', '-process', '-realtime')],
  'strong-snapshot-isolation': [...isolated, ...firstCycles(4, '', '-process', '-realtime')],
  'strict-serializable': [...isolated, ...firstCycles(5, '', '-process', '-realtime')],
};

/** Anomalies that Elle lacks, or detects in another way. */
const notInElle: readonly AnomalyName[] = [
  'garbage-read',
  'cyclic-versions-serial',
  'cyclic-versions-realtime',
];

for (const model of modelNames) {
  test(`${model} forbids the same anomalies as in Elle`, () => {
    const ruledOut = ruledOutBy(model);
    const shared = anomalyNames.filter((it) => ruledOut.has(it) && !notInElle.includes(it));
    assert.deepEqual(shared.toSorted(), elle[model].toSorted());
  });
}

test('modelNamed accepts the model names used by Adya and Elle', () => {
  const names = {
    'PL-1': 'read-uncommitted',
    'PL-2': 'read-committed',
    'PL-2L': 'monotonic-view',
    'PL-MSR': 'monotonic-snapshot-read',
    'PL-CS': 'cursor-stability',
    'PL-2+': 'consistent-view',
    'PL-FCV': 'forward-consistent-view',
    'PL-3U': 'update-serializable',
    'PL-2.99': 'repeatable-read',
    'PL-SI': 'snapshot-isolation',
    'PL-3': 'serializable',
    'conflict-serializable': 'serializable',
    'PL-SS': 'strict-serializable',
    'strong-serializable': 'strict-serializable',
    'strong-session-PL-1': 'strong-session-read-uncommitted',
    'strong-session-PL-2': 'strong-session-read-committed',
    'strong-PL-1': 'strong-read-uncommitted',
    'strong-PL-2': 'strong-read-committed',
  };
  for (const [name, model] of Object.entries(names)) assert.equal(modelNamed(name), model);
});
