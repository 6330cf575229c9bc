/** Metrics of linearizable reads: by read index or lease, and their duration. */

import { TransientMap } from '../../common/transient-map.ts';
import type { RaftView, RequestId } from '../../raft/index.ts';
import type { Registry } from '../metrics/registry.ts';
import type { Instrument } from './instrument.ts';
import { snakeCase } from './label-values.ts';
import { latencyBuckets } from './latency-buckets.ts';
import type { RaftSource } from './raft-source.ts';

/** The reasons for which the Raft core can reject a read. */
const refusals = ['notLeader', 'leadershipLost', 'overloaded', 'halted'] as const;

interface PendingRead {
  readonly mode: 'read_index' | 'lease';
  readonly sinceMs: number;
}

export function registerReads(registry: Registry, source: RaftSource): Instrument {
  const reads = registry.counter({
    name: 'raft_reads_total',
    help: 'Linearizable reads requested on this node, by mode (ReadIndex or leader lease) and result. Rejected reads, which are normal during a leader change, are retried.',
    labels: ['mode', 'result'],
  });
  const served = {
    read_index: reads.labels('read_index', 'served'),
    lease: reads.labels('lease', 'served'),
  };
  for (const refusal of refusals) reads.labels('read_index', snakeCase(refusal));
  const durations = registry.histogram({
    name: 'raft_read_index_duration_seconds',
    help: 'Time to obtain a read index, in seconds. The leader needs one round trip to a quorum, and a follower also needs a round trip to the leader. Lease reads are not counted.',
    unit: 'seconds',
    upperBounds: latencyBuckets,
  });
  const pendingReads = new TransientMap<RequestId, PendingRead>();
  const take = (requestId: RequestId): PendingRead | undefined => {
    const read = pendingReads.get(requestId);
    pendingReads.delete(requestId);
    return read;
  };
  return {
    inputs: {
      read({ requestId }, core) {
        const mode = isServedImmediately(core, requestId) ? 'lease' : 'read_index';
        pendingReads.set(requestId, { mode, sinceMs: source.now() });
      },
    },
    effects: {
      readReady({ requestId }) {
        const read = take(requestId);
        if (read === undefined) return;
        served[read.mode].inc();
        if (read.mode !== 'lease') durations.observe((source.now() - read.sinceMs) / 1000);
      },
      refuse({ requestId, refusal }) {
        const read = take(requestId);
        if (read !== undefined) reads.labels(read.mode, snakeCase(refusal.kind)).inc();
      },
    },
    onHalted: () => pendingReads.clear(),
  };
}

/** Whether a read became ready as soon as it was submitted, which happens only for lease reads. */
function isServedImmediately({ outbox }: RaftView, requestId: RequestId): boolean {
  return outbox.readsReady.at(-1)?.requestId === requestId;
}
