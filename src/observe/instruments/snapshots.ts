/** Metrics of snapshots that this node takes, receives and sends. */

import type { NodeId, RaftView } from '../../raft/index.ts';
import { exponentialBuckets } from '../metrics/histogram.ts';
import type { Registry } from '../metrics/registry.ts';
import type { Instrument } from './instrument.ts';
import { counterOf } from './label-values.ts';
import type { RaftSource } from './raft-source.ts';

/** Histogram buckets for snapshot durations, from 10 ms to almost 3 minutes. */
const upperBounds = exponentialBuckets(0.01, 2, 15);

export function registerSnapshots(registry: Registry, source: RaftSource): Instrument[] {
  registry.collectGauge(
    {
      name: 'raft_snapshot_last_index',
      help: 'The last index that the newest snapshot of this node covers; 0 when there is none.',
    },
    () => source.status()?.snapshotIndex,
  );
  return [
    registerSizeAndCreation(registry, source),
    registerInstalling(registry, source),
    registerSending(registry, source),
  ];
}

function registerSizeAndCreation(registry: Registry, source: RaftSource): Instrument {
  let latestBytes: number | null = null;
  /** The sizes of the last snapshot taken locally and the last one received. Either may be the current snapshot. */
  let takenBytes = 0;
  let received: { readonly index: number; readonly bytes: number } | null = null;
  const currentBytes = (): number | null =>
    received !== null && received.index === source.core?.snapshots.latest?.index
      ? received.bytes
      : latestBytes;
  registry.collectGauge(
    {
      name: 'raft_snapshot_size_bytes',
      help: 'Size of the newest snapshot of this node, in bytes; absent when there is none.',
      unit: 'bytes',
    },
    () => currentBytes() ?? undefined,
  );
  const durations = registry.histogram({
    name: 'raft_snapshot_create_duration_seconds',
    help: 'Time to write a snapshot of the state machine and to make it durable, in seconds. Meanwhile the node continues to work.',
    unit: 'seconds',
    upperBounds,
  });
  return {
    onSnapshotLoaded(bytes) {
      latestBytes = bytes;
    },
    effects: {
      persist({ snapshotChunk }) {
        if (snapshotChunk?.isLast !== true) return;
        const { snapshot, offset, data } = snapshotChunk;
        latestBytes = currentBytes();
        received = { index: snapshot.index, bytes: offset + data.length };
      },
    },
    inputs: {
      snapshotTaken({ index }, { snapshots: { latest } }) {
        if (latest?.index === index) latestBytes = takenBytes;
      },
    },
    onSnapshotTaken(bytes, durationMs) {
      takenBytes = bytes;
      durations.observe(durationMs / 1000);
    },
  };
}

/** A snapshot that is being received from the leader. */
interface IncomingSnapshot {
  readonly index: number;
  readonly term: number;
  readonly sinceMs: number;
}

function registerInstalling(registry: Registry, source: RaftSource): Instrument {
  const durations = registry.histogram({
    name: 'raft_snapshot_install_duration_seconds',
    help: 'Time from the arrival of the first chunk of a snapshot until the state machine was restored from it, in seconds. Until then, the node serves no clients.',
    unit: 'seconds',
    upperBounds,
  });
  const installed = counterOf(
    registry,
    {
      name: 'raft_snapshots_installed_total',
      help: 'Snapshots that this node began to receive from the leader, by result. "abandoned" means that the leader or its snapshot changed before the last chunk. Normally only nodes that were down for a long time need a snapshot.',
      labels: ['result'],
    },
    ['installed', 'abandoned', 'failed'],
  );
  let incoming: IncomingSnapshot | null = null;
  return {
    onStep(input, core) {
      const current = incomingOf(core);
      if (incoming === null && (current === null || input.kind !== 'receive')) return;
      if (incoming !== null && input.kind === 'applied' && input.index >= incoming.index) {
        installed.installed.inc();
        durations.observe((source.now() - incoming.sinceMs) / 1000);
        incoming = null;
        return;
      }
      if (current?.index === incoming?.index && current?.term === incoming?.term) return;
      // The Raft core stops tracking a fully received snapshot before the state machine has restored it. Do not count
      // such a snapshot as abandoned.
      if (current === null && core.snapshots.latest?.index === incoming?.index) return;
      if (incoming !== null) installed.abandoned.inc();
      incoming = current === null ? null : { ...current, sinceMs: source.now() };
    },
    onHalted() {
      if (incoming !== null) installed.failed.inc();
      incoming = null;
    },
  };
}

/** The snapshot that the Raft core is receiving, or has received but not yet passed to the driver; null if none. */
function incomingOf({ snapshots }: RaftView): Omit<IncomingSnapshot, 'sinceMs'> | null {
  const snapshot = snapshots.installing?.snapshot ?? snapshots.receiving?.snapshot;
  return snapshot === undefined ? null : { index: snapshot.index, term: snapshot.term };
}

function registerSending(registry: Registry, source: RaftSource): Instrument {
  const sent = registry.counter({
    name: 'raft_snapshots_sent_total',
    help: 'Snapshots that this leader began to send to a follower, by result: "installed", or "abandoned" if a newer snapshot replaced it or this node lost leadership.',
    labels: ['peer', 'result'],
  });
  /** For each follower, the last index of the snapshot that is being sent to it. */
  const inFlight = new Map<NodeId, number>();
  const end = (peer: NodeId, result: 'installed' | 'abandoned'): void => {
    if (inFlight.delete(peer)) sent.labels(peer, result).inc();
  };
  return {
    onLoaded() {
      for (const peer of source.peers) {
        for (const result of ['installed', 'abandoned']) sent.labels(peer, result);
      }
    },
    sent: {
      snapshotRequest({ to, snapshot }) {
        if (inFlight.get(to) === snapshot.index) return;
        end(to, 'abandoned');
        inFlight.set(to, snapshot.index);
      },
    },
    received: {
      snapshotResponse({ from, snapshotIndex, result }) {
        if (result.kind !== 'installed' || inFlight.get(from) !== snapshotIndex) return;
        end(from, 'installed');
      },
    },
    onRoleChange({ previousRole }) {
      if (previousRole !== 'leader') return;
      for (const peer of [...inFlight.keys()]) end(peer, 'abandoned');
    },
    onHalted() {
      for (const peer of [...inFlight.keys()]) end(peer, 'abandoned');
    },
  };
}
