/**
 * Measures how long followers take to answer their leader.
 *
 * At most one request for each follower is measured at a time. A request that may have been sent
 * twice is not measured, because the response could belong to either copy. (Karn and
 * Partridge, "Improving Round-Trip Time Estimates in Reliable Transport Protocols", 1987)
 */

import type { AppendResponse, HeartbeatResponse, NodeId } from '../../raft/index.ts';
import type { Registry } from '../metrics/registry.ts';
import type { Instrument } from './instrument.ts';
import { latencyBuckets } from './latency-buckets.ts';
import type { RaftSource } from './raft-source.ts';

/** The request whose round trip is being measured. */
interface TimedRequest {
  readonly round: number;
  readonly sentMs: number;
  /** The index of the last entry in the append request, or null for a heartbeat. */
  readonly lastIndex: number | null;
}

export function registerRoundTrips(registry: Registry, source: RaftSource): Instrument {
  const times = registry.histogram({
    name: 'raft_peer_round_trip_time_seconds',
    help: 'Time until a follower answered a heartbeat or an append of this leader, including its write to disk and the wait for other messages on the link, in seconds. Only on the leader.',
    unit: 'seconds',
    labels: ['peer'],
    upperBounds: latencyBuckets,
  });
  const timed = new Map<NodeId, TimedRequest>();
  const onRequestSent = (to: NodeId, round: number, lastIndex: number | null): void => {
    const request = timed.get(to);
    if (request === undefined) timed.set(to, { round, sentMs: source.now(), lastIndex });
    else if (isRetransmission(request, lastIndex)) timed.delete(to);
  };
  const onResponse = (message: HeartbeatResponse | AppendResponse): void => {
    const { from } = message;
    const request = timed.get(from);
    if (request === undefined || message.term !== source.core?.currentTerm) return;
    const match = matchOf(message, request);
    if (match === 'earlier') return;
    timed.delete(from);
    if (match === 'answer') times.labels(from).observe((source.now() - request.sentMs) / 1000);
  };
  return {
    onLoaded() {
      for (const peer of source.peers) times.labels(peer);
    },
    sent: {
      heartbeatRequest: ({ to, round }) => onRequestSent(to, round, null),
      appendRequest: ({ to, round, prevIndex, entries }) =>
        onRequestSent(to, round, prevIndex + entries.length),
    },
    received: { heartbeatResponse: onResponse, appendResponse: onResponse },
    onRoleChange() {
      timed.clear();
    },
  };
}

/** Whether a new append request retransmits the one being timed, that is, ends at the same or an earlier index. */
function isRetransmission(request: TimedRequest, lastIndex: number | null): boolean {
  return lastIndex !== null && request.lastIndex !== null && lastIndex <= request.lastIndex;
}

/** Whether the response belongs to the timed request, to an earlier one, or to a later one. */
function matchOf(
  message: HeartbeatResponse | AppendResponse,
  { round, lastIndex }: TimedRequest,
): 'earlier' | 'answer' | 'later' {
  if (message.round !== round) return message.round < round ? 'earlier' : 'later';
  if (message.kind === 'heartbeatResponse') return lastIndex === null ? 'answer' : 'earlier';
  if (lastIndex === null || message.result.kind !== 'accepted') return 'earlier';
  const { matchIndex } = message.result;
  if (matchIndex === lastIndex) return 'answer';
  return matchIndex < lastIndex ? 'earlier' : 'later';
}
