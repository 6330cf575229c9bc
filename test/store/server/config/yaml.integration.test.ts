/** Compares the YAML parser with the `yaml` package: it gives the same result, or an error with a line number. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseDocument, stringify } from 'yaml';
import { createRandom, nextInteger, type Random } from '../../../../src/raft/random.ts';
import { YamlError } from '../../../../src/store/server/config/yaml/cursor.ts';
import { readYaml, type YamlNode } from '../../../../src/store/server/config/yaml/yaml.ts';
import { isDeep } from '../../../support/tiers.ts';

function toPlainValue(node: YamlNode): unknown {
  if (node.kind === 'scalar') return node.text;
  if (node.kind === 'list') return node.items.map(toPlainValue);
  return Object.fromEntries(node.entries.map(({ key, value }) => [key, toPlainValue(value)]));
}

function parseWithOurs(text: string): unknown {
  try {
    return toPlainValue(readYaml(text));
  } catch (error) {
    assert.ok(error instanceof YamlError, `${error} for ${JSON.stringify(text)}`);
    assert.ok(error.line >= 1 && error.line <= text.split('\n').length + 1);
    return error;
  }
}

/** Parses with the `yaml` package, with all scalars as strings. Null if it rejects the document. */
function parseWithReference(text: string): unknown {
  const document = parseDocument(text, { schema: 'failsafe', uniqueKeys: false });
  if (document.errors.length > 0) return null;
  return JSON.parse(JSON.stringify(document.toJS() ?? {}, (_, value) => value ?? '')) || {};
}

const pick = <Item>(random: Random, items: readonly Item[]): Item =>
  items[nextInteger(random, 0, items.length)] as Item;

const pieces = [
  ...['n1', 'http://10.0.0.1:2380', 'a=b', 'é', '0', 'true', ' ', ' ', '  ', '\n', '\n\n', '\t'],
  ...[
    ': ',
    ':',
    ' #',
    '#',
    '- ',
    '-',
    ',',
    '[',
    ']',
    '{',
    '}',
    '"',
    "'",
    '\\',
    '\\n',
    '?',
    '|',
    '>',
  ],
  ...['&a ', '*a', '!', '%', '---', '...', '\n  ', '\n- ', '>-\n', '|+\n', 'k: '],
];

const textOf = (random: Random, max: number): string =>
  Array.from({ length: nextInteger(random, 0, max) }, () => pick(random, pieces)).join('');

function dataOf(random: Random, depth: number): unknown {
  const kind = depth === 0 ? 0 : nextInteger(random, depth < 3 ? 0 : 2, 4);
  if (kind >= 2) return kind === 2 ? textOf(random, 9) : pick(random, pieces.slice(0, 6));
  const items = Array.from({ length: nextInteger(random, 1, 3) }, () => dataOf(random, depth + 1));
  // An object that occurs twice gets an anchor.
  if (nextInteger(random, 0, 5) === 0) items.push(items[0]);
  return kind === 1 ? items : Object.fromEntries(items.map((item, at) => [`key-${at}`, item]));
}

function documentOf(random: Random): string {
  const data = dataOf(random, 0);
  if (nextInteger(random, 0, 5) === 0) {
    return `${JSON.stringify(data, null, pick(random, [0, 2, '\t']))}\n`;
  }
  return stringify(data, {
    collectionStyle: pick(random, ['any', 'any', 'flow']),
    defaultStringType: pick(random, ['PLAIN', 'QUOTE_SINGLE', 'QUOTE_DOUBLE', 'BLOCK_FOLDED']),
    defaultKeyType: pick(random, ['PLAIN', 'PLAIN', 'QUOTE_DOUBLE']),
    directives: pick(random, [true, false]),
    indent: pick(random, [2, 4]),
    indentSeq: pick(random, [true, false]),
    lineWidth: pick(random, [20, 80]),
    minContentWidth: 5,
  });
}

/**
 * Matches YAML that the `yaml` package and etcd parse differently: empty lines after an escaped line break, and a
 * quoted line that begins with #.
 */
const differsFromEtcd = /\\\n[ \t]*\n|['"].*\n *#.*['"]/s;

const rounds = isDeep ? 100_000 : 1000;

test('the YAML parser agrees with the yaml package on documents that the package generates', () => {
  const random = createRandom(1);
  let read = 0;
  for (let round = 0; round < rounds; round++) {
    const text = documentOf(random);
    const [found, expected] = [parseWithOurs(text), parseWithReference(text)];
    if (found instanceof YamlError || expected === null || differsFromEtcd.test(text)) continue;
    assert.deepEqual(found, expected, JSON.stringify(text));
    read++;
  }
  // The parser refuses a few rare forms, such as `|2`.
  assert.ok(read > 0.9 * rounds, `only ${read} of ${rounds} documents were compared`);
});

test('the YAML parser agrees with the yaml package on mutated documents, or rejects them', () => {
  const random = createRandom(2);
  let [compared, refused] = [0, 0];
  for (let round = 0; round < 2 * rounds; round++) {
    let text = documentOf(random);
    for (let left = nextInteger(random, 1, 2); left > 0; left--) {
      const at = nextInteger(random, 0, text.length - 1);
      text = `${text.slice(0, at)}${textOf(random, 2)}${text.slice(at + nextInteger(random, 0, 2), -1)}\n`;
    }
    const found = parseWithOurs(text);
    if (found instanceof YamlError) refused++;
    const expected = found instanceof YamlError ? null : parseWithReference(text);
    // Like etcd, the parser ignores the indentation inside brackets and quotes.
    if (expected === null || differsFromEtcd.test(text)) continue;
    assert.deepEqual(found, expected, JSON.stringify(text));
    compared++;
  }
  assert.ok(
    compared > rounds / 4 && refused > rounds / 4,
    `too few cases: ${compared} compared, ${refused} rejected`,
  );
});

test('YAML lines inside brackets and quotes need no indentation, as in etcd', () => {
  assert.deepEqual(parseWithOurs('a: "b,\nc"'), { a: 'b, c' });
  assert.deepEqual(parseWithOurs('a: [\n  b, # one\nc\n]\n'), { a: ['b', 'c'] });
});

test('invalid or unsupported YAML is rejected with its line number', () => {
  const invalid: [text: string, line: number, reason: RegExp][] = [
    ['a:\n\tb: c', 2, /not with tabs/],
    ['a: b\n  c: d', 2, /check the indentation/],
    ['a:\n    b: c\n  d: e', 3, /indentation matches none/],
    ['a: b\nc:d', 2, /a colon and a space/],
    ['# variables\nETCD_NAME=n1', 2, /such as "name: n1"/],
    ["a: 'b\nc: 'd'", 1, /quote that opens here/],
    ['a: b\nc: [d,\n  e', 2, /bracket that opens here/],
    ['{"a": 1\n "b": 2}', 2, /expected a comma/],
    ['a: "C:\\data"', 1, /\\d is not a valid escape/],
    ['cors: *', 1, /put it in quotes/],
    ['a: *b', 1, /anchor &b is not defined/],
    ['a: &b [*b]', 1, /anchor &b is not defined/],
    ['a: !!str b', 1, /unexpected "!!str b"/],
    ['a: {{ name }}', 1, /unexpected/],
    ['a: b\n---\nc: d', 3, /does not belong to the settings/],
    ['a: b\n\ufeffc: d', 2, /U\+FEFF/],
    [`a: ${'['.repeat(100_000)}`, 1, /too deeply/],
  ];
  for (const [text, line, reason] of invalid) {
    const error = parseWithOurs(text);
    assert.ok(error instanceof YamlError, text);
    assert.match(error.message, reason);
    assert.equal(error.line, line, text);
  }
});
