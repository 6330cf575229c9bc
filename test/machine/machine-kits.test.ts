/** Properties that every built-in state machine must have. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseJson } from '../../src/machine/json.ts';
import { jsonFormat } from '../../src/machine/json-format.ts';
import { createRandom, nextFraction } from '../../src/raft/index.ts';
import type { Operation } from '../../src/replica/index.ts';
import { type MachineFixture, machineFixtures } from './random-operations.ts';

function operationsOf(
  { randomOperation }: MachineFixture,
  count: number,
): Operation<unknown, unknown>[] {
  const random = createRandom(7);
  return Array.from({ length: count }, () => randomOperation(() => nextFraction(random)));
}

const jsonRoundTrip = (value: unknown): unknown => parseJson(JSON.stringify(value));

for (const fixture of machineFixtures) {
  const { name, kit } = fixture;
  const operations = operationsOf(fixture, 300);

  test(`${name}: commands and results survive a JSON round trip`, () => {
    const [machine, other] = [kit.create(), kit.create()];
    for (const operation of operations) {
      if (operation.kind === 'query') continue;
      const { command } = operation;
      assert.deepEqual(kit.parseCommand(jsonRoundTrip(command)), command);
      const result = machine.apply(command);
      assert.deepEqual(kit.parseResult(jsonRoundTrip(result)), result);
      assert.deepEqual(other.apply(kit.parseCommand(jsonRoundTrip(command))), result);
      const format = jsonFormat((value) => kit.parseResult(value));
      assert.deepEqual(format.decode(format.encode(result)), result);
    }
  });

  test(`${name}: sizeOfResult plus the fixed overhead is at least the JSON size of a result`, () => {
    const machine = kit.create();
    for (const operation of operations) {
      if (operation.kind === 'query') continue;
      const result = machine.apply(operation.command);
      const overheadBytes = 64; // resultOverheadBytes
      const bytes = Buffer.byteLength(JSON.stringify(result));
      assert.ok(kit.sizeOfResult(result) + overheadBytes >= bytes, JSON.stringify(result));
    }
  });

  test(`${name}: a machine restored mid-run returns the same results as the original`, () => {
    const machine = kit.create();
    const copy = kit.create();
    for (const [position, operation] of operations.entries()) {
      if (position % 50 === 0) {
        // Give the second machine some state of its own, which the restore must replace completely.
        for (const other of operations.slice(0, position + 20)) {
          if (other.kind === 'command') copy.apply(other.command);
        }
        copy.restore(kit.snapshots.decode(kit.snapshots.encode(machine.snapshot())));
      }
      const results = [machine, copy].map((each) =>
        operation.kind === 'query' ? each.query(operation.query) : each.apply(operation.command),
      );
      assert.deepEqual(results[1], results[0]);
    }
    const bytes = [machine, copy].map((each) => kit.snapshots.encode(each.snapshot()));
    assert.deepEqual(bytes[1], bytes[0], 'both machines encode identical snapshots');
  });

  test(`${name}: a chunked snapshot is unaffected by commands applied between its chunks`, () => {
    const machine = kit.create();
    const commands = operations.flatMap((each) => (each.kind === 'command' ? [each.command] : []));
    for (const command of commands.slice(0, 100)) machine.apply(command);
    const snapshot = machine.snapshot();
    const whole = Buffer.from(kit.snapshots.encode(snapshot));
    const parts: Uint8Array[] = [];
    const iterator = kit.snapshots.encodeParts?.(snapshot) ?? [whole];
    for (const command of commands.slice(100, 150)) machine.apply(command);
    for (const part of iterator) {
      parts.push(part);
      for (const command of commands.slice(150)) machine.apply(command);
    }
    assert.deepEqual(Buffer.concat(parts), whole);
  });

  test(`${name}: invalid commands, results and snapshots throw a TypeError`, () => {
    const invalidValues = [
      null,
      1,
      'x',
      {},
      { kind: 'x' },
      { kind: 'add' },
      [1],
      { kind: 'send', key: 1 },
    ];
    for (const value of invalidValues) {
      if (name === 'unique ids' && value === 1) continue; // 1 is a valid result
      assert.throws(() => kit.parseCommand(value), TypeError, JSON.stringify(value));
      assert.throws(() => kit.parseResult(value), TypeError, JSON.stringify(value));
    }
    // Any JSON value is a valid set element.
    const invalidSnapshot = name === 'set' ? 'x' : '{"x":1}';
    assert.throws(() => kit.snapshots.decode(Buffer.from(invalidSnapshot)), Error);
  });
}

test('parseCommand rejects a nearly valid command with an error that names the problem', () => {
  for (const [name, command, fault] of [
    ['key-value', { kind: 'cas', key: 1, from: 1, to: 2 }, /createIfNotExists/],
    ['transactions', [{ kind: 'read' }], /key/],
    ['transactions', [{ kind: 'append', key: 1 }], /value/],
    ['transactions', [{ kind: 'delete', key: 1 }], /unknown kind/],
    ['transactions', { kind: 'read', key: 1 }, /not an array/],
    ['logs', { kind: 'send', key: 'k' }, /message/],
    ['logs', { kind: 'send', key: null, message: 1 }, /key/],
    ['logs', { kind: 'commit', offsets: [['k', -1]] }, /offset/],
    ['logs', { kind: 'commit', offsets: [['k', '1']] }, /offset/],
    ['logs', { kind: 'commit', offsets: [['k', 1, 2]] }, /pair/],
    ['set', { kind: 'add' }, /element/],
    ['counter', { kind: 'add', delta: 1.5 }, /delta/],
    ['counter', { kind: 'add', delta: 2 ** 53 }, /delta/],
    ['counter', { kind: 'add', delta: '1' }, /delta/],
  ] as const) {
    const kit = machineFixtures.find((each) => each.name === name)?.kit;
    assert.throws(() => kit?.parseCommand(command), fault, JSON.stringify(command));
  }
});

test('a snapshot with many items is encoded in small chunks', () => {
  for (const name of ['key-value', 'transactions', 'logs', 'set']) {
    const kit = machineFixtures.find((each) => each.name === name)?.kit;
    assert.ok(kit !== undefined);
    const machine = kit.create();
    for (let count = 0; count < 10_000; count++) machine.apply(nthCommand(name, count));
    const parts = [...(kit.snapshots.encodeParts?.(machine.snapshot()) ?? [])];
    assert.ok(parts.length >= 3, `${name}: ${parts.length}`);
    const whole = kit.snapshots.encode(machine.snapshot());
    assert.deepEqual(Buffer.concat(parts), Buffer.from(whole), name);
  }
});

test('a large snapshot is decoded in pieces that end at line boundaries', () => {
  const kit = machineFixtures.find((each) => each.name === 'set')?.kit;
  assert.ok(kit !== undefined);
  // The snapshot is decoded one megabyte at a time, so test lines that end near or beyond that boundary.
  for (const lengths of [[700_000, 700_000, 1], [2 ** 20 - 2, 5], [2 ** 20 - 3, 5], [2 ** 21]]) {
    const elements = lengths.map((length, position) => `${position}${'ü'.repeat(length / 2)}`);
    const bytes = kit.snapshots.encode(elements);
    assert.deepEqual(kit.snapshots.decode(bytes), elements);
    assert.throws(() => kit.snapshots.decode(Buffer.concat([bytes, Buffer.from('\n')])));
    assert.throws(() => kit.snapshots.decode(bytes.slice(0, -2)));
  }
});

test('state machines preserve numbers beyond double precision through serialization', () => {
  const exact = parseJson('[9007199254740993,1.0,1e400]');
  for (const [name, command, query] of [
    ['key-value', { kind: 'write', key: 'k', value: exact }, { kind: 'read', key: 'k' }],
    ['transactions', [{ kind: 'append', key: 'k', value: exact }], [{ kind: 'read', key: 'k' }]],
    ['logs', { kind: 'send', key: 'k', message: exact }, { kind: 'poll', from: [['k', 0]] }],
    ['set', { kind: 'add', element: exact }, { kind: 'read' }],
  ] as const) {
    const kit = machineFixtures.find((each) => each.name === name)?.kit;
    assert.ok(kit !== undefined);
    const [machine, copy] = [kit.create(), kit.create()];
    machine.apply(kit.parseCommand(jsonRoundTrip(command)));
    copy.restore(kit.snapshots.decode(kit.snapshots.encode(machine.snapshot())));
    assert.match(JSON.stringify(copy.query(query)), /\[9007199254740993,1\.0,1e400\]/, name);
  }
});

function nthCommand(name: string, count: number): unknown {
  switch (name) {
    case 'key-value':
      return { kind: 'write', key: count, value: 1 };
    case 'transactions':
      return [{ kind: 'append', key: count, value: 1 }];
    case 'logs':
      return { kind: 'send', key: 'k', message: count };
    default:
      return { kind: 'add', element: count };
  }
}
