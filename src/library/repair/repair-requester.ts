/** Collects the inputs of a repair request for a node that is too corrupt to start. */

import { readSurvivingIdentity } from '../../cluster/identity/index.ts';
import type { RepairRequester } from '../../cluster/startup/life-cycle.ts';
import { TcpNetwork } from '../../cluster/transport/index.ts';
import type { NodeDirectory } from '../node/node-directory.ts';
import { type CommonOptions, clusterOf, clusterOnNetwork } from '../node-options.ts';

/** @param run a random ID for this request */
export async function repairRequesterOf(
  node: CommonOptions,
  directory: NodeDirectory,
  run: string,
): Promise<RepairRequester> {
  const { id, nodes, network, rejoinAs } = node;
  const survivingIdentity = await readSurvivingIdentity(directory.disk);
  const { identity, cluster } = survivingIdentity;
  const isTcp = network instanceof TcpNetwork;
  const boundMembers = cluster?.bindings.flatMap((it) => (it.directory === null ? [] : it.node));
  const members = network === undefined ? [] : (boundMembers ?? (isTcp ? network.nodes : nodes));
  const others = members.filter((member) => member !== id);
  return {
    node: id,
    name: clusterOnNetwork(node),
    survivingIdentity,
    run,
    voters: [id, ...others],
    isSupported: directory.isRepairable && (isTcp || cluster !== null),
    isIdentified: identity
      ? identity.node === id && identity.cluster === clusterOf(node)
      : cluster !== null,
    mayRejoin: Boolean(rejoinAs),
    mayRepair: await directory.corruptFiles.mayRepair(),
    network: async () => network ?? null,
  };
}
