/** Runs node processes under client load, using components of the test harness. */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  LinKvWorkload,
  linKvProtocol,
  type Operation,
} from '../../src/lab/check/workloads/lin-kv.ts';
import { History } from '../../src/lab/model/history/history.ts';
import { MaelstromNetwork } from '../../src/lab/model/network/maelstrom-network.ts';
import { Rng } from '../../src/lab/model/rng.ts';
import type { Completion } from '../../src/lab/model/workload/client-operation.ts';
import { Load, type Recorder } from '../../src/lab/model/workload/load.ts';
import type { Workload } from '../../src/lab/model/workload/workload.ts';
import { Cluster } from '../../src/lab/run/harness/cluster.ts';
import { HarnessTrace } from '../../src/lab/run/harness/harness-trace.ts';
import { RunDirectory } from '../../src/lab/run/harness/run-directory.ts';
import type { Body } from '../../src/maelstrom/message.ts';
import { realClock } from '../../src/replica/index.ts';
import { cpuMsOf } from './cpu-time.ts';

export type Mix = 'mixed' | 'writes';

export interface ClusterPlan {
  readonly nodeCount: number;
  readonly bin: string;
  readonly args: readonly string[];
  readonly env?: { readonly [name: string]: string };
}

export interface LoadPlan {
  readonly mix: Mix;
  /** Operations per second. With Infinity, each client sends its next request as soon as the previous one completes. */
  readonly rate: number;
  readonly concurrency: number;
  readonly seconds: number;
}

/** The results of a load run. */
export interface LoadResults {
  readonly operationsPerSecond: number;
  /** The sorted latencies of operations with a definite result. */
  readonly latenciesMs: readonly number[];
  readonly unanswered: number;
  /** CPU time per operation of each node and of this process, in microseconds. */
  readonly nodeCpuUs: readonly number[];
  readonly harnessCpuUs: number;
  /** The CPU utilization of this process, as a fraction of one core. */
  readonly harnessShare: number;
  readonly messagesPerOperation: number;
}

export class DrivenCluster {
  readonly nodes: readonly string[];
  readonly #store = mkdtempSync(join(tmpdir(), 'raftwright-benchmark-'));
  readonly #directory = new RunDirectory(this.#store, 'lin-kv', new Date());
  readonly #trace: HarnessTrace;
  readonly #network: MaelstromNetwork;
  readonly #cluster: Cluster;

  constructor({ nodeCount, bin, args, env = {} }: ClusterPlan) {
    this.nodes = Array.from({ length: nodeCount }, (_, position) => `n${position}`);
    this.#trace = new HarnessTrace({
      file: this.#directory.openJsonLines('trace.jsonl'),
      nodes: this.nodes,
      about: {},
      nowMs: realClock.now,
      isClient: (name) => this.#network.kindOf(name) === 'client',
    });
    this.#network = new MaelstromNetwork({
      clock: realClock,
      rng: new Rng(1),
      latency: { meanMs: 0, distribution: 'constant' },
      onEvent: (event, envelope) => this.#trace.message(event, envelope),
    });
    this.#cluster = new Cluster({
      nodes: this.nodes,
      bin,
      args,
      env: { RAFTWRIGHT_RUN: this.#directory.runName, TMPDIR: this.#store, ...env },
      logDirectory: this.#directory.nodeLogs,
      network: this.#network,
      clock: realClock,
      onBadLine: ({ node, problem }) => {
        throw new Error(`node ${node} printed an invalid message: ${problem}`);
      },
      onStderrLine: () => {},
      onRestarted: () => {},
      onOverflow: () => {},
    });
  }

  /** Rejects if a node exits unexpectedly; never resolves. */
  get failed(): Promise<never> {
    return this.#cluster.failed;
  }

  get pids(): number[] {
    return this.#cluster.pids.map((pid) => pid ?? 0);
  }

  /** Resolves when the nodes have answered `init`. */
  async start(): Promise<void> {
    await this.#cluster.start();
    this.#trace.begin(realClock.now());
  }

  async stop(): Promise<void> {
    await this.#cluster.stop();
    await this.#trace.close();
    rmSync(this.#store, { recursive: true });
  }

  /** Runs the client load, and records its history as the test harness does. */
  async run({ mix, rate, concurrency, seconds }: LoadPlan): Promise<LoadResults> {
    const latencies = new Latencies([new History(), this.#trace.clients(concurrency)]);
    const before = this.#usage();
    const load = new Load<Operation, Completion, Body>({
      clock: realClock,
      network: this.#network,
      rng: new Rng(2),
      nodes: this.nodes,
      concurrency,
      rate: Math.min(rate, 1e9),
      clientTimeoutMs: 1000,
      workload: workloadOf(mix, this.nodes.length, concurrency),
      protocol: linKvProtocol,
      history: latencies,
      onMalformedReply: (node, fault) => {
        throw new Error(`node ${node} sent a bad reply: ${fault}`);
      },
    });
    await Promise.race([sleep(1000 * seconds), this.#cluster.failed]);
    await load.finish();
    const after = this.#usage();
    const { ok, fail, info } = load.counts;
    const operations = ok + fail + info;
    const harnessMs = after.harnessMs - before.harnessMs;
    const elapsedMs = after.nowMs - before.nowMs;
    return {
      operationsPerSecond: (1000 * (operations - latencies.unanswered)) / elapsedMs,
      latenciesMs: latencies.sorted,
      unanswered: latencies.unanswered,
      nodeCpuUs: after.nodesMs.map(
        (ms, at) => (1000 * (ms - (before.nodesMs[at] ?? 0))) / operations,
      ),
      harnessCpuUs: (1000 * harnessMs) / operations,
      harnessShare: harnessMs / elapsedMs,
      messagesPerOperation: (after.messages - before.messages) / operations,
    };
  }

  #usage(): {
    nowMs: number;
    harnessMs: number;
    nodesMs: readonly number[];
    messages: number;
  } {
    const { user, system } = process.cpuUsage();
    const { clients, servers } = this.#trace.counts;
    return {
      nowMs: performance.now(),
      harnessMs: (user + system) / 1000,
      nodesMs: this.#cluster.pids.map(cpuMsOf),
      messages: clients + servers,
    };
  }
}

/** Forwards events to other recorders, and measures the latency of each operation. */
class Latencies implements Recorder<Operation, Completion> {
  readonly #recorders: readonly Recorder<Operation, Completion>[];
  readonly #startMs = new Map<number, number>();
  readonly #tookMs: number[] = [];
  unanswered = 0;

  constructor(recorders: readonly Recorder<Operation, Completion>[]) {
    this.#recorders = recorders;
  }

  get sorted(): readonly number[] {
    return Float64Array.from(this.#tookMs).sort() as unknown as readonly number[];
  }

  invoke(timeMs: number, client: number, operation: Operation, name: string): void {
    for (const recorder of this.#recorders) recorder.invoke(timeMs, client, operation, name);
    this.#startMs.set(client, timeMs);
  }

  complete(timeMs: number, client: number, operation: Operation, completion: Completion): void {
    for (const recorder of this.#recorders) {
      recorder.complete(timeMs, client, operation, completion);
    }
    // A failed precondition is a definite result. A timeout or a rejection is not.
    const isDefinite = completion.type === 'ok' || codeOf(completion) >= 20;
    if (isDefinite) this.#tookMs.push(timeMs - (this.#startMs.get(client) ?? timeMs));
    else this.unanswered++;
  }
}

function codeOf(completion: Completion): number {
  return completion.type !== 'ok' && Array.isArray(completion.error)
    ? Number(completion.error[0])
    : -1;
}

function workloadOf(mix: Mix, nodeCount: number, concurrency: number): Workload<Operation> {
  const mixed = new LinKvWorkload(nodeCount, concurrency, new Rng(3));
  if (mix === 'mixed') return mixed;
  return {
    next: (client) => ({ f: 'write', key: mixed.next(client).key, value: client % 5 }),
    replaceProcess: (client) => mixed.replaceProcess(client),
  };
}

function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
