/**
 * Runs a lin-kv cluster for clients that wait for each reply. It only forwards lines between the nodes, because the
 * test harness's validation and bookkeeping would use enough CPU time to hide the difference between two programs.
 */

import { type ChildProcessByStdio, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Body, MaelstromMessage } from '../../src/maelstrom/message.ts';
import { median } from './benchmark.ts';

const initTimeoutMs = 10_000;
const requestTimeoutMs = 1000;
const backoffMs = 10;

/** A client moves to the next node after this many requests, so that no result depends on which node leads. */
const requestsPerNode = 50;

export interface ClosedLoop {
  readonly nodeCount: number;
  readonly clientCount: number;
  readonly warmUpSeconds: number;
  readonly seconds: number;
}

export interface ClosedLoopResults {
  readonly perSecond: number;
  /** The time from spawning the nodes until all have answered `init`. */
  readonly startupMs: number;
  /** The resident memory of the median node after `init`. */
  readonly startMebibytes: number;
  /** The resident memory of the median node after the load. */
  readonly endMebibytes: number;
}

class PipedCluster {
  readonly names: readonly string[];
  readonly #nodes = new Map<string, ChildProcessByStdio<Writable, Readable, null>>();
  readonly #exits: Promise<unknown>[] = [];
  /** The callback for each open request, by its `msg_id`. */
  readonly #waiting = new Map<number, (reply: Body) => void>();
  #nextMsgId = 1;

  constructor(bin: string, nodeCount: number, directory: string) {
    this.names = Array.from({ length: nodeCount }, (_, position) => `n${position}`);
    const env = { ...process.env, TMPDIR: directory };
    for (const name of this.names) {
      const node = spawn(bin, { stdio: ['pipe', 'pipe', 'ignore'], env });
      node.stdin.on('error', () => {}); // `mebibytes` reports a node that has exited
      createInterface({ input: node.stdout }).on('line', (line) => this.#route(line));
      this.#nodes.set(name, node);
      this.#exits.push(once(node, 'close'));
    }
  }

  /** Resolves to the reply, or to null after the timeout. */
  call(src: string, dest: string, request: Body, timeoutMs: number): Promise<Body | null> {
    const msgId = this.#nextMsgId++;
    return new Promise((resolve) => {
      const settle = (reply: Body | null): void => {
        clearTimeout(timer);
        this.#waiting.delete(msgId);
        resolve(reply);
      };
      const timer = setTimeout(settle, timeoutMs, null);
      this.#waiting.set(msgId, settle);
      const body = { msg_id: msgId, ...request };
      this.#nodes.get(dest)?.stdin.write(`${JSON.stringify({ src, dest, body })}\n`);
    });
  }

  #route(line: string): void {
    const { dest, body } = JSON.parse(line) as MaelstromMessage;
    const node = this.#nodes.get(dest);
    if (node === undefined) this.#waiting.get(body.in_reply_to ?? 0)?.(body);
    else node.stdin.write(`${line}\n`);
  }

  /**
   * The resident memory of the median node.
   *
   * @throws Error if a node has exited
   */
  mebibytes(): number {
    const kibibytes = Array.from(this.#nodes, ([name, { pid, exitCode, signalCode }]) => {
      const status = exitCode ?? signalCode;
      if (status !== null) throw new Error(`node ${name} exited with status ${status}`);
      return Number(execFileSync('ps', ['-o', 'rss=', '-p', `${pid}`], { encoding: 'utf8' }));
    });
    return median(kibibytes) / 1024;
  }

  async stop(): Promise<void> {
    for (const node of this.#nodes.values()) node.kill('SIGKILL');
    await Promise.all(this.#exits);
  }
}

/** @throws Error if a node exits, or does not answer `init` */
export async function runClosedLoop(bin: string, load: ClosedLoop): Promise<ClosedLoopResults> {
  const { nodeCount, clientCount, warmUpSeconds, seconds } = load;
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-benchmark-'));
  const spawnMs = performance.now();
  const cluster = new PipedCluster(bin, nodeCount, directory);
  try {
    await Promise.all(cluster.names.map((name) => initialize(cluster, name)));
    const startupMs = performance.now() - spawnMs;
    const startMebibytes = cluster.mebibytes();
    await runClients(cluster, clientCount, warmUpSeconds);
    const perSecond = await runClients(cluster, clientCount, seconds);
    return { perSecond, startupMs, startMebibytes, endMebibytes: cluster.mebibytes() };
  } finally {
    await cluster.stop();
    rmSync(directory, { recursive: true });
  }
}

async function initialize(cluster: PipedCluster, name: string): Promise<void> {
  const request = { type: 'init', node_id: name, node_ids: [...cluster.names] };
  const reply = await cluster.call('c0', name, request, initTimeoutMs);
  if (reply?.type !== 'init_ok')
    throw new Error(`expected init_ok from node ${name}, but got ${JSON.stringify(reply)}`);
}

/** Returns the results per second. A missing key and a cas mismatch are results too. */
async function runClients(cluster: PipedCluster, count: number, seconds: number): Promise<number> {
  const { names } = cluster;
  const startMs = performance.now();
  const endMs = startMs + 1000 * seconds;
  let answered = 0;
  const run = async (client: number): Promise<void> => {
    const src = `c${10 + client}`;
    for (let number = client; performance.now() < endMs; number++) {
      const dest = names[(client + Math.floor(number / requestsPerNode)) % names.length] ?? '';
      const reply = await cluster.call(src, dest, requestAt(number), requestTimeoutMs);
      if (reply !== null && (reply.type !== 'error' || Number(reply['code']) >= 20)) answered++;
      else await sleep(backoffMs);
    }
  };
  await Promise.all(Array.from({ length: count }, (_, client) => run(client)));
  return (1000 * answered) / (performance.now() - startMs);
}

function requestAt(number: number): Body {
  const key = Math.floor(number / 3) % 10;
  if (number % 3 === 0) return { type: 'read', key };
  if (number % 3 === 1) return { type: 'write', key, value: number % 5 };
  return { type: 'cas', key, from: number % 5, to: number % 4 };
}
