/** The program that webpack bundles. Its argument is the endpoint of a store. */

import { connect } from 'raftwright/client';
import { startCluster, startStore } from 'raftwright/store';
import { start, timeoutMs } from './nodes.js';

async function main() {
  const node = await start({ storage: { directory: 'data' } });
  console.log(await node.command('node'));
  await node.stop();
  console.log(await node.command('late').catch(({ name }) => name));

  const client = connect({ endpoints: [process.argv[2]], timeoutMs });
  await client.put('key', 'client');
  console.log(await client.get('key'));
  client.close();

  for (const begin of [() => startStore(), () => startCluster(3)])
    console.log(
      await begin().then(
        (store) => store.stop(),
        ({ code }) => code,
      ),
    );
}

void main();
