/**
 * A service whose replicas each embed a store member. In each period, exactly one of them writes the invoice.
 *
 * `node service.js NAME DIRECTORY a=HOST:PORT,b=HOST:PORT,c=HOST:PORT`
 */

import { setTimeout as sleep } from 'node:timers/promises';
import type { Hold } from 'raftwright/client';
import { startStore } from 'raftwright/store';

const periodMs = 250;

const [name = '', directory, peers] = process.argv.slice(2);
const store = await startStore({ name, directory, peers });
const { client } = store;
await store.ready;
console.log('ready');

const stopping = new AbortController();
process.once('SIGTERM', () => {
  stopping.abort();
  // Ends calls that wait for a majority.
  setTimeout(() => store.stop(), 1000).unref();
});

await client.whileLeading('billing', bill, { ttlSeconds: 2, signal: stopping.signal });
await store.stop();
const failure = await store.ended;
if (failure !== null) throw new Error(failure);

async function bill(signal: AbortSignal, leadership: Hold): Promise<void> {
  while (!signal.aborted) await billNextPeriod(leadership);
}

/** Periods that have passed without a leader are billed at once. */
async function billNextPeriod(leadership: Hold): Promise<void> {
  const next = await client.entry('next-period');
  const period = next === undefined ? Math.ceil(Date.now() / periodMs) : Number(next.value);
  await sleep(Math.max(0, period * periodMs - Date.now()));
  // The invoice and the next period are written atomically, so a crash cannot separate them. A replica that was paused
  // may get here long after another one has taken over. Then the conditions fail, and it writes nothing.
  const { succeeded } = await client.commit({
    if: [{ key: leadership.key, exists: true }, next ?? { key: 'next-period', exists: false }],
    do: [
      { put: `invoices/${period}`, value: `by ${name}` },
      { put: 'next-period', value: `${period + 1}` },
    ],
  });
  if (succeeded) console.log(`billed period ${period}`);
}
