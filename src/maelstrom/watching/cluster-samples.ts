/**
 * Collects all nodes' metric samples for the cluster page, over HTTP on the loopback interface. A node queries its peers
 * only when the page requests data, and forwards their lines without parsing them.
 */

import { open } from 'node:fs/promises';
import type { IncomingMessage } from 'node:http';
import { http } from '../../common/node-http.ts';
import type {
  ClusterResponseHeader,
  Reachability,
} from '../../observe/pages/cluster/response-header.ts';
import { realClock } from '../../replica/index.ts';
import type { RecentLines } from './recent-lines.ts';
import { samplePath } from './sample-file.ts';

export const samplesContentType = 'application/x-ndjson';

/** The maximum total size of all nodes' metric samples in one `/cluster` response. */
const maxResponseBytes = 4 * 1024 * 1024;

/** How long a `/cluster` request waits for a node's samples before reporting the node as paused. */
const nodeTimeoutMs = 1000;

/** How long a request to an unresponsive node stays open. Meanwhile, the node gets no other request. */
const requestTimeoutMs = 20_000;

export interface ClusterSamplesOptions {
  readonly node: string;
  readonly nodes: readonly string[];
  /** Distinguishes this cluster from others with the same node names. */
  readonly run: string;
  /** The directory that contains the metric sample files of this test run, or null if none are written. */
  readonly folder: string | null;
  readonly ownSamples: RecentLines;
  readonly portOf: (node: string) => number | null;
}

interface SamplesResponse {
  readonly reach: Reachability;
  readonly lines: string;
}

const noResponse: SamplesResponse = { reach: 'paused', lines: '' };

export class ClusterSamples {
  readonly #options: ClusterSamplesOptions;
  /** The maximum size of one node's samples in a response. */
  readonly #maxBytes: number;
  readonly #agent = new http.Agent({ keepAlive: true });
  readonly #overdue = new Set<string>();

  constructor(options: ClusterSamplesOptions) {
    this.#options = options;
    this.#maxBytes = Math.floor(maxResponseBytes / options.nodes.length);
  }

  /** Returns this node's metric samples for `/samples`, or null if the query is for another node or test run. */
  localSamples(query: URLSearchParams): string | null {
    const { node, run, ownSamples } = this.#options;
    const isForThisNode = (query.get('node') ?? node) === node && (query.get('run') ?? run) === run;
    return isForThisNode ? ownSamples.after(Number(query.get('after')), this.#maxBytes) : null;
  }

  /** Returns the body of `/cluster`: a `ClusterResponseHeader` line, followed by all nodes' metric samples. Never rejects. */
  async allSamples(query: URLSearchParams, nowMs: number): Promise<string> {
    const { node: servedBy, nodes, run, portOf } = this.#options;
    const lastSeenTimes = (query.get('after') ?? '').split(',').map(Number);
    const responses = await Promise.all(
      nodes.map(async (node, position) => {
        const port = portOf(node);
        const afterMs = lastSeenTimes[position] || 0;
        const fromFile = afterMs === 0 ? await this.#readFile(node, 0) : '';
        const { reach, lines } = await this.#queryNode(
          node,
          port,
          fromFile === '' ? afterMs : nowMs,
        );
        const mayHaveGap = afterMs !== 0 && (reach !== 'up' || lines.includes('"sequence":0,'));
        const earlier = mayHaveGap ? await this.#readFile(node, afterMs) : fromFile;
        return { member: { node, port, reach }, lines: `${earlier}\n${lines}` };
      }),
    );
    const head: ClusterResponseHeader = {
      servedBy,
      run,
      nowMs,
      members: responses.map((it) => it.member),
    };
    return [JSON.stringify(head), ...responses.map(({ lines }) => lines)].join('\n');
  }

  /**
   * Reads a node's recent metric samples from its sample file, which is the only source if the node is killed or
   * paused. The first line returned may be incomplete.
   */
  async #readFile(node: string, afterMs: number): Promise<string> {
    const { folder } = this.#options;
    if (folder === null) return '';
    try {
      const file = await open(samplePath(folder, node));
      try {
        const { size } = await file.stat();
        const bytes = Buffer.alloc(Math.min(size, this.#maxBytes));
        await file.read(bytes, 0, bytes.length, size - bytes.length);
        // If the node has failed to write to the file, the browser may already have newer samples than the file.
        if (newestTimeIn(bytes) <= afterMs) return '';
        const known = bytes.lastIndexOf(`"atMs":${afterMs},`);
        const start = known < 0 ? 0 : bytes.indexOf('\n', known) + 1;
        return bytes.toString('utf8', start);
      } finally {
        await file.close();
      }
    } catch {
      return '';
    }
  }

  async #queryNode(node: string, port: number | null, afterMs: number): Promise<SamplesResponse> {
    const { ownSamples, run } = this.#options;
    if (node === this.#options.node) {
      return { reach: 'up', lines: ownSamples.after(afterMs, this.#maxBytes) };
    }
    if (port === null) return { reach: 'unreachable', lines: '' };
    if (this.#overdue.has(node)) return noResponse;
    const query = new URLSearchParams({ node, run, after: String(afterMs) });
    return await new Promise((resolve) => {
      const cancel = realClock.after(nodeTimeoutMs, () => {
        this.#overdue.add(node);
        resolve(noResponse);
      });
      void this.#fetch(`http://127.0.0.1:${port}/samples?${query}`).then((response) => {
        cancel();
        this.#overdue.delete(node);
        resolve(response);
      });
    });
  }

  /** Fetches a peer's metric samples, and never rejects. Validates the response, as any program may own the port. */
  async #fetch(url: string): Promise<SamplesResponse> {
    const options = { agent: this.#agent, signal: AbortSignal.timeout(requestTimeoutMs) };
    try {
      const response = await new Promise<IncomingMessage>((resolve, reject) => {
        http.get(url, options, resolve).on('error', reject);
      });
      let lines = '';
      for await (const text of response.setEncoding('utf8')) {
        lines += text;
        if (lines.length > this.#maxBytes)
          throw new Error('the metrics response from the peer is too large');
      }
      if (response.headers['content-type'] !== samplesContentType)
        throw new Error('the response from the peer does not contain metric samples');
      return { reach: 'up', lines };
    } catch (error) {
      const isRefused = (error as NodeJS.ErrnoException).code === 'ECONNREFUSED';
      return { reach: isRefused ? 'down' : 'unreachable', lines: '' };
    }
  }
}

function newestTimeIn(lines: Buffer): number {
  const field = '"atMs":';
  const start = lines.lastIndexOf(field) + field.length;
  return Number.parseInt(lines.toString('latin1', start, start + 16), 10);
}
