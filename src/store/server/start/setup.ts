/** The inputs of a member's start, provided by `serve` or the simulator. */

import type { Network } from '../../../cluster/transport/index.ts';
import type { Registry } from '../../../observe/metrics/index.ts';
import type { Clock, Observer } from '../../../replica/index.ts';
import type { Bootstrap } from '../cluster/bootstrap.ts';
import type { Peers } from '../cluster/peers.ts';
import type { MemberFlags } from '../config/flags.ts';
import type { Host } from '../host.ts';
import type { OpenFile } from '../log/line-file.ts';
import type { Log } from '../log/logger.ts';
import type { Problems } from '../log/problems.ts';
import type { StoreMachine } from '../machine/store-machine.ts';
import type { StoreMetrics } from '../maintenance/metrics.ts';
import type { Member } from '../member/member.ts';
import type { Clients } from '../net/clients.ts';
import type { Services } from '../services.ts';
import type { KeyMaterial } from './key-material.ts';

/** The layers of a member above the state machine and the replica. */
export interface ServiceLayer {
  readonly member: Member;
  readonly services: Services;
  /** Shuts the member down gracefully: see `stopGracefully`. */
  readonly stop: (waitMs?: number) => Promise<void>;
  /** The maximum size of a client message, in bytes. */
  readonly maxMessageBytes: number;
}

/**
 * Gives the lower layers their only access to the services, which are built after the state machine and the replica
 * have started. Until then this returns null, and events for the services are dropped.
 */
export type LateBoundServices = () => ServiceLayer | null;

/** The parts of a member that a `Frontend` uses to serve clients. */
export interface FrontendContext extends ServiceLayer {
  /** Only for the simulator, which inspects and corrupts the keyspace. */
  readonly machine: StoreMachine;
  readonly clients: Clients;
  /** Resolves when the member may start accepting gRPC calls. */
  readonly ready: Promise<void>;
  readonly metrics: StoreMetrics;
  readonly peers: Pick<Peers, 'renewTls'>;
  readonly problems: Problems;
  /** The timers of this clock end with the member. */
  readonly clock: Clock;
  readonly hasFailed: () => boolean;
}

/** Delivers client calls to a member, from real sockets or from a simulation. */
export interface Frontend {
  /** Resolves to the URLs at which clients reach the member. */
  open(context: FrontendContext): Promise<readonly string[]>;
  /** Refuses new calls, and gives open ones some time to finish: `graceMs`, if that is given. */
  close(graceMs?: number): Promise<void>;
}

export interface Setup extends Pick<KeyMaterial, 'peerTls' | 'signedTokens'> {
  readonly flags: MemberFlags;
  readonly bootstrap: Bootstrap;
  readonly host: Host;
  readonly frontend: Frontend;
  readonly log: Log;
  readonly registry: Registry;
  /** How many files this process may open. */
  readonly maxFiles: number;
  readonly auditFile: OpenFile | null;
  /** Called once the member is serving clients and it is safe for a rolling restart to stop the next member. */
  readonly onReady: () => void;
  /** Wraps the peer network, so that tests can create partitions. */
  readonly wrapNetwork?: (network: Network) => Network;
  /** An additional observer of the replica. */
  readonly observer?: Observer;
}
