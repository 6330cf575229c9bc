/**
 * The checks by which a node rejects a peer, or excludes itself from Raft.
 *
 * A node checks itself for lost data, because only it knows its log at that moment. It sends no message on a connection
 * before it has merged the other side's record.
 */

import type { Contents, Handshake } from './handshake.ts';
import { describeFork } from './history.ts';
import {
  type Binding,
  bindingOf,
  type ClusterRecord,
  isBefore,
  mergeBinding,
  type Position,
} from './record.ts';

/** The properties of a node that these checks use. */
export interface NodeIdentity {
  readonly node: string;
  readonly directory: string;
  readonly contents: Contents;
  readonly cluster: ClusterRecord | null;
}

/** Returns why a peer is not part of this node's cluster, or null. The handshake of such a peer is discarded. */
export function clusterMismatch(
  self: NodeIdentity,
  peer: string,
  other: Handshake | null,
): string | null {
  const { node, cluster } = self;
  if (other === null) {
    if ((bindingOf(cluster, peer)?.directory ?? null) === null) return null;
    return (
      `${node} has a directory ID on record for ${peer}, but this ${peer} tells of none: it is of an earlier ` +
      'version, or of another cluster'
    );
  }
  if (cluster === null || other.cluster === null) {
    return (
      directoryMismatch(self, other.cluster) ?? directoryMismatch({ ...other, node: peer }, cluster)
    );
  }
  if (cluster.id !== other.cluster.id) {
    return (
      `${peer} belongs to the cluster ${other.cluster.id}, and ${node} to ${cluster.id}: an address ` +
      'points to another cluster, or members that lost their data have bootstrapped a new one'
    );
  }
  const fork = describeFork(cluster.terms, other.cluster.terms);
  if (fork === null) return null;
  return (
    `${peer} and ${node} have different histories, because ${fork}: a member has run on an older ` +
    'copy of its directory. Back up all directories first, because each history may have writes that the other lacks. ' +
    'Then keep the members of one history. If they are a majority, replace the others one at a time'
  );
}

/**
 * Returns a rejection message if a node has data, but the cluster has bound its name to a different directory. Such a
 * node cannot be a wiped member, whose directory would be empty.
 */
function directoryMismatch(
  { node, directory, contents }: NodeIdentity,
  cluster: ClusterRecord | null,
): string | null {
  const binding = bindingOf(cluster, node);
  if (contents === 'empty' || !binding?.isAdmitted || binding.directory === directory) return null;
  const data = contents === 'restored' ? 'a restored backup' : 'other data';
  return `the cluster ${cluster?.id} knows another directory as ${node}, and this one has ${data}`;
}

/**
 * Describes the data loss that excludes a cluster member from Raft, or returns null.
 *
 * @param localPosition the node's term and last log index
 */
export function dataLossReason(
  { node, directory, contents, cluster }: NodeIdentity,
  localPosition: Position,
): string | null {
  const binding = bindingOf(cluster, node);
  if (binding === undefined || binding.directory === null) return null;
  if (binding.directory !== directory) {
    // `contents` is what the directory held at startup.
    if (contents === 'empty' && localPosition.index === 0)
      return `${node} was previously a member with a different data directory, and its log is empty`;
    return `another directory has taken the place of ${node}`;
  }
  const { mark } = binding;
  if (!isBefore(localPosition, mark)) return null;
  return (
    `${node} runs on an older copy of its directory: it has acknowledged entry ${mark.index} in term ` +
    `${mark.term}, and this copy ends with entry ${localPosition.index} in term ${localPosition.term}`
  );
}

/**
 * Describes the data loss of a node with an empty directory. Returns null if any known cluster could still admit it.
 *
 * @param clusters the cluster records received from peers
 */
export function emptyDirectoryLossReason(
  self: NodeIdentity,
  clusters: readonly ClusterRecord[],
): string | null {
  const isTaken = ({ id }: ClusterRecord): boolean => {
    const known = clusters
      .filter((cluster) => cluster.id === id)
      .flatMap((cluster): Binding | [] => bindingOf(cluster, self.node) ?? []);
    if (known.length === 0) return false;
    const holder = known.reduce((a, b) => mergeBinding(a, b, self.directory)).directory;
    return holder !== null && holder !== self.directory;
  };
  const [first] = clusters;
  if (first === undefined || !clusters.every(isTaken)) return null;
  return `${self.node} has been a member of the cluster ${first.id}, and its directory is empty`;
}
