import assert from 'node:assert/strict';
import { test } from 'node:test';
import { canonicalJson, ExactNumber, maxJsonDepth, parseJson } from '../../src/machine/json.ts';
import { relativeCpuCost } from '../support/cpu-cost.ts';

test('parseJson and JSON.stringify round-trip values, including numbers beyond double precision', () => {
  const sources = [
    'null',
    'true',
    '0',
    '-0',
    '1',
    '1.0',
    '1e2',
    '0.1',
    '-12.5',
    '8999999999999999',
    '9007199254740991',
    '9999999999999999',
    '-9007199254740993',
    '10000000000000001',
    '9007199254740993',
    '123456789012345678901234567890',
    '0.12345678901234567890123',
    '1e400',
    '-1E-400',
    '""',
    '"9007199254740993"',
    '"a\\"b\\\\9007199254740993\\\\\\""',
    '[9007199254740993,"x",[1.0,{"a":1e400}]]',
    '{"__proto__":1.0,"constructor":{"toString":9007199254740993}}',
    '{"é":"\\ud800"}',
  ];
  for (const text of sources) assert.equal(JSON.stringify(parseJson(text)), text);
});

test('parseJson returns plain JavaScript values for ordinary JSON', () => {
  assert.equal(parseJson('12'), 12);
  assert.deepEqual(parseJson('[1,{"a":0.5}]'), [1, { a: 0.5 }]);
  assert.ok(parseJson('1e400') instanceof ExactNumber);
});

test('parseJson rejects invalid JSON with the same error as JSON.parse', () => {
  const sources = [
    ...['', '01', '1.', '--1', '[9007199254740993', 'NaN', '1e', '"a', '1 2', 'e1.50', '[1.0,]'],
    ...['{12345678901234567890:1}', '{"a":1,1.0:2}', '{-0:1}', '[1.0"a"]', '[01.0]', '[1.0,-]'],
  ];
  for (const text of sources) {
    assert.throws(
      () => JSON.parse(text),
      (fault: SyntaxError) => {
        assert.throws(() => parseJson(text), fault, text);
        return true;
      },
    );
  }
});

test('parseJson limits the nesting depth', () => {
  const nest = (depth: number) => '['.repeat(depth) + ']'.repeat(depth);
  assert.equal(JSON.stringify(parseJson(nest(maxJsonDepth))), nest(maxJsonDepth));
  assert.throws(() => parseJson(nest(maxJsonDepth + 1)), /nested more than/);
  const mixed = `${'[{"a":'.repeat(maxJsonDepth / 2)}[]${'}]'.repeat(maxJsonDepth / 2)}`;
  assert.throws(() => parseJson(mixed), /nested more than/);
  assert.throws(() => parseJson(nest(1_000_000)), SyntaxError);
  assert.throws(() => parseJson(`[1.0,${nest(1_000_000)}]`), SyntaxError);
  assert.throws(() => parseJson('1e99999999999999999'), /exponent out of range/);
});

test('parseJson never confuses numeric strings with numbers', () => {
  const text = '{"1.0":["1.0",1.0,"number:5"],"number:1.0":"9007199254740993"}';
  assert.equal(JSON.stringify(parseJson(text)), text);
  assert.equal(JSON.stringify(parseJson('{"a":1.0,"a":"1.0"}')), '{"a":"1.0"}');
  assert.equal(JSON.stringify(parseJson('{"a":"1.0","a":1.0}')), '{"a":1.0}');
});

test('canonicalJson returns equal strings exactly for equal values', () => {
  const equal: [string, string][] = [
    ['1', '1.0'],
    ['1', '10e-1'],
    ['100', '1e2'],
    ['0', '-0'],
    ['0', '0.000e5'],
    ['1e400', '10e399'],
    ['{"a":1,"b":[2]}', '{"b":[2.0],"a":1}'],
    ['"\\u0041"', '"A"'],
    ['9007199254740993', '9007199254740993.0'],
  ];
  for (const [a, b] of equal) {
    assert.equal(canonicalJson(parseJson(a)), canonicalJson(parseJson(b)), `${a} and ${b}`);
  }
  const distinct = [
    'null',
    'false',
    '0',
    '1',
    '"1"',
    '[1]',
    '[[1]]',
    '[1,2]',
    '[2,1]',
    '["1,2"]',
    '{"a":1}',
    '{"a":"1"}',
    '{"a":{"a":1}}',
    '{}',
    '[]',
    '""',
    '"null"',
    '9007199254740992',
    '9007199254740993',
    '1e400',
    '-1e400',
    '1e-400',
    '0.1',
    '10',
    '1e21',
  ];
  assert.equal(
    new Set(distinct.map((text) => canonicalJson(parseJson(text)))).size,
    distinct.length,
  );
});

test('canonicalJson takes linear time for a long number with many zeros', async () => {
  const zeros = '0'.repeat(1_000_000);
  const canonical = (last: number): string => canonicalJson(parseJson(`1${zeros}${last}`));
  const cost = await relativeCpuCost(() => assert.notEqual(canonical(1), canonical(2)));
  // A quadratic algorithm would take minutes, thousands of times longer than the baseline used for comparison.
  assert.ok(cost < 100, `${cost} times the reference workload`);
});
