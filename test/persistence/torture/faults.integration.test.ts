/**
 * Injects faults into the system calls of a real process: errors, partial work, false success and kills. After each,
 * the directory must contain all acknowledged data. After a failure, no further write may be acknowledged.
 *
 * `make torture` injects a fault at every system call of a run. By default, only some calls are tested.
 */

import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { after, test } from 'node:test';
import { deepUnless } from '../../support/tiers.ts';
import { buildLibrary, createScratchDirectory, type FaultRun, runWithFault } from './faults.ts';

const isTorture = process.env['TORTURE'] !== undefined;
const folder = createScratchDirectory();
after(() => rmSync(folder, { recursive: true }));
const library = buildLibrary(folder);
const path = library.kind === 'built' ? library.path : '';
const skip = library.kind === 'built' ? false : library.reason;

const baselineCalls = new Map<number, Promise<readonly string[]>>();

/** Returns the system calls that the writer makes when no fault is injected. */
async function callsOf(seed: number): Promise<readonly string[]> {
  const { calls, exit } = await runWithFault(path, 'none 0 kill', seed);
  assert.equal(exit.status, 0, exit.stderr);
  return calls;
}

function countOf(call: string, calls: readonly string[]): number {
  const isMatch = (name: string): boolean =>
    call === 'any' || name === call || (call === 'sync' && name.endsWith('sync'));
  return calls.filter((line) => isMatch(line.split(' ')[0] ?? '')).length;
}

/** Selects which occurrences of a system call in a run get the fault. */
async function selectOccurrences(call: string, step: number, seed: number): Promise<number[]> {
  const calls = baselineCalls.get(seed) ?? callsOf(seed);
  baselineCalls.set(seed, calls);
  const count = countOf(call, await calls);
  assert.ok(count > 0, `the process calls ${call}`);
  const all = Array.from({ length: count }, (_, position) => position + 1);
  return isTorture ? all : all.filter((number) => number % step === Math.floor(step / 2));
}

/** Injects the fault at each of these calls, two runs at a time. */
async function injectAtEachCall(
  call: string,
  action: string,
  step: number,
  check: (outcome: FaultRun, what: string) => void,
): Promise<void> {
  for (const seed of isTorture ? [1, 2, 3, 4, 5] : [1]) {
    const numbers = await selectOccurrences(call, step, seed);
    const worker = async (): Promise<void> => {
      for (let number = numbers.shift(); number !== undefined; number = numbers.shift()) {
        const fault = `${call} ${number} ${action}`;
        const outcome = await runWithFault(path, fault, seed);
        // Batching depends on timing, so there may be fewer calls than in the reference run.
        const isReached = outcome.exit.status !== 0 || countOf(call, outcome.calls) >= number;
        if (!isReached) continue;
        check(outcome, `seed ${seed}, ${fault}, ${outcome.calls.at(-1)}`);
      }
    };
    await Promise.all([worker(), worker()]);
  }
}

/** Asserts that all acknowledged writes survived, and that none was acknowledged after a failure. */
function assertNoDataLoss({ summary, recovery }: FaultRun, what: string): void {
  assert.equal(summary.fault, null, what);
  if (recovery.kind === 'refused') assert.fail(`${what}: ${recovery.refusal.message}`);
  assert.equal(recovery.fault, null, what);
}

const errorOutputOf = (outcome: FaultRun): string =>
  `${outcome.exit.stderr} ${outcome.summary.failure}`;

for (const action of ['kill', 'torn', 'after']) {
  // A torn write is the hardest of these three faults to recover from.
  const register = deepUnless(action === 'torn');
  register(`acknowledged writes survive a kill at a system call (${action})`, { skip }, () =>
    injectAtEachCall('any', action, 31, (outcome, what) => {
      assert.equal(outcome.exit.signal, 'SIGKILL', what);
      assertNoDataLoss(outcome, what);
    }),
  );
}

for (const [call, action, step] of [
  ['sync', 'EIO', 16],
  ['write', 'EIO', 13],
  ['write', 'ENOSPC', 17],
  ['write', 'none', 29],
  ['rename', 'EIO', 2],
  ['open', 'EMFILE', 13],
  ['open', 'EACCES', 19],
  ['unlink', 'EIO', 3],
  ['read', 'EIO', 2],
] as const) {
  const isUsual = call === 'sync' || action === 'ENOSPC';
  deepUnless(isUsual)(
    `FileStore loses no acknowledged write when ${call} fails once with ${action}`,
    { skip },
    () =>
      injectAtEachCall(call, action, step, (outcome, what) => {
        assert.ok(
          [0, 3, 4].includes(outcome.exit.status ?? -1),
          `${what}: ${errorOutputOf(outcome)}`,
        );
        assertNoDataLoss(outcome, what);
      }),
  );
}

test('a failed fsync of the log stops the store, even if the next would succeed', { skip }, () =>
  injectAtEachCall('fdatasync', 'EIO', 9, ({ exit, summary }, what) => {
    assert.equal(exit.status, 3, what);
    assert.match(summary.failure ?? '', /EIO/, what);
  }),
);

for (const action of ['short', 'EINTR']) {
  test(`FileStore resumes an interrupted write (${action})`, { skip }, () =>
    injectAtEachCall('write', action, 19, (outcome, what) => {
      assert.equal(outcome.exit.status, 0, `${what}: ${errorOutputOf(outcome)}`);
      assertNoDataLoss(outcome, what);
    }),
  );
}

test('FileStore works when every read or write is short', { skip }, async () => {
  for (const call of ['write', 'read']) {
    const outcome = await runWithFault(path, `${call} 1+ short`);
    assert.equal(outcome.exit.status, 0, errorOutputOf(outcome));
    assertNoDataLoss(outcome, call);
  }
});

test('a skipped fsync loses no data if only the process exits', { skip }, async () => {
  const outcome = await runWithFault(path, 'sync 1+ lost');
  assert.equal(outcome.exit.status, 0, errorOutputOf(outcome));
  assertNoDataLoss(outcome, 'skipped fsyncs');
});

test('a full disk stops the process with a clear message', { skip }, async () => {
  const outcome = await runWithFault(path, 'write 25+ ENOSPC');
  assert.equal(outcome.exit.status, 3, errorOutputOf(outcome));
  assert.match(outcome.summary.failure ?? '', /ENOSPC.*Nothing more is written or acknowledged/);
  assertNoDataLoss(outcome, 'full disk');
});

test('a write that the disk silently dropped is detected, unless it was the last', {
  skip,
}, async () => {
  let refusals = 0;
  await injectAtEachCall('write', 'lost', 7, ({ exit, summary, recovery, calls }, what) => {
    assert.equal(summary.fault, null, what);
    if (recovery.kind === 'refused') {
      refusals++;
      assert.match(recovery.refusal.message, /damaged|cannot|missing|changed|shorter/, what);
      return;
    }
    if (exit.status !== 0 || recovery.fault === null) return;
    assert.ok(recovery.isPrefix, `${what}: ${recovery.fault}`);
    const lost = calls.findIndex((line) => line.endsWith(' lost'));
    const file = calls[lost]?.split(' ')[1];
    const later = calls.slice(lost + 1).filter((line) => line === `write ${file}`);
    assert.deepEqual(later, [], `${what}: ${recovery.fault}`);
  });
  assert.ok(refusals > 0, 'at least one dropped write is detected');
});
