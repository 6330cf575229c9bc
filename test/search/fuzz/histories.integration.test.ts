/** Fuzzes the history parsers: histories must round-trip in JSON and EDN, and incomplete ones must be rejected. */

import assert from 'node:assert/strict';
import {
  checkHistory,
  describeResult,
  type History,
  MalformedHistory,
  readJepsenHistory,
  type Value,
} from '../../../src/lab/check/checker/index.ts';
import { nextInteger, type Random } from '../../../src/raft/index.ts';
import { readJsonlHistory } from '../../lab/check/checker/json-lines.ts';
import { deepText, invalidNumerals, pick, withProbability } from './generators.ts';
import { fuzz } from './harness.ts';
import { asEdn, asJsonl, type Event, randomEvents } from './history-grammar.ts';
import { mutateText } from './mutators.ts';

const maxConfigurations = 2000;

type ParseResult = { readonly history: History } | { readonly fault: MalformedHistory };

/** Runs a parser, and captures its MalformedHistory error. */
function attempt(read: () => History): ParseResult {
  try {
    return { history: read() };
  } catch (error) {
    if (error instanceof MalformedHistory) return { fault: error };
    throw error;
  }
}

const readJsonl = (text: string): ParseResult => attempt(() => readJsonlHistory(text.split('\n')));
const readEdn = (text: string): ParseResult => attempt(() => readJepsenHistory(text));

/** Returns a history's operations. Values with format-specific notation are replaced by sequence numbers. */
function shapeOf({ keys }: History): readonly unknown[] {
  const seen = new Map<Value | undefined, number>([[null, 0]]);
  const nameOf = (value: Value | undefined): number | string => {
    // Simple values have the same notation in both formats.
    if (typeof value === 'string' && /^["\-\dtf]/.test(value)) return value;
    if (!seen.has(value)) seen.set(value, seen.size);
    return seen.get(value) ?? 0;
  };
  return keys.map(({ key, operations }) => [
    nameOf(key),
    ...operations.map((it) => {
      const values = it.f === 'cas' ? [nameOf(it.from), nameOf(it.to)] : [nameOf(it.value)];
      const { rank, line } = it.invoked;
      const completed = [it.completed?.rank, it.completed?.line];
      return [it.id, it.process, it.f, it.outcome, values, rank, line, completed, it.observation];
    }),
  ]);
}

/** Checks a history with a bounded search, and also formats the verdicts. */
function verdictsOf(history: History): readonly unknown[] {
  return [false, true].map((strict) => {
    const result = checkHistory(history, { strict, maxConfigurations });
    assert.ok(describeResult(result).length > 0);
    return [result.verdict, result.keys.map(({ verdict }) => verdict), result.operations];
  });
}

/** Mutates the order or the fields of events, in ways that both formats can express. */
function mutateEvents(random: Random, events: readonly Event[]): Event[] {
  const at = nextInteger(random, 0, events.length);
  const event = events[at];
  const other = events[nextInteger(random, 0, events.length)];
  if (event === undefined || other === undefined) return [...events];
  const type = pick(random, 'invoke', 'ok', 'fail', 'info', 'OK', 'constructor', '__proto__');
  switch (nextInteger(random, 0, 7)) {
    case 0:
      return events.toSpliced(at, 1);
    case 1:
      return events.toSpliced(at, 0, other);
    case 2:
      return events.with(at, other);
    case 3:
      return events.with(at, { ...event, type });
    case 4:
      return events.with(at, {
        ...event,
        f: event.f === 'cas' ? 'cas' : pick(random, 'write', 'x'),
      });
    case 5:
      return events.with(at, {
        ...event,
        process: pick<Event['process']>(random, -1, 0, 1, 2 ** 53, 'nemesis'),
      });
    default:
      return events.with(at, { ...event, key: other.key });
  }
}

fuzz<Event[]>({
  name: 'a history parses identically from JSON and EDN',
  file: import.meta.url,
  seeds: 250,
  generate(random) {
    const events = randomEvents(random);
    return withProbability(random, 0.4) ? mutateEvents(random, events) : events;
  },
  check(events) {
    // Shrinking may have removed required fields.
    if (events.some(({ key, value }) => key === undefined || value === undefined)) return;
    const jsonl = readJsonl(asJsonl(events));
    const edn = readEdn(asEdn(events));
    if ('fault' in jsonl || 'fault' in edn) {
      assert.ok('fault' in jsonl && 'fault' in edn, 'both formats must be rejected, or neither');
      assert.equal(edn.fault.line, jsonl.fault.line, 'both parsers must report the same line');
      assert.equal(
        jsonl.fault.line,
        firstInvalidLine(events),
        'the error must name the first invalid line',
      );
      return;
    }
    assert.equal(firstInvalidLine(events), null, 'an invalid history must be rejected');
    assert.deepEqual(
      shapeOf(edn.history),
      shapeOf(jsonl.history),
      'both formats must yield the same operations',
    );
    assert.deepEqual(
      shapeOf(jsonl.history),
      shapeOf(operationsOf(events)),
      'the operations must match the reference parser',
    );
    assert.deepEqual(
      verdictsOf(edn.history),
      verdictsOf(jsonl.history),
      'both formats must yield the same verdicts',
    );
  },
});

/** The first invalid line; undefined if the history as a whole is invalid, and null if it is valid. */
function firstInvalidLine(events: readonly Event[]): number | undefined | null {
  const running = new Map<unknown, Event>();
  const types = ['invoke', 'ok', 'fail', 'info'];
  const text = JSON.stringify;
  let count = 0;
  for (const [at, event] of events.entries()) {
    const { process, type, f } = event;
    if (process === 'nemesis' && type === 'info') continue;
    if (process === 'nemesis') return at + 1;
    if (!(process >= 0 && process < 2 ** 53)) return at + 1;
    if (!types.includes(type) || !['read', 'write', 'cas'].includes(f)) return at + 1;
    count++;
    const invocation = running.get(process);
    if ((type === 'invoke') === (invocation !== undefined)) return at + 1;
    if (invocation === undefined) {
      running.set(process, event);
      continue;
    }
    if (invocation.f !== f || text(invocation.key) !== text(event.key)) return at + 1;
    const isKnown = type === 'ok' && (f !== 'read' || invocation.value !== null);
    if (isKnown && text(invocation.value) !== text(event.value)) return at + 1;
    running.delete(process);
  }
  return count === 0 ? undefined : null;
}

/** A simple reference implementation that pairs events into operations. */
function operationsOf(events: readonly Event[]): History {
  const keys = new Map<string, Record<string, unknown>[]>();
  const open = new Map<unknown, Record<string, unknown>>();
  const text = (value: unknown): Value => (value === null ? null : JSON.stringify(value));
  let rank = 0;
  for (const [at, { process, type, f, key, value, error }] of events.entries()) {
    if (process === 'nemesis') continue;
    const moment = { rank: rank++, line: at + 1, index: undefined, timeNs: at };
    if (type === 'invoke') {
      const list = keys.get(String(text(key))) ?? [];
      keys.set(String(text(key)), list);
      const [from, to] = f === 'cas' ? (value as unknown[]).map(text) : [];
      const written = f === 'write' ? text(value) : null;
      const it = { id: list.length, process, f, value: written, from, to, invoked: moment };
      list.push(it);
      open.set(process, Object.assign(it, { outcome: 'open' }));
      continue;
    }
    const it = open.get(process);
    open.delete(process);
    const observation = type === 'fail' ? observed(error) : undefined;
    if (it !== undefined) Object.assign(it, { completed: moment, outcome: type, observation });
    if (it !== undefined && f === 'read' && type === 'ok') it['value'] = text(value);
  }
  const list = [...keys].map(([key, operations]) => ({
    key: key === 'null' ? null : key,
    operations,
  }));
  return { keys: list } as unknown as History;
}

function observed(error: number | undefined): string | undefined {
  return error === 22 ? 'precondition-failed' : error === 20 ? 'key-does-not-exist' : undefined;
}

const tokens = [
  ...[
    '"process":',
    '"type":"ok"',
    '"key":',
    '"nemesis"',
    ':process',
    ':ok',
    '#_',
    '#{',
    '\\',
    '##NaN',
  ],
  ...[
    '1/2',
    '1/0',
    '1N',
    '1.5M',
    '#inst "x"',
    '#jepsen.history.Op{',
    '\\u0041',
    '"\\o777"',
    'nil',
    ':',
  ],
  ...['#:a{', '^{', '@', "'", '`', ...invalidNumerals],
];

function corruptText(random: Random, text: string): string {
  let corrupted = text;
  do corrupted = mutateText(random, corrupted, tokens);
  while (withProbability(random, 0.3));
  const kind = nextInteger(random, 0, 20);
  if (kind > 2) return corrupted;
  const pattern = kind === 0 ? /\n/g : /"value":|:value \[?/g;
  const offsets = [...corrupted.matchAll(pattern)].map((it) => it.index + it[0].length);
  if (offsets.length === 0) return corrupted;
  const at = pick(random, ...offsets);
  if (kind === 0)
    return `${corrupted.slice(0, at)}${pick(random, '\n', ' \r\n')}${corrupted.slice(at)}`;
  const odd = kind === 1 ? deepText(random, [200]) : `${pick(random, ...tokens)} `;
  return corrupted.slice(0, at) + odd + corrupted.slice(at);
}

fuzz<string>({
  name: 'a corrupted JSON history is rejected at the invalid line, or checked completely',
  file: import.meta.url,
  seeds: 250,
  generate: (random) => corruptText(random, asJsonl(randomEvents(random))),
  check(text) {
    const lines = text.split('\n');
    const read = readJsonl(text);
    if ('history' in read) {
      const events = lines.filter((line, at) => line.trim() !== '' && isClientEvent(line, at));
      const parsedOperations = read.history.keys.flatMap(({ operations }) => operations);
      const completed = parsedOperations.filter((it) => it.completed !== undefined).length;
      assert.equal(
        parsedOperations.length + completed,
        events.length,
        'every client event must be parsed',
      );
      assert.ok(!lines.some(hasDuplicateKey), 'duplicate JSON keys must be rejected');
      verdictsOf(read.history);
      return;
    }
    const { line, message } = read.fault;
    if (line === undefined) return assert.match(message, /^no operations$/);
    assert.ok(line >= 1 && line <= lines.length, 'the reported line must exist');
    const before = readJsonl(lines.slice(0, line - 1).join('\n'));
    assert.ok(
      'history' in before || before.fault.line === undefined,
      'the lines before the reported line must be valid',
    );
    const upTo = readJsonl(lines.slice(0, line).join('\n'));
    assert.ok(
      'fault' in upTo && upTo.fault.line === line,
      'the history up to the reported line must fail at that line',
    );
  },
});

function hasDuplicateKey(line: string): boolean {
  const open: (Set<string> | null)[] = [];
  for (const [token, quoted, colon] of line.matchAll(/("(?:[^"\\]|\\.)*")(\s*:)?|[{}[\]]/g)) {
    if (token === '{' || token === '[') open.push(token === '{' ? new Set() : null);
    else if (token === '}' || token === ']') open.pop();
    else if (colon !== undefined && quoted !== undefined) {
      const names = open.at(-1);
      const name = String(JSON.parse(quoted));
      if (names?.has(name)) return true;
      names?.add(name);
    }
  }
  return false;
}

function isClientEvent(line: string, at: number): boolean {
  const text = at === 0 && line.startsWith('\ufeff') ? line.slice(1) : line;
  return (JSON.parse(text) as { process?: unknown }).process !== 'nemesis';
}

fuzz<string>({
  name: 'a corrupted EDN history is rejected with a line number, or checked',
  file: import.meta.url,
  seeds: 250,
  generate(random) {
    const text = asEdn(randomEvents(random));
    return corruptText(random, withProbability(random, 0.3) ? `[${text}]` : text);
  },
  check(text) {
    const read = readEdn(text);
    if ('history' in read) return void verdictsOf(read.history);
    const { line, message } = read.fault;
    if (line === undefined) return assert.match(message, /^no operations$/);
    const lineCount = text.split('\n').length;
    assert.ok(line >= 1 && line <= lineCount, 'the reported line must exist');
  },
});
