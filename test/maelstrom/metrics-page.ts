/** The tables of docs/maelstrom/metrics.md, from the registry of a node that has all families. */

import { registerNodeMetrics } from '../../src/maelstrom/node-metrics.ts';
import { linKv } from '../../src/maelstrom/workloads/lin-kv.ts';
import { registerWalMetrics } from '../../src/observe/instruments/wal.ts';
import type { CollectedFamily } from '../../src/observe/metrics/family.ts';
import { Registry } from '../../src/observe/metrics/registry.ts';

/** A group of related metric families. */
interface Topic {
  readonly title: string;
  readonly note?: string;
  readonly names: RegExp;
}

/** A family belongs to the first topic that matches its name. */
const topics: readonly Topic[] = [
  {
    title: 'Role and leader',
    names:
      /^raft_(term|state|is_leader|has_leader|is_learner|node_info|members|leader_changes_seen_total|leaderless_seconds_total|leader_last_contact_.*|quorum_last_ack_.*|scrape_timestamp_seconds)$/,
  },
  {
    title: 'Elections',
    names: /^raft_(election|elections|vote|step_downs|leadership)_.*|^raft_step_downs_total$/,
  },
  { title: 'Snapshots', names: /^raft_(snapshot|snapshots)_|^raft_log_compacted_entries_total$/ },
  {
    title: 'The log',
    names: /^raft_((commit|applied|durable|first_log|last_log)_index|log_entries|log_size_bytes)$/,
  },
  {
    title: 'Commands',
    names: /^raft_(proposals|commit_duration|apply|forwarded_requests)_/,
  },
  { title: 'Reads', names: /^raft_(reads|read_index)_/ },
  { title: 'Peers', names: /^raft_peer_|^raft_append_rejections_total$/ },
  {
    title: 'Links',
    note: 'Only store members and library nodes export these metrics, because Maelstrom nodes have no network connections.',
    names: /^raft_link_/,
  },
  {
    title: 'Messages between nodes',
    note: 'The message types are those of [the protocol](../internals/protocol/README.md), in snake_case: `append_request`.',
    names: /^raft_(messages|append_batch)_/,
  },
  {
    title: 'The write-ahead log',
    note: 'Only nodes with a data directory (`--data-dir`) have these.',
    names: /^raft_wal_/,
  },
  {
    title: 'Requests',
    note: 'Every workload exports these metrics, labelled with its own request types, such as `send`, `poll` or `txn`. The table shows lin-kv.',
    names: /^kv_(requests|request|duplicate_requests)_/,
  },
  { title: 'The key-value store', note: 'Only lin-kv has these.', names: /^kv_/ },
  { title: 'Maelstrom messages', names: /^maelstrom_/ },
  { title: 'The process', names: /^process_|^raft_tick_delay_seconds$/ },
  { title: 'Node.js', names: /^nodejs_/ },
  { title: 'The metrics themselves', names: /^metrics_/ },
];

/** A registry with every family that a node can have. */
export function fullRegistry(): Registry {
  const registry = new Registry();
  registerNodeMetrics(registry, linKv, '0.0.0', () => 0);
  registerWalMetrics(registry);
  return registry;
}

/** @throws Error when a family matches no topic */
export function renderTables(families: readonly CollectedFamily[]): string {
  const remaining = [...families];
  const sections = topics.map(({ title, note, names }) => {
    const matching = remaining.filter(({ name }) => names.test(name));
    for (const family of matching) remaining.splice(remaining.indexOf(family), 1);
    const rows = matching.map(rowOf);
    const notes = note === undefined ? [] : [note, ''];
    return [`### ${title}`, '', ...notes, ...header, ...rows, ''].join('\n');
  });
  if (remaining.length > 0)
    throw new Error(`no topic matches ${remaining.map(({ name }) => name).join(', ')}`);
  return `${sections.join('\n')}`;
}

const header = ['| name | type | labels | meaning |', '|---|---|---|---|'];

function rowOf(family: CollectedFamily): string {
  const cells = [
    `\`${family.name}\``,
    typeOf(family),
    family.labels.map((label, position) => labelText(family, label, position)).join('; '),
    // The name has the unit.
    family.help.replace(/, in (seconds|bytes)(?=[.:,])/, ''),
  ];
  return `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`;
}

function typeOf(family: CollectedFamily): string {
  if (family.type !== 'histogram') return family.type;
  const { upperBounds, exemplarLabel } = family;
  const exemplars = exemplarLabel === undefined ? '' : `, exemplars: \`${exemplarLabel}\``;
  return `histogram, ${upperBounds[0]} to ${upperBounds.at(-1)}${exemplars}`;
}

/** The maximum number of values that are listed for a label. */
const maxListedValues = 8;

/** Formats a label for the docs table, with its values if they are known at startup. */
function labelText(family: CollectedFamily, label: string, position: number): string {
  const values = [...new Set(family.samples.map(({ labels }) => labels[position] ?? ''))].sort();
  // The label values of gauges, such as the version of Node.js, are not a fixed set.
  const isKnown = family.type !== 'gauge' && values.length > 0;
  const isListed = isKnown && values.length <= maxListedValues;
  return `\`${label}\`${isListed ? `: ${values.join(', ')}` : ''}`;
}
