/** Per-peer metrics: replication progress, and the time of the last message received. */

import { type NodeId, type PeerStatus, quorumValue } from '../../raft/index.ts';
import { type PeerMessageKind, peerMessageKinds } from '../../replica/index.ts';
import type { Registry } from '../metrics/registry.ts';
import { wallSeconds } from '../metrics/wall-clock.ts';
import { forKinds, type Instrument } from './instrument.ts';
import { PeerMap } from './peer-map.ts';
import type { RaftSource } from './raft-source.ts';

const modes = ['probe', 'replicate', 'snapshot'] as const;

/** The message kinds that only a leader sends. */
const leaderKinds: ReadonlySet<PeerMessageKind> = new Set<PeerMessageKind>([
  'appendRequest',
  'heartbeatRequest',
  'commitHint',
  'snapshotRequest',
  'readIndexResponse',
]);

/** The message kinds that a follower sends only to the node it accepts as leader. */
const followerKinds: ReadonlySet<PeerMessageKind> = new Set<PeerMessageKind>([
  'appendResponse',
  'heartbeatResponse',
  'snapshotResponse',
  'readIndexRequest',
]);

export function registerPeers(registry: Registry, source: RaftSource): Instrument {
  registerProgress(registry, source);
  const instrument = registerContacts(registry, source);
  // Collected after the contacts, so that none of them lies in its future.
  registry.collectGauge(
    {
      name: 'raft_scrape_timestamp_seconds',
      help: "The time of this scrape on this node's clock, in seconds since the Unix epoch. Subtract another timestamp of this node to get its age.",
      unit: 'seconds',
    },
    wallSeconds,
  );
  return instrument;
}

function registerContacts(registry: Registry, source: RaftSource): Instrument {
  /** Per peer, the time of its last message of any kind, and of its last message as a follower of this node. */
  const lastContactMs = new PeerMap<number>();
  const lastAckMs = new PeerMap<number>();
  let leaderContactMs: number | null = null;
  registry.collectGauge(
    {
      name: 'raft_peer_last_contact_timestamp_seconds',
      help: 'When this node last received a message from another member, in seconds since the Unix epoch. Followers rarely send messages to each other; a leader and its followers do all the time.',
      labels: ['peer'],
      unit: 'seconds',
    },
    () =>
      source.peers.map((peer) => ({
        labels: [peer],
        value: toSeconds(source, lastContactMs.get(peer)),
      })),
  );
  registry.collectGauge(
    {
      name: 'raft_leader_last_contact_timestamp_seconds',
      help: 'When this node last received a message from its leader, in seconds since the Unix epoch. Normally a fraction of a second ago. Absent on the leader.',
      unit: 'seconds',
    },
    () => (isLeading(source) ? undefined : toSeconds(source, leaderContactMs ?? undefined)),
  );
  registry.collectGauge(
    {
      name: 'raft_quorum_last_ack_timestamp_seconds',
      help: 'When this leader last heard from a quorum, in seconds since the Unix epoch. If it is long ago, the leader is about to step down. Only on the leader.',
      unit: 'seconds',
    },
    () => {
      const core = source.core;
      const membership = core?.memberships.at(-1)?.membership;
      if (core === null || membership === undefined || !isLeading(source)) return undefined;
      const nowMs = source.now();
      const ms = quorumValue(membership, (voter) =>
        voter === core.id ? nowMs : (lastAckMs.get(voter) ?? Number.NEGATIVE_INFINITY),
      );
      return Number.isFinite(ms) ? source.toUnixSeconds(ms) : undefined;
    },
  );
  return {
    received: forKinds(peerMessageKinds, (kind) => {
      const isFromLeader = leaderKinds.has(kind);
      const isFromFollower = followerKinds.has(kind);
      return ({ from, term }: { readonly from: NodeId; readonly term?: number }) => {
        const nowMs = source.now();
        lastContactMs.set(from, nowMs);
        if (term === undefined || source.core === null) return;
        const { currentTerm } = source.core;
        if (isFromLeader && term >= currentTerm) leaderContactMs = nowMs;
        if (isFromFollower && term === currentTerm) lastAckMs.set(from, nowMs);
      };
    }),
    onRoleChange({ role, previousRole }) {
      if (role === 'leader') lastAckMs.clear();
      // This node was itself the leader until now, so record the step-down as its last contact with a leader.
      if (previousRole === 'leader') leaderContactMs = source.now();
    },
  };
}

function isLeading(source: RaftSource): boolean {
  return source.status()?.role === 'leader';
}

function toSeconds(source: RaftSource, ms: number | undefined): number | undefined {
  return ms === undefined ? undefined : source.toUnixSeconds(ms);
}

const progressGauges: [
  name: string,
  help: string,
  read: (peer: PeerStatus) => number | undefined,
][] = [
  [
    'raft_peer_match_index',
    "The last index up to which a follower is known to have the leader's log. The difference to the leader's last index is its lag. Only on the leader, and absent until the follower has answered this leader.",
    // A new leader starts at 0, which is not a position of the follower.
    ({ matchIndex, mode }) => (matchIndex === 0 && mode === 'probe' ? undefined : matchIndex),
  ],
  [
    'raft_peer_next_index',
    'Index of the next entry to send to a follower. Only on the leader.',
    ({ nextIndex }) => nextIndex,
  ],
  [
    'raft_peer_inflight_messages',
    'Unacknowledged append requests to a follower; by default at most 64. Only on the leader.',
    ({ inflightAppends }) => inflightAppends,
  ],
];

function registerProgress(registry: Registry, source: RaftSource): void {
  const followers = (): readonly PeerStatus[] =>
    isLeading(source) ? (source.status()?.peers ?? []) : [];
  for (const [name, help, read] of progressGauges) {
    registry.collectGauge({ name, help, labels: ['peer'] }, () =>
      followers().map((peer) => ({ labels: [peer.peer], value: read(peer) })),
    );
  }
  registry.collectGauge(
    {
      name: 'raft_peer_state',
      help: 'Replication mode of each follower; the active mode has the value 1: "replicate" is normal, "probe" searches for the last entry that both logs have, "snapshot" sends a snapshot because the log no longer has the next entry. Only on the leader.',
      labels: ['peer', 'state'],
    },
    () =>
      followers().flatMap(({ peer, mode }) =>
        modes.map((state) => ({ labels: [peer, state] as const, value: Number(mode === state) })),
      ),
  );
}
