/** Finds free ports on 127.0.0.1 for servers that start later. */

import { once } from 'node:events';
import { createServer } from 'node:net';

/**
 * Each process has its own block of ports. All blocks lie below the ephemeral port range, so that another test's
 * outgoing connection cannot take a port before it is used.
 */
const blockSize = 44;
const firstPort = 10_000 + (process.pid % 500) * blockSize;
let nextOffset = 0;

export async function freePorts(count: number): Promise<number[]> {
  const ports: number[] = [];
  while (ports.length < count) {
    const port = firstPort + (nextOffset++ % blockSize);
    if (await isFree(port)) ports.push(port);
  }
  return ports;
}

export async function freePort(): Promise<number> {
  const [port = 0] = await freePorts(1);
  return port;
}

async function isFree(port: number): Promise<boolean> {
  const server = createServer().listen(port, '127.0.0.1');
  try {
    await once(server, 'listening');
  } catch {
    return false;
  }
  server.close();
  await once(server, 'close');
  return true;
}
