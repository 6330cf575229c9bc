/**
 * Checks the rule "a write takes no more than was set aside for it", by counting the bytes that go into the log and the
 * engine.
 */

import { releasing } from '../../../store/mvcc/ordered-map.ts';
import { stepByStep } from '../../../store/mvcc/steps.ts';
import { priceOf } from '../../../store/server/space/price.ts';
import type { EngineVersions } from '../../../store/server/state/engine-versions.ts';
import type { Client } from './client.ts';
import { authStatus, type Write } from './operations.ts';

/**
 * Background work pauses for this long before the write, and for as long again. It claims its own space, so it must not
 * count.
 */
const pauseMs = 100;

export async function weigh(root: Client, write: Write): Promise<void> {
  const { world, ledger } = root.scene;
  const { machine } = root.connection.offer;
  const { space } = root.connection.offer.services;
  const before = ledger.now;
  // After a linearizable read, the member has applied all earlier writes.
  if ((await root.read(authStatus)).error) return;
  const { keyspace } = machine;
  const { holdCollector } = space;
  const revokedKeys = write.revokes ? ledger.model.keysOf(write.revokes, ledger.model.state) : [];
  const priced = { hasPut: true, operation: { requestTxn: write.changes }, revokedKeys };
  const price = await releasing(keyspace.view(), (view) =>
    stepByStep(priceOf(view, priced, write.request.length, Number.POSITIVE_INFINITY), () => null),
  );
  const pause = world.sleep(2 * pauseMs);
  space.holdCollector = () => pause;
  await world.sleep(pauseMs);
  const priceBytes = price.bytes + Math.min(price.rangeBytes, keyspace.copyBytes);
  const { keysBytes } = keyspace.leases;
  const { counts } = root.connection.life;
  const { hastyCopies } = counts;
  const { isTight } = keyspace.deferred;
  const versions = keyspace.versions as EngineVersions;
  const { write: store } = versions;
  let takenBytes = write.request.length;
  versions.write = (key, value) => {
    takenBytes += key.length + (value?.length ?? 0);
    store.call(versions, key, value);
  };
  const writing = root.write(write);
  await world.sleep(pauseMs - 1);
  versions.write = store;
  space.holdCollector = holdCollector;
  // Another write, such as the end of a lease, would have counted too.
  if (ledger.now === before + 1) {
    world.reach('a write is weighed');
    // Space for the end of a key's lease was set aside with its put.
    const asideBytes = priceBytes + Math.max(0, keysBytes - keyspace.leases.keysBytes);
    const isHasty = !isTight && counts.hastyCopies > hastyCopies;
    const detail = `${root.name} sets ${asideBytes} bytes aside, and takes ${takenBytes} for ${write.text}`;
    if (takenBytes > asideBytes && isHasty) world.excuse('hastyCopies');
    else if (takenBytes > asideBytes)
      world.break('a write takes no more than was set aside', detail);
  }
  await writing;
}
