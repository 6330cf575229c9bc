/** A queue of jobs. When a worker dies, another does its job. */

import { randomUUID } from 'node:crypto';
import { connect } from 'raftwright/client';

const store = connect({ endpoints: [process.argv[2] ?? '127.0.0.1:2379'] });

/** Jobs are done in the order of their keys. */
const addJob = (job: string): Promise<number> =>
  store.put(`jobs/${new Date().toISOString()}-${randomUUID()}`, job);

/**
 * Processes jobs until it is stopped. If it throws, its job is released and you can call it again. Delivery is at least
 * once: a job runs again if its worker dies before recording that it is done.
 */
async function work(
  name: string,
  doJob: (job: string) => Promise<void>,
  stopped: AbortSignal,
): Promise<void> {
  await using lease = await store.lease(10);
  for await (const jobs of store.follow({ prefix: 'jobs/' }, { signal: stopped })) {
    for (const [key, job] of jobs) {
      const claim = `${key}/worker`;
      if (key.endsWith('/worker') || jobs.has(claim)) continue;
      const claimed = await store.commit({
        if: [
          { key, exists: true },
          { key: claim, exists: false },
        ],
        do: [{ put: claim, value: name, lease }],
      });
      if (!claimed.succeeded) continue;
      await doJob(job);
      await store.commit({ if: [{ key: claim, lease }], do: [{ delete: key }, { delete: claim }] });
    }
  }
}

await store.delete({ prefix: 'jobs/' });
const allDone = new AbortController();
const done: string[] = [];
const doJob = async (job: string): Promise<void> => {
  if (done.push(job) === 5) allDone.abort();
};
const workers = ['anna', 'ben'].map((name) => work(name, doJob, allDone.signal));
for (const job of ['wash', 'peel', 'cut', 'cook', 'eat']) await addJob(job);
await Promise.all(workers);
console.log(`${done.length} jobs are done, and ${await store.count({ prefix: 'jobs/' })} are left`);
store.close();
