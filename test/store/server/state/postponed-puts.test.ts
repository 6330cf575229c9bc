/** Plain puts may reach the maps late. Nothing may notice. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { createRandom, nextInteger } from '../../../../src/raft/index.ts';
import { putRequest } from '../../../../src/store/api/kv.ts';
import { leaseGrantRequest } from '../../../../src/store/api/lease.ts';
import { joinPuts } from '../../../../src/store/server/machine/plain-puts.ts';
import {
  commandKinds,
  commandOf,
  StoreMachine,
} from '../../../../src/store/server/machine/store-machine.ts';
import { StateOnDisk } from '../../../../src/store/server/state/member-state.ts';
import { MemoryVersions } from '../../../../src/store/server/state/memory-versions.ts';
import { MemoryDisk } from '../../../storage/memory-disk.ts';
import { allAreNew } from '../all-are-new.ts';
import { drawCommand, visible } from '../store-commands.ts';

/** A member's machine, and one that carries out each put by itself and at once. */
async function setUp(memoryBytes = 1e9) {
  const disk = new MemoryDisk();
  const state = new StateOnDisk(disk, { memoryBytes });
  const machine = state.createMachine();
  await state.open(null);
  const plain = new StoreMachine();
  const apply = async (command: Uint8Array, forPlain = [command]): Promise<void> => {
    await machine.prepare?.([command]);
    const expected = forPlain.map((each) => plain.apply(each)).at(-1);
    assert.deepEqual(machine.apply(command), expected);
  };
  const putAll = (keys: readonly string[]): Promise<void> => {
    const puts = keys.map((key, at) => ({ bytes: putRequest.encode({ key, value: `${at}` }) }));
    const each = puts.map(({ bytes }) => commandOf(commandKinds.put, bytes));
    return apply(commandOf(commandKinds.puts, joinPuts(puts)), each);
  };
  await apply(allAreNew);
  return { disk, state, machine, plain, apply, putAll };
}

test('other commands, reads and the move to the disk see them', async () => {
  const { state, machine, plain, apply, putAll } = await setUp(300_000);
  const random = createRandom(1);
  const draw = (below: number): number => nextInteger(random, 0, below);
  for (let step = 0; step < 300; step++) {
    await putAll(
      Array.from({ length: 1 + draw(step % 50 === 0 ? 400 : 9) }, () => `k${draw(200)}`),
    );
    const other = drawCommand(random, plain);
    if (draw(4) === 0 && other[0] !== commandKinds.leaseGrant) await apply(other);
    if (draw(20) === 0) assert.deepEqual(await visible(machine), await visible(plain));
  }
  assert.ok(machine.store.isOnDisk);
  assert.deepEqual(await visible(machine), await visible(plain));
  await state.close();
});

test('a snapshot has those before it, and no later ones', async () => {
  const { disk, state, machine, plain, putAll } = await setUp();
  await putAll(['a', 'b', 'a']);
  const expected = await visible(plain);
  const saving = state.save();
  const taken = machine.snapshot();
  await putAll(['b', 'c']);
  const files = await saving;
  const again = new StateOnDisk(disk.copy(), { memoryBytes: 1e9 });
  const restored = again.createMachine();
  await again.open(files?.manifest ?? null);
  restored.restore(taken);
  assert.deepEqual(await visible(restored), expected);
  await Promise.all([state.close(), again.close()]);
});

test('a lease loses its key at once', async () => {
  const { state, machine, apply, putAll } = await setUp();
  await apply(commandOf(commandKinds.leaseGrant, leaseGrantRequest.encode({ ID: 7n, TTL: 60 })));
  await apply(commandOf(commandKinds.put, putRequest.encode({ key: 'a', lease: 7n })));
  await putAll(['a', 'b']);
  assert.equal(machine.store.leases.get(7n)?.keys.size, 0);
  await state.close();
});

test('enough changes are made soon after a lull, and too many without one', async () => {
  const versions = new MemoryVersions();
  let made = 0;
  const postpone = (changes: number): void =>
    versions.postpone(() => {
      made += changes;
    }, changes);
  const afterLull = async (): Promise<number> => {
    versions.noteLull();
    for (let turn = 0; turn < 3; turn++) await setImmediate();
    return made;
  };
  postpone(200);
  assert.equal(await afterLull(), 0);
  postpone(200);
  assert.equal(made, 0);
  assert.equal(await afterLull(), 400);
  postpone(300);
  assert.equal(await afterLull(), 700);
  postpone(1000);
  assert.equal(made, 1700);
});
