/** A test program for a private network whose name server answers only for near.test. Prints the lookup results. */

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { writeSync } from 'node:fs';
import { addressesOf } from '../../src/common/host-names.ts';
import { connect } from '../../src/store/client/index.ts';
import { startStore } from '../../src/store/embedded/index.ts';
import { hangMs } from '../support/process.ts';

const server = createSocket('udp4').bind(53, '127.0.0.1');
server.on('message', (query, from) => {
  if (!query.includes('near')) return;
  const end = query.indexOf(0, 12) + 5;
  const hasRecord = query.includes('near\x04test\0') && query.readUInt16BE(end - 4) === 1;
  const head = Buffer.from(query.subarray(0, end));
  head.set([0x81, 0x80, 0, 1, 0, Number(hasRecord), 0, 0, 0, 0], 2);
  const record = hasRecord ? [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 1, 0, 4, 127, 0, 0, 1] : [];
  server.send([head, Buffer.from(record)], from.port, from.address);
});
await once(server, 'listening');

const found: unknown[] = [];
for (const name of 'abcde') addressesOf(name).catch(() => found.push('a silent name came first'));
for (const name of ['near.test', 'near', 'Listed']) found.push(...(await addressesOf(name)));
const [, , directory = ''] = process.argv;
const store = await startStore({
  directory,
  listen: '127.0.0.1:2379',
  timeoutMs: hangMs,
  log() {},
});
await store.client.put('k', 'v');
found.push(await connect({ endpoints: ['a:2379', 'near:2379'], timeoutMs: hangMs }).get('k'));
writeSync(1, found.join());
// A normal exit would wait for the unanswered lookup.
process.kill(process.pid, 'SIGKILL');
