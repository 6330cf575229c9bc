/** Values of another realm, which the package gets from Node.js when it runs in Jest. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runInNewContext as foreign } from 'node:vm';
import { messageOf } from '../../src/common/message-of.ts';
import { memberNames } from '../../src/common/options.ts';
import { isNativePromise } from '../../src/common/realm.ts';
import { isSameValue } from '../../src/lab/check/invariants/same-value.ts';
import { bytesFormat } from '../../src/machine/json-format.ts';
import { findJsonProblem } from '../../src/machine/json-problem.ts';

test('JSON validation accepts plain objects from another realm, but not instances or inherited fields', () => {
  assert.equal(findJsonProblem(foreign('({ a: [{ b: 1 }] })')), null);
  assert.match(`${findJsonProblem(foreign('({ a: new Map() })'))}`, /^\.a is a Map/);
  assert.notEqual(findJsonProblem(foreign('new (class Object {})()')), null);
  assert.notEqual(findJsonProblem(foreign('Object.create({ __proto__: null, a: 1 })')), null);
});

test('bytesFormat accepts a Uint8Array of another realm, but no other typed array', () => {
  assert.deepEqual([...bytesFormat.encode(foreign('Uint8Array.of(1)'))], [1]);
  assert.throws(() => bytesFormat.encode(foreign('Uint16Array.of(1)')), TypeError);
});

test('messageOf reads errors of another realm', () => {
  assert.equal(messageOf(foreign('new AggregateError([new Error("a"), new Error("b")])')), 'a; b');
});

test('option validation ignores the Object.prototype members of another realm', () => {
  assert.deepEqual(memberNames(foreign('({ id: 1 })')), ['id']);
});

test('isNativePromise accepts a promise of another realm, but no other thenable', () => {
  assert.ok(isNativePromise(foreign('Promise.resolve()')));
  assert.ok(!isNativePromise(foreign('({ then() {} })')));
});

test('the simulator compares the contents of maps, sets and dates of another realm', () => {
  for (const code of ['new Map([[0, n]])', 'new Set([n])', 'new Date(n)']) {
    assert.ok(isSameValue(foreign(code, { n: 1 }), foreign(code, { n: 1 })), code);
    assert.ok(!isSameValue(foreign(code, { n: 1 }), foreign(code, { n: 2 })), code);
  }
});
