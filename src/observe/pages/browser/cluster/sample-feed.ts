/** Fetches the metric samples of all nodes for the cluster page, and keeps the last five minutes of them. */

import { parseSample } from '../../../samples/parse-sample.ts';
import type { NodeSample, SamplesByNode } from '../../../samples/sample.ts';
import type { ClusterResponseHeader } from '../../cluster/response-header.ts';

export const retentionMs = 300_000;

/** The request timeout. A node responds within a second unless it is paused. */
const timeoutMs = 2500;

/** The maximum number of nodes to try in one refresh. */
const attemptsMax = 3;

export class SampleFeed {
  #head: ClusterResponseHeader | null = null;
  #samples = new Map<string, NodeSample[]>();
  #zeroMs: number | null = null;
  /** The name of the node that served this page. */
  #servingNode = '';
  /** The number of failed requests. Each failure moves polling to the next node, starting from this page's server. */
  #failures = 0;
  /** For each node, the recent times at which it was found paused. A later kill leaves no other trace of a pause. */
  readonly pausedAt: Map<string, number[]> = new Map();

  /** The header of the last response. */
  get head(): ClusterResponseHeader | null {
    return this.#head;
  }

  get samples(): SamplesByNode {
    return this.#samples;
  }

  /** The start of the run, in milliseconds since 1970. */
  get zeroMs(): number {
    return this.#zeroMs ?? this.#head?.nowMs ?? 0;
  }

  /** The address of a node's own page, or null. */
  pageOf(node: string): string | null {
    if (node === this.#servingNode) return 'node';
    const port = this.#head?.members.find((member) => member.node === node)?.port ?? null;
    return port === null ? null : `http://${location.hostname}:${Number(port)}/node`;
  }

  /**
   * Fetches new samples, and resolves to whether any node responded. Fails over to other nodes, because a test can kill
   * or pause the node being polled.
   */
  async refresh(): Promise<boolean> {
    const others = (this.#head?.members ?? [])
      .filter(({ node, port }) => node !== this.#servingNode && port !== null)
      .map(({ port }) => `http://127.0.0.1:${Number(port)}/`);
    const bases = ['', ...others];
    for (let attempt = 0; attempt < Math.min(attemptsMax, bases.length); attempt++) {
      try {
        await this.#fetchSamples(bases[this.#failures % bases.length] ?? '');
        return true;
      } catch {
        this.#failures++;
      }
    }
    return false;
  }

  async #fetchSamples(base: string): Promise<void> {
    const after = [...this.#samples.values()].map((nodeSamples) => nodeSamples.at(-1)?.atMs ?? 0);
    // The first request gets a longer timeout: its response is large, and the page knows no other node to try yet.
    const signal = AbortSignal.timeout(this.#head === null ? 10 * timeoutMs : timeoutMs);
    const response = await fetch(`${base}cluster?after=${after}`, { signal, cache: 'no-store' });
    const [first = '', ...lines] = (await response.text()).split('\n');
    const head = JSON.parse(first) as ClusterResponseHeader;
    if (identityOf(head) !== (this.#head && identityOf(this.#head))) {
      if (base !== '') throw new Error('the port now belongs to another cluster');
      this.#samples = new Map(head.members.map(({ node }) => [node, []]));
      this.#zeroMs = null;
      this.#servingNode = head.servedBy;
    }
    this.#head = head;
    for (const { node, reach } of head.members) {
      const recent = (this.pausedAt.get(node) ?? []).filter((ms) => ms > head.nowMs - retentionMs);
      this.pausedAt.set(node, reach === 'paused' ? [...recent, head.nowMs] : recent);
    }
    this.#add(lines.flatMap((line) => (line === '' ? [] : (parseSample(line) ?? []))));
    this.#prune(head.nowMs - retentionMs);
  }

  #add(samples: readonly NodeSample[]): void {
    if (samples.length > 0) this.#zeroMs ??= startOf(samples);
    for (const sample of samples) {
      const nodeSamples = this.#samples.get(sample.node);
      if (sample.atMs > (nodeSamples?.at(-1)?.atMs ?? 0)) nodeSamples?.push(sample);
    }
  }

  /** Drops old samples, but keeps the last sample of each process, which holds that process's final counter values. */
  #prune(beforeMs: number): void {
    for (const [node, nodeSamples] of this.#samples) {
      const kept = nodeSamples.filter(
        (it, at) => it.atMs >= beforeMs || it.startedMs !== nodeSamples[at + 1]?.startedMs,
      );
      this.#samples.set(node, kept);
    }
  }
}

/** Estimates when the test began. Nodes take their first sample when they answer `init` at the start of a test. */
function startOf(samples: readonly NodeSample[]): number {
  const first = samples.reduce((a, b) => (a.atMs <= b.atMs ? a : b));
  return first.sequence === 0 ? first.atMs : first.startedMs;
}

/** Identifies a cluster by its run name and member names. Throws if the response is not from a raftwright node. */
function identityOf({ run, members }: ClusterResponseHeader): string {
  return JSON.stringify([run, ...members.map(({ node }) => node)]);
}
