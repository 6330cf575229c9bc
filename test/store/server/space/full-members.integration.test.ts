/** Members on small simulated disks. */

import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';
import { Rng } from '../../../../src/lab/model/rng.ts';
import { asNodeId } from '../../../../src/raft/index.ts';
import { campaignRequest } from '../../../../src/store/api/concurrency.ts';
import {
  deleteRangeRequest,
  putRequest,
  rangeRequest,
  requestOp,
  txnRequest,
} from '../../../../src/store/api/kv.ts';
import { leaseGrantRequest, leaseRequest } from '../../../../src/store/api/lease.ts';
import type { Machine } from '../../../rigs/store-simulator/machine.ts';
import { memberAt, WanCluster } from '../wan-cluster.ts';
import { Load, noSpace } from './load.ts';

/** The default size thresholds, scaled down by about 64. */
const thresholds = {
  reserveBytes: 1_000_000,
  leastFileBytes: 1000,
  logBytes: 100_000,
  shortKeys: 15,
  stepKeys: 10,
  stepBytes: 8000,
};

const smallBytes = 250_000;

/** A cluster whose last member has a small disk. */
async function startCluster(
  size: number,
  valueBytes = 2000,
  flags: readonly string[] = [],
  initialMembers = size,
) {
  const cluster = await WanCluster.bootstrap({ size: 0, linkOf: () => ({}), thresholds, flags });
  for (let count = 0; count < size; count++) cluster.add(initialMembers);
  const [first, small] = [cluster.machines[0], cluster.machines.at(-1)] as [Machine, Machine];
  small.volume.capacityBytes = smallBytes;
  small.onNoSpace = () => {
    if (small.volume.filledUntilMs < 0)
      cluster.world.fail('a member does not fill its disk', small.name);
  };
  for (const machine of cluster.machines) machine.start();
  await cluster.until('bootstrap', () => cluster.machines.every(({ process }) => process?.isReady));
  // Wait for the cluster's feature level to rise.
  await cluster.advance(500);
  const loadAt = (machine: Machine): Load =>
    new Load(
      (path, request) => cluster.within(10_000, cluster.begin(machine, path, request)),
      valueBytes,
      () => cluster.advance(500),
    );
  const problemsOf = ({ process }: Machine): string =>
    (process?.frontend?.problems.open ?? [])
      .map(({ what, remedy }) => `${what}: ${remedy}`)
      .join('\n');
  const untilLogged = (pattern: RegExp): Promise<void> =>
    cluster.until(`${pattern}`, () => cluster.world.trace.some((line) => pattern.test(line)));
  const untilCaughtUp = (): Promise<void> =>
    cluster.until('catch-up', () => {
      const revision = small.process?.frontend?.member.machine.keys.revision;
      return revision === memberAt(first).machine.keys.revision;
    });
  return { cluster, first, small, load: loadAt(first), problemsOf, untilLogged, untilCaughtUp };
}

test('a member with a full disk rejects puts and leases, and a deletion plus a compaction frees space', async () => {
  const { cluster, small, load, problemsOf } = await startCluster(1);
  const fullBytes = await load.fill(1);
  assert.ok(fullBytes > 0.5 * smallBytes, `${fullBytes}`);
  await assert.rejects(
    load.call('Lease/LeaseGrant', leaseGrantRequest.encode({ TTL: 9 })),
    noSpace,
  );
  await cluster.advance(1000);
  assert.match(problemsOf(small), /alarm NOSPACE: a disk is full/);

  await load.freeSpace(0.8);
  await cluster.advance(8000);

  assert.equal(problemsOf(small), '');
  assert.ok((await load.fill(1)) > 0.9 * fullBytes);
});

test('a deletion that returns all previous values does not fill the disk with its result', async () => {
  const { cluster, load } = await startCluster(2);
  await load.fill(1);
  const deletion = deleteRangeRequest.encode({ key: 'key/', rangeEnd: 'key0', prevKv: true });
  await load.call('KV/DeleteRange', deletion);
  load.first = load.end;
  await cluster.advance(1000);

  await load.compact();
  await load.untilPutAccepted();
  await load.check();
});

test('if old versions of overwritten keys fill the disk, a compaction frees space without any deletion', async () => {
  const { load } = await startCluster(1, 300);
  await assert.rejects(async () => {
    for (let at = 0; ; at = (at + 10) % 100) await load.put(at, 10);
  }, noSpace);
  await load.compact();
  await load.untilPutAccepted();
  await load.check();
});

test('without compaction, deletions are rejected before their tombstones fill the disk', async () => {
  const { load } = await startCluster(1, 20);
  load.suffixBytes = 50;
  await load.fill(5);
  await assert.rejects(async () => {
    while (load.first < load.end) await load.delete(3 / (load.end - load.first));
  }, noSpace);
  await load.compact();
  await load.untilPutAccepted();
  await load.check();
});

test('while a read view pins old SSTables, garbage collection leaves enough disk space for table rewrites', async () => {
  const { cluster, small, load, problemsOf } = await startCluster(1, 1);
  await assert.rejects(async () => {
    for (let at = 0; ; at = (at + 50) % 100) await load.put(at, 50);
  }, noSpace);
  assert.ok(small.process?.frontend);
  const view = small.process.frontend.machine.keyspace.versions.view();

  await load.compact();
  await cluster.advance(8000);

  const files = [...small.volume.log.files.values(), ...small.volume.tables.files.values()];
  const freeBytes = files.reduce((free, { length }) => free - length, smallBytes);
  assert.ok(freeBytes > smallBytes / 12, `${freeBytes}`);
  assert.match(problemsOf(small), /lacks disk space to finish a compaction: enlarge/);
  view.release();
  await load.untilPutAccepted();
  await load.check();
  await cluster.until(
    'clearing the warning',
    () => !problemsOf(small).includes('lacks disk space'),
  );
});

test('a lease and its keys can be deleted even if those keys have filled the disk', async () => {
  const { load } = await startCluster(1, 300);
  load.lease = 7n;
  await load.call('Lease/LeaseGrant', leaseGrantRequest.encode({ TTL: 9999, ID: load.lease }));
  await load.fill(10);
  await load.call('Lease/LeaseRevoke', leaseRequest.encode({ ID: load.lease }));
  [load.first, load.lease] = [load.end, 0n];
  await load.compact();
  await load.untilPutAccepted();
  await load.check();
});

test("a follower's full disk does not block puts, and the follower becomes ready once it has the space that it asks for", async () => {
  const { cluster, first, small, load, problemsOf, untilCaughtUp } = await startCluster(3);
  const neededKilobytes = (): string | undefined =>
    /needs at least ([\d.]+) kB/.exec(small.conditions.map(({ cause }) => cause).join())?.[1];
  while (neededKilobytes() === undefined) {
    assert.ok(load.end < 200, 'the follower must report how much space it needs');
    assert.ok(await load.add(1));
    await cluster.advance(200);
  }
  assert.equal(problemsOf(first), '');
  assert.doesNotMatch(problemsOf(small), /NOSPACE/);
  assert.equal(small.process?.frontend?.services.health.readinessBlockers.length, 1);

  // The member cannot know how much data it has missed, so it may ask for more disk space several times.
  for (let round = 0; round < 3; round++) {
    small.volume.capacityBytes += Math.ceil(1000 * Number(neededKilobytes() ?? 0));
    await cluster.advance(6000);
  }
  await untilCaughtUp();
  assert.deepEqual(small.process?.frontend?.services.health.readinessBlockers, []);
});

test('a leader with a full disk transfers leadership once, and no put is rejected', async () => {
  const { cluster, small, load } = await startCluster(3);
  void memberAt(cluster.byRole[0]).replica.transferLeadership(asNodeId(small.name));
  await cluster.advance(1000);
  assert.equal(cluster.byRole[0], small);
  const { raftTerm } = memberAt(small);
  while (load.end < 200) assert.ok(await load.add(1));
  assert.notEqual(cluster.byRole[0], small);
  assert.equal(memberAt(small).raftTerm, raftTerm + 1);
});

test('puts are rejected while the quorum depends on a voter with a full disk', async () => {
  const { cluster, first, load, problemsOf } = await startCluster(3);
  const stopped = cluster.machines[1] as Machine;
  stopped.kill(false);
  await cluster.advance(5000);
  await load.fill(1);
  await cluster.advance(1000);
  assert.match(problemsOf(first), /alarm NOSPACE.*give n3 more space/);
  await load.freeSpace(0.5);
  await load.fill(1);
  stopped.start();
  await load.untilPutAccepted();
});

test('a full cluster accepts the deletion of all keys while an initial member has never started', async () => {
  const { load } = await startCluster(2, 2000, [], 3);
  const fullBytes = await load.fill(1);
  await load.freeSpace(1);
  await load.check();
  assert.ok((await load.fill(1)) > 0.8 * fullBytes);
});

test('values written through the election API are subject to the same disk limit as puts', async () => {
  const { load } = await startCluster(1);
  await load.call('Lease/LeaseGrant', leaseGrantRequest.encode({ TTL: 9999, ID: 7n }));
  const rng = new Rng(1);
  await assert.rejects(async () => {
    for (;;) {
      const request = { name: 'a', lease: 7n, value: rng.bytes(2000).toString('latin1') };
      await load.call('/v3electionpb.Election/Campaign', campaignRequest.encode(request));
    }
  }, noSpace);
  await load.compact();
  await load.untilPutAccepted();
});

test('a single deletion frees a disk filled by a few very long keys', async () => {
  const { small, load } = await startCluster(1, 1);
  Object.assign(memberAt(small).thresholds, { shortKeys: 1000 });
  load.suffixBytes = 300;
  await load.fill(1);
  await load.freeSpace(1);
});

/** A cluster whose small member has missed more keys than it has room for. */
async function startWithLaggingMember(missed: 'entries' | 'tables') {
  const started = await startCluster(3);
  const { cluster, small, load, untilLogged } = started;
  while (load.end < 80) assert.ok(await load.add(1));
  await started.untilCaughtUp();
  small.kill(false);
  await cluster.advance(7000);
  const keys = { entries: 50, tables: 250 }[missed];
  for (let added = 0; added < keys; added += 10) assert.ok(await load.add(10));
  small.start();
  await untilLogged(new RegExp(`n3 logs: this member lacks disk space for the leader's ${missed}`));
  return started;
}

for (const missed of ['entries', 'tables'] as const) {
  test(`the cluster continues without a follower that lacks disk space for ${missed}`, async () => {
    const { cluster, small, load, untilCaughtUp } = await startWithLaggingMember(missed);
    const { process } = small;
    await cluster.advance(1000);
    assert.ok(await load.add(1));

    small.volume.capacityBytes = 10 * smallBytes;
    await untilCaughtUp();
    assert.equal(small.process, process);
  });

  test(`a follower that lacks disk space for ${missed} catches up after the keys are deleted`, async () => {
    const { small, load, untilCaughtUp } = await startWithLaggingMember(missed);
    const { process } = small;
    await load.freeSpace(1);
    await load.compact();
    await untilCaughtUp();
    assert.equal(small.process, process);
  });
}

test("a follower's disk space check for a snapshot includes cached command results as well as SSTables", async () => {
  const { cluster, first, small, load, untilLogged, untilCaughtUp } = await startCluster(3);
  small.kill(false);
  await cluster.advance(7000);
  for (let added = 0; added < 280; added += 10) assert.ok(await load.add(10));
  await load.freeSpace(0.75);
  await load.call('Maintenance/Defragment', new Uint8Array(0));
  // A restarted member never acknowledges its last command result, so that result stays in snapshots.
  const other = cluster.machines[1] as Machine;
  const all = rangeRequest.create({ key: 'key/', rangeEnd: 'key0' });
  const success = [{ requestRange: all }, { requestPut: putRequest.create({ key: 'a' }) }];
  const txn = txnRequest.encode({ success: success.map((each) => requestOp.create(each)) });
  await cluster.within(10_000, cluster.begin(other, 'KV/Txn', txn));
  other.kill(false);
  other.start();
  await cluster.until('restart', () => other.process?.isReady === true);
  for (let round = 0; round < 3; round++) {
    for (const machine of [first, other]) memberAt(machine).renewSnapshot(true);
    await cluster.advance(1000);
  }

  small.start();
  await untilLogged(/n3 logs: this member lacks disk space for the leader's tables/);
  small.volume.capacityBytes *= 4;
  await untilCaughtUp();
});

test('a follower appends entries in smaller batches if they do not all fit on its disk at once', async () => {
  const { cluster, small, load, untilCaughtUp } = await startCluster(3);
  small.kill(false);
  await cluster.advance(7000);
  for (let added = 0; added < 45; added++) assert.ok(await load.add(1));
  small.volume.capacityBytes = 200_000;
  small.start();
  await untilCaughtUp();
  assert.equal(small.process?.counts.snapshots, 0);
});

test('deleting a range a second time is rejected on a full disk until the history is compacted', async () => {
  const { cluster, small, load } = await startCluster(1, 200);
  const all = deleteRangeRequest.encode({ key: 'key/', rangeEnd: 'key0' });
  await load.fill(10);
  await load.call('KV/DeleteRange', all);
  load.first = load.end;
  small.volume.capacityBytes += smallBytes / 4;
  // One small put may fit before the member has seen the new space.
  await cluster.advance(1000);
  await load.fill(10);
  await assert.rejects(load.call('KV/DeleteRange', all), noSpace);
  await load.compact();
  await load.untilPutAccepted();
  await load.freeSpace(1);
});

test('deleted keys do not count against the quota while their removal waits for a second compaction', async () => {
  const { first, load } = await startCluster(1, 1, ['--quota-backend-bytes=50000']);
  await load.fill(100);
  assert.ok(first.process?.frontend);
  const { deferred } = first.process.frontend.machine.keyspace;
  // Report a full disk only to the code that defers deletions.
  Object.assign(deferred, { disk: { availableBytesFor: () => -1, fileBytes: 0 } });
  await load.freeSpace(1);
  assert.ok(deferred.isPostponed);
  await load.compact();
  await load.untilPutAccepted();
  assert.ok(!deferred.isPostponed);
});

/**
 * Fills a member's disk with long keys without values, and deletes them when there is no space for their tombstones.
 */
async function withTinyValuesDeleted(flags: readonly string[]) {
  const { cluster, load } = await startCluster(1, 1, flags);
  let count = 0;
  const put = () => {
    const key = `key/${createHash('sha512').update(`${count++}`).digest('hex')}`;
    return requestOp.create({ requestPut: putRequest.create({ key }) });
  };
  const isPutAccepted = (): Promise<boolean> =>
    load
      .call('KV/Txn', txnRequest.encode({ success: Array.from({ length: 10 }, put) }))
      .then(Boolean, () => false);
  while (await isPutAccepted()) {
    while (await isPutAccepted());
    if (flags.length === 0) await load.compact();
    await cluster.advance(2000);
  }
  await load.call('KV/DeleteRange', deleteRangeRequest.encode({ key: 'key/', rangeEnd: 'key0' }));
  return { cluster, load, isTaken: isPutAccepted };
}

test('a full disk still accepts a put if a new revision is needed before tombstones can be compacted', async () => {
  const { cluster, load, isTaken: isPutAccepted } = await withTinyValuesDeleted([]);
  await load.compact();
  await cluster.advance(10_000);
  await load.untilPutAccepted();
  await load.compact();
  await load.untilPutAccepted();
  for (let round = 0; round < 10; round++) assert.ok(await isPutAccepted());
});

test('--auto-compaction-mode=space runs the two compactions that are needed to drop tombstones', async () => {
  const {
    cluster,
    load,
    isTaken: isPutAccepted,
  } = await withTinyValuesDeleted(['--auto-compaction-mode=space']);
  await cluster.advance(10_000);
  await load.untilPutAccepted();
  await cluster.advance(10_000);
  for (let round = 0; round < 10; round++) assert.ok(await isPutAccepted());
});

test('a member with neither free nor reserved disk space serves reads, and resumes writes when space is added', async () => {
  const { cluster, small, load, problemsOf } = await startCluster(1);
  assert.ok(await load.add(10));
  await cluster.advance(1000);
  const { volume } = small;
  const reserve = volume.folder(`${volume.dataDir}/reserve`);
  // Fill the disk twice, because the first time the member can still free space by deleting an old WAL segment.
  for (const ms of [2000, 12_000]) {
    for (const name of [...reserve.files.keys()])
      volume.remove(`${volume.dataDir}/reserve/${name}`);
    volume.fill(false);
    await cluster.advance(ms);
  }

  assert.match(problemsOf(small), /alarm NOSPACE.*enlarge the file system/);
  await assert.rejects(load.delete(1), noSpace);
  await load.check();

  volume.release();
  await load.untilPutAccepted();
  await load.freeSpace(1);
});

test('a member that loses all free space waits, reports what it needs, and resumes by itself', async () => {
  const { cluster, small, load, problemsOf } = await startCluster(1, 300);
  const { process, volume } = small;
  await load.put(0, 5);
  volume.fill(true);
  memberAt(small).renewSnapshot();
  await cluster.advance(30_000);
  assert.match(problemsOf(small), /waiting for space: stop any program that fills the disk/);
  await assert.rejects(load.delete(1), noSpace);
  await load.call('KV/Range', rangeRequest.encode({ key: 'key/', serializable: true }));

  volume.release();
  await load.untilPutAccepted();
  await load.check();
  assert.equal(small.process, process);
});

test('a member that is waiting for disk space can still shut down', async () => {
  const { cluster, small, load, untilLogged } = await startCluster(1, 300);
  const { process } = small;
  await load.put(0, 5);
  small.volume.fill(true);
  memberAt(small).renewSnapshot();
  await untilLogged(/waiting for space/);
  small.isKeptDown = true;
  small.stop();
  await cluster.until('shutdown', () => small.process !== process);
});

test('a member does not append a no-op to force a snapshot if its log has grown since the last snapshot', async (t) => {
  const { small, load } = await startCluster(1);
  const member = memberAt(small);
  const renew = member.renewSnapshot.bind(member);
  let needless = 0;
  t.mock.method(member, 'renewSnapshot', (isUrgent?: boolean) => {
    const { lastIndex, snapshotIndex } = member.replica.status();
    if (isUrgent && lastIndex > snapshotIndex) needless++;
    renew(isUrgent);
  });
  await load.fill(1);
  assert.equal(needless, 0);
});
