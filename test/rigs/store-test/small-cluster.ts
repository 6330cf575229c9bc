/** Three members with --rejoin, for tests that inject one fault at a time. */

import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { realClock as clock } from '../../../src/replica/index.ts';
import { hangMs } from '../../support/process.ts';
import { ExpectedWrites } from './expected-writes.ts';
import { FaultContext } from './fault-context.ts';
import { StoreMembers } from './members.ts';
import { sleep } from './sleep.ts';

/** Resolves when a fault is over, and fails if the store does not recover from it. */
export type Recover = (fault: Promise<void>) => Promise<void>;

/** Starts the members, and resolves when all are healthy voters. */
export function start(context: FaultContext): Promise<void> {
  context.members.startAll();
  return context.untilHealthy(context.members.names);
}

/** Injects faults under a light load, and then checks that no write was lost and all files are intact. */
export async function withFaults(
  seed: number,
  injectFaults: (context: FaultContext, recover: Recover) => Promise<void>,
): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-faults-'));
  mkdirSync(join(directory, 'data'));
  const names = ['n1', 'n2', 'n3'];
  const members = await StoreMembers.prepare({ names, bin: null, directory, clock });
  const expectedWrites = new ExpectedWrites(members, 'own');
  const context = new FaultContext(
    { clock, seed, faults: [], print: () => {} },
    members,
    expectedWrites,
  );
  const hint = (): string => `${context.injected.at(-1)?.text}: see the logs in ${directory}`;
  const recover: Recover = async (fault) => {
    const timeout = setTimeout(hangMs, false, { ref: false });
    assert.ok(await Promise.race([fault.then(() => true), timeout]), hint());
  };
  const time = { leftMs: 1, sleep: (ms: number) => sleep(clock, ms) };
  try {
    members.enableSelfRepair();
    const writing = expectedWrites.run(time);
    await injectFaults(context, recover);
    time.leftMs = 0;
    await writing;
    await recover(context.untilHealthy(names));
    const lost = await expectedWrites.check();
    await members.verify();
    assert.deepEqual(
      [...lost, ...members.violations].map((fault) => `${fault}; ${hint()}`),
      [],
    );
  } finally {
    time.leftMs = 0;
    context.stop();
    await members.close();
  }
  rmSync(directory, { recursive: true });
}
