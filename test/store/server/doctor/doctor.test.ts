/** How a member collects its peers' reports, and which users may see the details. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../../../src/lab/model/time/virtual-clock.ts';
import { type Diagnosis, diagnosis, type Report } from '../../../../src/store/api/doctor.ts';
import type { UnaryCall } from '../../../../src/store/rpc/grpc/server.ts';
import { Doctor, type DoctorOptions } from '../../../../src/store/server/doctor/doctor.ts';
import { LogDiskMonitor } from '../../../../src/store/server/health/log-disk-monitor.ts';
import { reportOf, threeReports, unreachable } from './reports.ts';

/** Fake members with these reports. Messages take one millisecond by default. */
class FakeCluster {
  readonly clock = new VirtualClock();
  readonly #doctors = new Map<string, Doctor>();
  readonly responses: Diagnosis[] = [];
  readonly errors: string[] = [];
  messages = 0;
  dropsMessages = false;

  constructor(reports: readonly Report[], { delayMs = 1, responseTimeoutMs = 200 } = {}) {
    const machine = {
      keys: { revision: 1 },
      access: { isRoot: (user: string) => user === 'root' },
    };
    for (const report of reports) {
      const member = {
        header: () => new Uint8Array(0),
        machine,
      } as unknown as DoctorOptions['member'];
      const sendToPeer = (to: string, bytes: Uint8Array): void => {
        this.messages++;
        if (this.dropsMessages) return;
        this.clock.after(delayMs, () => this.#doctors.get(to)?.receive(report.node, bytes));
      };
      const reporter = { report: () => report, responseTimeoutMs };
      this.#doctors.set(
        report.node,
        new Doctor({ member, reporter, clock: this.clock, sendToPeer }),
      );
    }
  }

  /** Sends a doctor RPC to member n1. */
  callDoctor(user?: string): void {
    const call: Pick<UnaryCall, 'identity' | 'reply' | 'fail'> = {
      identity: user === undefined ? undefined : { user, since: null },
      reply: (...parts) => this.responses.push(diagnosis.decode(Buffer.concat(parts))),
      fail: ({ message }) => this.errors.push(message),
    };
    const [method] = Object.values(this.#doctors.get('n1')?.methods ?? {});
    if (method?.kind === 'unary') method.handle(Buffer.alloc(0), call as UnaryCall);
  }

  /** Advances the clock, and returns the number of member reports in each doctor response so far. */
  async after(ms: number): Promise<number[]> {
    await this.clock.advance(ms);
    return this.responses.map(({ reports }) => reports.length);
  }
}

test('the doctor does not wait for reports from dead members', async () => {
  const cluster = new FakeCluster(threeReports({ sees: { n3: unreachable } }).slice(0, 2));
  cluster.callDoctor();
  assert.deepEqual(await cluster.after(2), [2]);
});

test("a paused member delays the doctor's response by one second", async () => {
  const cluster = new FakeCluster(threeReports().slice(0, 2));
  cluster.callDoctor();
  assert.deepEqual(await cluster.after(999), []);
  assert.deepEqual(await cluster.after(1), [2]);
  const { messages } = cluster;
  assert.deepEqual([await cluster.after(5000), cluster.messages], [[2], messages]);
});

test('the doctor waits for high-latency members, but responds before the client times out', async () => {
  const far = new FakeCluster(threeReports(), { delayMs: 700, responseTimeoutMs: 1200 });
  far.callDoctor();
  assert.deepEqual(await far.after(1400), [3]);
  const paused = new FakeCluster(threeReports().slice(0, 2), { responseTimeoutMs: 5000 });
  paused.callDoctor();
  assert.deepEqual(await paused.after(3000), [2]);
});

test('the doctor resends a lost report request', async () => {
  const cluster = new FakeCluster(threeReports());
  cluster.dropsMessages = true;
  cluster.callDoctor();
  cluster.dropsMessages = false;
  assert.deepEqual(await cluster.after(300), [3]);
});

test('concurrent doctor calls share one collection of member reports, and excess calls are rejected', async () => {
  const cluster = new FakeCluster(threeReports());
  for (let count = 0; count < 101; count++) cluster.callDoctor();
  assert.equal((await cluster.after(2)).length, 100);
  assert.deepEqual([cluster.messages, cluster.errors], [4, ['etcdserver: too many requests']]);
});

test('the doctor shows problem details only to root, even on a member that does not yet know that auth is enabled', async () => {
  const problems = [{ kind: 'x', peer: '', what: 'slow', cause: 'secret', remedy: 'secret' }];
  const cluster = new FakeCluster([reportOf('n1'), reportOf('n2', { hasUsers: true, problems })]);
  for (const user of ['root', 'ann', undefined]) cluster.callDoctor(user);
  await cluster.after(1000);
  const isShown = cluster.responses.map((response) =>
    diagnosis.encode(response).includes('secret'),
  );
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
