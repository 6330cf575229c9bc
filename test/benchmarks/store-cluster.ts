/** Runs a cluster of raftwright or etcd members for benchmarks. */

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { lstatSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { get as getPlain } from 'node:http';
import { get as getSecure } from 'node:https';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { generateSelfSigned } from '../../src/store/server/tls/self-signed.ts';
import { freePorts } from '../support/free-ports.ts';
import { repositoryFile } from '../support/process.ts';
import { cpuMsOf, mainThreadMsOf } from './cpu-time.ts';

/** The command that starts a raftwright member. */
export const raftwrightCommand: readonly string[] = [
  process.execPath,
  repositoryFile('bin/raftwright'),
  'serve',
];

/** The PEM certificate and key that all members and clients present and trust. */
export interface Tls {
  /** The directory with cert.pem and key.pem. */
  readonly directory: string;
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

interface Member {
  readonly directory: string;
  readonly command: readonly string[];
}

export class StoreCluster {
  readonly #members: readonly Member[];
  #children: readonly ChildProcess[] = [];
  /** The members' client ports. */
  readonly ports: readonly number[];
  /** The TLS settings for clients, if the members use TLS. */
  readonly tls: Tls | undefined;

  private constructor(ports: readonly number[], members: readonly Member[], tls: Tls | undefined) {
    this.ports = ports;
    this.#members = members;
    this.tls = tls;
  }

  /**
   * Starts members, and resolves when all of them serve clients.
   *
   * @param hasTls whether clients and peers use mutual TLS
   */
  static async start(
    program: readonly string[],
    directory: string,
    size: number,
    hasTls = false,
  ): Promise<StoreCluster> {
    const ports = await freePorts(2 * size);
    const { tls, flags = [] } = hasTls ? writeCertificate(directory) : {};
    const url = (at: number): string => urlOf(ports[at], tls);
    const indices = Array.from({ length: size }, (_, at) => at);
    const cluster = indices.map((at) => `n${at}=${url(size + at)}`).join();
    const members = indices.map((at) => ({
      directory: join(directory, `${at}`),
      command: [
        ...program,
        ...['--name', `n${at}`, '--data-dir', join(directory, `${at}`)],
        ...['--listen-client-urls', url(at), '--advertise-client-urls', url(at)],
        ...['--listen-peer-urls', url(size + at), '--initial-advertise-peer-urls', url(size + at)],
        ...['--initial-cluster', cluster, '--log-level', 'error', ...flags],
      ],
    }));
    const started = new StoreCluster(ports.slice(0, size), members, tls);
    await started.run();
    return started;
  }

  /**
   * Starts or restarts the members that are not running.
   *
   * @throws Error when one of them exits
   */
  async run(): Promise<void> {
    this.#children = this.#members.map(({ command: [file = '', ...args] }, at) => {
      const child = this.#children[at];
      return child && isRunning(child) ? child : spawn(file, args, { stdio: 'ignore' });
    });
    for (const port of this.ports) {
      while (!(await isHealthy(port, this.tls))) {
        const ended = this.#children.find((child) => !isRunning(child));
        if (ended !== undefined) {
          await this.stop();
          throw new Error(`a member exited during startup: ${ended.spawnargs.join(' ')}`);
        }
        await setTimeout(20);
      }
    }
  }

  get isEveryMemberRunning(): boolean {
    return this.#children.every(isRunning);
  }

  /** The client URL of a member, chosen round-robin by `turn`. */
  url(turn: number): string {
    return urlOf(this.ports[turn % this.ports.length], this.tls);
  }

  /** The CPU time of all members, in milliseconds. */
  get cpuMs(): number {
    return sum(this.#children.map(({ pid }) => cpuMsOf(pid)));
  }

  /** The CPU time of each member's main thread, in milliseconds. */
  get mainThreadsMs(): readonly number[] {
    return this.#children.map(({ pid }) => mainThreadMsOf(pid));
  }

  /** The mean resident memory of a member, in bytes. */
  get memoryBytes(): number {
    const all = this.#memoryBytesOf('VmRSS');
    return sum(all) / all.length;
  }

  /** The highest resident memory that each member has reached, in bytes. */
  get peakMemoryBytes(): readonly number[] {
    return this.#memoryBytesOf('VmHWM');
  }

  #memoryBytesOf(field: string): readonly number[] {
    return this.#children.map(({ pid }) => {
      const status = readFileSync(`/proc/${pid}/status`, 'latin1');
      return 1024 * Number(new RegExp(`^${field}:\\s*(\\d+)`, 'm').exec(status)?.[1]);
    });
  }

  /** The mean disk space of a member's directory, or of some paths in it, in bytes. */
  diskBytes(filter: (path: string) => boolean = () => true): number {
    const all = this.#members.map(({ directory }) => spaceOf(directory, filter));
    return sum(all) / all.length;
  }

  /** @param count the number of members to stop, starting with the first */
  async stop(signal: NodeJS.Signals = 'SIGKILL', count: number = this.ports.length): Promise<void> {
    const running = this.#children.slice(0, count).filter(isRunning);
    const ended = running.map((child) => once(child, 'exit'));
    for (const child of running) child.kill(signal);
    await Promise.all(ended);
  }
}

const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0);

const isRunning = ({ exitCode, signalCode }: ChildProcess): boolean =>
  exitCode === null && signalCode === null;

const urlOf = (port: number | undefined, tls: Tls | undefined): string =>
  `${tls ? 'https' : 'http'}://127.0.0.1:${port}`;

/** The allocated blocks of files below a directory. A member may delete files meanwhile. */
function spaceOf(directory: string, filter: (path: string) => boolean): number {
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' }).filter(filter);
  const files = names.map((name) => lstatSync(join(directory, name), { throwIfNoEntry: false }));
  return 512 * sum(files.map((file) => file?.blocks ?? 0));
}

/** Makes a certificate, and returns it with the flags that make members use it. */
function writeCertificate(directory: string): { tls: Tls; flags: readonly string[] } {
  const dayMs = 86_400_000;
  const times = { fromMs: Date.now() - dayMs, toMs: Date.now() + 365 * dayMs };
  const { cert, key } = generateSelfSigned({ hosts: ['127.0.0.1'], ...times });
  const [certFile, keyFile] = [join(directory, 'cert.pem'), join(directory, 'key.pem')];
  mkdirSync(directory, { recursive: true });
  writeFileSync(certFile, cert);
  writeFileSync(keyFile, key, { mode: 0o600 });
  const flags = ['--', '--peer-'].flatMap((start) => [
    ...[`${start}cert-file`, certFile, `${start}key-file`, keyFile],
    ...[`${start}trusted-ca-file`, certFile, `${start}client-cert-auth`],
  ]);
  return { tls: { directory, ca: cert, cert, key }, flags };
}

function isHealthy(port: number, tls: Tls | undefined): Promise<boolean> {
  const get = tls ? getSecure : getPlain;
  return new Promise((resolve) => {
    get(`${urlOf(port, tls)}/health`, { agent: false, ...tls }, (response) =>
      resolve(response.resume().statusCode === 200),
    ).on('error', () => resolve(false));
  });
}
