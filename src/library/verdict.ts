/** Decides what a comparison proves about one node. */

import type { StateHash } from './internal-commands.ts';
import { type Comparison, majorityState } from './machine-registry.ts';

/** Whether a majority with the same machine version has other values in its state, or other results. */
export function isOutvoted(comparison: Comparison, node: StateHash): boolean {
  return (['state', 'results'] as const).some((field) => {
    const majority = majorityState(comparison, field);
    const [theirs, own] = [majority?.[field], node[field]];
    if (!theirs || !own || majority?.version !== node.version) return false;
    // A correct `restore` may change derived values, such as a checksum or the indices of a string table.
    if (field === 'state' && (node.isRestored || majority.isRestored)) return false;
    const [[theirNames, theirValues], [ownNames, ownValues]] = [theirs, own];
    // Without a version, other property names may come from a newer program that is just as correct.
    return ownValues !== theirValues && (node.version > 0 || ownNames === theirNames);
  });
}

/** Whether a node that was outvoted in an earlier comparison, but not in this one, may serve again. */
export function isCleared(comparison: Comparison, node: StateHash): boolean {
  const agrees = (field: 'hash' | 'state' | 'results'): boolean | null => {
    const majority = majorityState(comparison, field);
    return majority && String(majority[field]) === String(node[field]);
  };
  const [hash, state] = [agrees('hash'), agrees('state')];
  // If all voters differ, no state is known to be better than this one.
  if (hash === null && state === null) return comparison.states.size === comparison.voters.length;
  return Boolean(hash || state) && (!node.results || agrees('results') === true);
}
