/** Runs the members of a test cluster as child processes. */

import assert from 'node:assert/strict';
import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { freePorts } from '../../support/free-ports.ts';
import { Child, repositoryFile, run } from '../../support/process.ts';

/** The path of this version's executable. */
export const program: string = repositoryFile('bin/raftwright');

const ready = /ready to serve client requests/;

/** Calls the JSON gateway of a member. */
export async function post(
  port: number | undefined,
  path: string,
  body: object,
  token?: string,
): Promise<{ readonly status: number; readonly body: { readonly [name: string]: unknown } }> {
  const headers = token === undefined ? {} : { Authorization: token };
  const response = await fetch(`http://127.0.0.1:${port}/v3/${path}`, {
    method: 'POST',
    headers,
    body: JSON.stringify(body),
  });
  return { status: response.status, body: (await response.json()) as { [name: string]: unknown } };
}

export class Members {
  readonly directory: string = mkdtempSync(join(tmpdir(), 'raftwright-store-'));
  readonly #flags: string[][];
  readonly #children: (Child | null)[];
  readonly #cluster: string[];
  readonly ports: number[];
  /** The executable used for subsequent starts. */
  program: string = program;
  readonly #env: Record<string, string> = {};

  private constructor(ports: readonly number[], extraFlags: readonly string[]) {
    const scheme = extraFlags.some((flag) => /^--(cert-file|auto-tls)$/.test(flag))
      ? 'https'
      : 'http';
    const count = ports.length / 2;
    this.ports = ports.slice(0, count);
    const url = (port = 0): string => `${scheme}://127.0.0.1:${port}`;
    this.#cluster = this.ports.map((_, at) => `n${at}=${url(ports[count + at])}`);
    const cluster = this.#cluster.join();
    this.#flags = this.ports.map((port, at) => [
      ...['--name', `n${at}`, '--data-dir', join(this.directory, `n${at}`)],
      ...['--listen-client-urls', url(port), '--listen-peer-urls', url(ports[count + at])],
      ...['--initial-cluster', cluster, ...extraFlags],
    ]);
    this.#children = this.ports.map(() => null);
    after(async () => {
      await Promise.all(this.ports.map((_, at) => this.kill(at)));
      rmSync(this.directory, { recursive: true });
    });
  }

  /** Starts members, and resolves when all of them serve clients. */
  static async start(
    count: number,
    flags: readonly string[] = [],
    executable: string = program,
  ): Promise<Members> {
    const members = new Members(await freePorts(2 * count), flags);
    members.program = executable;
    await Promise.all(members.ports.map((_, at) => members.restart(at)));
    return members;
  }

  /** Creates members without starting them. `restart` starts each one. */
  static async unstarted(count: number, flags: readonly string[] = []): Promise<Members> {
    return new Members(await freePorts(2 * count), flags);
  }

  /** Starts members with probe.ts loaded. */
  static async startWithProbe(count: number, flags: readonly string[] = []): Promise<Members> {
    const members = new Members(await freePorts(2 * count), flags);
    members.#env['NODE_OPTIONS'] = `--import=${new URL('probe.ts', import.meta.url)}`;
    await Promise.all(members.ports.map((_, at) => members.restart(at)));
    return members;
  }

  /** Sends a line to probe.ts in a member, and resolves to its response. */
  async probe(at: number, line: string): Promise<string> {
    const child = this.#children[at];
    assert.ok(child);
    const { length } = child.lines;
    child.write(`${line}\n`);
    await child.until(({ lines }) => lines.length > length);
    return child.lines[length] ?? '';
  }

  /** Starts a single member, whose name is n0, on a copy of its data directory. */
  static async startOnCopy(directory: string, flags: readonly string[] = []): Promise<Members> {
    const members = new Members(await freePorts(2), flags);
    cpSync(directory, members.directoryOf(0), { recursive: true });
    await members.restart(0);
    return members;
  }

  /** Starts a new cluster from a backup, or from the data directory of a stopped member. */
  static async startFromBackup(
    count: number,
    source: string,
    flags: readonly string[] = [],
  ): Promise<Members> {
    const members = new Members(await freePorts(2 * count), []);
    for (const memberFlags of members.#flags) {
      const { status, stderr } = await run(program, ['restore', source, ...memberFlags, ...flags]);
      assert.equal(status, 0, stderr);
    }
    await Promise.all(members.ports.map((_, at) => members.restart(at)));
    return members;
  }

  directoryOf(at: number): string {
    return join(this.directory, `n${at}`);
  }

  /** Adds a member through the API and starts it. Resolves when it is ready, or its log matches `logPattern`. */
  async add(logPattern?: RegExp, isLearner = false): Promise<void> {
    const [port = 0, peerPort] = await freePorts(2);
    const [name, peerURL] = [`n${this.ports.length}`, `http://127.0.0.1:${peerPort}`];
    const requestAdd = () =>
      post(this.ports[0], 'cluster/member/add', { peerURLs: [peerURL], isLearner });
    let response = await requestAdd();
    // Retry, because MemberAdd is rejected until the members have been connected for a few seconds.
    while (/unhealthy cluster/.test(String(response.body['message']))) {
      await setTimeout(100);
      response = await requestAdd();
    }
    if (response.status !== 200) throw new Error(JSON.stringify(response.body));
    this.#cluster.push(`${name}=${peerURL}`);
    this.ports.push(port);
    this.#flags.push([
      ...['--name', name, '--data-dir', this.dataOf(this.ports.length - 1)],
      ...['--listen-client-urls', `http://127.0.0.1:${port}`, '--listen-peer-urls', peerURL],
      ...['--initial-cluster', this.#cluster.join(), '--initial-cluster-state', 'existing'],
    ]);
    await this.restart(this.ports.length - 1, logPattern);
  }

  /** Adds flags for the next starts of a member. They replace earlier ones of the same name. */
  setFlags(at: number, ...flags: readonly string[]): void {
    this.#flags[at]?.push(...flags);
  }

  /** A member's original peer address. */
  peerUrlOf(at: number): string {
    return this.#cluster[at]?.split('=')[1] ?? '';
  }

  /** Whether a member has recorded its published details. */
  hasPublished(at: number): boolean {
    return 'published' in JSON.parse(readFileSync(join(this.dataOf(at), 'members.json'), 'utf8'));
  }

  /** Resolves when a running member's log matches. */
  async untilLogged(at: number, logPattern: RegExp): Promise<void> {
    await this.#children[at]?.until(({ stderr }) => logPattern.test(stderr));
  }

  pidOf(at: number): number | undefined {
    return this.#children[at]?.process.pid;
  }

  dataOf(at: number): string {
    return join(this.directory, `n${at}`);
  }

  /** Starts a member that is expected to fail, and resolves to its output. */
  async startExpectingFailure(at: number): Promise<string> {
    const child = new Child(this.program, ['serve', ...(this.#flags[at] ?? [])]);
    const { stderr } = await child.ended;
    return stderr;
  }

  get endpoints(): string {
    return this.ports.map((port) => `127.0.0.1:${port}`).join();
  }

  /** Starts a member, and resolves when its log matches `logPattern`, which by default means that it is ready. */
  async restart(
    at: number,
    logPattern: RegExp = ready,
    env: Record<string, string> = {},
  ): Promise<void> {
    this.#children[at] = new Child(this.program, ['serve', ...(this.#flags[at] ?? [])], {
      ...this.#env,
      ...env,
    });
    await this.untilLogged(at, logPattern);
  }

  /** What a member has logged since its start. */
  logOf(at: number): string {
    return this.#children[at]?.stderr ?? '';
  }

  /** Resolves to the log of a member that exits by itself. */
  async untilEnded(at: number): Promise<string> {
    return (await this.#children[at]?.ended)?.stderr ?? '';
  }

  /** Stops a member, and returns the signal that terminated it, if any. */
  async kill(at: number, signal: NodeJS.Signals = 'SIGKILL'): Promise<NodeJS.Signals | null> {
    const child = this.#children[at];
    this.#children[at] = null;
    child?.process.kill(signal);
    return (await child?.ended)?.signal ?? null;
  }
}
