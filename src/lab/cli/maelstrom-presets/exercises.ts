/** The exercises of Gossip Glomers (https://fly.io/dist-sys/), with their flags and goals. */

import type { Preset } from './preset.ts';

function exercise(
  number: string,
  workload: string,
  flags: string,
  description: string,
  more: Pick<Preset, 'goals' | 'needsTotalAvailability'> = {},
): Preset {
  return { name: `glomers-${number}`, description, workload, flags: flags.split(' '), ...more };
}

const smallBroadcast = '--time-limit 20 --rate 10';
const largeBroadcast = '--node-count 25 --time-limit 20 --rate 100 --latency 100';
const highLoad = '--concurrency 2n --time-limit 20 --rate 1000';
const totallyAvailable = '--availability total --nemesis partition';

export const exercises: readonly Preset[] = [
  exercise('1', 'echo', '--node-count 1 --time-limit 10', 'echo'),
  exercise(
    '2',
    'unique-ids',
    `--node-count 3 --time-limit 30 --rate 1000 ${totallyAvailable}`,
    'unique ids, totally available',
    { needsTotalAvailability: true },
  ),
  exercise('3a', 'broadcast', `--node-count 1 ${smallBroadcast}`, 'broadcast on one node'),
  exercise('3b', 'broadcast', `--node-count 5 ${smallBroadcast}`, 'broadcast on five nodes'),
  exercise(
    '3c',
    'broadcast',
    `--node-count 5 ${smallBroadcast} --nemesis partition`,
    'broadcast with partitions',
  ),
  exercise('3d', 'broadcast', largeBroadcast, 'broadcast on 25 nodes, with low latency', {
    goals: { messagesPerOperation: 30, medianMs: 400, maxMs: 600 },
  }),
  exercise(
    '3d-partition',
    'broadcast',
    `${largeBroadcast} --nemesis partition`,
    'broadcast on 25 nodes, with partitions',
  ),
  exercise('3e', 'broadcast', largeBroadcast, 'broadcast on 25 nodes, with few messages', {
    goals: { messagesPerOperation: 20, medianMs: 1000, maxMs: 2000 },
  }),
  exercise(
    '4',
    'g-counter',
    '--node-count 3 --rate 100 --time-limit 20 --nemesis partition',
    'a grow-only counter with partitions',
  ),
  exercise('5a', 'kafka', `--node-count 1 ${highLoad}`, 'a Kafka-style log on one node'),
  exercise('5b', 'kafka', `--node-count 2 ${highLoad}`, 'a Kafka-style log on two nodes'),
  exercise(
    '5c',
    'kafka',
    `--node-count 2 ${highLoad}`,
    'an efficient Kafka-style log on two nodes',
  ),
  exercise(
    '6a',
    'txn-rw-register',
    `--node-count 1 ${highLoad} --consistency-models read-uncommitted --availability total`,
    'transactions on one node, totally available',
  ),
  exercise(
    '6b',
    'txn-rw-register',
    `--node-count 2 ${highLoad} --consistency-models read-uncommitted`,
    'transactions on two nodes, read uncommitted',
  ),
  exercise(
    '6b-partition',
    'txn-rw-register',
    `--node-count 2 ${highLoad} --consistency-models read-uncommitted ${totallyAvailable}`,
    'transactions with partitions, read uncommitted and totally available',
    { needsTotalAvailability: true },
  ),
  exercise(
    '6c',
    'txn-rw-register',
    `--node-count 2 ${highLoad} --consistency-models read-committed ${totallyAvailable}`,
    'transactions with partitions, read committed and totally available',
    { needsTotalAvailability: true },
  ),
];
