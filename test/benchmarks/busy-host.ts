/**
 * Measures how a busy host program affects its embedded member. Three processes each host a member, in a thread as
 * `startStore` does, or on their own event loop for comparison. A client in this process writes sequentially.
 *
 * `node test/benchmarks/busy-host.ts [SECONDS]`
 */

import { fork } from 'node:child_process';
import { pbkdf2 } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { connect } from '../../src/store/client/index.ts';
import { localMembers } from '../../src/store/embedded/local-members.ts';
import { MemberThread } from '../../src/store/embedded/member-thread.ts';
import { parseMemberFlags } from '../../src/store/server/config/flags.ts';
import { serve } from '../../src/store/server/serve.ts';
import { freePorts } from '../support/free-ports.ts';

/** The workloads of the host programs. They use little CPU time, because the hosts share this machine. */
const hosts: { readonly [name: string]: () => void } = {
  idle() {},
  'blocks its event loop for 1 s of every 3': () => {
    const block = (): void => {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1000);
      setTimeout(block, 1000 + 2000 * Math.random());
    };
    setTimeout(block, 2000 * Math.random());
  },
  'hashes 16 passwords at once every 2 s': () => {
    setInterval(() => {
      for (let at = 0; at < 16; at++) pbkdf2('password', 'salt', 100_000, 32, 'sha256', () => {});
    }, 2000);
  },
};

async function host([placement, workload = '', ...flags]: readonly string[]): Promise<void> {
  const onLog = (line: string): void => {
    if (line.includes('elected leader')) process.send?.('elected');
  };
  const member =
    placement === 'thread'
      ? new MemberThread({ flags, embedding: null, cutFrom: [], onLog })
      : await serve(parseMemberFlags(flags, {}), (_, msg) => onLog(msg));
  await member.ready;
  process.send?.('ready');
  await once(process, 'message');
  hosts[workload]?.();
}

async function measure(placement: string, workload: string, poolSize: number, seconds: number) {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-busy-'));
  const ports = await freePorts(6);
  const members = localMembers({
    size: 3,
    directory,
    hasClientTls: false,
    hasPeerTls: false,
    portsOf: (member) => ({ client: ports[member - 1] ?? 0, peer: ports[member + 2] ?? 0 }),
  });
  const env = { ...process.env, UV_THREADPOOL_SIZE: `${poolSize}` };
  const children = members.map(({ flags }) =>
    fork(fileURLToPath(import.meta.url), ['host', placement, workload, ...flags], { env }),
  );
  await Promise.all(
    children.map(
      (child) => new Promise((go) => child.on('message', (it) => it === 'ready' && go(0))),
    ),
  );
  let elections = 0;
  children[0]?.on('message', () => elections++);
  for (const child of children) child.send('go');
  const client = connect({ endpoints: members.map(({ endpoint }) => endpoint) });
  const waitsMs: number[] = [];
  for (const untilMs = performance.now() + 1000 * seconds; performance.now() < untilMs;) {
    const startMs = performance.now();
    await client.put('key', 'value').catch(() => {});
    waitsMs.push(performance.now() - startMs);
  }
  client.close();
  for (const child of children) child.kill('SIGKILL');
  await Promise.all(children.map((child) => once(child, 'exit')));
  rmSync(directory, { recursive: true });
  const longestMs = Math.round(waitsMs.reduce((a, b) => Math.max(a, b)));
  const rate = Math.round(waitsMs.length / seconds);
  return { host: workload, member: placement, poolSize, elections, 'puts/s': rate, longestMs };
}

const [first = '20', ...rest] = process.argv.slice(2);
if (first === 'host') await host(rest);
else {
  const [idle = '', blocks = '', hashes = ''] = Object.keys(hosts);
  const rows = [];
  for (const [placement, workload, poolSize] of [
    ['event loop', idle, 4],
    ['thread', idle, 4],
    ['event loop', blocks, 4],
    ['thread', blocks, 4],
    ['thread', hashes, 4],
    ['thread', hashes, 32],
  ] as const) {
    rows.push(await measure(placement, workload, poolSize, Number(first)));
  }
  console.table(rows);
}
