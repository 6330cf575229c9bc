/** Metrics of client requests and of the workload's state machine. */

import { latencyBuckets } from '../../observe/instruments/latency-buckets.ts';
import { exponentialBuckets } from '../../observe/metrics/histogram.ts';
import type { Registry } from '../../observe/metrics/registry.ts';
import { errorCodes } from '../errors.ts';
import type { ServingSessions, WorkloadObserver } from '../observer.ts';
import type { MachineGauge, RequestType } from '../workload.ts';

const { timeout, temporarilyUnavailable, malformedRequest, crash } = errorCodes;

/** The possible results of every operation: an error code, or null for success. */
const commonCodes = [null, timeout, temporarilyUnavailable, malformedRequest, crash];

/** The parts of a workload definition that determine its metrics: request types, error codes and gauges. */
export interface CountedWorkload<Machine> {
  readonly requests: { readonly [type: string]: Pick<RequestType<never, never, never>, 'codes'> };
  readonly gauges?: readonly MachineGauge<Machine>[];
}

export function registerRequests<Machine>(
  registry: Registry,
  workload: CountedWorkload<Machine>,
): Pick<WorkloadObserver<Machine>, 'onStart' | 'onRequest' | 'onReply' | 'onBatch' | 'onStages'> {
  const requests = registerReplies(registry, workload);
  const stages = registerStages(registry, workload);
  let machine: Machine | null = null;
  let sessions: ServingSessions | null = null;
  registry.collectCounter(
    {
      name: 'kv_duplicate_requests_total',
      help: 'Retried batches of commands that had already taken effect, and were answered with the first result. A few are normal after a leader change.',
    },
    () => sessions?.repeatedCommands,
  );
  for (const gauge of workload.gauges ?? []) {
    registry.collectGauge(gauge.definition, () =>
      machine === null ? undefined : gauge.valueOf(machine),
    );
  }
  return {
    ...requests,
    ...stages,
    onStart(_replica, startedMachine, startedSessions) {
      machine = startedMachine;
      sessions = startedSessions;
    },
  };
}

function registerReplies(
  registry: Registry,
  { requests }: CountedWorkload<never>,
): Pick<WorkloadObserver, 'onRequest' | 'onReply'> {
  const completed = registry.counter({
    name: 'kv_requests_total',
    help: 'Completed client requests, by operation and Maelstrom error code ("ok" for success). Codes 14, 20 and 22 are normal results; 0 means that the outcome is unknown, and 11 that the operation was not applied.',
    labels: ['op', 'code'],
  });
  const durations = registry.histogram({
    name: 'kv_request_duration_seconds',
    help: 'Time from the arrival of a request to its reply, by operation, in seconds.',
    unit: 'seconds',
    labels: ['op'],
    upperBounds: latencyBuckets,
  });
  const inflight = registry.gauge({
    name: 'kv_requests_inflight',
    help: 'Client requests in flight.',
  });
  const instruments = new Map(
    Object.entries(requests).map(([operation, { codes = [] }]) => {
      const duration = durations.labels(operation);
      const counters = [...commonCodes, ...codes].map(
        (code) => [code, completed.labels(operation, labelOf(code))] as const,
      );
      return [operation, { duration, byCode: new Map(counters) }];
    }),
  );
  return {
    onRequest: () => inflight.inc(),
    onReply(operation, code, durationMs) {
      inflight.dec();
      const known = instruments.get(operation);
      known?.duration.observe(durationMs / 1000);
      (known?.byCode.get(code) ?? completed.labels(operation, labelOf(code))).inc();
    },
  };
}

function registerStages(
  registry: Registry,
  { requests }: CountedWorkload<never>,
): Pick<WorkloadObserver, 'onBatch' | 'onStages'> {
  const seconds = registry.counter({
    name: 'kv_request_stage_seconds_total',
    help: 'The time of answered requests, by operation and stage, in seconds. The stages add up to the sum of kv_request_duration_seconds: "leader_wait" lasts until the last attempt, "forwarding" is the round trip to the leader, "replication" lasts until the commit or the read index, and "apply" is the state machine.',
    unit: 'seconds',
    labels: ['op', 'stage'],
  });
  const sizes = registry.histogram({
    name: 'kv_batch_requests',
    help: 'Requests that arrived together, and share one log entry ("command") or one read index ("query"). Grows with the load.',
    labels: ['kind'],
    upperBounds: exponentialBuckets(1, 2, 11),
  });
  const batches = { command: sizes.labels('command'), query: sizes.labels('query') };
  const countersOf = (op: string) => ({
    leaderWait: seconds.labels(op, 'leader_wait'),
    forwarding: seconds.labels(op, 'forwarding'),
    replication: seconds.labels(op, 'replication'),
    apply: seconds.labels(op, 'apply'),
  });
  const counters = new Map(Object.keys(requests).map((op) => [op, countersOf(op)]));
  return {
    onBatch: (kind, count) => batches[kind].observe(count),
    onStages(op, { leaderWait, forwarding, replication, apply }) {
      const known = counters.get(op);
      known?.leaderWait.inc(leaderWait / 1000);
      known?.forwarding.inc(forwarding / 1000);
      known?.replication.inc(replication / 1000);
      known?.apply.inc(apply / 1000);
    },
  };
}

function labelOf(code: number | null): string {
  return code === null ? 'ok' : String(code);
}
