/** Registers all replica metrics that are independent of the state machine. */

import type { NodeId } from '../../raft/index.ts';
import { type Clock, type Observer, realClock } from '../../replica/index.ts';
import type { Registry } from '../metrics/registry.ts';
import { registerElectionReasons } from './election-reasons.ts';
import { registerElections } from './elections.ts';
import { nodeHealth } from './health.ts';
import { type Instrument, observerOf } from './instrument.ts';
import { latencyBuckets } from './latency-buckets.ts';
import { registerLeadership } from './leadership.ts';
import { registerLinks } from './links.ts';
import { registerLogIndices } from './log-indices.ts';
import { registerMessages } from './messages.ts';
import { registerPeers } from './peers.ts';
import { registerApplyMetrics, registerForwarding, registerProposals } from './proposals.ts';
import { RaftSource, type ScrapedReplica } from './raft-source.ts';
import { registerReads } from './reads.ts';
import { registerRole } from './role.ts';
import { registerRoundTrips } from './round-trips.ts';
import { registerSnapshots } from './snapshots.ts';

export interface RaftMetricsOptions {
  /** The software's version, for display. */
  readonly version: string;
  /** The replica's clock. Default: the real clock. */
  readonly clock?: Clock;
}

/** The callbacks that connect a replica to its metrics. */
export interface RaftMetrics {
  /** The observer to pass to the replica. */
  readonly observer: Observer;
  /** A malformed message from a peer was dropped before it reached the replica. */
  readonly onMalformedPeerMessage: () => void;
  /** Call this once the replica has started, so that each scrape can read the replica's status. */
  readonly attach: (replica: ScrapedReplica) => void;
  /** Returns the IDs of the other cluster members. Empty until the Raft state has been loaded. */
  readonly peers: () => readonly NodeId[];
}

/**
 * Registers the metrics whose names begin with `raft_`, except those of a write-ahead log, and the
 * health checks of the node.
 */
export function registerRaftMetrics(
  registry: Registry,
  { version, clock = realClock }: RaftMetricsOptions,
): RaftMetrics {
  const source = new RaftSource(clock);
  registry.addHealthChecks(
    nodeHealth(
      () => source.status(),
      () => source.hasCaughtUp,
      () => source.isStalled,
    ),
  );
  // The order of registration is the order of the families in a scrape.
  const instruments: Instrument[] = [
    source.observer,
    registerRole(registry, source, version),
    registerElections(registry, source),
    registerElectionReasons(registry, source),
    registerLeadership(registry, source),
    registerLogIndices(registry, source),
    registerProposals(registry, source),
    registerApplyMetrics(registry),
    registerForwarding(registry),
    registerReads(registry, source),
    registerPeers(registry, source),
    registerRoundTrips(registry, source),
  ];
  registerLinks(registry, source);
  const messages = registerMessages(registry, source);
  instruments.push(messages, ...registerSnapshots(registry, source), registerTiming(registry));
  return {
    observer: observerOf(instruments),
    onMalformedPeerMessage: messages.onMalformedPeerMessage,
    attach: (replica) => source.attach(replica),
    peers: () => source.peers,
  };
}

/** Measures how late this process runs its timers. */
function registerTiming(registry: Registry): Pick<Observer, 'onTimer'> {
  const delays = registry.histogram({
    name: 'raft_tick_delay_seconds',
    help: 'Delay of the ticks that drive elections and heartbeats, in seconds: the process was busy, or was starved of CPU. Normally a few milliseconds at most; above a tenth of a second, followers may start an election.',
    unit: 'seconds',
    upperBounds: latencyBuckets,
  });
  return { onTimer: (lateMs) => delays.observe(lateMs / 1000) };
}
