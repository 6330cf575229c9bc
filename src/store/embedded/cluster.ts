/** A test cluster whose members can be stopped, restarted and partitioned. */

import { randomInt, randomUUID } from 'node:crypto';
import { isWindows } from '../../common/is-windows.ts';
import { describeValue } from '../../common/options.ts';
import { systemCodeOf } from '../../common/system-remedy.ts';
import type { StoreClient } from '../client/index.ts';
import { clientFactory } from './client-factory.ts';
import { type ClusterMember, ClusterMembers } from './cluster-members.ts';
import { createTemporaryDirectory, removeTemporaryDirectory } from './directories.ts';
import { localMembers } from './local-members.ts';
import { logOf } from './log.ts';
import {
  type ClusterOptions,
  checkOptions,
  clusterOptionKinds,
  embeddingOf,
  sharedFlags,
} from './options.ts';

/** A test cluster that runs in this process. With `await using`, it is stopped at the end of the block. */
export interface Cluster<Value = string> extends AsyncDisposable {
  /** A client that is configured with the endpoints of all members. */
  readonly client: StoreClient<Value>;
  /** The URLs of all members, for other clients. */
  readonly endpoints: readonly string[];
  readonly members: readonly ClusterMember[];
  /**
   * Waits until a member is confirmed as leader by a quorum, and returns that member.
   *
   * @throws Error when no majority of the members is running and connected
   */
  leader(): Promise<ClusterMember>;
  /**
   * Partitions the given members from the rest: all messages between the two sides are silently dropped. Replaces any
   * earlier partition. Clients can still reach every member.
   */
  partition(members: ClusterMember | readonly ClusterMember[]): Promise<void>;
  /** Ends the partition. */
  heal(): Promise<void>;
  /** Closes `client`, ends all members, and deletes their data. */
  stop(): Promise<void>;
}

const maxSize = 9;

/**
 * The port range for test clusters. The OS cannot assign the ports, because members must know each other's ports before
 * they start, and keep them across restarts. The range lies above Linux's default ephemeral ports: see
 * `ip_local_port_range` in ip(7).
 */
const ports = { from: 61_000, below: 65_536 };

/** The maximum number of attempts to find free ports. */
const maxAttempts = 20;

/**
 * Starts a cluster for a test, with each member in a worker thread. It is ready when this resolves.
 *
 * @param size the number of members, from 1 to 9
 * @throws TypeError when an option or a flag is unknown or wrong
 */
export async function startCluster<Value = string>(
  size: number = 3,
  options: ClusterOptions<Value> = {},
): Promise<Cluster<Value>> {
  if (!Number.isInteger(size) || size < 1 || size > maxSize) {
    throw new TypeError(
      `startCluster(size, options): size must be an integer from 1 to ${maxSize}, got ${describeValue(size)}`,
    );
  }
  checkOptions('startCluster', options, clusterOptionKinds);
  for (let attempt = 1; ; attempt++) {
    try {
      return await startAt(randomInt(ports.from, ports.below - 2 * size), size, options);
    } catch (error) {
      if (attempt === maxAttempts || systemCodeOf(error) !== 'EADDRINUSE') throw error;
    }
  }
}

async function startAt<Value>(
  firstPort: number,
  size: number,
  options: ClusterOptions<Value>,
): Promise<Cluster<Value>> {
  const clientOf = clientFactory('startCluster', options);
  // A unique cluster token keeps these members from joining another test's cluster.
  const shared = [`--initial-cluster-token=${randomUUID()}`, ...sharedFlags(options, true)];
  const directory = createTemporaryDirectory();
  const hasTls = Boolean(options.tls);
  const embedding = { ...embeddingOf(options), isTestCluster: true };
  const layout = localMembers({
    size,
    directory,
    hasClientTls: hasTls,
    hasPeerTls: hasTls,
    // Only this user can open the directory, so its sockets need no certificates to keep others out.
    hasPeerSockets: embedding.guardsPeerPort && !isWindows(),
    portsOf: (member) => ({ client: firstPort + member - 1, peer: firstPort + size + member - 1 }),
  });
  const members = new ClusterMembers(
    layout.map((member) => ({ ...member, flags: [...shared, ...member.flags] })),
    (name) => ({ embedding, onLog: logOf(options, name, true) }),
  );
  let client: StoreClient<Value> | undefined;
  const stop = async (): Promise<void> => {
    client?.close();
    await members.end();
    removeTemporaryDirectory(directory);
  };
  try {
    const { threads } = members;
    client = clientOf(await Promise.all(threads.map(({ listening }) => listening)));
    await Promise.all(threads.map(({ ready }) => ready));
  } catch (error) {
    await stop();
    throw error;
  }
  return {
    client,
    endpoints: layout.map(({ endpoint }) => endpoint),
    members: members.all,
    leader: () => members.leader(),
    partition: async (...isolated) => members.partition(namesOf(isolated, members.all)),
    heal: () => members.partition([]),
    stop,
    [Symbol.asyncDispose]: stop,
  };
}

/**
 * Returns the names of the members passed to `partition`.
 *
 * @throws TypeError unless there is exactly one argument, which lists some but not all members
 */
function namesOf(args: readonly unknown[], all: readonly ClusterMember[]): string[] {
  const requested = new Set(args.flat());
  const isolated = all.filter((member) => requested.has(member));
  const isProperSubset =
    isolated.length === requested.size && isolated.length > 0 && isolated.length < all.length;
  if (args.length === 1 && isProperSubset) return isolated.map(({ name }) => name);
  throw new TypeError(
    'partition needs the members of one side of the split, as in partition(await cluster.leader()) or partition(cluster.members.slice(0, 2))',
  );
}
