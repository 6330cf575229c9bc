/**
 * How nodes agree on the identity of a new cluster.
 *
 * Each node proposes a random id, until it hears a proposal of a node with a smaller name. It then pledges
 * itself to that one, durably. A proposer with enough pledges founds the cluster, and binds the names of its
 * supporters to their directories. Only the proposer decides, so a pledge holds until the proposer has
 * withdrawn. A directory has one pledge at a time, so two majorities cannot both succeed.
 */

import { majority } from '../raft/index.ts';
import type { Greeting, Heard } from './greeting.ts';
import { type ClusterRecord, unbound, withBindings } from './record.ts';

export interface Pledge {
  readonly proposal: string;
  /** The id of the proposer's directory. */
  readonly directory: string;
}

/** The nodes that may found a cluster. */
export interface Founders {
  readonly nodes: readonly string[];
  /** A cluster that already runs needs all its members, because it refuses nodes of 0.2.0 from then on. */
  readonly isUpgrade: boolean;
}

type Others = readonly (readonly [node: string, greeting: Greeting])[];

/** The founders that are heard and belong to no cluster, in the order of their names. */
export function othersAmong({ nodes }: Founders, heard: Heard): Others {
  return nodes.toSorted().flatMap((node) => {
    const greeting = heard.get(node);
    return greeting?.cluster === null ? [[node, greeting] as const] : [];
  });
}

const neededOf = ({ nodes, isUpgrade }: Founders): number =>
  isUpgrade ? nodes.length : majority(nodes.length);

/** The pledge that a node has from now on. Null: it makes its own proposal. */
export function nextPledge(
  node: string,
  pledge: Pledge | null,
  founders: Founders,
  others: Others,
): Pledge | null {
  if (pledge !== null && !isWithdrawn(pledge, founders, others)) return pledge;
  // A proposer that goes down blocks its supporters, so they wait until it can succeed.
  if (others.length + 1 < neededOf(founders)) return null;
  for (const [name, { proposal, directory }] of others) {
    if (name < node && proposal !== null) return { proposal, directory };
  }
  return null;
}

/** A proposer that was wiped may have founded the cluster before. Then some founder belongs to it. */
function isWithdrawn(pledge: Pledge, founders: Founders, others: Others): boolean {
  const proposer = others.find(([, { directory }]) => directory === pledge.directory);
  if (proposer !== undefined) return proposer[1].proposal !== pledge.proposal;
  return others.length + 1 === founders.nodes.length;
}

/** The cluster of a proposer and its supporters; null while they are too few. */
export function clusterOf(
  proposer: { readonly node: string; readonly directory: string; readonly proposal: string },
  founders: Founders,
  others: Others,
): ClusterRecord | null {
  const supporters = others
    .filter(([, { pledge }]) => pledge === proposer.proposal)
    .map(([node, { directory }]) => ({ node, directory }));
  if (supporters.length + 1 < neededOf(founders)) return null;
  return withBindings(
    { id: proposer.proposal, isUpgraded: founders.isUpgrade, bindings: [], terms: [] },
    [proposer, ...supporters].map(({ node, directory }) => ({
      ...unbound(node),
      directory,
      isAdmitted: true,
    })),
  );
}
