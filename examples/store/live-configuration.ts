/** A program that always has the current configuration, without a restart. */

import { connect, json } from 'raftwright/client';

const defaults = { color: 'blue', pageSize: 20 };
const prefix = 'config/';

const store = connect({
  endpoints: [process.argv[2] ?? '127.0.0.1:2379'],
  codec: json<string | number>(),
});

await store.delete({ prefix });
for await (const values of store.follow({ prefix })) {
  const changed = [...values].map(([key, value]) => [key.slice(prefix.length), value]);
  const config: typeof defaults = { ...defaults, ...Object.fromEntries(changed) };
  console.log(config);

  // Simulates an operator who changes the configuration from another host.
  if (config.color === 'blue') await store.put('config/color', 'green');
  else if (config.pageSize === 20) await store.put('config/pageSize', 50);
  else break;
}
store.close();
