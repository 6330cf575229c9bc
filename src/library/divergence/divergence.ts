/** Compares the hashes of the nodes' states, and describes any divergence between them. */

import type { StateHash } from '../machine/internal-commands.ts';
import { type Comparison, majorityState } from '../machine/machine-registry.ts';

/**
 * Nodes that have applied the same commands have different snapshots or results. Their machines
 * are not deterministic or not the same, or they encode equal states differently.
 */
export interface Divergence {
  /** The index in the log at which the states were compared. */
  readonly index: number;
  /**
   * The nodes whose state differs from that of a majority. If no majority has the same state, the
   * correct state is unknown, and this lists every node that was compared.
   */
  readonly nodes: readonly string[];
  /**
   * Whether `nodes` have definitely diverged, because their results or decoded values differ from the majority's. If false, the
   * snapshots may differ only in ordering or encoding, or, without `machineVersion`, in values such as timestamps.
   */
  readonly isConclusive?: boolean;
  /** The hash of the majority's state or results, or null when there is no majority. */
  readonly majority: string | null;
  /** The hash of each node's state or results. */
  readonly hashes: { readonly [node: string]: string };
  /** A description in one sentence, for a log. */
  readonly message: string;
}

/** Whether a state hash proves that its node has diverged from a majority that runs the same machine version. */
export function differsFromMajority(comparison: Comparison, node: StateHash): boolean {
  return (['state', 'results'] as const).some((field) => {
    const majority = majorityState(comparison, field);
    const [theirs, own] = [majority?.[field], node[field]];
    if (!theirs || !own || majority?.version !== node.version) return false;
    const [[theirNames, theirValues], [ownNames, ownValues]] = [theirs, own];
    if (ownValues === theirValues) return false;
    // Without `machineVersion`, one node may run newer code, whose results have other properties.
    if (node.version === 0) return field === 'results' && ownNames === theirNames;
    // A correct `restore` may change derived values, such as a checksum or the indices of a string table.
    return field === 'results' || !(node.isRestored || majority.isRestored);
  });
}

/**
 * Describes the divergence that a state comparison has found, or returns null if it has found none so far. States of
 * different machine versions are not compared, because their snapshots may have different formats.
 *
 * @param own this node's state hash, if it is known
 * @param isOver whether no more states will be reported
 */
export function divergenceOf(
  comparison: Comparison,
  own: ({ readonly node: string } & StateHash) | null,
  isOver: boolean,
): Divergence | null {
  const { index, voters, states: reported } = comparison;
  const majority = majorityState(comparison, 'hash');
  const all = [...(own === null ? reported : new Map(reported).set(own.node, own))];
  const outvoted = all.filter(([, state]) => differsFromMajority(comparison, state));
  const isConclusive = outvoted.length > 0;
  if (!isConclusive && majority === null && !isOver && reported.size < voters.length) return null;
  const references = majority === null ? all.map(([, state]) => state) : [majority];
  const differs = ({ version, hash }: StateHash): boolean =>
    references.some((other) => other.version === version && other.hash !== hash);
  const diverged = isConclusive ? outvoted : all.filter(([, state]) => differs(state));
  if (diverged.length === 0) return null;
  const nodes = diverged.map(([node]) => node);
  return {
    index,
    nodes,
    isConclusive,
    majority: majority?.hash ?? null,
    hashes: Object.fromEntries(all.map(([node, { hash }]) => [node, hash])),
    message: describe(index, nodes.join(', '), isConclusive, majority !== null),
  };
}

function describe(
  index: number,
  nodes: string,
  isConclusive: boolean,
  hasMajority: boolean,
): string {
  const where = `different states at index ${index} of the log`;
  if (isConclusive) {
    return `the machines have diverged to ${where}: the values or results of ${nodes} differ from those of a majority`;
  }
  const others = hasMajority ? ' from those of a majority' : ', and no majority agrees';
  return `the machines may have diverged to ${where}: the snapshot bytes of ${nodes} differ${others}`;
}
