/**
 * A service whose replicas are the store's members. In each period, exactly one of them writes the invoice.
 *
 * `node service.js NAME DIRECTORY a=HOST:PORT,b=HOST:PORT,c=HOST:PORT`
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { type Hold, StoreError } from 'raftwright/client';
import { startStore } from 'raftwright/store';

const periodMs = 250;

const [name = '', directory, peers] = process.argv.slice(2);
const store = await startStore({ name, directory, peers });
const { client } = store;

const running = new AbortController();
process.once('SIGTERM', () => running.abort());
void store.ended.then(() => running.abort());

while (!running.signal.aborted) {
  try {
    await using leadership = await client.campaign('billing', name, {
      ttlSeconds: 2,
      signal: running.signal,
    });
    while (!leadership.signal.aborted && !running.signal.aborted) await billNextPeriod(leadership);
  } catch (error) {
    // There may be no majority for a while. The store knows which period is next, so this replica only tries again.
    if (!(error instanceof StoreError) && !running.signal.aborted) throw error;
    await sleep(periodMs);
  }
}
await store.stop();

/** Periods that have passed without a leader are billed at once. */
async function billNextPeriod(leadership: Hold): Promise<void> {
  const next = await client.entry('next-period');
  const period = next === undefined ? Math.ceil(Date.now() / periodMs) : Number(next.value);
  await sleep(Math.max(0, period * periodMs - Date.now()));
  // The result and the progress are one write. So a crash cannot separate them. A replica that was paused may get here
  // long after another one has taken over. Then the conditions fail, and it writes nothing.
  const { succeeded } = await client.commit({
    if: [{ key: leadership.key, exists: true }, next ?? { key: 'next-period', exists: false }],
    do: [
      { put: `invoices/${period}`, value: `by ${name}` },
      { put: 'next-period', value: `${period + 1}` },
    ],
  });
  if (succeeded) console.log(`billed period ${period}`);
}
