/**
 * The reasons for which a node refuses a peer, or itself.
 *
 * A node checks itself for lost data, because only it knows its log at that moment. It sends no message on a connection
 * before it has merged the other side's record.
 */

import type { Contents, Greeting } from './greeting.ts';
import { forkBetween } from './history.ts';
import {
  type Binding,
  bindingOf,
  type ClusterRecord,
  isBefore,
  mergeBinding,
  type Position,
} from './record.ts';

/** A node, as far as verdicts need it. */
export interface Self {
  readonly node: string;
  readonly directory: string;
  readonly contents: Contents;
  readonly cluster: ClusterRecord | null;
}

/** Why two nodes do not belong together, or null. Nothing that a stranger says is kept. */
export function strangeness(self: Self, peer: string, other: Greeting | null): string | null {
  const { node, cluster } = self;
  if (other === null) {
    if ((bindingOf(cluster, peer)?.directory ?? null) === null) return null;
    return (
      `${node} knows ${peer} by its directory, and this ${peer} tells of none: it is of an earlier ` +
      'version, or of another cluster'
    );
  }
  if (cluster === null || other.cluster === null) {
    return unrelated(self, other.cluster) ?? unrelated({ ...other, node: peer }, cluster);
  }
  if (cluster.id !== other.cluster.id) {
    return (
      `${peer} belongs to the cluster ${other.cluster.id}, and ${node} to ${cluster.id}: an address ` +
      'leads to another cluster, or members without their data have founded a new one'
    );
  }
  const fork = forkBetween(cluster.terms, other.cluster.terms);
  if (fork === null) return null;
  return (
    `${peer} and ${node} have different histories, because ${fork}: a member has run on an older ` +
    'copy of its directory. Keep the members of one history, and replace the others'
  );
}

/** A directory with data is no wiped member of a cluster that knows another one under its name. */
function unrelated(
  { node, directory, contents }: Self,
  cluster: ClusterRecord | null,
): string | null {
  const binding = bindingOf(cluster, node);
  if (contents === 'empty' || !binding?.isAdmitted || binding.directory === directory) return null;
  const data = contents === 'restored' ? 'a restored backup' : 'other data';
  return `the cluster ${cluster?.id} knows another directory as ${node}, and this one has ${data}`;
}

/**
 * Why a node that belongs to a cluster must not count, or null.
 *
 * @param holdings its term and the last index of its log
 */
export function lossOf(
  { node, directory, contents, cluster }: Self,
  holdings: Position,
): string | null {
  const binding = bindingOf(cluster, node);
  if (binding === undefined || binding.directory === null) return null;
  if (binding.directory !== directory) {
    if (contents === 'empty')
      return `${node} has been a member with other files, and its log is empty`;
    return `another directory has taken the place of ${node}`;
  }
  const { mark } = binding;
  if (!isBefore(holdings, mark)) return null;
  return (
    `${node} runs on an older copy of its directory: it has acknowledged entry ${mark.index} in term ` +
    `${mark.term}, and this copy ends with entry ${holdings.index} in term ${holdings.term}`
  );
}

/**
 * Why an empty directory must not count, or null. Of several clusters, any one that may admit it is enough.
 *
 * @param clusters the records of the nodes that it has heard
 */
export function lossOfEmpty(self: Self, clusters: readonly ClusterRecord[]): string | null {
  const isTaken = ({ id }: ClusterRecord): boolean => {
    const known = clusters
      .filter((cluster) => cluster.id === id)
      .flatMap((cluster): Binding | [] => bindingOf(cluster, self.node) ?? []);
    const holder = known.length === 0 ? null : known.reduce(mergeBinding).directory;
    return holder !== null && holder !== self.directory;
  };
  const [first] = clusters;
  if (first === undefined || !clusters.every(isTaken)) return null;
  return `${self.node} has been a member of the cluster ${first.id}, and its directory is empty`;
}
