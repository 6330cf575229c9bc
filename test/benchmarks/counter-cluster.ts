/**
 * Three processes of a replicated counter, whose callers run inside a node's process, as in a service that embeds Raft.
 * A process gets its `CounterOptions` as an argument in JSON, and answers each `Request` on stdin with a line of JSON.
 */

import { type ChildProcessByStdio, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePorts } from '../support/free-ports.ts';

export interface CounterOptions {
  readonly id: string;
  readonly directory: string;
  readonly addresses: { readonly [id: string]: string };
  readonly hasTls: boolean;
}

/** Each caller begins its next operation as soon as the last one has ended, for `ms` milliseconds. */
export interface Load {
  readonly kind: 'write' | 'read';
  readonly callers: number;
  readonly ms: number;
  /** The size of a command. */
  readonly bytes: number;
}

export type Request = Load | { readonly kind: 'status' };

export interface LoadResults {
  readonly count: number;
  readonly seconds: number;
  readonly p99Ms: number;
  readonly errors: number;
}

const electionTimeoutMs = 30_000;

class CounterNode {
  readonly #child: ChildProcessByStdio<Writable, Readable, null>;
  readonly #lines: AsyncIterator<string>;
  readonly #exit: Promise<unknown>;

  constructor([program = '', ...args]: readonly string[], options: CounterOptions) {
    this.#child = spawn(program, [...args, JSON.stringify(options)], {
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    this.#lines = createInterface({ input: this.#child.stdout })[Symbol.asyncIterator]();
    this.#exit = once(this.#child, 'exit');
  }

  run(load: Load): Promise<LoadResults> {
    return this.#ask(load);
  }

  status(): Promise<{ readonly isLeader: boolean; readonly total: number }> {
    return this.#ask({ kind: 'status' });
  }

  async #ask<Response>(request: Request): Promise<Response> {
    this.#child.stdin.write(`${JSON.stringify(request)}\n`);
    const { value, done } = await this.#lines.next();
    if (done) throw new Error(`${this.#child.spawnfile} has exited`);
    return JSON.parse(value);
  }

  get residentMebibytes(): number {
    return Number(execFileSync('ps', ['-o', 'rss=', '-p', `${this.#child.pid}`])) / 1024;
  }

  async kill(): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.#exit;
  }
}

export class CounterCluster {
  readonly #directory = mkdtempSync(join(tmpdir(), 'raftwright-counter-'));
  #nodes: CounterNode[] = [];
  #acknowledged = 0;

  /** Starts a cluster, passes it to `use`, and removes it. */
  static async use<Result>(
    command: readonly string[],
    hasTls: boolean,
    use: (cluster: CounterCluster) => Promise<Result>,
  ): Promise<Result> {
    const ports = await freePorts(3);
    const ids = ['a', 'b', 'c'];
    const addresses = Object.fromEntries(ids.map((id, at) => [id, `127.0.0.1:${ports[at]}`]));
    const cluster = new CounterCluster();
    try {
      for (const id of ids) {
        const directory = join(cluster.#directory, id);
        cluster.#nodes.push(new CounterNode(command, { id, directory, addresses, hasTls }));
      }
      return await use(cluster);
    } finally {
      await Promise.all(cluster.#nodes.map((node) => node.kill()));
      rmSync(cluster.#directory, { recursive: true });
    }
  }

  async leader(): Promise<CounterNode> {
    for (const endMs = performance.now() + electionTimeoutMs; performance.now() < endMs;) {
      for (const node of this.#nodes) if ((await node.status()).isLeader) return node;
      await sleep(5);
    }
    throw new Error(`no leader was elected within ${electionTimeoutMs} ms`);
  }

  /** @throws Error if an operation fails, or the counter differs from the number of acknowledged writes */
  async run(load: Load, at: 'leader' | 'follower' = 'leader'): Promise<LoadResults> {
    const leader = await this.leader();
    const node = at === 'leader' ? leader : this.#nodes.find((other) => other !== leader);
    const results = await (node ?? leader).run(load);
    if (results.errors > 0) throw new Error(`${results.errors} operations have failed`);
    if (load.kind === 'write') this.#acknowledged += results.count;
    const { total } = await leader.status();
    if (total === this.#acknowledged) return results;
    throw new Error(`the counter is ${total} after ${this.#acknowledged} acknowledged writes`);
  }

  /** Kills the leader, and returns the milliseconds until its successor has acknowledged a write. */
  async failOver(): Promise<number> {
    const leader = await this.leader();
    const startMs = performance.now();
    await leader.kill();
    this.#nodes = this.#nodes.filter((node) => node !== leader);
    await this.run({ kind: 'write', callers: 1, ms: 1, bytes: 100 });
    return performance.now() - startMs;
  }
}
