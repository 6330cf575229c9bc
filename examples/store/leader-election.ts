/** Elects one leader among several workers. When it stops or dies, another takes over. */

import { connect, type Hold } from 'raftwright/client';

const store = connect({ endpoints: [process.argv[2] ?? '127.0.0.1:2379'] });

/** A real worker would continue until its signal is aborted. This one stops after one report, so the next one leads. */
async function work(name: string): Promise<void> {
  const stopping = new AbortController();
  const lead = async (_signal: AbortSignal, leadership: Hold): Promise<void> => {
    await writeReport(name, leadership);
    stopping.abort();
  };
  await store.whileLeading('reports/leader', lead, { signal: stopping.signal });
}

async function writeReport(name: string, leadership: Hold): Promise<void> {
  const number = Number((await store.get('reports/last')) ?? 0) + 1;
  // If this process was paused for too long, another may be leader by now. The condition then prevents the write.
  const { succeeded } = await store.commit({
    if: [{ key: leadership.key, exists: true }],
    do: [{ put: 'reports/last', value: `${number}` }],
  });
  if (succeeded) console.log(`report ${number} is by ${name}`);
}

await store.delete('reports/last');
await Promise.all(['anna', 'ben', 'carla'].map(work));
store.close();
