/** Decides from a comparison of state hashes whether a node has diverged from the majority. */

import type { StateHash } from './internal-commands.ts';
import { type Comparison, majorityState } from './machine-registry.ts';

/**
 * Whether a node has diverged: its state values or command results differ from those of a majority that runs the same
 * state machine version.
 */
export function differsFromMajority(comparison: Comparison, node: StateHash): boolean {
  return (['state', 'results'] as const).some((field) => {
    const majority = majorityState(comparison, field);
    const [theirs, own] = [majority?.[field], node[field]];
    if (!theirs || !own || majority?.version !== node.version) return false;
    // A correct `restore` may change derived values, such as a checksum or the indices of a string table.
    if (field === 'state' && (node.isRestored || majority.isRestored)) return false;
    const [[theirNames, theirValues], [ownNames, ownValues]] = [theirs, own];
    // If `machineVersion` is not set, different property names do not prove divergence: one node may run newer code.
    return ownValues !== theirValues && (node.version > 0 || ownNames === theirNames);
  });
}

/** Whether a node that diverged in an earlier state comparison may serve requests again after this comparison. */
export function isCleared(comparison: Comparison, node: StateHash): boolean {
  const agrees = (field: 'hash' | 'state' | 'results'): boolean | null => {
    const majority = majorityState(comparison, field);
    return majority && String(majority[field]) === String(node[field]);
  };
  const [hash, state] = [agrees('hash'), agrees('state')];
  // If all voters have reported and no majority agrees, no state is known to be more correct than this node's.
  if (hash === null && state === null) return comparison.states.size === comparison.voters.length;
  return Boolean(hash || state) && (!node.results || agrees('results') === true);
}
