/** Reads the order in which the nodes of a run applied its operations: see maelstrom/watching/applied-order.ts. */

import { RunFiles } from '../recorded/files.ts';

export const appliedFolder = 'applied';

export type AppliedOrder =
  /** The `op_id` of each command that has taken effect, in the order of the log. */
  | { readonly kind: 'known'; readonly ids: readonly number[] }
  | { readonly kind: 'missing' }
  | { readonly kind: 'conflicting'; readonly detail: string };

export function readAppliedOrder(directory: string): AppliedOrder {
  const files = new RunFiles(directory);
  const nodes = files.names(appliedFolder, '.jsonl');
  if (nodes.length === 0) return { kind: 'missing' };
  const entries = new Map<number, { readonly node: string; readonly ids: readonly number[] }>();
  for (const node of nodes) {
    const text = files.text(`${appliedFolder}/${node}.jsonl`) ?? '';
    // This skips a line that a kill has cut short.
    for (const [line] of text.matchAll(/^\[\d+,\[\d+(,\d+)*\]\]/gm)) {
      const [index, ids]: [number, number[]] = JSON.parse(line);
      const first = entries.getOrInsert(index, { node, ids });
      if (first.ids.join() === ids.join()) continue;
      const detail = `${first.node} and ${node} applied different commands at log index ${index}`;
      return { kind: 'conflicting', detail };
    }
  }
  // A retry is in the log again, and gets the first result.
  const ids = [...entries].sort(([a], [b]) => a - b).flatMap(([, entry]) => entry.ids);
  return { kind: 'known', ids: [...new Set(ids)] };
}
