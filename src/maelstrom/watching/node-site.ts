/** The HTTP server of a node with `--metrics-port`: metrics, health, pages, and the pages' data. */

import { version } from '../../common/version.ts';
import { rateLimited } from '../../observe/metrics/rate-limit.ts';
import type { Registry } from '../../observe/metrics/registry.ts';
import { htmlPage, type Reply, type Route, text } from '../../observe/metrics/routes.ts';
import { serveWithRoutes } from '../../observe/metrics/server.ts';
import { textFormat } from '../../observe/metrics/text-format.ts';
import { renderClusterPage } from '../../observe/pages/cluster.ts';
import { renderGuide } from '../../observe/pages/guide.ts';
import { renderLivePage } from '../../observe/pages/live.ts';
import { type PastScrape, plottedFamilies } from '../../observe/pages/live-status.ts';
import { realClock } from '../../replica/index.ts';
import type { MaelstromNode } from '../node.ts';
import type { NodeFlags } from '../node-flags.ts';
import type { WorkloadObserver } from '../observer.ts';
import { ClusterSamples, samplesContentType } from './cluster-samples.ts';
import { writeTarget } from './metrics-targets.ts';
import { PortRegistry } from './port-registry.ts';
import { RecentLines } from './recent-lines.ts';
import { nowMs, StatusTracker } from './status-tracker.ts';

/** The test run that a node belongs to, and where its metric samples are written. */
export interface SampledRun {
  /** Empty outside a test. */
  readonly name: string;
  /** Where the nodes publish their ports: see run-data.ts. */
  readonly directory: string;
  /** The directory for metric sample files, or null if none are written. */
  readonly samples: string | null;
}

/**
 * Size limits for the buffers of recent samples and scrapes. In a small cluster, each buffer holds at least the five
 * minutes of history that the live pages show.
 */
const maxSamplesLength = 1024 * 1024;
const maxScrapesLength = 8 * 1024 * 1024;

const loopbackOrigin = /^http:\/\/(127\.0\.0\.1|localhost):\d+$/;

export class NodeSite {
  readonly #basePort: number;
  readonly #targets: string | null;
  readonly #registry: Registry;
  readonly #statusTracker = new StatusTracker();
  readonly #samples = new RecentLines(maxSamplesLength);
  readonly #scrapes = new RecentLines(maxScrapesLength);

  constructor(registry: Registry, { metricsTargets }: NodeFlags, basePort: number) {
    this.#registry = registry;
    this.#basePort = basePort;
    this.#targets = metricsTargets;
  }

  /** Extends `observer` to record what `/status` shows. */
  observe(observer: WorkloadObserver): WorkloadObserver {
    return this.#statusTracker.wrapObserver(observer);
  }

  recordSample(atMs: number, line: string): void {
    this.#samples.add(atMs, line);
  }

  /** Starts the HTTP server. If no port is free, it logs the reason and the node runs without the server. */
  async listen(node: MaelstromNode, run: SampledRun): Promise<void> {
    const { id, nodeIds } = node;
    const log = (line: string): void => node.log(line);
    const ports = new PortRegistry(node, run.directory, this.#basePort);
    const portOf = (member: string): number | null => ports.portOf(member);
    const cluster = new ClusterSamples({
      node: id,
      nodes: nodeIds,
      run: run.name,
      folder: run.samples,
      ownSamples: this.#samples,
      portOf,
    });
    const server = await serveWithRoutes(this.#routes(cluster), {
      registry: this.#registry,
      status: () => this.#statusTracker.status(nodeIds, portOf),
      basePort: this.#basePort,
      position: nodeIds.indexOf(id),
      log,
    });
    if (server === null) return;
    const { port } = server;
    ports.publish(port);
    node.onEnd(realClock.every(1000, () => this.#recordScrape()));
    this.#writeTarget(node, run, port);
    const base = `http://127.0.0.1:${port}`;
    log(`metrics on ${base}/metrics and a live page on ${base}/`);
  }

  #writeTarget(node: MaelstromNode, run: SampledRun, port: number): void {
    if (this.#targets === null) return;
    const { id } = node;
    const log = (line: string): void => node.log(line);
    const labels = {
      node: id,
      ...(run.name === '' ? {} : { test_run: run.name }),
      __meta_raftwright_version: version,
      __meta_raftwright_run: process.env['RAFTWRIGHT_RUN'] ?? '',
    };
    node.onEnd(writeTarget(this.#targets, { node: id, host: '127.0.0.1', port, labels }, log));
  }

  #recordScrape(): void {
    const metrics = textFormat.encode(this.#registry.collect(plottedFamilies));
    const scrape: PastScrape = { atMs: nowMs(), metrics };
    this.#scrapes.add(scrape.atMs, `${JSON.stringify(scrape)}\n`);
  }

  #routes(cluster: ClusterSamples): ReadonlyMap<string, Route> {
    const samples: Route = ({ query }) => {
      const lines = cluster.localSamples(query);
      return lines === null
        ? text(404, 'this port belongs to a different node or run\n')
        : linesReply(lines);
    };
    const allSamples: Route = async ({ query, origin }) => ({
      ...linesReply(await cluster.allSamples(query, nowMs())),
      // Allow cross-origin requests, because the cluster page queries another node if the node that served it is down.
      headers: loopbackOrigin.test(origin) ? { 'Access-Control-Allow-Origin': origin } : {},
    });
    return new Map([
      ['', pageRoute(renderClusterPage)],
      ['node', pageRoute(renderLivePage)],
      ['guide.html', pageRoute(renderGuide)],
      ['recent', rateLimited(() => linesReply(this.#scrapes.after(0)))],
      ['samples', rateLimited(samples)],
      ['cluster', rateLimited(allSamples)],
    ]);
  }
}

/** Creates a route that renders an HTML page on the first request and then caches it. */
function pageRoute(render: () => string): Route {
  let reply: Reply | null = null;
  return () => (reply ??= htmlPage(render()));
}

function linesReply(body: string): Reply {
  return { status: 200, contentType: samplesContentType, body };
}
