/** How a member collects its peers' reports, and which users may see the details. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../../../src/lab/model/time/virtual-clock.ts';
import type { UnaryCall } from '../../../../src/rpc/grpc/server.ts';
import { type Diagnosis, diagnosis, type Report } from '../../../../src/store/api/doctor.ts';
import { Doctor, type DoctorOptions } from '../../../../src/store/server/doctor/doctor.ts';
import { LogDiskMonitor } from '../../../../src/store/server/health/log-disk-monitor.ts';
import { earlier, gone, reportOf, three } from './reports.ts';

/** Fake members with these reports. Messages take one millisecond by default. */
class FakeCluster {
  readonly clock = new VirtualClock();
  readonly #doctors = new Map<string, Doctor>();
  readonly answers: Diagnosis[] = [];
  readonly errors: string[] = [];
  messages = 0;
  isLosing = false;

  constructor(reports: readonly Report[], { delayMs = 1, responseTimeoutMs = 200 } = {}) {
    const machine = {
      keys: { revision: 1 },
      access: { isRoot: (user: string) => user === 'root' },
    };
    for (const own of reports) {
      const member = {
        header: () => new Uint8Array(0),
        machine,
      } as unknown as DoctorOptions['member'];
      const sendToPeer = (to: string, bytes: Uint8Array): void => {
        this.messages++;
        if (this.isLosing) return;
        this.clock.after(delayMs, () => this.#doctors.get(to)?.receive(own.node, bytes));
      };
      const reporter = { report: () => own, responseTimeoutMs };
      this.#doctors.set(own.node, new Doctor({ member, reporter, clock: this.clock, sendToPeer }));
    }
  }

  /** Sends a doctor RPC to member n1. */
  ask(user?: string): void {
    const call: Pick<UnaryCall, 'identity' | 'reply' | 'fail'> = {
      identity: user === undefined ? undefined : { user, since: null },
      reply: (...parts) => this.answers.push(diagnosis.decode(Buffer.concat(parts))),
      fail: ({ message }) => this.errors.push(message),
    };
    const [method] = Object.values(this.#doctors.get('n1')?.methods ?? {});
    if (method?.kind === 'unary') method.handle(Buffer.alloc(0), call as UnaryCall);
  }

  /** Advances the clock, and returns the number of member reports in each doctor response so far. */
  async after(ms: number): Promise<number[]> {
    await this.clock.advance(ms);
    return this.answers.map(({ reports }) => reports.length);
  }
}

test('the doctor does not wait for reports from dead members or older versions', async () => {
  for (const n3 of [gone, earlier]) {
    const world = new FakeCluster(three({ sees: { n3 } }).slice(0, 2));
    world.ask();
    assert.deepEqual(await world.after(2), [2]);
  }
});

test("a paused member delays the doctor's response by one second", async () => {
  const world = new FakeCluster(three().slice(0, 2));
  world.ask();
  assert.deepEqual(await world.after(999), []);
  assert.deepEqual(await world.after(1), [2]);
  const { messages } = world;
  assert.deepEqual([await world.after(5000), world.messages], [[2], messages]);
});

test('the doctor waits for high-latency members, but responds before the client times out', async () => {
  const far = new FakeCluster(three(), { delayMs: 700, responseTimeoutMs: 1200 });
  far.ask();
  assert.deepEqual(await far.after(1400), [3]);
  const paused = new FakeCluster(three().slice(0, 2), { responseTimeoutMs: 5000 });
  paused.ask();
  assert.deepEqual(await paused.after(3000), [2]);
});

test('the doctor resends a lost report request', async () => {
  const world = new FakeCluster(three());
  world.isLosing = true;
  world.ask();
  world.isLosing = false;
  assert.deepEqual(await world.after(300), [3]);
});

test('concurrent doctor calls share one collection of member reports, and excess calls are rejected', async () => {
  const world = new FakeCluster(three());
  for (let count = 0; count < 101; count++) world.ask();
  assert.equal((await world.after(2)).length, 100);
  assert.deepEqual([world.messages, world.errors], [4, ['etcdserver: too many requests']]);
});

test('the doctor shows problem details only to root, even on a member that does not yet know that auth is enabled', async () => {
  const problems = [{ kind: 'x', peer: '', what: 'slow', cause: 'secret', remedy: 'secret' }];
  const world = new FakeCluster([reportOf('n1'), reportOf('n2', { hasUsers: true, problems })]);
  for (const user of ['root', 'ann', undefined]) world.ask(user);
  await world.after(1000);
  const isShown = world.answers.map((answer) => diagnosis.encode(answer).includes('secret'));
  assert.deepEqual(isShown, [true, false, false]);
});

test('the reported fsync latency covers only recent fsyncs, and ignores a single outlier', async () => {
  const clock = new VirtualClock();
  const syncs = new LogDiskMonitor(clock);
  const { onPersisted } = syncs.wrapObserver({});
  for (const ms of [...Array<number>(200).fill(900), ...Array<number>(127).fill(2)]) {
    onPersisted(1, 0, ms);
  }
  assert.deepEqual(syncs.summary(), {
    syncCount: 128,
    usualSyncMicros: 2000,
    slowSyncMicros: 2000,
  });
  await clock.advance(5 * 60_000);
  assert.deepEqual(syncs.summary(), { syncCount: 0, usualSyncMicros: 0, slowSyncMicros: 0 });
});
