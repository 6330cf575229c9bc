/** Drives test/benchmarks/load, which uses a cluster through etcd's Go client, as Kubernetes and most other users do. */

import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { buildLoad } from './go-programs.ts';
import type { StoreCluster } from './store-cluster.ts';
import type { Sizes, StoreWorkload } from './store-workloads.ts';

/** Requests with a timeout. At a rate of 0, each client sends its next request when the previous one completes. */
export interface OverloadWorkload {
  readonly name: 'puts' | 'lists' | 'watches';
  readonly sizes: Sizes;
  readonly clients: number;
  readonly perSecond: number;
  readonly ms: number;
  readonly timeoutMs: number;
  readonly watches?: number;
}

export interface OverloadStats {
  /** Successful operations per second. */
  readonly goodput: number;
  /** How many of the failures were "too many requests". */
  readonly rejected: number;
  readonly elections: number;
  readonly recoveryMs: number;
}

export type LoadRequest =
  | OverloadWorkload
  | { readonly name: 'leases'; readonly ms: number }
  | { readonly name: 'fill'; readonly seed: number; readonly keys: number; readonly sizes: Sizes }
  | { readonly name: 'backup'; readonly path: string }
  | { readonly name: 'empty' | 'catch-up' | 'delete-ranges' }
  | { readonly name: 'list-pages' | 'list-old' | 'count-old' }
  | (StoreWorkload & { readonly ms: number; readonly sizes: Sizes });

export interface Round {
  /** The latencies of successful operations. */
  readonly waitsMs: readonly number[];
  /** The errors of the operations that the store refused or did not answer. */
  readonly failures: readonly string[];
  readonly elapsedMs: number;
  /** Set only for overload workloads. */
  readonly overload?: OverloadStats;
}

export class StoreLoad {
  readonly #cluster: StoreCluster;
  readonly #child;
  readonly #lines: AsyncIterator<string>;

  /** A cluster with TLS also gets users. */
  constructor(cluster: StoreCluster) {
    const flags = cluster.tls ? ['-tls', cluster.tls.directory] : [];
    const urls = cluster.ports.map((_, at) => cluster.url(at));
    this.#cluster = cluster;
    this.#child = spawn(buildLoad(), [...flags, ...urls], { stdio: ['pipe', 'pipe', 'inherit'] });
    this.#lines = createInterface(this.#child.stdout)[Symbol.asyncIterator]();
  }

  /** @throws Error if the store returns a wrong result, or a member exits */
  async run(request: LoadRequest): Promise<Round> {
    this.#child.stdin.write(`${JSON.stringify(request)}\n`);
    // The Go client would wait forever for a member that has exited.
    const timer = setInterval(() => this.#cluster.isEveryMemberRunning || this.close(), 1000);
    const { done, value } = await this.#lines.next();
    clearInterval(timer);
    if (done) throw new Error(`the load generator or a member exited during ${request.name}`);
    return { waitsMs: [], failures: [], ...JSON.parse(value) };
  }

  close(): void {
    this.#child.kill();
  }
}
