/** A snapshot comes back as it was, including its shared objects, or encoding it throws. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EncodedSnapshots, type SnapshotFormat } from '../../src/machine/encoded-snapshots.ts';
import { jsonFormat, stringFormatOf } from '../../src/machine/json-format.ts';
import { linesFormat } from '../../src/machine/lines-format.ts';
import { withoutIdentitySuffix } from '../../src/machine/object-identity.ts';

const json = jsonFormat((value) => value as unknown[]);
const lines = linesFormat<unknown[]>(
  (items) => items,
  (items) => [...items],
);

const roundTrip = <T extends unknown[]>(format: SnapshotFormat<unknown[]>, snapshot: T): T =>
  format.decode(format.encode(snapshot)) as T;

for (const [name, format] of Object.entries({ jsonFormat: json, linesFormat: lines })) {
  test(`${name} restores an object that is in two indexes as one object, and keeps equal objects apart`, () => {
    const users = Array.from({ length: 20_000 }, () => ({ credit: 0, roles: ['user'] }));
    const snapshot: [typeof users, { byId: typeof users }] = [users, { byId: users.toReversed() }];
    const [list, { byId }] = roundTrip(format, snapshot);
    assert.deepEqual([list, { byId }], snapshot);
    assert.ok(byId.toReversed().every((user, at) => user === list[at]));
    assert.equal(new Set(list.flatMap((user) => [user, user.roles])).size, 40_000);
  });

  test(`${name} restores shared items, and objects that are shared under unusual names`, () => {
    const shared = { tags: [] };
    const odd = Object.defineProperty({ b: shared.tags, 7: shared }, '__proto__', {
      value: shared,
      enumerable: true,
    });
    const [first, restored, last] = roundTrip(format, [shared, odd, shared] as const as [
      typeof shared,
      typeof odd,
      typeof shared,
    ]);
    assert.equal(last, first);
    assert.equal(restored[7], first);
    assert.equal(restored.b, first.tags);
    assert.equal(Object.getOwnPropertyDescriptor(restored, '__proto__')?.value, first);
  });

  test(`${name} restores a frozen record that is in two indexes as one frozen object`, () => {
    const job = Object.freeze({ id: 'x', tags: [] });
    const [first, [second]] = roundTrip<[typeof job, [typeof job]]>(format, [job, [job]]);
    assert.equal(first, second);
    assert.ok(Object.isFrozen(first));
    assert.ok(!Object.isFrozen(first.tags));
  });

  test(`${name} restores -0 wherever it occurs, and no other zero as -0`, () => {
    const shared = { b: 0, 1: -0, text: '-0 0' };
    const zeros = Array.from({ length: 60_000 }, (_, at) => (at % 3 === 0 ? 0 : -0));
    const snapshot = [-0, 0, shared, [0.5, shared, -0], zeros, 0];
    assert.deepEqual(roundTrip(format, snapshot), snapshot);
  });

  test(`${name} throws for a property that would be lost, or would stop being computed`, () => {
    const getter = { get: () => 1, enumerable: true };
    const lossy: readonly [value: unknown, message: RegExp][] = [
      [Object.assign([1], { total: 1 }), /an array with the property "total"/],
      [Object.assign([1], { '-1': 1 }), /an array with the property "-1"/],
      [Object.assign(new Array(1), { total: 1 }), /\[0\] is undefined/],
      [Object.assign([], { [Symbol()]: 1 }), /an array with a symbol key/],
      [new (class Stack extends Array {})(), /an instance of Stack/],
      [Object.defineProperty({}, 'id', { value: 1 }), /the non-enumerable property "id"/],
      [Object.defineProperty({}, 'total', getter), /the getter or setter "total"/],
      [JSON.rawJSON('1'), /use plain data/],
    ];
    for (const [value, message] of lossy) assert.throws(() => format.encode([{ value }]), message);
  });

  test(`a copy of ${name} uses the program's own encode and decode, and keeps shared objects`, () => {
    const copy: SnapshotFormat<Map<string, object>> = {
      ...(format as SnapshotFormat<never>),
      encode: (map) => format.encode([...map]),
      decode: (data) => new Map(format.decode(data) as [string, object][]),
    };
    const user = {};
    let state = new Map<string, object>().set('anna', user).set('anna@example.com', user);
    const machine = {
      apply() {},
      query() {},
      snapshot: () => state,
      restore(restored: typeof state) {
        state = restored;
      },
    };
    const encoded = new EncodedSnapshots(machine, copy);
    const bytes = Buffer.concat([...encoded.snapshotParts()]);
    const restoring = encoded.restoreParts(bytes.length);
    restoring.add(bytes);
    restoring.finish();
    assert.deepEqual(state.get('anna'), user);
    assert.equal(state.get('anna'), state.get('anna@example.com'));
  });

  test(`${name} restores an object without a prototype`, () => {
    const counts: { [word: string]: number } = Object.create(null);
    const [restored, again] = roundTrip(format, [counts, counts]);
    assert.equal(restored?.['constructor'], undefined);
    assert.equal(again, restored);
  });

  test(`${name} throws for values that JSON would change`, () => {
    const circular: unknown[] = [];
    circular.push(circular, circular);
    for (const value of [new Set(), Number.NaN, undefined, new Date(0), [undefined], circular]) {
      assert.throws(() => format.encode([{ value }]), /JSON cannot represent/);
    }
  });
}

test('a snapshot with shared objects is valid JSON, which earlier releases can read', () => {
  const shared = { a: 1 };
  const bytes = json.encode([shared, shared]);
  assert.equal(Buffer.from(bytes).toString(), '[{"a":1},{"a":1}]\r\t\t\r\t ');
  assert.deepEqual(withoutIdentitySuffix(bytes), json.encode([{ a: 1 }, { a: 1 }]));
  const [[first, second] = []] = lines.decode(bytes) as unknown[][];
  assert.equal(first, second);
});

test('the stored form of -0 and of a shared frozen object does not change', () => {
  const stored = '[[0,0],[0,0]]' + '\r\t\r\r\t \r\r\t\t\r\t ' + '\r \r\r\t \r\r \r\r\t  \r';
  const shared = Object.freeze([0, -0]);
  assert.equal(Buffer.from(json.encode([shared, shared])).toString(), stored);
  assert.equal(withoutIdentitySuffix(Buffer.from(stored)).toString(), '[[0,0],[0,0]]');
  const [first, second] = json.decode(Buffer.from(stored));
  assert.deepEqual(first, shared);
  assert.ok(first === second && Object.isFrozen(first));
});

const commands = stringFormatOf(jsonFormat((value): unknown => value));
const copyOfCommand = (command: unknown): unknown => commands?.decode(commands.encode(command));

test('a command that contains an object twice is decoded as two objects', () => {
  const shared = { a: 1 };
  const [first, second] = copyOfCommand([shared, shared]) as unknown[];
  assert.notEqual(first, second);
});

test('a command keeps -0 and objects without a prototype, and takes the value of a getter', () => {
  const groups = Object.groupBy([0, -0], String);
  for (const command of [-0, 0, groups, [{}, groups, -0, groups]])
    assert.deepEqual(copyOfCommand(command), command);
  const computed = Object.defineProperty({}, 'total', { get: () => 1, enumerable: true });
  assert.deepEqual(copyOfCommand(computed), { total: 1 });
});

test('a suffix that refers to a missing object is rejected', () => {
  assert.throws(() => json.decode(Buffer.from('[{}]\r\t\t\r\t')), /object that it lacks/);
  assert.throws(() => json.decode(Buffer.from('[1]\r \r\r\t\r')), /object that it lacks/);
});

test('linesFormat writes the items as they were when the snapshot began', () => {
  const accounts = Array.from({ length: 10_000 }, () => ({ deposits: [1] }));
  const expected = structuredClone(accounts);
  const parts: Uint8Array[] = [];
  for (const part of lines.encodeParts?.(accounts) ?? []) {
    parts.push(part);
    for (const { deposits } of accounts) deposits.push(1);
    accounts.push({ deposits: [] });
  }
  assert.ok(parts.length > 2);
  assert.deepEqual(lines.decode(Buffer.concat(parts)), expected);
});

test('linesFormat keeps the items apart if a generator reuses one object for them', () => {
  function* rowsOf(ids: readonly unknown[]): Iterable<unknown> {
    const row = {};
    for (const id of ids) yield Object.assign(row, { id });
  }
  const format = linesFormat<unknown[]>(rowsOf, (items) => [...items]);
  assert.deepEqual(roundTrip(format, [1, 2]), [{ id: 1 }, { id: 2 }]);
});
