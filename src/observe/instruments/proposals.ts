/** Metrics of commands: proposed, committed and applied here, or forwarded to other nodes. */

import { TransientMap } from '../../common/transient-map.ts';
import type { RequestId } from '../../raft/index.ts';
import type { Observer } from '../../replica/index.ts';
import { exponentialBuckets } from '../metrics/histogram.ts';
import type { Registry } from '../metrics/registry.ts';
import type { Instrument } from './instrument.ts';
import { counterOf, snakeCase } from './label-values.ts';
import { latencyBuckets } from './latency-buckets.ts';
import type { RaftSource } from './raft-source.ts';

/** The reasons for which the Raft core can reject a proposal. */
const failures = [
  'notLeader',
  'overloaded',
  'transferring',
  'superseded',
  'outcomeUnknown',
  'halted',
] as const;

/** The possible results of forwarding a command to the leader. */
const forwardResults = [
  'done',
  'notLeader',
  'noLeader',
  'overloaded',
  'timedOut',
  'stopped',
  'compacted',
  'forgotten',
] as const;

export function registerProposals(registry: Registry, source: RaftSource): Instrument {
  const proposed = registry.counter({
    name: 'raft_proposals_total',
    help: 'Commands proposed on this node, including those forwarded by other nodes.',
  });
  const failed = registry.counter({
    name: 'raft_proposals_failed_total',
    help: 'Proposals that did not take effect, or whose outcome is unknown ("outcome_unknown"). They are retried where that is safe. A few are normal during a leader change; "overloaded" at other times means that the load exceeds the commit throughput.',
    labels: ['reason'],
  });
  for (const reason of failures) failed.labels(snakeCase(reason));
  registry.collectGauge(
    {
      name: 'raft_proposals_pending',
      help: 'Proposals made on this node that are still waiting for a result. Steady growth means that entries are not being committed.',
    },
    () => source.status()?.pendingProposals,
  );
  const durations = registry.histogram({
    name: 'raft_commit_duration_seconds',
    help: 'Time from the arrival of a command at the leader until it was committed, in seconds. This includes one round trip to a quorum and a disk write.',
    unit: 'seconds',
    upperBounds: latencyBuckets,
    exemplarLabel: 'log_index',
  });
  const proposedAtMs = new TransientMap<RequestId, number>();
  return {
    inputs: {
      propose({ requestId }) {
        proposed.inc();
        proposedAtMs.set(requestId, source.now());
      },
    },
    effects: {
      refuse({ requestId, refusal }) {
        if (proposedAtMs.delete(requestId)) failed.labels(snakeCase(refusal.kind)).inc();
      },
      apply({ requestIds, entries }) {
        if (proposedAtMs.size === 0) return;
        const nowMs = source.now();
        requestIds.forEach((requestId, position) => {
          const startMs = requestId === null ? undefined : proposedAtMs.get(requestId);
          if (requestId === null || startMs === undefined) return;
          proposedAtMs.delete(requestId);
          durations.observe((nowMs - startMs) / 1000, entries[position]?.index);
        });
      },
    },
    onHalted: () => proposedAtMs.clear(),
  };
}

export function registerApplyMetrics(registry: Registry): Pick<Observer, 'onApplied'> {
  const durations = registry.histogram({
    name: 'raft_apply_duration_seconds',
    help: 'Time that the state machine took to apply entries that were committed together, in seconds. The node does nothing else meanwhile.',
    unit: 'seconds',
    upperBounds: exponentialBuckets(0.0001, 2, 15),
  });
  const batches = registry.histogram({
    name: 'raft_apply_batch_entries',
    help: 'How many entries were applied together.',
    upperBounds: exponentialBuckets(1, 2, 11),
  });
  return {
    onApplied(entries, durationMs) {
      durations.observe(durationMs / 1000);
      batches.observe(entries);
    },
  };
}

export function registerForwarding(registry: Registry): Pick<Observer, 'onForwarded'> {
  const forwarded = counterOf(
    registry,
    {
      name: 'raft_forwarded_requests_total',
      help: "Commands that this node has forwarded to the leader, by the leader's response. Each attempt counts; refused ones are retried.",
      labels: ['result'],
    },
    forwardResults,
  );
  return {
    onForwarded(outcome) {
      const result = outcome.kind === 'done' ? 'done' : outcome.reason;
      if (result !== 'aborted') forwarded[result].inc(); // only callers abort, never a leader
    },
  };
}
