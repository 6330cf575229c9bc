/** `raftwright serve --local N`: several members, each in a process of its own. */

import { type ChildProcess, spawn } from 'node:child_process';
import { realpathSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { MemberFlags } from '../store/server/config/flags.ts';
import type { Given } from '../store/server/config/given.ts';
import { isSecure, socketAddressOf } from '../store/server/config/urls.ts';
import type { LogOutput } from '../store/server/log/log-outputs.ts';

/** The flags that differ between the members, or that concern this process. The members get all others. */
const notPassedOn =
  /^(?:name|local|log-outputs?|enable-log-rotation|log-rotation-.*|initial-(?:cluster|adv.*)|discovery.*|.*-(?:dir|urls))$/;

/** @param output takes the log lines of all members */
export async function runLocal(
  { local, dataDir, walDir, listenClientUrls: [url = ''] }: MemberFlags,
  given: Given,
  output: LogOutput,
): Promise<number> {
  const shared = given.all().filter(([name]) => !notPassedOn.test(name));
  const scheme = isSecure(url) ? 'https' : 'http';
  const first = socketAddressOf(url).port || 2379;
  // From etcd's port on, those of etcd's own example of a local cluster: 2379, 22379, 32379.
  const step = first === 2379 ? 10_000 : 2;
  const clientPort = (member: number): number => first + (member === 1 ? 0 : member * step);
  const peerPort = (member: number): number => clientPort(member) + 1;
  const members = Array.from({ length: Math.min(local, 5) }, (_, at) => at + 1);
  const cluster = members.map((member) => `n${member}=http://127.0.0.1:${peerPort(member)}`).join();
  const children = members.map((member) =>
    start(`n${member}`, output, [
      ...['--name', `n${member}`, '--data-dir', join(dataDir, `n${member}`)],
      ...['--listen-client-urls', `${scheme}://127.0.0.1:${clientPort(member)}`],
      ...['--listen-peer-urls', `http://127.0.0.1:${peerPort(member)}`],
      ...['--initial-cluster', cluster],
      ...(walDir === null ? [] : ['--wal-dir', join(walDir, `n${member}`)]),
      ...shared.map(([name, value]) => `--${name}=${value}`),
    ]),
  );
  const endpoints = members.map((member) => `127.0.0.1:${clientPort(member)}`).join();
  // The members run already, and must not lose this process to a full disk.
  process.stdout.removeAllListeners('error').on('error', () => {});
  process.stdout.write(
    `${members.length} members, until you press Ctrl-C. Their data is in ${dataDir}. Try:\n\n` +
      `  etcdctl --endpoints ${endpoints} put greeting hello\n` +
      `  curl ${scheme}://127.0.0.1:${clientPort(1)}/health\n\n`,
  );
  // A second signal right after the first must not end this process before it has stopped all members.
  const stop = (): void => {
    for (const child of children) if (!child.killed) child.kill('SIGTERM');
  };
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, stop);
  const statuses = await Promise.all(
    children.map((child) => new Promise<number | null>((resolve) => child.on('close', resolve))),
  );
  return statuses.some((status) => status !== null && status !== 0) ? 1 : 0;
}

function start(name: string, output: LogOutput, flags: readonly string[]): ChildProcess {
  // Under the name etcd, the program takes no command.
  const program = realpathSync(process.argv[1] ?? '');
  // In a group of its own, so that Ctrl-C reaches it only through this process, once.
  const child = spawn(process.execPath, [program, 'serve', ...flags], {
    stdio: ['ignore', 'inherit', 'pipe'],
    detached: true,
    env: Object.fromEntries(
      Object.entries(process.env).filter(([key]) => !key.startsWith('ETCD_')),
    ),
  });
  if (child.stderr !== null) {
    createInterface({ input: child.stderr }).on('line', (line) =>
      output.write(`${name} ${line}`, 'info'),
    );
  }
  return child;
}
