/**
 * Checks that a write uses no more disk space than the member estimated and reserved for it, by counting the bytes that
 * it adds to the log and to the storage engine.
 */

import { releasing } from '../../../store/mvcc/ordered-map.ts';
import { stepByStep } from '../../../store/mvcc/steps.ts';
import { priceOf } from '../../../store/server/space/price.ts';
import type { EngineVersions } from '../../../store/server/state/engine-versions.ts';
import type { Client } from './client.ts';
import { authStatus, type Write } from './operations.ts';

/**
 * Garbage collection is paused for this long before the write, and for as long after it starts. It reserves its own
 * space, so its writes must not be counted.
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
  // Skip the check if another write, such as a lease expiry, was applied meanwhile: its bytes were counted too.
  if (ledger.now === before + 1) {
    world.reach('a write is weighed');
    // The space for deleting a leased key was already reserved when the key was put.
    const asideBytes = priceBytes + Math.max(0, keysBytes - keyspace.leases.keysBytes);
    const isHasty = !isTight && counts.hastyCopies > hastyCopies;
    const detail = `${root.name} reserves ${asideBytes} bytes, but uses ${takenBytes} for ${write.text}`;
    if (takenBytes > asideBytes && isHasty) world.excuse('hastyCopies');
    else if (takenBytes > asideBytes)
      world.break('a write uses no more space than was reserved', detail);
  }
  await writing;
}
