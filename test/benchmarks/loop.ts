/** Compares a node's loop from stdin to stdout with a minimal loop. */

import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { LinKvWorkload, linKvProtocol } from '../../src/lab/check/workloads/lin-kv.ts';
import { Rng } from '../../src/lab/model/rng.ts';
import { type Benchmark, formatNumber, median, summaryTable } from './benchmark.ts';
import { cpuMsOf } from './cpu-time.ts';

const loops = ['bare', 'node', 'promises'] as const;
type Loop = (typeof loops)[number];

const batchSizes = [1, 10, 100];
const rounds = 5;
const roundMs = 400;

/** The number of batches in flight, so that the child does not wait for this process. */
const batchesInFlight = 3;

interface Round {
  readonly messagesPerSecond: number;
  readonly messages: number;
  readonly cpuMs: number;
}

/** A child process that runs one of the loops, and receives batches of requests. */
class LoopProcess {
  readonly #child: ChildProcess & { stdin: NodeJS.WritableStream; stdout: NodeJS.ReadableStream };
  #onOutput: (chunk: Buffer) => void = () => {};

  constructor(loop: Loop) {
    const script = fileURLToPath(new URL('loop-child.ts', import.meta.url));
    this.#child = spawn(process.execPath, [script, loop], { stdio: ['pipe', 'pipe', 'inherit'] });
    this.#child.stdout.on('data', (chunk: Buffer) => this.#onOutput(chunk));
    this.#child.on('exit', (status) => {
      if (status !== 0) throw new Error(`the ${loop} loop exited with status ${status}`);
    });
  }

  async start(): Promise<void> {
    const body = { type: 'init', msg_id: 1, node_id: 'n1', node_ids: ['n1'] };
    const line = `${JSON.stringify({ id: 0, src: 'c0', dest: 'n1', body })}\n`;
    await this.repliesTo(Buffer.from(line), 1);
  }

  /** Sends a batch, and resolves to the replies. */
  async repliesTo(batch: Buffer, size: number): Promise<readonly unknown[]> {
    const chunks: Buffer[] = [];
    await new Promise<void>((resolve) => {
      let missing = size;
      this.#onOutput = (chunk) => {
        chunks.push(chunk);
        missing -= countLines(chunk);
        if (missing <= 0) resolve();
      };
      this.#child.stdin.write(batch);
    });
    const lines = Buffer.concat(chunks).toString().trimEnd().split('\n');
    return lines.map((line) => JSON.parse(line));
  }

  async run(batch: Buffer, size: number, ms: number): Promise<Round> {
    const cpuBeforeMs = cpuMsOf(this.#child.pid);
    const startMs = performance.now();
    let [sent, answered] = [0, 0];
    await new Promise<void>((resolve) => {
      const send = (): void => {
        sent += size;
        this.#child.stdin.write(batch);
      };
      this.#onOutput = (chunk) => {
        answered += countLines(chunk);
        const isOver = performance.now() - startMs >= ms;
        while (!isOver && sent - answered <= (batchesInFlight - 1) * size) send();
        if (isOver && sent === answered) resolve();
      };
      for (let batches = 0; batches < batchesInFlight; batches++) send();
    });
    const seconds = (performance.now() - startMs) / 1000;
    const cpuMs = cpuMsOf(this.#child.pid) - cpuBeforeMs;
    return { messagesPerSecond: answered / seconds, messages: answered, cpuMs };
  }

  async stop(): Promise<void> {
    this.#child.stdin.end();
    await once(this.#child, 'close');
  }
}

function countLines(chunk: Buffer): number {
  let lines = 0;
  for (let at = chunk.indexOf(10); at >= 0; at = chunk.indexOf(10, at + 1)) lines++;
  return lines;
}

/** Requests as the test harness sends them. */
function batchOf(size: number): Buffer {
  const workload = new LinKvWorkload(5, 20, new Rng(1));
  const lines = Array.from({ length: size }, (_, at) => {
    const body = { msg_id: 1000 + at, ...linKvProtocol.toRequest(workload.next(at % 20)) };
    return `${JSON.stringify({ id: 100_000 + at, src: `c${at % 20}`, dest: 'n1', body })}\n`;
  });
  return Buffer.from(lines.join(''));
}

async function measure(print: (line: string) => void): Promise<string> {
  const processes = new Map(loops.map((loop) => [loop, new LoopProcess(loop)] as const));
  for (const loop of processes.values()) await loop.start();
  await assertSameReplies([...processes.values()]);
  const rows: string[][] = [];
  for (const size of batchSizes) {
    const batch = batchOf(size);
    const results = new Map(loops.map((loop) => [loop, [] as Round[]] as const));
    for (const loop of processes.values()) await loop.run(batch, size, 2 * roundMs);
    for (let round = 0; round < rounds; round++) {
      for (const [loop, child] of processes) {
        results.get(loop)?.push(await child.run(batch, size, roundMs));
      }
    }
    rows.push(row(size, results));
    print((rows.at(-1) ?? []).join('  '));
  }
  for (const loop of processes.values()) await loop.stop();
  return text(rows, print);
}

/** @throws AssertionError if the loops reply differently, which would invalidate the comparison */
async function assertSameReplies(all: readonly LoopProcess[]): Promise<void> {
  const size = 100;
  const batch = batchOf(size);
  const answers = await Promise.all(all.map((loop) => loop.repliesTo(batch, size)));
  for (const each of answers) assert.deepEqual(each, answers[0]);
}

/**
 * Ratios use CPU time, because rates on a busy machine depend on the scheduler. With one
 * request per write, nearly all of the time is spent in the kernel: a read, a write and a wait.
 */
function row(size: number, results: ReadonlyMap<Loop, readonly Round[]>): string[] {
  const of = (loop: Loop): readonly Round[] => results.get(loop) ?? [];
  const rate = (loop: Loop): number =>
    median(of(loop).map(({ messagesPerSecond }) => messagesPerSecond));
  /** CPU microseconds per message, over all rounds because the CPU clock is coarse. */
  const cpu = (loop: Loop): number => (1000 * sum(loop, 'cpuMs')) / sum(loop, 'messages');
  const sum = (loop: Loop, what: 'cpuMs' | 'messages'): number =>
    of(loop).reduce((total, round) => total + round[what], 0);
  return [
    String(size),
    ...loops.map((loop) => formatNumber(rate(loop))),
    ...loops.map((loop) => formatNumber(cpu(loop), 1)),
    ...(['node', 'promises'] as const).map((loop) => formatNumber(cpu('bare') / cpu(loop), 2)),
  ];
}

/** The columns of the summary table. The others appear only in the progress output. */
const summaryColumns = ['requests a write', 'node/s', 'node µs', 'async µs', 'bare µs'];

function text(rows: readonly (readonly string[])[], print: (line: string) => void): string {
  const rates = ['requests a write', 'bare/s', 'node/s', 'async/s'];
  const cpu = ['bare µs', 'node µs', 'async µs', 'bare : node', 'bare : async'];
  return `A \`MaelstromNode\` answers lin-kv requests at once; *async* has handlers that return promises. The baseline, *bare*,
only splits lines, and calls \`JSON.parse\` and \`JSON.stringify\`. The three take turns for ${rounds} rounds of ${roundMs} ms. Times
are CPU time for a request, kernel included.

${summaryTable([[...rates, ...cpu], ...rows], summaryColumns, print)}`;
}

export const loop: Benchmark = {
  name: 'loop',
  title: 'The loop from stdin to stdout',
  measure,
};
