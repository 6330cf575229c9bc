/** A scenario for each list-append anomaly, with the expected result. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkListAppend } from '../../../../../src/lab/check/checker/transactions/check.ts';
import { listHistory } from './histories.ts';
import { type Scenario, testScenarios } from './scenario.ts';

const scenarios: readonly Scenario[] = [
  {
    title: 'accepts sequential transactions that see all earlier appends',
    history: ['0-1 append x 1, r x [1]', '2-3 r x [1], append x 2', '4-5 r x [1 2]'],
    anomalies: [],
  },
  {
    title: 'accepts either order of concurrent transactions',
    history: ['0-5 append x 1', '1-4 r x []', '2-6 append x 2', '7-8 r x [2 1]'],
    anomalies: [],
  },
  {
    title: 'accepts an empty read of a key without appends',
    history: ['0-1 r x []', '2-3 r x [], append x 1'],
    anomalies: [],
  },
  {
    title: 'reports a stale read that misses an acknowledged append',
    history: ['0-1 append x 1', '2-3 r x []'],
    anomalies: ['G-single-realtime'],
    explanation: [
      'T1 ─rw→ T2   T2 appended 1 to key x, which T1 did not see',
      'T2 ─rt→ T1   T2 ended before T1 began',
    ],
  },
  {
    title: 'reports a stale read that misses an append that others saw',
    history: ['0-1 append x 1', '2-3 r x [1]', '4-5 r x []'],
    anomalies: ['G-single-realtime'],
    explanation: [
      'T1 ─rw→ T2   T2 appended 1 to key x, which T1 did not see',
      'T2 ─rt→ T1   T2 ended before T1 began',
    ],
  },
  {
    title: 'allows a stale read under serializability',
    history: ['0-1 append x 1', '2-3 r x []'],
    models: ['serializable'],
    anomalies: [],
  },
  {
    title: 'reports a read that misses an unacknowledged append that an earlier read saw',
    history: ['0-9 info: append x 1', '1-2 r x [1]', '3-4 r x []'],
    anomalies: ['G-single-realtime'],
  },
  {
    title: 'reports internal if a transaction misses its own append',
    history: ['0-1 append x 1, r x []'],
    anomalies: ['internal'],
    explanation: [
      'T1 read [] of key x, but its own earlier operations imply that the list ends in [1].',
    ],
  },
  {
    title: 'reports internal if two reads in a transaction differ',
    history: ['0-1 append x 1', '2-9 r x [], r x [1]'],
    anomalies: ['internal', 'G-single', 'G-single-realtime'],
    explanation: [
      'T1 read [1] of key x, but its own earlier operations imply that the list is [].',
    ],
  },
  {
    title: "reports internal if a list does not end with the transaction's last append",
    history: ['0-9 append x 2, r x [2 1]', '1-8 append x 1'],
    anomalies: ['internal', 'G1c'],
  },
  {
    title: 'reports future-read if a transaction sees its own later append',
    history: ['0-1 r x [1], append x 1'],
    anomalies: ['future-read'],
  },
  {
    title: 'reports garbage-read for an element that was never appended',
    history: ['0-1 append x 1', '2-3 r x [1 7]'],
    anomalies: ['garbage-read'],
    explanation: ['T1 read [1 7] of key x; no transaction appended 7 to it.'],
  },
  {
    title: 'reports duplicate-elements for an append that was applied twice',
    history: ['0-1 append x 1', '2-3 r x [1 1]'],
    anomalies: ['duplicate-elements'],
    explanation: ['T1 read [1 1] of key x, with 1 more than once.'],
  },
  {
    title: 'reports incompatible-order if two reads disagree on the order',
    history: ['0-9 append x 1', '0-9 append x 2', '1-2 r x [1 2]', '3-4 r x [2 1]'],
    anomalies: ['incompatible-order'],
    explanation: ['T1 read [2 1] of key x, and T2 read [1 2]: neither is a prefix of the other.'],
  },
  {
    title: 'reports G1a if a failed append is read',
    history: ['0-1 fail: append x 1', '2-3 r x [1]'],
    anomalies: ['G1a'],
    explanation: ['T1 read [1] of key x, with 1, which T2 appended, and T2 failed.'],
  },
  {
    title: 'reports dirty-update for an append on top of a failed one',
    history: ['0-1 fail: append x 1', '2-3 append x 2', '4-5 r x [1 2]'],
    anomalies: ['G1a', 'dirty-update'],
  },
  {
    title: 'allows an indeterminate append to take effect',
    history: ['0-9 info: append x 1', '2-3 r x [1]'],
    anomalies: [],
  },
  {
    title: 'allows an indeterminate append to take effect late or never',
    history: ['0-1 info: append x 1', '2-3 r x []', '4-5 append x 2', '6-7 r x [2 1]'],
    anomalies: [],
  },
  {
    title: 'rejects an indeterminate append that takes effect before its invocation',
    history: ['0-1 r x [1]', '2-3 info: append x 1'],
    anomalies: ['G1c-realtime'],
    explanation: [
      'T1 ─wr→ T2   T1 appended 1 to key x, which T2 saw',
      'T2 ─rt→ T1   T2 ended before T1 began',
    ],
  },
  {
    title: 'requires a partly observed indeterminate transaction to be atomic',
    history: ['0-9 info: append x 1, append y 1', '1-2 r x [1], r y []'],
    anomalies: ['G-single'],
    explanation: [
      'T1 ─rw→ T2   T2 appended 1 to key y, which T1 did not see',
      'T2 ─wr→ T1   T2 appended 1 to key x, which T1 saw',
    ],
  },
  {
    title: 'reports G1b if an intermediate state is read',
    history: ['0-9 append x 1, append x 2', '1-2 r x [1]', '10-11 r x [1 2]'],
    anomalies: ['G1b', 'G-single'],
    explanation: [
      'T1 read [1] of key x, which ends with 1, after which T2 appended more to the key.',
    ],
  },
  {
    title: 'reports G0 if two transactions write two keys in opposite orders',
    history: [
      '0-9 append x 1, append y 1',
      '0-9 append x 2, append y 2',
      '10-11 r x [1 2], r y [2 1]',
    ],
    anomalies: ['G0'],
    explanation: [
      'T1 ─ww→ T2   T1 appended 1 to key x, and T2 appended 2 after it',
      'T2 ─ww→ T1   T2 appended 2 to key y, and T1 appended 1 after it',
    ],
  },
  {
    title: 'reports G0 for an append between two appends of another transaction',
    history: ['0-9 append x 1, append x 3', '0-9 append x 2', '10-11 r x [1 2 3]'],
    anomalies: ['G0'],
  },
  {
    title: 'reports G0-realtime for appends that contradict real-time order',
    history: ['0-1 append x 1', '2-3 append x 2', '4-5 r x [2 1]'],
    anomalies: ['G0-realtime'],
    explanation: [
      'T1 ─ww→ T2   T1 appended 2 to key x, and T2 appended 1 after it',
      'T2 ─rt→ T1   T2 ended before T1 began',
    ],
  },
  {
    title: 'reports G1c if two transactions read from each other',
    history: ['0-9 append x 1, r y [1]', '0-9 append y 1, r x [1]'],
    anomalies: ['G1c'],
    explanation: [
      'T1 ─wr→ T2   T1 appended 1 to key x, which T2 saw',
      'T2 ─wr→ T1   T2 appended 1 to key y, which T1 saw',
    ],
  },
  {
    title: 'reports G-single if only part of a transaction is visible',
    history: ['0-9 append x 1, append y 1', '1-8 r x [1], r y []', '10-11 r y [1]'],
    anomalies: ['G-single'],
    explanation: [
      'T1 ─rw→ T2   T2 appended 1 to key y, which T1 did not see',
      'T2 ─wr→ T1   T2 appended 1 to key x, which T1 saw',
    ],
  },
  {
    title: 'reports lost-update if two transactions update the same version',
    history: ['0-9 r x [], append x 1', '0-9 r x [], append x 2'],
    anomalies: ['lost-update', 'G2-item'],
    explanation: [
      'each of 2 transactions read [] of key x and then appended to it; the second to append should have seen the append of the first.',
    ],
  },
  {
    title: 'reports G2-item for write skew',
    history: ['0-9 r x [], append y 1', '0-9 r y [], append x 1', '10-11 r x [1], r y [1]'],
    anomalies: ['G2-item'],
    explanation: [
      'T1 ─rw→ T2   T2 appended 1 to key x, which T1 did not see',
      'T2 ─rw→ T1   T1 appended 1 to key y, which T2 did not see',
    ],
  },
  {
    title: 'allows write skew under snapshot isolation',
    history: ['0-9 r x [], append y 1', '0-9 r y [], append x 1', '10-11 r x [1], r y [1]'],
    models: ['snapshot-isolation'],
    anomalies: ['G2-item'],
    verdict: 'valid',
  },
  {
    title: 'reports a long fork, in which two readers see two appends in different orders',
    history: ['0-9 append x 1', '0-9 append y 1', '1-2 r x [1], r y []', '1-2 r x [], r y [1]'],
    anomalies: ['G-nonadjacent'],
  },
  {
    title: 'rejects a long fork under snapshot isolation',
    history: ['0-9 append x 1', '0-9 append y 1', '1-2 r x [1], r y []', '1-2 r x [], r y [1]'],
    models: ['snapshot-isolation'],
    anomalies: ['G-nonadjacent'],
  },
  {
    title: 'reports G-nonadjacent-realtime for a long fork that depends on real-time order',
    history: ['0-6 append y 1', '1-9 r y [1], r x []', '2-3 append x 1', '4-8 r y []'],
    anomalies: ['G-nonadjacent-realtime'],
  },
  {
    title: 'rejects a real-time long fork under strong snapshot isolation',
    history: ['0-6 append y 1', '1-9 r y [1], r x []', '2-3 append x 1', '4-8 r y []'],
    models: ['strong-snapshot-isolation'],
    anomalies: ['G-nonadjacent-realtime'],
  },
  {
    title: 'allows a real-time long fork under snapshot isolation',
    history: ['0-6 append y 1', '1-9 r y [1], r x []', '2-3 append x 1', '4-8 r y []'],
    models: ['snapshot-isolation'],
    anomalies: [],
  },
  {
    title: 'reports G2-item-realtime for two adjacent rw edges closed by real-time order',
    history: ['0-3 append x 1', '1-9 r x [], append y 1', '4-8 r y []'],
    anomalies: ['G2-item-realtime'],
  },
  {
    title: 'reports a client that misses its own earlier append under a session model',
    history: ['0-1 p0 append x 1', '2-3 p0 r x []'],
    models: ['strong-session-snapshot-isolation'],
    anomalies: ['G-single-process'],
    explanation: [
      'T1 ─rw→ T2   T2 appended 1 to key x, which T1 did not see',
      'T2 ─rt→ T1   T2 ended before T1 began',
    ],
  },
  {
    title: "lets a client miss another client's append under a session model",
    history: ['0-1 p0 append x 1', '2-3 p1 r x []'],
    models: ['strong-session-serializable'],
    anomalies: [],
  },
  {
    title: 'rejects two unobserved appends if both of their orders create a cycle',
    history: ['0-9 r x [], append y 1', '0-9 r y [], append y 2, append x 1'],
    models: ['snapshot-isolation'],
    anomalies: ['G-single', 'G2-item'],
    verdict: 'invalid',
    explanation: [
      'T1 ─rw→ T2   T2 appended 1 to key y, which T1 did not see',
      'T2 ─ww→ T1   T2 appended 1 to key y, and T1 appended 2 after it',
      '1 came before 2 in key y: the other order would make a cycle, too:',
      'T2 ─rw→ T1   T1 appended 1 to key x, which T2 did not see',
      'T1 ─ww→ T2   T1 appended 2 to key y, and T2 appended 1 after it',
    ],
  },
  {
    title: 'rejects two appends to a key that is never read if both of their orders create a cycle',
    history: ['0-9 r x [], append y 1, append z 1', '0-9 r y [], append x 1, append z 2'],
    models: ['snapshot-isolation'],
    anomalies: ['G-single', 'G2-item'],
  },
  {
    title: 'accepts two unobserved appends if only one transaction missed the other',
    history: ['0-9 r x [], append y 1', '0-9 append y 2, append x 1'],
    models: ['snapshot-isolation'],
    anomalies: [],
  },
  {
    title: 'orders an unobserved append after all observed ones',
    history: ['0-9 append x 1, r y [1]', '0-9 append x 2, append y 1', '0-9 r x [1]'],
    models: ['read-committed'],
    anomalies: ['G1c', 'G-single'],
  },
];

testScenarios('checkListAppend', scenarios, (history, models) =>
  checkListAppend(listHistory(...history), models),
);

test('checkListAppend rejects a history that appends an element twice, and reports the line', () => {
  const history = listHistory('0-1 append x 1', '2-3 append x 1');
  assert.throws(() => checkListAppend(history), /line 3: 1 is written to key x a second time/);
});
