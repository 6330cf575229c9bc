/**
 * A directed test: a follower retains history for a watch whose client has stopped reading, and is then partitioned and
 * misses a compaction. Random steps would rarely produce this sequence.
 */

import { putRequest, rangeRequest } from '../../../src/store/api/kv.ts';
import { watchCreateRequest } from '../../../src/store/api/watch.ts';
import type { Client } from './client.ts';
import { compaction, put, range } from './operations.ts';
import { WatchStream } from './watch-stream.ts';

const key = 'stranded';

/** After the follower has caught up, its active watch must receive all events or be cancelled within this time. */
const limitMs = 3000;

/**
 * Checks that a stalled watch does not block another watch on the same follower.
 *
 * @param clients `stalled` and `reader` have separate connections to the follower, and `writer` uses the leader
 * @param isolate isolates the follower, and returns a function that heals the partition
 */
export async function checkStalledWatches(
  [stalled, reader, writer]: readonly [Client, Client, Client],
  isolate: () => () => void,
): Promise<void> {
  const { world, modelHistory } = writer.context;
  const writeAndCompact = async (client: Client): Promise<void> => {
    const write = put(putRequest.create({ key, value: ''.padEnd(2000, key) }));
    for (let left = 40; left > 0; left--) if ((await client.write(write)).error) break;
    await client.write(compaction(modelHistory.model.state.revision, false));
    await client.write(write);
  };
  const watch = watchCreateRequest.create({ key });
  stalled.connection.stall(60_000);
  new WatchStream(stalled, [watch]);
  const stream = new WatchStream(reader, [watch]);
  await writeAndCompact(reader);
  const reconnect = isolate();
  await writeAndCompact(writer);
  // Wait long enough for the peer connections to break and drop their buffered data. The partition must last less than
  // 3 s, or the watches would be cancelled.
  await world.sleep(2000);
  reconnect();
  const { error } = await reader.read(range(rangeRequest.create({ key })));
  if (!error)
    await world.within(
      'a watch that shares its member with a stalled watch',
      limitMs,
      stream.catchUp(),
    );
}
