/** The order of a replica's operations on its state machine. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SlicedApplier } from '../../src/cluster/replica/sliced-applier.ts';
import { VirtualClock } from '../../src/lab/model/time/virtual-clock.ts';
import { EncodedSnapshots } from '../../src/machine/encoded-snapshots.ts';
import { KeyValueMachine } from '../../src/machine/key-value.ts';
import { keyValueSnapshotFormat } from '../../src/machine/key-value-wire.ts';
import type { SteppingMachine } from '../../src/machine/machine.ts';
import type { LogStore } from '../../src/persistence/log-store.ts';
import { MemoryStore } from '../../src/persistence/memory.ts';
import {
  asLogIndex,
  asNodeId,
  asTerm,
  membershipOf,
  type SnapshotMeta,
} from '../../src/raft/index.ts';

function metaAt(index: number): SnapshotMeta {
  const membership = { index: asLogIndex(0), membership: membershipOf([asNodeId('n1')]) };
  return { index: asLogIndex(index), term: asTerm(1), membership };
}

/** Creates an `Applier` for a key-value state machine that holds `keys` keys. */
function withKeys(
  keys: number,
  wantsSnapshot: (index: number) => boolean = () => true,
): {
  readonly clock: VirtualClock;
  readonly machine: KeyValueMachine;
  readonly applier: SlicedApplier<never, never, never>;
  readonly saved: { readonly meta: SnapshotMeta; readonly data: Uint8Array }[];
} {
  const machine = new KeyValueMachine();
  for (let key = 0; key < keys; key++) machine.apply({ kind: 'write', key, value: 'before' });
  const saved: { readonly meta: SnapshotMeta; readonly data: Uint8Array }[] = [];
  const store: LogStore<unknown> = new MemoryStore();
  const save = store.saveSnapshot.bind(store);
  store.saveSnapshot = (meta, data, done) => {
    saved.push({ meta, data });
    save(meta, data, done);
  };
  const clock = new VirtualClock();
  const encoded = new EncodedSnapshots(machine, keyValueSnapshotFormat);
  const applier = new SlicedApplier({ machine: encoded, store, clock, wantsSnapshot }, (error) =>
    assert.fail(String(error)),
  );
  return { clock, machine, applier: applier as never, saved };
}

test('Applier saves a consistent snapshot in chunks while commands continue to be applied', async () => {
  const { clock, machine, applier, saved } = withKeys(20_000);
  const initialState = machine.snapshot();
  const results: (Error | null)[] = [];
  applier.takeSnapshot(metaAt(7), (failure) => results.push(failure));
  for (let key = 0; key < 20_000; key++) machine.apply({ kind: 'write', key, value: 'after' });
  assert.equal(saved.length, 0, 'saving takes several event loop turns');
  await clock.advance(100);
  assert.deepEqual(results, [null]);
  assert.deepEqual(keyValueSnapshotFormat.decode(saved[0]?.data ?? new Uint8Array()), initialState);
});

test('receiving a snapshot aborts the local snapshot in progress', async () => {
  const { clock, machine, applier, saved } = withKeys(20_000);
  const results: (Error | null)[] = [];
  applier.takeSnapshot(metaAt(7), (failure) => results.push(failure));
  applier.restore(metaAt(9), () => {});
  await clock.advance(100);
  assert.match(String(results[0]), /newer snapshot/);
  assert.equal(saved.length, 0, 'the older snapshot does not overwrite the received one');
  assert.equal(machine.size, 20_000);
});

test('Applier skips a snapshot when wantsSnapshot returns false', async () => {
  const { clock, applier, saved } = withKeys(10, (index) => index === 9);
  const results: (Error | null)[] = [];
  for (const index of [7, 9])
    applier.takeSnapshot(metaAt(index), (failure) => results.push(failure));
  await clock.advance(100);
  assert.deepEqual(results.map(String), [
    'Error: the snapshot was declined by wantsSnapshot',
    'null',
  ]);
  assert.deepEqual(
    saved.map(({ meta }) => meta.index),
    [9],
  );
});

test('a long-running command yields to the event loop, and later commands wait for it', async () => {
  const seen: string[] = [];
  let end = (): void => {};
  const machine: SteppingMachine<string, string, string, Uint8Array> = {
    prepare: (commands) => {
      seen.push(`prepare ${commands.join()}`);
      return null;
    },
    applyInSteps: (command) => {
      seen.push(command);
      if (command !== 'long') return `${command} done`;
      return new Promise((resolve) => {
        end = () => resolve('long done');
      });
    },
    apply: () => assert.fail('apply was called instead of applyInSteps'),
    query: (query) => query,
    snapshot: () => new Uint8Array(0),
    restore: () => {},
  };
  const clock = new VirtualClock();
  const applier = new SlicedApplier({ machine, store: new MemoryStore<string>(), clock }, (error) =>
    assert.fail(String(error)),
  );
  const entries = ['a', 'long', 'b', 'c'].map((command, at) => {
    return {
      kind: 'command',
      index: asLogIndex(at + 1),
      term: asTerm(1),
      command,
      bytes: 1,
    } as const;
  });
  applier.apply(
    entries,
    ({ index }, result) => seen.push(`${index}: ${result}`),
    () => seen.push('all'),
  );
  applier.query('query', (result) => seen.push(result));
  assert.deepEqual(seen.splice(0), ['prepare a,long,b,c', 'a', '1: a done', 'long']);
  await clock.advance(100);
  assert.deepEqual(seen, []);
  end();
  await clock.advance(0);
  const rest = ['2: long done', 'prepare b,c', 'b', '3: b done', 'c', '4: c done', 'all', 'query'];
  assert.deepEqual(seen, rest);
});

test('Applier reports a snapshot read error only after the work queued before the restore has finished', async () => {
  let end = (): void => {};
  const machine: SteppingMachine<string, string, string, Uint8Array> = {
    applyInSteps: () =>
      new Promise((resolve) => {
        end = () => resolve('done');
      }),
    apply: () => assert.fail('apply was called instead of applyInSteps'),
    query: (query) => query,
    snapshot: () => new Uint8Array(0),
    restore: () => {},
    restoreParts: () => ({ add() {}, finish() {} }),
  };
  const store = new MemoryStore<string>();
  const openSnapshot = () => Promise.reject(new Error('EIO'));
  const clock = new VirtualClock();
  const failures: unknown[] = [];
  const applier = new SlicedApplier(
    { machine, store: Object.assign(store, { openSnapshot }), clock },
    (error) => failures.push(error),
  );
  const entry = { index: asLogIndex(1), term: asTerm(1), command: 'long', bytes: 1 };
  applier.apply(
    [{ kind: 'command', ...entry }],
    () => {},
    () => {},
  );
  applier.restore(metaAt(7), () => assert.fail('an unreadable snapshot was restored'));
  await clock.advance(100);
  assert.deepEqual(failures, []);
  end();
  await clock.advance(100);
  assert.match(String(failures), /EIO/);
});

for (const ending of ['restore', 'stop'] as const) {
  test(`Applier.${ending} closes the iterator of a snapshot in progress, even if closing throws`, async () => {
    const seen: string[] = [];
    const parts: IterableIterator<Uint8Array> = {
      [Symbol.iterator]: () => parts,
      next: () => ({ done: false, value: new Uint8Array(1) }),
      return() {
        seen.push('closed');
        throw new Error('the cursor cannot be closed');
      },
    };
    const machine: SteppingMachine<string, string, string, Uint8Array> = {
      apply: (command) => command,
      query: (query) => query,
      snapshot: () => assert.fail('snapshot was called instead of snapshotParts'),
      snapshotParts: () => parts,
      restore: () => void seen.push('restored'),
    };
    const store = new MemoryStore<string>();
    store.readSnapshot = (_index, _offset, _maxBytes, done) =>
      done({ data: new Uint8Array(0), isLast: true });
    const clock = new VirtualClock();
    const applier = new SlicedApplier({ machine, store, clock }, (error) =>
      assert.fail(String(error)),
    );
    applier.takeSnapshot(metaAt(7), () => {});
    if (ending === 'stop') applier.stop();
    else applier.restore(metaAt(9), () => {});
    await clock.advance(100);
    assert.deepEqual(seen, ending === 'stop' ? ['closed'] : ['closed', 'restored']);
  });
}
