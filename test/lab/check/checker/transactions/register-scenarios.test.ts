/** A scenario for each rw-register anomaly, with the expected findings. */

import { checkRwRegister } from '../../../../../src/lab/check/checker/transactions/check.ts';
import { registerHistory } from './histories.ts';
import { type Scenario, testScenarios } from './scenario.ts';

const scenarios: readonly Scenario[] = [
  {
    title: 'accepts sequential transactions',
    history: ['0-1 r x nil, w x 1', '2-3 r x 1, w x 2, r x 2', '4-5 r x 2'],
    anomalies: [],
  },
  {
    title: 'accepts either order of concurrent writes',
    history: ['0-9 w x 1', '0-9 w x 2', '10-11 r x 1'],
    anomalies: [],
  },
  {
    title: 'reports a read that returns the older of two sequential, completed writes',
    history: ['0-1 w x 1', '2-3 w x 2', '4-5 r x 1'],
    anomalies: ['G-single-realtime'],
    explanation: [
      'T1 ─rw→ T2   T1 read 1 of key x, so the read came before T2 wrote 2: a transaction of process 0 (line 1), which wrote 1, ended before T2, which wrote 2, began',
      'T2 ─rt→ T1   T2 ended before T1 began',
    ],
  },
  {
    title: 'allows a stale read under serializability',
    history: ['0-1 w x 1', '2-3 w x 2', '4-5 r x 1'],
    models: ['serializable'],
    anomalies: [],
  },
  {
    title: 'reports an empty read after a completed write',
    history: ['0-1 w x 1', '2-3 r x nil'],
    anomalies: ['G-single-realtime'],
  },
  {
    title: 'reports reads that alternate between two concurrent writes',
    history: ['0-9 w x 1', '0-9 w x 2', '10-11 r x 1', '12-13 r x 2', '14-15 r x 1'],
    anomalies: ['cyclic-versions-realtime'],
    explanation: [
      '1 → 2   T1, which read 1, ended before T2, which read 2, began',
      '2 → 1   T3, which wrote 2, ended before T1, which read 1, began',
    ],
  },
  {
    title: 'reports internal if a transaction misses its own write',
    history: ['0-1 w x 1', '2-3 w x 2, r x 1'],
    anomalies: ['internal'],
    explanation: ['T1 read 1 of key x, but its own earlier operations imply 2.'],
  },
  {
    title: 'reports future-read if a transaction sees its own later write',
    history: ['0-1 r x 1, w x 1'],
    anomalies: ['future-read'],
  },
  {
    title: 'reports garbage-read for a value that was never written',
    history: ['0-1 r x 7'],
    anomalies: ['garbage-read'],
  },
  {
    title: 'reports G1a if a failed write is read',
    history: ['0-1 fail: w x 1', '2-3 r x 1'],
    anomalies: ['G1a'],
  },
  {
    title: 'requires an observed indeterminate transaction to be atomic',
    history: ['0-9 info: w x 1, w y 1', '1-2 r x 1, r y nil'],
    anomalies: ['G-single'],
  },
  {
    title: 'allows an unobserved indeterminate transaction to have no effect',
    history: ['0-1 info: w x 1', '2-3 r x nil'],
    anomalies: [],
  },
  {
    title: 'reports G1b if an intermediate value is read',
    history: ['0-9 w x 1, w x 2', '1-2 r x 1'],
    anomalies: ['G1b'],
  },
  {
    title: 'reports lost-update if two transactions update the same version',
    history: ['0-1 w x 1', '2-9 r x 1, w x 2', '2-9 r x 1, w x 3'],
    anomalies: ['lost-update', 'G2-item'],
  },
  {
    title: 'reports cyclic-versions if two versions are each derived from the other',
    history: ['0-9 r x 2, w x 1', '0-9 r x 1, w x 2'],
    anomalies: ['cyclic-versions', 'G1c'],
    explanation: ['1 → 2   T1 read 1 and then wrote 2', '2 → 1   T2 read 2 and then wrote 1'],
  },
  {
    title: 'reports G1c if two transactions read from each other',
    history: ['0-9 w x 1, r y 1', '0-9 w y 1, r x 1'],
    anomalies: ['G1c'],
    explanation: [
      'T1 ─wr→ T2   T1 wrote 1 to key x, which T2 read',
      'T2 ─wr→ T1   T2 wrote 1 to key y, which T1 read',
    ],
  },
  {
    title: "reports G1c if two transactions write one key and then read each other's value",
    history: ['0-9 w x 1, r x 2', '0-9 w x 2, r x 1'],
    models: ['read-committed'],
    anomalies: ['internal', 'G1c'],
  },
  {
    title: 'reports a non-repeatable read of two different values',
    history: ['0-9 w x 1', '0-9 w x 2', '0-9 r x 1, r x 2'],
    models: ['repeatable-read'],
    anomalies: ['internal', 'G-single'],
    verdict: 'invalid',
  },
  {
    title: 'reports a non-repeatable read whose first result is empty',
    history: ['0-9 w x 1', '0-9 r x nil, r x 1'],
    models: ['consistent-view'],
    anomalies: ['internal', 'G-single'],
  },
  {
    title: 'allows a non-repeatable read under read committed',
    history: ['0-9 w x 1', '0-9 w x 2', '0-9 r x 1, r x 2'],
    models: ['read-committed'],
    anomalies: ['internal'],
    verdict: 'valid',
  },
  {
    title: 'rejects two unread writes if both of their orders create a cycle',
    history: ['0-9 r x nil, w y 1, w z 1', '0-9 r y nil, w x 1, w z 2'],
    models: ['snapshot-isolation'],
    anomalies: ['G-single', 'G2-item'],
  },
  {
    title: 'detects a stale read from real-time order alone',
    history: ['0-1 w x 1', '2-3 w x 2', '4-5 r x 1'],
    models: ['strong-snapshot-isolation'],
    anomalies: ['G-single-realtime'],
  },
  {
    title: 'reports G-single if only part of a transaction is visible',
    history: ['0-9 w x 1, w y 1', '1-8 r x 1, r y nil'],
    anomalies: ['G-single'],
    explanation: [
      'T1 ─rw→ T2   T1 read nothing of key y, so the read came before T2 wrote 1: every key is initially empty',
      'T2 ─wr→ T1   T2 wrote 1 to key x, which T1 read',
    ],
  },
  {
    title: 'reports a version cycle inferred from read-from dependencies',
    history: ['0-9 w 5 2, r 6 1', '0-9 r 6 2, r 5 2', '0-9 w 6 2, w 5 1', '0-9 r 5 1, w 6 1'],
    explanation: [
      '2 → 1   T2 read from T1, which wrote 2, and itself wrote 1',
      '1 → 2   T4 read from T3, which read 1, and itself read 2',
    ],
    anomalies: ['cyclic-versions-serial'],
  },
  {
    title: 'reports G2-item for write skew',
    history: ['0-9 r x nil, w y 1', '0-9 r y nil, w x 1'],
    anomalies: ['G2-item'],
  },
  {
    title: 'allows write skew under snapshot isolation',
    history: ['0-9 r x nil, w y 1', '0-9 r y nil, w x 1'],
    models: ['snapshot-isolation'],
    anomalies: ['G2-item'],
    verdict: 'valid',
  },
  {
    title:
      'infers that no other write can fall between the read and the write of a read-modify-write',
    history: [
      '0-9 r x nil, w x 1',
      '0-9 w x 2',
      '0-9 r x 2',
      '0-9 r x 1, w y 1',
      '0-9 r x 2, r y nil',
    ],
    anomalies: ['G2-item'],
    explanation: [
      'T1 ─rw→ T2   T1 read 1 of key x, so the read came before T2 wrote 2: a transaction of process 0 (line 1) read the previous version and wrote 1, with no write in between',
    ],
  },
];

testScenarios('checkRwRegister', scenarios, (history, models) =>
  checkRwRegister(registerHistory(...history), models),
);
