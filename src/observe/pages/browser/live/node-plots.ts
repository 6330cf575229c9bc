/**
 * The plots of the node page. Every metric family that is used here must also be listed in `plottedFamilies`, so that
 * the node records the family's recent values.
 */

import { outcomeOfReply, outcomeStyles } from '../../outcomes.ts';
import { latency, type PlotSpec, rate, secondaryColour, value } from './plots.ts';

export const nodePlots: readonly PlotSpec[] = [
  {
    title: 'Client requests',
    unit: 'perSecond',
    lines: Object.entries(outcomeStyles).map(([outcome, { name, colour }]) =>
      rate(
        name,
        'kv_requests_total',
        colour,
        ({ op = '', code = '' }) => outcomeOfReply(op, code) === outcome,
      ),
    ),
  },
  latency('Request latency', 'kv_request_duration_seconds'),
  {
    title: 'Proposals',
    unit: 'perSecond',
    lines: [
      rate('made', 'raft_proposals_total'),
      rate('failed', 'raft_proposals_failed_total', 'down'),
    ],
  },
  latency('Commit latency', 'raft_commit_duration_seconds'),
  latency('Apply latency', 'raft_apply_duration_seconds'),
  latency('WAL fsync latency', 'raft_wal_fsync_duration_seconds'),
  {
    title: 'Messages between nodes',
    unit: 'perSecond',
    lines: [
      rate('sent', 'raft_messages_sent_total'),
      rate('received', 'raft_messages_received_total', secondaryColour),
    ],
  },
  {
    title: 'Bytes between nodes',
    unit: 'bytesPerSecond',
    lines: [
      rate('sent', 'raft_peer_sent_bytes_total'),
      rate('received', 'raft_peer_received_bytes_total', secondaryColour),
    ],
  },
  {
    title: 'WAL write throughput',
    unit: 'bytesPerSecond',
    lines: [rate('bytes', 'raft_wal_written_bytes_total')],
  },
  {
    title: 'In flight',
    unit: 'count',
    lines: [
      value('requests', 'kv_requests_inflight'),
      value('proposals', 'raft_proposals_pending', secondaryColour),
    ],
  },
  {
    title: 'CPU usage (% of one core)',
    unit: 'percent',
    lines: [rate('used', 'process_cpu_seconds_total')],
  },
  {
    title: 'Memory',
    unit: 'bytes',
    lines: [
      value('resident', 'process_resident_memory_bytes'),
      value('heap', 'nodejs_heap_size_used_bytes', secondaryColour),
    ],
  },
];
