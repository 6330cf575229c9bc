/** Shows the logs of the simulated nodes, with a column for each entry. */

import { logsShape } from '../../../observe/pages/browser/parts/logs.ts';
import { draw } from '../../../observe/pages/browser/parts/shapes.ts';
import type { EntryContent, ShownLog } from '../../../observe/pages/shown-log.ts';
import { html, replace } from './dom.ts';
import { roleNames } from './labels.ts';
import {
  type EntryViewModel,
  maxShownEntries,
  type NodeViewModel,
  type ViewModel,
} from './view-model.ts';

export function renderLogs(root: HTMLElement, { nodes }: ViewModel, selected: string | null): void {
  if (nodes.length === 0)
    return replace(root, html('p', { class: 'soft' }, 'There is no cluster yet.'));
  const leader = nodes.filter(({ role }) => role === 'leader').sort((a, b) => b.term - a.term)[0];
  const logs = nodes.map((node) => logOf(node, leader, node.id === selected));
  const last = Math.max(1, ...logs.flatMap((log) => [log.lastIndex, log.progress?.nextIndex ?? 0]));
  const columns = Array.from({ length: Math.min(last, maxShownEntries) }, (_, back) => ({
    firstIndex: last - back,
    lastIndex: last - back,
    width: null,
  })).reverse();
  const table = html('div');
  draw(table, [logsShape(logs, columns)]);
  replace(root, table);
  root.scrollLeft = root.scrollWidth; // the newest entries
}

function logOf(
  node: NodeViewModel,
  leader: NodeViewModel | undefined,
  isSelected: boolean,
): ShownLog {
  const { id, role, log, commitIndex, durableIndex, appliedIndex, snapshotIndex } = node;
  const peer = leader?.peers.find((it) => it.peer === id);
  return {
    node: id,
    role: roleNames[role],
    terms: log.map(({ term, index }) => [term, index, index]),
    lastIndex: log.at(-1)?.index ?? snapshotIndex,
    commitIndex,
    durableIndex,
    appliedIndex,
    snapshotIndex,
    contents: new Map(log.map((entry) => [entry.index, contentOf(entry)])),
    progress: leader && peer ? { leader: leader.id, ...peer } : null,
    isSelected,
  };
}

function contentOf({ kind, text }: EntryViewModel): EntryContent {
  if (kind !== 'membership') return { kind, label: text, text: text || 'a command' };
  const label = text.includes('>') ? 'joint' : text.includes('+') ? 'learner' : 'voters';
  return { kind, label, text };
}
