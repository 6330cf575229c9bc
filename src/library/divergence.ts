/** Compares the states of the nodes' machines, and describes a difference. */

import { type Comparison, majorityState } from './ledger.ts';
import type { StateHash } from './notes.ts';

/**
 * Nodes that have applied the same commands have different states. Their machines depend on
 * something else than the commands, or are not the same.
 */
export interface Divergence {
  /** The index in the log at which the states were compared. */
  readonly index: number;
  /**
   * The nodes whose state differs from that of a majority. If no majority has the same state, it is
   * unknown which one is right, and these are all nodes that were compared.
   */
  readonly nodes: readonly string[];
  /** The hash of the majority's state, or null when there is no majority. */
  readonly majority: string | null;
  /** The hash of each node's state. */
  readonly hashes: { readonly [node: string]: string };
  /** A description in one sentence, for a log. */
  readonly message: string;
}

/**
 * Returns null when no difference is known yet. States of different machine versions are not
 * compared, because their snapshots may have different formats.
 *
 * @param own this node's state, if it is known
 * @param isOver no more states will be reported
 */
export function divergenceOf(
  comparison: Comparison,
  own: ({ readonly node: string } & StateHash) | null,
  isOver: boolean,
): Divergence | null {
  const { index, voters, states: told } = comparison;
  const majority = majorityState(comparison);
  if (majority === null && !isOver && told.size < voters.length) return null;
  const states = own === null ? told : new Map(told).set(own.node, own);
  const all = [...states];
  const diverged = all.filter(([, state]) =>
    majority === null
      ? all.some(([, other]) => other.version === state.version && other.hash !== state.hash)
      : state.version === majority.version && state.hash !== majority.hash,
  );
  if (diverged.length === 0) return null;
  const shown = diverged.map(([node, { hash }]) => `${node} has ${hash}`).join(', ');
  const rest = majority === null ? 'no majority has the same' : `a majority has ${majority.hash}`;
  return {
    index,
    nodes: diverged.map(([node]) => node),
    majority: majority?.hash ?? null,
    hashes: Object.fromEntries(all.map(([node, { hash }]) => [node, hash])),
    message: `the machines have come to different states at index ${index} of the log: ${shown}, ${rest}`,
  };
}
