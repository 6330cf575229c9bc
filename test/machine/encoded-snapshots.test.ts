import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EncodedSnapshots } from '../../src/machine/encoded-snapshots.ts';
import { parseJson } from '../../src/machine/json.ts';
import { KeyValueMachine } from '../../src/machine/key-value.ts';
import { keyValueSnapshotFormat } from '../../src/machine/key-value-wire.ts';

const create = () => new EncodedSnapshots(new KeyValueMachine(), keyValueSnapshotFormat);

test('a state machine restored from an encoded snapshot returns the same results as the original', () => {
  const machine = create();
  const sources = ['1', '"1"', '[1]', '{"b":1,"a":"x\\ny"}', 'null', '9007199254740993', '"ü"'];
  for (const text of sources) {
    const json = parseJson(text);
    machine.apply({ kind: 'write', key: json, value: json });
  }
  const copy = create();
  copy.apply({ kind: 'write', key: 'gone', value: 1 });
  copy.restore(machine.snapshot());
  for (const text of sources) {
    const result = copy.query({ kind: 'read', key: parseJson(text) });
    assert.equal(result.kind === 'value' ? JSON.stringify(result.value) : result.kind, text);
  }
  assert.deepEqual(copy.query({ kind: 'read', key: 'gone' }), { kind: 'absent' });
});

test('an encoded snapshot is unaffected by later commands, and an empty one is valid', () => {
  const machine = create();
  const empty = machine.snapshot();
  machine.apply({ kind: 'write', key: 1, value: 1 });
  machine.restore(empty);
  assert.deepEqual(machine.query({ kind: 'read', key: 1 }), { kind: 'absent' });
});

test('EncodedSnapshots rejects bytes that are not a valid snapshot', () => {
  const machine = create();
  for (const text of ['{}', '[1]', '[1,2]\n', 'x']) {
    assert.throws(() => machine.restore(new TextEncoder().encode(text)), text);
  }
  assert.throws(() => machine.restore(Uint8Array.of(0xff)));
});
