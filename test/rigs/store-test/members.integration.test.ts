/** A member exits with an error when its disk fails, and keeps running when its clock jumps. */

import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { realClock } from '../../../src/replica/index.ts';
import { connect } from '../../../src/store/client/index.ts';
import { isFatalDiskError } from './exits.ts';
import { StoreMembers } from './members.ts';
import { resolvesInTime, sleep } from './sleep.ts';

/** Resolves when this member has answered a linearizable read. */
async function untilServing(members: StoreMembers, name: string): Promise<void> {
  const store = connect({ endpoints: [members.endpointOf(name)] });
  while (
    !(await store.get('count').then(
      () => true,
      () => false,
    ))
  );
  store.close();
}

test('a disk fault can begin and end while a member is starting', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-disks-'));
  mkdirSync(join(directory, 'data'));
  const members = await StoreMembers.start({
    names: ['n1'],
    bin: null,
    directory,
    clock: realClock,
  });
  t.after(async () => {
    await members.close();
    rmSync(directory, { recursive: true });
  });
  members.breakDisk('n1', 'full');
  assert.ok(
    await resolvesInTime(realClock, members.repairDisk('n1')),
    'the member did not acknowledge the disk repair',
  );
  await untilServing(members, 'n1');
  assert.deepEqual(members.violations, []);
});

test('a member keeps running on a full disk, exits on I/O errors, and recovers once the disk works again', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-disks-'));
  mkdirSync(join(directory, 'data'));
  const names = ['n1', 'n2', 'n3'];
  const members = await StoreMembers.start({ names, bin: null, directory, clock: realClock });
  const store = connect({ endpoints: members.endpoints });
  t.after(async () => {
    store.close();
    await members.close();
    rmSync(directory, { recursive: true });
  });
  let count = 0;
  const put = async (): Promise<void> => {
    while (!(await store.put('count', `${count + 1}`).then(Boolean, () => false)));
    count++;
  };
  for (const [name, state, reason] of [
    ['n1', 'full', /this member is waiting for space/],
    ['n2', 'failing', /the member has stopped.*EIO: i\/o error, (write|fdatasync)/],
  ] as const) {
    await put();
    // Wait for the member to join. Until then it writes no log entries, so a disk failure would not stop it.
    await untilServing(members, name);
    members.breakDisk(name, state);
    while (!reason.test(readFileSync(join(directory, `${name}.log`), 'utf8'))) await put();
    await members.repairDisk(name);
  }
  const others = connect({ endpoints: members.endpoints.slice(0, 2) });
  t.after(() => others.close());
  await members.kill('n3');
  await put();
  assert.equal(await others.get('count'), `${count}`);
  assert.deepEqual(members.violations, []);
});

test('the store test attributes the exit of a member to a disk fault only if the member logged a fatal I/O error', () => {
  const isDiskExit = (level: string, reason: string) =>
    isFatalDiskError(JSON.stringify({ level, reason }));
  assert.ok(isDiskExit('fatal', 'EIO: i/o error, fsync'));
  assert.ok(
    !isDiskExit('fatal', 'EngineFault: data/state: ENOSPC: no space left on device, write'),
  );
  assert.ok(!isDiskExit('fatal', 'EngineFault: data/state: the received file failed verification'));
  assert.ok(!isDiskExit('warn', 'EIO: i/o error, fsync'));
});

test("a lease's TTL is unaffected when the wall clock jumps back ten years", async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-clocks-'));
  mkdirSync(join(directory, 'data'));
  const members = await StoreMembers.start({
    names: ['n1'],
    bin: null,
    directory,
    clock: realClock,
  });
  t.after(async () => {
    await members.close();
    rmSync(directory, { recursive: true });
  });
  const post = (path: string, body: object): Promise<Response> =>
    fetch(`http://${members.endpoints[0]}/v3/lease/${path}`, {
      method: 'POST',
      body: JSON.stringify(body),
    });
  while (
    !(await post('grant', { ID: 7, TTL: 86_400 }).then(
      ({ status }) => status < 500,
      () => false,
    ))
  );
  members.setClock('n1', -3653 * 86_400_000);
  // The member handles IPC messages in order, so this reply confirms that its clock has been changed.
  await members.repairDisk('n1');
  const { TTL } = (await (await post('timetolive', { ID: 7 })).json()) as { TTL: string };
  assert.ok(Math.abs(Number(TTL) - 86_400) < 3600, TTL);
  members.allowExit('n1');
  members.signal('n1', 'SIGTERM');
  const signalLine = (): string | undefined =>
    /.*received signal.*\n/.exec(readFileSync(join(directory, 'n1.log'), 'utf8'))?.[0];
  while (signalLine() === undefined) await sleep(realClock, 10);
  const loggedAt = new Date(JSON.parse(signalLine() ?? '').ts);
  assert.ok(loggedAt.getFullYear() <= new Date().getFullYear() - 9, `${loggedAt}`);
});
