import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FileMonitor, type MonitoredNode } from '../../../src/cluster/startup/file-monitor.ts';
import { VirtualClock } from '../../../src/lab/model/time/virtual-clock.ts';
import { EngineFault } from '../../../src/store/lsm/index.ts';
import { quotaError } from '../../common/quota-error.ts';

const corruption = new EngineFault('damaged', '1.table', 'its checksum is wrong');

/** Monitors a follower that has reached its daily self-healing limit, and whose scrub finds all files intact. */
async function startMonitor() {
  const clock = new VirtualClock();
  const never = (): never => assert.fail();
  const watch = new FileMonitor({
    clock,
    files: { mayRepair: async () => false, deleteAllExcept: async () => false },
    isSupported: true,
    mayRejoin: true,
    diskOf: never,
    onApproval: never,
    onRepaired: never,
    onFailure: never,
  });
  watch.begin({
    guard: {
      isRunning: true,
      admissionStatus: { kind: 'admitted' },
      transferTargets: [],
      reportFileHealth() {},
    },
    replica: { status: () => ({ id: 'a', membership: { voters: ['a', 'b', 'c'] } }) },
    checks: [],
    onPoll() {},
  } as unknown as MonitoredNode);
  await clock.advance(100);
  return { clock, watch };
}

test('a node at its daily self-healing limit never reports its corruption as self-repairable', async () => {
  const { watch } = await startMonitor();
  watch.reportCorruption(corruption);
  assert.equal(watch.corruptionStatus?.repairability, 'tooOften');
});

test('a replica that halted on corruption is restarted if a later scrub finds all its files intact', async () => {
  const { clock, watch } = await startMonitor();
  assert.equal(watch.stepAfter(corruption).kind, 'stop');
  watch.reportCorruption(corruption);
  assert.equal(watch.stepAfter(corruption).kind, 'requestRepair');
  await clock.advance(60_000);
  assert.equal(watch.corruptionStatus, null);
  assert.equal(watch.stepAfter(corruption).kind, 'start');
  assert.equal(watch.stepAfter(new Error('the machine threw')).kind, 'stop');
  assert.equal(watch.stepAfter(quotaError('fsync')).kind, 'awaitSpace');
});
