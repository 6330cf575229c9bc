/** Runs three replicas of service.ts, kills and pauses the one that bills, and checks the invoices. */

import { type ChildProcess, spawn } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { startStore } from 'raftwright/store';

const names = ['a', 'b', 'c'];
const directory = await mkdtemp(join(tmpdir(), 'raftwright-replicas-'));
const ports = await freePorts(names.length);
const peers = names.map((name, at) => `${name}=127.0.0.1:${ports[at]}`).join();

const replicas = new Map<string, ChildProcess>();
/** Emits `billed` with the name of a replica. */
const events = new EventEmitter();

// Wait until all replicas are ready. Until then a replica cannot vote, so the cluster may not survive a failure.
await Promise.all(names.map(start));
let biller = await nextBiller(null);

const killed = biller;
await end(killed, 'SIGKILL');
biller = await nextBiller(killed);
await start(killed);
console.log(`${killed} was killed, and ${biller} has taken over.`);

const paused = biller;
replicas.get(paused)?.kill('SIGSTOP');
biller = await nextBiller(paused);
replicas.get(paused)?.kill('SIGCONT');
console.log(`${paused} was paused, and ${biller} has taken over.`);

// The paused replica resumes, unaware that it has lost its leadership.
for (let round = 0; round < 8; round++) await nextBiller(null);
await Promise.all(names.map((name) => end(name, 'SIGTERM')));
await checkInvoices();
await rm(directory, { recursive: true });

/** Resolves when the replica is ready. Each later line of its output is an invoice. */
async function start(name: string): Promise<void> {
  const service = fileURLToPath(new URL('service.ts', import.meta.url));
  const replica = spawn(process.execPath, [service, name, join(directory, name), peers]);
  replicas.set(name, replica);
  const output = createInterface({ input: replica.stdout });
  await once(output, 'line');
  output.on('line', () => events.emit('billed', name));
}

async function end(name: string, signal: NodeJS.Signals): Promise<void> {
  const replica = replicas.get(name) as ChildProcess;
  replica.kill(signal);
  await once(replica, 'exit');
}

async function nextBiller(except: string | null): Promise<string> {
  const [name] = await once(events, 'billed');
  return name === except ? nextBiller(except) : name;
}

/** Opens the three directories in this process. A key that was written twice would have version 2. */
async function checkInvoices(): Promise<void> {
  const stores = await Promise.all(
    names.map((name) => startStore({ name, directory: join(directory, name), peers, log() {} })),
  );
  await Promise.all(stores.map(({ ready }) => ready));
  const periods: number[] = [];
  let twice = 0;
  for await (const { key, version } of stores[0]?.client.range({ prefix: 'invoices/' }) ?? []) {
    periods.push(Number(key.slice('invoices/'.length)));
    if (version > 1) twice++;
  }
  const missed = Math.max(...periods) - Math.min(...periods) + 1 - periods.length;
  console.log(`${periods.length} periods were billed: ${twice} twice, and ${missed} not at all.`);
  await Promise.all(stores.map((store) => store.stop()));
}

async function freePorts(count: number): Promise<number[]> {
  const servers = Array.from({ length: count }, () => createServer().listen(0, '127.0.0.1'));
  await Promise.all(servers.map((server) => once(server, 'listening')));
  const found = servers.map((server) => (server.address() as AddressInfo).port);
  await Promise.all(servers.map((server) => once(server.close(), 'close')));
  return found;
}
