/** Key counts are cached. These tests make the cache wrong, which must affect only the reported counts. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { deleteRangeRequest, putRequest } from '../../../../src/store/api/kv.ts';
import { streamResponse } from '../../../../src/store/mvcc/ranges.ts';
import { stepByStep } from '../../../../src/store/mvcc/steps.ts';
import { commandKinds, commandOf } from '../../../../src/store/server/machine/commands.ts';
import { KeyCounts } from '../../../../src/store/server/state/key-counts.ts';
import { MemberState } from '../../../../src/store/server/state/member-state.ts';
import { MemoryDisk } from '../../../persistence/memory-disk.ts';
import { rangeOf } from '../../mvcc/requests.ts';

for (const wrongCount of [0, 1_000_000]) {
  test(`range reads and deletions stay correct even if every cached key count is ${wrongCount}`, async (t) => {
    t.mock.method(KeyCounts.prototype, 'view', () => () => wrongCount);
    const state = new MemberState(new MemoryDisk(), { shortKeys: -1 });
    const { machine } = state;
    await state.open(null);
    const apply = async (command: Uint8Array): Promise<void> => {
      await machine.prepare();
      await machine.applyInSteps(command);
    };
    const list = async (limit: number): Promise<[keys: string, more: boolean]> => {
      let keys = '';
      const steps = streamResponse(machine.keyspace.view(), rangeOf('a', 'z', { limit }), (kvs) => {
        keys += kvs.map(({ key }) => key).join('');
      });
      const { more } = await stepByStep(steps, () => null);
      return [keys, more];
    };
    for (const key of 'abc') await apply(commandOf(commandKinds.put, putRequest.encode({ key })));
    assert.deepEqual(await list(2), ['ab', true]);
    assert.deepEqual(await list(3), ['abc', false]);

    const remove = (key: string): Promise<void> =>
      apply(commandOf(commandKinds.delete, deleteRangeRequest.encode({ key, rangeEnd: 'z' })));
    await remove('x');
    assert.equal(machine.keyspace.revision, 4);
    await remove('b');
    assert.equal(machine.keyspace.revision, 5);
    assert.deepEqual(await list(0), ['a', false]);
    await state.close();
  });
}
