/** A snapshot comes back as it was, including its shared objects, or encoding it throws. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeSnapshot, type SnapshotFormat } from '../../src/machine/encoded-snapshots.ts';
import { jsonFormat } from '../../src/machine/json-format.ts';
import { linesFormat } from '../../src/machine/lines-format.ts';
import { withoutIdentitySuffix } from '../../src/machine/object-identity.ts';

const json = jsonFormat((value) => value as unknown[]);
const lines = linesFormat<unknown[]>(
  (items) => items,
  (items) => [...items],
);

const roundTrip = <T extends unknown[]>(format: SnapshotFormat<unknown[]>, snapshot: T): T =>
  format.decode(encodeSnapshot(format, snapshot)) as T;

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

  test(`${name} restores each occurrence of a frozen constant as a copy`, () => {
    const noRoles = Object.freeze([]);
    const [first, second] = roundTrip(format, [noRoles, noRoles]);
    assert.notEqual(first, second);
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
      assert.throws(() => encodeSnapshot(format, [{ value }]), /JSON cannot represent/);
    }
  });
}

test('a snapshot with shared objects is valid JSON, which earlier releases can read', () => {
  const shared = { a: 1 };
  const bytes = encodeSnapshot(json, [shared, shared]);
  assert.equal(Buffer.from(bytes).toString(), '[{"a":1},{"a":1}]\r\t\t\r\t ');
  assert.deepEqual(withoutIdentitySuffix(bytes), json.encode([shared, shared]));
  const [[first, second] = []] = lines.decode(bytes) as unknown[][];
  assert.equal(first, second);
});

test('a command that contains an object twice is decoded as two objects', () => {
  const shared = { a: 1 };
  const [first, second] = json.decode(json.encode([shared, shared]));
  assert.notEqual(first, second);
});

test('a suffix that refers to a missing object is rejected', () => {
  assert.throws(() => json.decode(Buffer.from('[{}]\r\t\t\r\t')), /object that it lacks/);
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
