/**
 * Counts the work that three simulated members do for small requests. Unlike timings, these counts do not depend on the
 * hardware. If a count changes on purpose, update its baseline, and give the reason in the commit message.
 */

import assert from 'node:assert/strict';
import type { HeapProfiler } from 'node:inspector';
import { Session } from 'node:inspector/promises';
import { mock, test } from 'node:test';
import { setFlagsFromString } from 'node:v8';
import { SimulatedFile } from '../../../src/lab/model/disk/simulated-file.ts';
import { lockRequest, lockResponse, unlockRequest } from '../../../src/store/api/concurrency.ts';
import { putRequest, rangeRequest } from '../../../src/store/api/kv.ts';
import { leaseGrantRequest } from '../../../src/store/api/lease.ts';
import { Connection } from '../../rigs/network/host-connection.ts';
import type { Machine } from '../../rigs/store-simulator/machine.ts';
import { WanCluster } from './wan-cluster.ts';

interface Costs {
  readonly messages: number;
  readonly writes: number;
  readonly syncs: number;
  /** The kilobytes allocated on V8's heap. */
  readonly kilobytes: number;
}

const baselines = {
  'a put': { messages: 6.7, writes: 3.1, syncs: 3.1, kilobytes: 140 },
  'a get': { messages: 2.7, writes: 0, syncs: 0, kilobytes: 39 },
  'a lock': { messages: 16.5, writes: 6.1, syncs: 6.1, kilobytes: 438 },
  'an idle 100 ms': { messages: 2.2, writes: 0, syncs: 0, kilobytes: 206 },
} satisfies Record<string, Costs>;

type Operation = (cluster: WanCluster, machine: Machine) => Promise<unknown>;

const callOperation =
  (path: string, request: Uint8Array): Operation =>
  (cluster, machine) =>
    cluster.within(1000, cluster.begin(machine, path, request));

const operations: Record<keyof typeof baselines, Operation> = {
  'a put': callOperation('KV/Put', putRequest.encode({ key: 'key', value: 'x'.repeat(100) })),
  'a get': callOperation('KV/Range', rangeRequest.encode({ key: 'key' })),
  async 'a lock'(cluster, machine) {
    const request = lockRequest.encode({ name: 'lock', lease: 1n });
    const { key } = await cluster.call(1000, machine, '/v3lockpb.Lock/Lock', request, lockResponse);
    await callOperation('/v3lockpb.Lock/Unlock', unlockRequest.encode({ key }))(cluster, machine);
  },
  'an idle 100 ms': (cluster) => cluster.advance(100),
};

const repeats = 90;

// Disable V8's optimizers, because optimized code allocates less, and when it takes over depends on the hardware.
setFlagsFromString('--no-turbofan');
setFlagsFromString('--no-maglev');

/**
 * Sums a heap profile's allocations, except the simulator's and the test's. Those in Node.js count for their caller.
 */
function productBytes(node: HeapProfiler.SamplingHeapProfileNode, isCallerProduct = false): number {
  const { url } = node.callFrame;
  const isProduct = url.startsWith('file:') ? /\/src\/(?!lab\/)/.test(url) : isCallerProduct;
  const ownBytes = isProduct ? node.selfSize : 0;
  return node.children.reduce((sum, child) => sum + productBytes(child, isProduct), ownBytes);
}

async function allocatedBytes(work: () => Promise<void>): Promise<number> {
  const session = new Session();
  const samplingOptions = {
    samplingInterval: 1024,
    includeObjectsCollectedByMinorGC: true,
    includeObjectsCollectedByMajorGC: true,
  };
  session.connect();
  await session.post('HeapProfiler.startSampling', samplingOptions);
  await work();
  const { profile } = await session.post('HeapProfiler.stopSampling');
  session.disconnect();
  return productBytes(profile.head);
}

async function countCalls(work: () => Promise<void>): Promise<Omit<Costs, 'kilobytes'>> {
  const send = mock.method(Connection.prototype, 'send').mock;
  const write = mock.method(SimulatedFile.prototype, 'write').mock;
  const sync = mock.method(SimulatedFile.prototype, 'sync').mock;
  await work().finally(() => mock.reset());
  return { messages: send.callCount(), writes: write.callCount(), syncs: sync.callCount() };
}

for (const name of Object.keys(baselines) as (keyof typeof baselines)[])
  test(`${name} costs at most 10% more than its recorded baseline`, async (t) => {
    const thresholds = { segmentBytes: 500_000, reserveBytes: 50_000 };
    const cluster = await WanCluster.bootstrap({ size: 3, linkOf: () => ({}), thresholds });
    const [leader] = cluster.byRole;
    await callOperation('Lease/LeaseGrant', leaseGrantRequest.encode({ ID: 1n, TTL: 600 }))(
      cluster,
      leader,
    );
    await operations['a put'](cluster, leader);
    await cluster.advance(3000);
    const work = async (): Promise<void> => {
      for (const machine of cluster.byRole)
        for (let count = 0; count < repeats / 3; count++) await operations[name](cluster, machine);
    };

    // The `countCalls` run also serves as a warm-up, so that compilation is not counted as allocation.
    const calls = await countCalls(work);
    // V8's own allocations add up to 9 % to some runs, so the smallest one counts.
    const runs: number[] = [];
    for (let run = 0; run < 3; run++) runs.push(await allocatedBytes(work));
    const measured = { ...calls, kilobytes: Math.min(...runs) / 1000 };

    const kinds = Object.keys(measured) as (keyof Costs)[];
    t.diagnostic(
      kinds.map((kind) => `${kind}: ${(measured[kind] / repeats).toFixed(2)}`).join(', '),
    );
    const grown = kinds.filter((kind) => measured[kind] / repeats > 1.1 * baselines[name][kind]);
    assert.deepEqual(grown, []);
  });
