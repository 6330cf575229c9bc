/**
 * Cluster bootstrap: how the initial members agree on the ID of a new cluster.
 *
 * Each node proposes a random ID until it receives a proposal from a node whose name sorts lower. It then persists a
 * pledge, which is a vote for that proposal. A proposer with enough pledges creates the cluster, and binds the names of
 * its supporters to their directories. Only the proposer decides, so a pledge remains binding until the proposal is
 * withdrawn. A directory has one pledge at a time, so two proposals cannot both reach a majority.
 */

import { majority } from '../../raft/index.ts';
import type { Handshake, PeerHandshakes } from './handshake.ts';
import { type ClusterRecord, vacantBinding, withBindings } from './record.ts';

export interface Pledge {
  readonly proposal: string;
  /** The id of the proposer's directory. */
  readonly directory: string;
}

/** The nodes that may bootstrap a cluster. */
export interface InitialMembers {
  readonly nodes: readonly string[];
  /**
   * Whether a cluster that already has data is choosing its first ID: see `Contents`. All members must then take part,
   * because an empty directory could otherwise claim the name of an absent member that has voted.
   */
  readonly isUpgrade: boolean;
}

type BootstrapPeers = readonly (readonly [node: string, handshake: Handshake])[];

/** Returns the connected initial members that belong to no cluster, sorted by name. */
export function bootstrapPeers(
  { nodes }: InitialMembers,
  handshakes: PeerHandshakes,
): BootstrapPeers {
  return nodes.toSorted().flatMap((node) => {
    const handshake = handshakes.get(node);
    return handshake?.cluster === null ? [[node, handshake] as const] : [];
  });
}

const requiredMembers = ({ nodes, isUpgrade }: InitialMembers): number =>
  isUpgrade ? nodes.length : majority(nodes.length);

/** Returns the node's vote (pledge) for a proposed cluster ID, or null if the node should propose an ID itself. */
export function nextPledge(
  node: string,
  pledge: Pledge | null,
  initialMembers: InitialMembers,
  others: BootstrapPeers,
): Pledge | null {
  if (pledge !== null && !isWithdrawn(pledge, initialMembers, others)) return pledge;
  // If a proposer crashes, the nodes that pledged to it are stuck. So pledge only when enough members are connected
  // for the bootstrap to succeed.
  if (others.length + 1 < requiredMembers(initialMembers)) return null;
  for (const [name, { proposal, directory }] of others) {
    if (name < node && proposal !== null) return { proposal, directory };
  }
  return null;
}

/**
 * Whether the proposal that this node voted for (`pledge`) no longer exists. A proposer may have created the cluster
 * before its directory was wiped. So if the proposer is missing, its proposal counts as withdrawn only when all initial
 * members are connected and none belongs to a cluster.
 */
function isWithdrawn(
  pledge: Pledge,
  initialMembers: InitialMembers,
  others: BootstrapPeers,
): boolean {
  const proposer = others.find(([, { directory }]) => directory === pledge.directory);
  if (proposer !== undefined) return proposer[1].proposal !== pledge.proposal;
  return others.length + 1 === initialMembers.nodes.length;
}

/** Creates the cluster record for a proposer and its supporters. Returns null if there are too few supporters. */
export function clusterOf(
  proposer: { readonly node: string; readonly directory: string; readonly proposal: string },
  initialMembers: InitialMembers,
  others: BootstrapPeers,
): ClusterRecord | null {
  const supporters = others
    .filter(([, { pledge }]) => pledge === proposer.proposal)
    .map(([node, { directory }]) => ({ node, directory }));
  if (supporters.length + 1 < requiredMembers(initialMembers)) return null;
  return withBindings(
    { id: proposer.proposal, isUpgraded: initialMembers.isUpgrade, bindings: [], terms: [] },
    [proposer, ...supporters].map(({ node, directory }) => ({
      ...vacantBinding(node),
      directory,
      isAdmitted: true,
    })),
  );
}
