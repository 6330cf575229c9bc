/** Emulates hosts whose links have latency, limited bandwidth and packet loss. emulator.py forwards the packets. */

import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { repositoryFile } from '../../support/process.ts';

/** A link, which is the same in both directions. */
export interface Link {
  readonly roundTripMs?: number;
  readonly megabits?: number;
  /** The fraction of packets that is lost in each direction. 1 cuts the link. */
  readonly loss?: number;
}

interface EmulatorStats {
  /** The bytes delivered, including IP and TCP headers, by sender and receiver. */
  readonly delivered: readonly (readonly number[])[];
  readonly lateMs: number;
}

const program = ['--map-root-user', 'python3', repositoryFile('test/system/networks/emulator.py')];

/** Why this machine cannot run the emulator, or false if it can. */
export const emulatorSkipReason = (): string | false =>
  spawnSync('unshare', [...program, '1']).status !== 0 &&
  'it needs root or user namespaces, ip, python3 and /dev/net/tun';

export const addressOf = (host: number): string => `10.0.0.${host + 1}`;

export class Emulator {
  readonly #hosts: readonly number[];
  readonly #process;
  readonly #lines: AsyncIterator<string>;
  readonly #namespaces: Promise<readonly string[]>;
  #lateMs = 0;

  constructor(count: number) {
    this.#hosts = Array.from({ length: count }, (_, host) => host);
    this.#process = spawn('unshare', [...program, `${count}`], {
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    this.#lines = createInterface(this.#process.stdout)[Symbol.asyncIterator]();
    this.#namespaces = this.#read();
  }

  /** Wraps a command line to run on an emulated host. The command is terminated when this process exits. */
  async on(host: number, command: readonly string[]): Promise<string[]> {
    const net = `--net=${(await this.#namespaces)[host]}`;
    const user = `--user=/proc/${this.#process.pid}/ns/user`;
    return [
      'nsenter',
      user,
      net,
      '--preserve-credentials',
      'setpriv',
      '--pdeathsig=KILL',
      ...command,
    ];
  }

  /** Changes all links, or those of one host. */
  async set({ roundTripMs = 0, megabits, loss = 0 }: Link, host?: number): Promise<void> {
    const bytesPerSecond = megabits === undefined ? null : 125_000 * megabits;
    const changes = this.#hosts
      .flatMap((from) => this.#hosts.map((to) => ({ from, to })))
      .filter(({ from, to }) => host === undefined || host === from || host === to)
      .map((ends) => ({ ...ends, delayMs: roundTripMs / 2, bytesPerSecond, loss }));
    await this.#request(changes);
  }

  /** The bytes that a host has received, including IP and TCP headers. Short packets, like heartbeats, are excluded. */
  async bytesTo(host: number): Promise<number> {
    const { delivered } = await this.#request([]);
    return delivered.reduce((sum, row) => sum + (row[host] ?? 0), 0);
  }

  /** The longest time by which the emulator delivered a packet late, due to host load, since the previous call. */
  async takeLateMs(): Promise<number> {
    await this.#request([]);
    const lateMs = this.#lateMs;
    this.#lateMs = 0;
    return lateMs;
  }

  async close(): Promise<void> {
    this.#process.stdin.end();
    await once(this.#process, 'close');
  }

  async #request(changes: readonly object[]): Promise<EmulatorStats> {
    this.#process.stdin.write(`${JSON.stringify(changes)}\n`);
    const stats = await this.#read<EmulatorStats>();
    this.#lateMs = Math.max(this.#lateMs, stats.lateMs);
    return stats;
  }

  async #read<Line>(): Promise<Line> {
    const { done, value } = await this.#lines.next();
    if (done) throw new Error('the emulator exited');
    return JSON.parse(value);
  }
}
