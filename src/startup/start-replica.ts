/**
 * Starts a replica with its log store, its guard and its network. The library, the store and the simulators all start
 * here, so a simulation tests the order of these steps:
 *
 * 1. The log store loads. It refuses a directory that belongs to another node.
 * 2. The identity guard reads the cluster identity from the directory.
 * 3. Only then does the network open. Before that, the others could mistake a wrongly started process for the node.
 * 4. The replica starts, and is attached to the guard, which uses it to replace members.
 */

import type { Guard } from '../identity/index.ts';
import type { StoredLog } from '../persistence/log-store.ts';
import { withLoading } from '../persistence/with-loading.ts';
import { asNodeId, membershipOf } from '../raft/index.ts';
import {
  joinObservers,
  Replica,
  type ReplicaOptions,
  type SessionCommand,
  type SessionResult,
} from '../replica/index.ts';
import { type Connection, type ConnectOptions, connect } from '../transport/connect.ts';

/** A replica's connection to its peers. */
export type ReplicaConnection<Command, Result> = Connection<
  SessionCommand<Command>,
  SessionResult<Result>
>;

export interface StartOptions<Command, Query, Result>
  extends Omit<
    ReplicaOptions<Command, Query, Result>,
    'id' | 'membership' | 'transport' | 'isHeld'
  > {
  readonly node: string;
  /** The initial members of the cluster. */
  readonly first: readonly string[];
  /** Null for a node without a directory. */
  readonly guard: Guard | null;
  readonly links: Omit<
    ConnectOptions<SessionCommand<Command>, SessionResult<Result>>,
    'id' | 'guard' | 'clock' | 'seed' | 'receive' | 'lost' | 'alive' | 'measured'
  >;
  /** False while the node should not receive priority-based leadership transfers. Default: true. */
  readonly mayLead?: () => boolean;
  /** The network is open. The caller closes it, also if the start fails afterwards. */
  readonly onConnected?: (connection: ReplicaConnection<Command, Result>) => void;
  /** The replica has stopped. */
  readonly onStopped?: () => void;
}

/** @throws what the log store, the guard or the network throw when they cannot be used */
export async function startReplica<Command, Query, Result>(
  options: StartOptions<Command, Query, Result>,
): Promise<Replica<Command, Query, Result>> {
  const {
    node,
    first,
    guard,
    links,
    mayLead = () => true,
    onConnected,
    onStopped,
    ...rest
  } = options;
  const { store, clock, seed, observer = {} } = rest;
  let replica: Replica<Command, Query, Result> | null = null;
  let connection: ReplicaConnection<Command, Result> | null = null;
  const join = async (log: StoredLog<unknown>): Promise<void> => {
    await guard?.load(log);
    connection = await connect({
      ...links,
      ...(guard && { guard }),
      id: node,
      clock,
      seed,
      receive: (message) => replica?.receive(message),
      lost: (peer) => replica?.notePeerLost(peer),
      alive: (peer) => replica?.notePeerAlive(peer),
      measured: (peer) => replica?.notePeerMeasured(peer),
    });
    onConnected?.(connection);
  };
  const { loadLog } = store;
  replica = await Replica.start<Command, Query, Result>({
    ...rest,
    ...(guard && { isHeld: guard.isHeld }),
    id: asNodeId(node),
    membership: membershipOf(first.map(asNodeId)),
    observer: joinObservers(guard?.observer ?? {}, observer),
    store: withLoading(store, {
      async load() {
        const stored = await store.load();
        await join({ ...stored, snapshot: stored.snapshot?.meta ?? null });
        return stored;
      },
      ...(loadLog && {
        async loadLog() {
          const log = await loadLog.call(store);
          await join(log);
          return log;
        },
      }),
    }),
    transport: {
      send(message) {
        // Otherwise the leader would transfer leadership back to a damaged node that is preferred.
        const isUnfit =
          message.kind === 'heartbeatResponse' && (guard?.damageOf(node) || !mayLead());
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
