/**
 * Checks that a write uses no more disk space than the member estimated and reserved for it, by counting the bytes that
 * it adds to the log and to the storage engine.
 */

import { copyBytesIn } from '../../../src/store/mvcc/copy-bytes.ts';
import type { Keyspace } from '../../../src/store/mvcc/keyspace.ts';
import { releasing } from '../../../src/store/mvcc/ordered-map.ts';
import { stepByStep } from '../../../src/store/mvcc/steps.ts';
import { estimateSize } from '../../../src/store/server/space/size-estimate.ts';
import type { EngineVersions } from '../../../src/store/server/state/engine-versions.ts';
import type { Client } from './client.ts';
import { authStatus, type Write } from './operations.ts';

/**
 * The store's garbage collector is paused from this long before the measured write starts until this long after. The
 * collector reserves its own disk space, so its writes must not be counted.
 */
const pauseMs = 100;

/** The bytes that the deferred deletions have yet to copy to the history. */
function deferredBytesOf({ deferred, versions, thresholds }: Keyspace): Promise<number> {
  return releasing(versions.view(), async (stored) => {
    let bytes = 0;
    for (const { rest } of deferred.remaining)
      bytes += await stepByStep(copyBytesIn({ ...stored, thresholds }, rest), () => null);
    return bytes;
  });
}

export async function checkSizeEstimate(root: Client, write: Write): Promise<void> {
  const { world, modelHistory } = root.context;
  const { machine } = root.connection.frontend;
  const { space, garbage } = root.connection.frontend.services;
  const before = modelHistory.lastIndex;
  // After a linearizable read, the member has applied all earlier writes.
  if ((await root.read(authStatus)).error) return;
  const { keyspace } = machine;
  const { holdCollector } = space;
  const revokedKeys = write.revokes
    ? modelHistory.model.keysOf(write.revokes, modelHistory.model.state)
    : [];
  const estimatedWrite = { hasPut: true, operation: { requestTxn: write.changes }, revokedKeys };
  const estimate = await releasing(keyspace.view(), (view) =>
    stepByStep(
      estimateSize(view, estimatedWrite, write.request.length, Number.POSITIVE_INFINITY),
      () => null,
    ),
  );
  const deferredBytes = await deferredBytesOf(keyspace);
  const pause = world.sleep(2 * pauseMs);
  let isHeld = false;
  space.holdCollector = () => {
    isHeld = true;
    return pause;
  };
  await world.sleep(pauseMs);
  // On a slow disk, a step of the collector that began before the pause may still be running.
  const isCollecting = garbage.isRunning && !isHeld;
  const estimatedBytes = estimate.bytes + Math.min(estimate.rangeBytes, keyspace.copyBytes);
  const { keysBytes } = keyspace.leases;
  const { counts } = root.connection.process;
  const { undeferredCopies } = counts;
  const { isLowOnSpace } = keyspace.deferred;
  const versions = keyspace.versions as EngineVersions;
  const { write: store } = versions;
  let usedBytes = write.request.length;
  versions.write = (key, value) => {
    usedBytes += key.length + (value?.length ?? 0);
    store.call(versions, key, value);
  };
  const writing = root.write(write);
  await world.sleep(pauseMs - 1);
  versions.write = store;
  space.holdCollector = holdCollector;
  // Skip the check if another write, such as a lease expiry, was applied meanwhile: its bytes were counted too.
  if (modelHistory.lastIndex === before + 1 && !isCollecting) {
    world.reach('the size estimate of a write is checked');
    // The space for deleting a leased key was already reserved when the key was put.
    const reservedBytes = estimatedBytes + Math.max(0, keysBytes - keyspace.leases.keysBytes);
    const hitDeferralLimit = !isLowOnSpace && counts.undeferredCopies > undeferredCopies;
    // While space is plentiful, such a write copies its own ranges at once, or advances the earlier deletions.
    const copiedBytes = hitDeferralLimit ? estimate.rangeBytes + deferredBytes : 0;
    const detail = `${root.name} reserves ${reservedBytes} bytes and may copy ${copiedBytes}, but uses ${usedBytes} for ${write.text}`;
    if (usedBytes > reservedBytes + copiedBytes)
      world.fail('a write uses no more space than was reserved', detail);
  }
  await writing;
}
