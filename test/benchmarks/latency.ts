/**
 * Measures the cost of operations with a stable leader: one-way delays, and messages between
 * servers.
 */

import type { Envelope, NetworkEvent } from '../../src/lab/model/network/maelstrom-network.ts';
import type { Body } from '../../src/maelstrom/message.ts';
import { partsOf } from '../../src/maelstrom/transport/envelope.ts';
import { LiveCluster } from '../maelstrom/live-cluster.ts';
import { type Benchmark, formatNumber, median, summaryTable, table } from './benchmark.ts';

type Type = 'read' | 'write';
const roles = ['leader', 'follower'] as const;
type Role = (typeof roles)[number];

/**
 * The minimum number of one-way delays for each operation, by role. Reads that need a node flag get a separate run.
 */
const kinds: readonly {
  readonly name: string;
  readonly type: Type;
  readonly args: readonly string[];
  readonly needed: { readonly [senderRole in Role]: number };
}[] = [
  { name: 'write', type: 'write', args: [], needed: { leader: 2, follower: 4 } },
  {
    name: 'linearizable read',
    type: 'read',
    args: [],
    needed: { leader: 2, follower: 2 },
  },
  {
    name: 'read by lease',
    type: 'read',
    args: ['--lease-reads'],
    needed: { leader: 0, follower: 2 },
  },
];

const delayMs = 20;
const delayedRate = 20;
const delayedSeconds = 10;

const countedSeconds = 4;
/** Operations per second. */
const countedRates: readonly number[] = [0, 10, 1000];

/** The columns of the summary table. The others appear only in the progress output. */
const summaryColumns = ['operation', 'at', 'bound', 'delays'];

export const latency: Benchmark = {
  name: 'latency',
  title: 'Delays and messages of an operation',
  async measure(print) {
    const delays = await measureDelays(print);
    const counts = [];
    for (const nodeCount of [3, 5]) {
      for (const rate of countedRates) counts.push(await countMessages(nodeCount, rate));
    }
    return `${delays}\n\n${describeCounts(counts, print)}`;
  },
};

/** Measures the time from a request's arrival at a node until the node sends the reply. */
class LatencyRecorder {
  readonly #arrivedMs = new Map<number, { readonly atMs: number; readonly type: string }>();
  readonly durations = new Map<string, number[]>();
  leader = (): string => '';
  isRecording = false;
  operations = 0;
  serverMessages = 0;

  record(event: NetworkEvent, { message: { src, dest, body } }: Envelope, nowMs: number): void {
    if (!this.isRecording) return;
    if (event === 'send' && src !== 'client' && dest !== 'client') this.serverMessages++;
    if (event === 'receive' && src === 'client' && body.msg_id !== undefined) {
      this.operations++;
      this.#arrivedMs.set(body.msg_id, { atMs: nowMs, type: body.type });
    }
    if (event === 'send' && dest === 'client' && body.in_reply_to !== undefined) {
      const arrived = this.#arrivedMs.get(body.in_reply_to);
      if (arrived === undefined || body.type !== `${arrived.type}_ok`) return;
      const senderRole: Role = src === this.leader() ? 'leader' : 'follower';
      const name = `${arrived.type} ${senderRole}`;
      this.durations.set(name, [...(this.durations.get(name) ?? []), nowMs - arrived.atMs]);
    }
  }
}

async function measureDelays(print: (line: string) => void): Promise<string> {
  const head = ['operation', 'at', 'operations', 'bound', 'delays', 'median', 'messages for each'];
  const rows: string[][] = [head];
  let elections = 0;
  for (const flags of new Set(kinds.map(({ args }) => args.join(' ')))) {
    const matching = kinds.filter(({ args }) => args.join(' ') === flags);
    const recorder = new LatencyRecorder();
    const live = await LiveCluster.start({
      nodeCount: 3,
      latency: { meanMs: delayMs, distribution: 'constant' },
      args: matching[0]?.args ?? [],
      onMessage: (...seen) => recorder.record(...seen),
    });
    recorder.leader = () => live.leader;
    try {
      await live.wait(2000);
      recorder.isRecording = true;
      live.load(delayedRate, ['read', 'write']);
      await live.wait(delayedSeconds * 1000);
    } finally {
      await live.stop();
    }
    elections += live.elections.length - 1;
    for (const { name, type, needed } of matching) {
      for (const senderRole of roles) {
        const durations = recorder.durations.get(`${type} ${senderRole}`) ?? [];
        const ms = median(durations);
        const delays = ms / delayMs;
        const minDelays = needed[senderRole];
        rows.push([
          name,
          senderRole,
          formatNumber(durations.length),
          formatNumber(minDelays),
          formatNumber(delays, 2),
          `${formatNumber(ms, 1)} ms`,
          formatNumber(recorder.serverMessages / recorder.operations, 1),
        ]);
      }
    }
  }
  const leaders =
    elections === 0 ? 'No run changed its leader.' : `**The leader changed ${elections} times.**`;
  return `Three nodes get ${delayedRate} operations per second, and each message between servers takes one *delay* of ${delayMs} ms. The table
shows the median time from a request's arrival until its reply. The bound is a round trip to a majority, except
under the leader's lease; a follower must also forward a write. ${leaders}

${summaryTable(rows, summaryColumns, print)}`;
}

interface MessageCounts {
  readonly nodeCount: number;
  readonly rate: number;
  readonly operations: number;
  readonly messages: number;
  readonly byType: ReadonlyMap<string, number>;
  /** Counts of the messages inside bundles, by type. */
  readonly parts: ReadonlyMap<string, number>;
}

/**
 * A bundle counts as one message. With five nodes, the leader sends a single operation to four
 * others and needs the two fastest answers. Asking fewer would save messages, but each operation
 * would wait for the chosen nodes.
 */
async function countMessages(nodeCount: number, rate: number): Promise<MessageCounts> {
  const byType = new Map<string, number>();
  const parts = new Map<string, number>();
  const count = (counts: Map<string, number>, type: string): void =>
    void counts.set(type, (counts.get(type) ?? 0) + 1);
  let isRecording = false;
  let operations = 0;
  const live = await LiveCluster.start({
    nodeCount,
    latency: { meanMs: 0, distribution: 'constant' },
    onMessage(event, { message: { src, dest, body } }) {
      if (!isRecording || event !== 'send' || dest === 'client') return;
      if (src === 'client') operations++;
      else count(byType, body.type);
      for (const type of partTypes(body)) count(parts, type);
    },
  });
  try {
    if (rate > 0) live.load(rate, ['read', 'write']);
    await live.wait(1500);
    isRecording = true;
    await live.wait(countedSeconds * 1000);
    isRecording = false;
  } finally {
    await live.stop();
  }
  const messages = [...byType.values()].reduce((sum, count) => sum + count, 0);
  return { nodeCount, rate, operations, messages, byType, parts };
}

function partTypes(body: Body): string[] {
  if (body.type !== 'bundle') return [];
  return partsOf(body).map((part) => (part as Body).type);
}

function describeCounts(counts: readonly MessageCounts[], print: (line: string) => void): string {
  const rows = counts.map(({ nodeCount, rate, operations, messages, byType, parts }) => {
    const per = operations === 0 ? countedSeconds : operations;
    const list = (types: ReadonlyMap<string, number>): string =>
      [...types]
        .filter(([, count]) => count / per >= 0.005)
        .toSorted(([, a], [, b]) => b - a)
        .map(([type, count]) => `${type} ${formatNumber(count / per, 2)}`)
        .join(', ');
    const unit = operations === 0 ? 'a second' : 'for each operation';
    print(`${nodeCount} nodes, rate ${rate}, ${unit}: ${list(byType)}; in bundles: ${list(parts)}`);
    return [
      nodeCount,
      rate === 0 ? 'none' : `${formatNumber(rate)} a second`,
      operations === 0 ? '' : formatNumber(messages / operations, 2),
      formatNumber(messages / countedSeconds),
    ];
  });
  const head = ['nodes', 'operations', 'messages for each', 'messages per second'];
  return `The next table counts messages between servers, without latency. Half of the operations are reads, and they go to
all nodes in turn. Under load, many operations share a message.

${table([head, ...rows])}`;
}
