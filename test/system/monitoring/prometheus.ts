/**
 * A real Prometheus on the loopback interface, using monitoring/prometheus.yml with short
 * intervals.
 */

import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { freePort } from '../../support/free-ports.ts';
import { hangMs, repositoryFile } from '../../support/process.ts';

export interface Series {
  readonly metric: { readonly [label: string]: string };
  readonly value: number;
}

export class Prometheus {
  readonly #process: ChildProcess;
  readonly #directory: string;
  readonly #base: string;
  #output = '';

  private constructor(process: ChildProcess, directory: string, port: number) {
    this.#process = process;
    this.#directory = directory;
    this.#base = `http://127.0.0.1:${port}/api/v1/`;
    process.stderr?.on('data', (chunk: Buffer) => {
      this.#output += chunk.toString();
    });
  }

  /** Starts Prometheus, and resolves when it responds. `prepare` may put blocks into the data directory first. */
  static async start(prepare: (data: string) => void = () => {}): Promise<Prometheus> {
    const directory = mkdtempSync(join(tmpdir(), 'raftwright-prometheus-'));
    mkdirSync(join(directory, 'targets'));
    const config = readFileSync(repositoryFile('monitoring/prometheus.yml'), 'utf8');
    const fastConfig = config.replace(/(scrape|evaluation)_interval: 5s/g, '$1_interval: 250ms');
    assert.notEqual(fastConfig, config);
    writeFileSync(join(directory, 'prometheus.yml'), fastConfig);
    copyFileSync(repositoryFile('monitoring/alerts.yml'), join(directory, 'alerts.yml'));
    prepare(join(directory, 'data'));
    const port = await freePort();
    const flags = [
      `--config.file=${join(directory, 'prometheus.yml')}`,
      `--storage.tsdb.path=${join(directory, 'data')}`,
      `--web.listen-address=127.0.0.1:${port}`,
      '--storage.tsdb.retention.time=100y',
      '--log.level=warn',
    ];
    const child = spawn('prometheus', flags, { stdio: ['ignore', 'ignore', 'pipe'] });
    const prometheus = new Prometheus(child, directory, port);
    await prometheus.until('Prometheus responds', () =>
      prometheus.get('status/buildinfo').catch(() => null),
    );
    return prometheus;
  }

  /** The directory in which nodes write their service discovery files. */
  get targets(): string {
    return join(this.#directory, 'targets');
  }

  async stop(): Promise<void> {
    if (this.#process.exitCode === null) {
      const ended = once(this.#process, 'exit');
      this.#process.kill('SIGKILL');
      await ended;
    }
    rmSync(this.#directory, { recursive: true, force: true, maxRetries: 5 });
  }

  /** Calls the Prometheus HTTP API, and returns the `data` field of the response. */
  async get(path: string): Promise<unknown> {
    const response = await fetch(this.#base + path, { signal: AbortSignal.timeout(hangMs) });
    const { status, data, error } = (await response.json()) as {
      readonly status: string;
      readonly data: unknown;
      readonly error?: string;
    };
    assert.equal(status, 'success', `${path}: ${error}`);
    return data;
  }

  async query(expression: string, atSeconds?: number): Promise<readonly Series[]> {
    const time = atSeconds === undefined ? '' : `&time=${atSeconds}`;
    const data = await this.get(`query?query=${encodeURIComponent(expression)}${time}`);
    const { result } = data as {
      readonly result: readonly {
        readonly metric: Series['metric'];
        readonly value: readonly [number, string];
      }[];
    };
    return result.map(({ metric, value }) => ({ metric, value: Number(value[1]) }));
  }

  /** Evaluates a PromQL expression that yields a single value. Returns undefined if the result is empty. */
  async value(expression: string): Promise<number | undefined> {
    const [series] = await this.query(expression);
    return series?.value;
  }

  /** Calls `poll` until it returns a result. */
  async until<Found>(
    what: string,
    poll: () => Promise<Found | null | undefined | false>,
  ): Promise<Found> {
    const endMs = performance.now() + hangMs;
    for (;;) {
      const found = await poll();
      if (found !== null && found !== undefined && found !== false) return found;
      const isOver = performance.now() > endMs || this.#process.exitCode !== null;
      assert.ok(
        !isOver,
        `timed out or Prometheus exited while waiting for: ${what}\n${this.#output}`,
      );
      await wait(50);
    }
  }
}
