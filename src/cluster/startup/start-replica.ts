/**
 * Starts a replica with its log store, its network and its identity guard, which checks that the node belongs to the
 * cluster. The library, the store and the simulators all use this function, so simulations cover this startup order:
 *
 * 1. The log store loads. It refuses a directory that belongs to another node.
 * 2. The identity guard reads the cluster identity from the directory.
 * 3. The network opens. If it opened earlier, peers could mistake a misconfigured process for the real node.
 * 4. The replica starts, and is attached to the guard, which uses it to replace members.
 */

import type { StoredLog } from '../../persistence/log-store.ts';
import { withLoadStep } from '../../persistence/with-load-methods.ts';
import { asNodeId, membershipOf } from '../../raft/index.ts';
import {
  joinObservers,
  type PeerMessage,
  type SessionCommand,
  type SessionResult,
} from '../../replica/index.ts';
import type { Guard } from '../identity/index.ts';
import { ClusterReplica } from '../replica/cluster-replica.ts';
import type { ClusterReplicaOptions } from '../replica/options.ts';
import { type Connection, type ConnectOptions, connect } from '../transport/connect.ts';

/** A replica's connection to its peers. */
export type ReplicaConnection<Command, Result> = Connection<
  SessionCommand<Command>,
  SessionResult<Result>
>;

export interface StartOptions<Command, Query, Result>
  extends Omit<
    ClusterReplicaOptions<Command, Query, Result>,
    'id' | 'membership' | 'transport' | 'isHeld'
  > {
  readonly node: string;
  /** The initial members of the cluster. */
  readonly first: readonly string[];
  /** The identity guard, which checks that this node belongs to the cluster. Null if there is no data directory. */
  readonly guard: Guard | null;
  readonly links: Omit<
    ConnectOptions<SessionCommand<Command>, SessionResult<Result>>,
    | 'id'
    | 'guard'
    | 'clock'
    | 'seed'
    | 'incarnation'
    | 'receive'
    | 'lost'
    | 'alive'
    | 'measured'
    | 'needsLink'
  >;
  /** False while the node should not receive priority-based leadership transfers. Default: true. */
  readonly mayLead?: () => boolean;
  /** Whether this node takes over leadership whenever it can. Default: whether it has a priority. */
  readonly isPreferredLeader?: boolean;
  /** False for a message that must be dropped. Default: true. */
  readonly admits?: (message: PeerMessage<unknown, unknown>) => boolean;
  /** Called once the peer connection is open. The caller must close it, even if startup fails later. */
  readonly onConnected?: (connection: ReplicaConnection<Command, Result>) => void;
  /** Called when the replica has stopped. */
  readonly onStopped?: () => void;
}

/** @throws any startup error from the log store, the identity guard or the network */
export async function startReplica<Command, Query, Result>(
  options: StartOptions<Command, Query, Result>,
): Promise<ClusterReplica<Command, Query, Result>> {
  const {
    node,
    first,
    guard,
    links,
    mayLead = () => true,
    isPreferredLeader = (options.settings?.priority ?? 0) > 0,
    admits = () => true,
    onConnected,
    onStopped,
    ...rest
  } = options;
  const { store, clock, seed, incarnation, observer = {} } = rest;
  let replica: ClusterReplica<Command, Query, Result> | null = null;
  let connection: ReplicaConnection<Command, Result> | null = null;
  const join = async (log: StoredLog<unknown>): Promise<void> => {
    await guard?.load(log);
    connection = await connect({
      ...links,
      ...(guard && { guard }),
      id: node,
      clock,
      seed,
      incarnation,
      receive(message) {
        if (admits(message)) replica?.receive(message);
      },
      lost: (peer) => replica?.notePeerLost(peer),
      alive: (peer) => replica?.notePeerAlive(peer),
      measured: (peer) => replica?.notePeerMeasured(peer),
      needsLink(peer, hasOtherLink) {
        if (replica?.isLeaderless) return true;
        const leader = replica?.leader ?? null;
        // A node that leads, or would lead again, stays cut off, because each large write would stop the whole cluster.
        if (leader === null || leader === node || isPreferredLeader) return false;
        // A relay may carry large packets to the leader.
        return peer !== leader || !hasOtherLink;
      },
    });
    onConnected?.(connection);
  };
  replica = await ClusterReplica.start<Command, Query, Result>({
    ...rest,
    ...(guard && { isHeld: guard.isHeld }),
    id: asNodeId(node),
    membership: membershipOf(first.map(asNodeId)),
    observer: joinObservers(guard?.observer ?? {}, observer),
    store: withLoadStep(store, async (log) => {
      await join(log);
      return log;
    }),
    transport: {
      send(message) {
        // Report priority 0 while unfit to lead, so that the leader does not transfer leadership back to this node.
        const isUnfit =
          message.kind === 'heartbeatResponse' && (guard?.corruptionOf(node) || !mayLead());
        connection?.transport.send(isUnfit ? { ...message, priority: 0 } : message);
      },
      reaches: (peer) => connection?.transport.reaches(peer) ?? false,
      measures: (peer) => connection?.measures(peer) ?? null,
      stop: () => onStopped?.(),
    },
  });
  guard?.attach(replica);
  return replica;
}
