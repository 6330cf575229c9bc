/** Servers register themselves, and clients watch the list of live servers. */

import { connect } from 'raftwright/client';

const store = connect({ endpoints: [process.argv[2] ?? '127.0.0.1:2379'] });

/**
 * Keeps a server registered until it stops. If its process dies, the key expires after 10 seconds. The server is the
 * only candidate for its name, so it always leads, and registers again if it has lost its lease.
 */
const register = (service: string, address: string, signal: AbortSignal): Promise<void> =>
  store.whileLeading(`services/${service}/${address}`, () => {}, {
    value: address,
    ttlSeconds: 10,
    signal,
  });

const [first, second] = [new AbortController(), new AbortController()];
const servers = [
  register('web', '10.0.0.1:80', first.signal),
  register('web', '10.0.0.2:80', second.signal),
];

for await (const web of store.follow({ prefix: 'services/web/' })) {
  console.log('web:', [...web.values()].sort().join(' '));
  if (web.size === 2) first.abort();
  if (web.size === 1 && first.signal.aborted) break;
}

second.abort();
await Promise.all(servers);
store.close();
