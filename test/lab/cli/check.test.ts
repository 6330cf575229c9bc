/** Tests `raftwright check` on each supported history file format. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { workloads } from '../../../src/lab/check/workloads/index.ts';
import { checkCommand } from '../../../src/lab/cli/check-command.ts';
import { runInProcess } from '../../cli/run-in-process.ts';
import { repositoryFile } from '../../support/process.ts';

const scratch = mkdtempSync(join(tmpdir(), 'raftwright-check-'));
after(() => rmSync(scratch, { recursive: true }));

function check(
  name: string,
  content: string | Buffer,
  ...flags: readonly string[]
): ReturnType<typeof runInProcess> {
  const path = join(scratch, name);
  writeFileSync(path, content);
  return runInProcess(checkCommand, path, ...flags);
}

/** A history with a write of 7, followed by a read that returns `read`. */
const edn = (read: string): string => `{:process 0, :type :invoke, :f :write, :value 7}
{:process 0, :type :ok, :f :write, :value 7}
{:process :nemesis, :type :info, :f :kill, :value nil}
{:process 1, :type :invoke, :f :read, :value nil}
{:process 1, :type :ok, :f :read, :value ${read}}
`;

const jsonEvents = (read: string): readonly string[] => [
  '{"process":0,"type":"invoke","f":"write","value":7}',
  '{"process":0,"type":"ok","f":"write","value":7}',
  '{"process":"nemesis","type":"info","f":"kill","value":null}',
  '{"process":1,"type":"invoke","f":"read","value":null}',
  `{"process":1,"type":"ok","f":"read","value":${read}}`,
];

const columns = (read: string): string =>
  [
    '0\t:invoke\t:write\t7',
    '0\t:ok\t:write\t7',
    ':nemesis\t:info\t:kill\tnil',
    '1\t:invoke\t:read\tnil',
    `1\t:ok\t:read\t${read}`,
    '',
  ].join('\n');

test('check detects the history format from the content, not the file name', () => {
  const formats: readonly (readonly [name: string, of: (read: string) => string | Buffer])[] = [
    ['history.edn.txt', edn],
    ['HISTORY.EDN', (read) => `[${edn(read)}]`],
    ['history.edn.gz', (read) => gzipSync(edn(read))],
    ['history.json', (read) => `[\n${jsonEvents(read).join(',\n')}\n]`],
    ['history.jsonl', (read) => `\uFEFF${jsonEvents(read).join('\r\n')}`],
    ['history.txt', columns],
  ];
  for (const [name, of] of formats) {
    const right = check(name, of('7'));
    assert.equal(right.status, 0, `${name}: ${right.output}`);
    assert.match(right.output, /Ignored events of non-client processes: 1 of nemesis/);
    const wrong = check(name, of('8'));
    assert.equal(wrong.status, 1, `${name}: ${wrong.output}`);
    assert.match(wrong.output, /\.json$|\.md$/.test(name) ? /lines 5–6/ : /lines 4–5/);
  }
});

test('check detects a lost key with or without kills, in every history format', () => {
  const forgotten = {
    'history.edn': edn('nil, :error [:key-does-not-exist "no"]').replace(
      /:ok(?=, :f :read)/,
      ':fail',
    ),
    'history.txt': columns('nil\t[:key-does-not-exist no]').replace(':ok\t:read', ':fail\t:read'),
    'history.json': jsonEvents('null,"error":[20,"no"]')
      .join('\n')
      .replace('"ok","f":"read"', '"fail","f":"read"'),
  };
  for (const [name, text] of Object.entries(forgotten)) {
    const killed = check(name, text);
    assert.equal(killed.status, 1, `${name}: ${killed.output}`);
    assert.match(killed.output, /Maelstrom ignores them, and accepts the history/);
    const paused = text.replace('kill', 'pause');
    assert.equal(check(name, paused).status, 1, name);
  }
});

test('check loses no event of history.txt when a value contains a Unicode line separator', () => {
  const events = [
    '0\t:invoke\t:write\t"a"',
    '0\t:info\t:write\t"a"\t:timed-out',
    '1\t:invoke\t:write\t"\u2028"',
    '1\t:ok\t:write\t"\u2028"',
    '1\t:invoke\t:read\tnil',
    '1\t:ok\t:read\tnil',
  ];
  assert.match(check('history.txt', events.join('\n')).output, /^Not linearizable/);
});

test('check reports unknown for a history without successful operations, in any workload', () => {
  for (const { name, functions } of workloads) {
    const empty = check('empty.jsonl', '', '-w', name);
    assert.equal(empty.status, 2, `${name}: ${empty.output}`);
    const f = functions.includes('poll') ? 'send' : (functions[0] ?? '');
    const value = f === 'txn' ? '[["r",1,null]]' : 'null';
    const event = `"process":0,"f":"${f}","key":"k","value":${value}`;
    const lines = `{${event},"type":"invoke"}\n{${event},"type":"info","error":"net-timeout"}\n`;
    const timeouts = check('timeouts.jsonl', lines, '-w', name);
    assert.equal(timeouts.status, 2, `${name}: ${timeouts.output}`);
    assert.match(timeouts.output, /No operation succeeded, out of 1/);
  }
});

test('check detects the workload from the operations if --workload is absent', () => {
  const cases: readonly (readonly [
    f: string,
    invokeValue: string,
    okValue: string,
    pattern: RegExp,
  ])[] = [
    [':write', '7', '7', /^Linearizable/m],
    [':echo', '"hello"', '{:type "echo_ok", :echo "hello"}', /every echo matched its request/],
    [':generate', 'nil', '"n1-7"', /no id was given out twice/],
    [':txn', '[[:append 5 1]]', '[[:append 5 1]]', /the history is strict-serializable/],
    [':read', '[[:r 5 nil]]', '[[:r 5 nil]]', /nothing in the history contradicts/],
    [':broadcast', '7', '7', /^broadcast: unknown/m],
    [':add', '-7', '-7', /^pn-counter: unknown/m],
    [':send', '[[:send "k" 1]]', '[[:send "k" [0 1]]]', /no message was lost/],
  ];
  for (const [f, invokeValue, okValue, pattern] of cases) {
    const event = (type: string, value: string): string =>
      `{:process 0, :type ${type}, :f ${f}, :value ${value}}\n`;
    const { output } = check('history.edn', event(':invoke', invokeValue) + event(':ok', okValue));
    assert.match(output, pattern);
    const columns = `0\t:invoke\t${f}\t${invokeValue}\n0\t:ok\t${f}\t${okValue}\n`;
    assert.match(check('history.txt', columns).output, pattern);
  }
});

test('workload detection ignores field order, commas and line breaks', () => {
  const set = (type: string, f: string, value: string): string =>
    `{:value ${value}\n :f ${f} :type ${type} :process 0}\n`;
  const added =
    set(':invoke', ':add', '1') + set(':ok', ':add', '1') + set(':invoke', ':read', 'nil');
  assert.equal(check('set.edn', added + set(':ok', ':read', '#{1}')).status, 0);
  assert.match(check('set.edn', added + set(':ok', ':read', '#{}')).output, /^Lost: element 1/);
  assert.match(check('counter.edn', added + set(':ok', ':read', '2')).output, /^Wrong sum: 2/);
  const event = (type: string, read: number[] | null): unknown => ({
    process: 0,
    type,
    f: 'txn',
    value: [['r', 1, read]],
  });
  const json = JSON.stringify([event('invoke', null), event('ok', [7])], null, 2);
  assert.match(
    check('transactions.json', json).output,
    /read \[7\] of key 1; no transaction appended 7/,
  );
});

test('check rejects a file that contains two histories', () => {
  const list = `[${edn('7')}]`;
  const array = `[${jsonEvents('7').join(',')}]`;
  for (const [text, pattern] of [
    [`${list}\n${list}`, /line 7: unexpected content after the top-level list/],
    [`${edn('7')}\n${list}`, /line 7: unexpected top-level list/],
    [`${array}\n${array}`, /line 2: a second history begins/],
    [`${array}\n${jsonEvents('7').join('\n')}`, /line 2: a second history begins/],
  ] as const) {
    const { status, output } = check('two', text);
    assert.equal(status, 254);
    assert.match(output, pattern);
  }
});

test("check accepts Elle's names for workloads and consistency models", () => {
  const event = (type: string): string =>
    `{:process 0, :type ${type}, :f :txn, :value [[:append 5 1]]}\n`;
  const text = event(':invoke') + event(':ok');
  const flags = ['-w', 'list-append', '--consistency-models', ':Snapshot-Isolation'];
  assert.match(check('elle.edn', text, ...flags).output, /the history is snapshot-isolation/);
});

test('check accepts Go-style and keyword-style names in JSON histories', () => {
  const go = (type: string, f: string, value: string): string =>
    `{"Process":0,"Type":"${type}","F":"${f}","Value":${value}}\n`;
  const clojure = (type: string, f: string, value: string): string =>
    `{":process":0,":type":":${type}",":f":":${f}",":value":${value}}\n`;
  for (const event of [go, clojure]) {
    const text = (f: string, read: string): string =>
      event('invoke', f, '1') +
      event('ok', f, '1') +
      event('invoke', 'read', 'null') +
      event('ok', 'read', read);
    assert.equal(check('history.json', text('write', '1')).status, 0);
    assert.equal(check('history.json', text('write', '2')).status, 1);
    assert.equal(check('history.json', text('add', '[1]')).status, 0);
    assert.equal(check('history.json', text('add', '[]')).status, 1);
  }
});

test('check rejects a kafka operation that has several micro-operations', () => {
  const steps = '[[:send "k" 1] [:send "k" 2]]';
  const { status, output } = check('k.edn', `{:process 0 :type :invoke :f :send :value ${steps}}`);
  assert.equal(status, 254);
  assert.match(output, /line 1: a send with several steps/);
});

test('check rejects a write of nil to a register', () => {
  const event = (type: string, f: string): string =>
    `{:process 0, :type ${type}, :f :txn, :value [[${f} 1 nil]]}\n`;
  const ended = (f: string): string => event(':invoke', f) + event(':ok', f);
  const { status, output } = check('nil.edn', ended(':r') + ended(':w'));
  assert.equal(status, 254);
  assert.match(output, /line 3: null is written to key 1/);
});

test('check supports --initial-value and --ignore-nil-reads', () => {
  const zeroFirst = `{:process 2, :type :invoke, :f :read, :value nil}
{:process 2, :type :ok, :f :read, :value 0}
`;
  const hinted = check('zero.edn', zeroFirst + edn('7'));
  assert.equal(hinted.status, 1);
  assert.match(hinted.output, /linearizable if every key initially held 0 \(--initial-value 0\)/);
  assert.equal(check('zero.edn', zeroFirst + edn('7'), '--initial-value', '0').status, 0);
  assert.equal(check('zero.edn', zeroFirst + edn('0'), '--initial-value', '0').status, 1);

  const nil = check('nil.edn', edn('nil'));
  assert.equal(nil.status, 1);
  assert.match(nil.output, /linearizable if reads of nil are ignored \(--ignore-nil-reads\)/);
  assert.equal(check('nil.edn', edn('nil'), '--ignore-nil-reads').status, 0);
  assert.match(check('both.edn', zeroFirst + edn('nil')).output, /--initial-value 0.*--ignore-nil/);
  assert.doesNotMatch(check('wrong.edn', edn('8')).output, /linearizable if/);
});

test('check verifies errors even if results.json says that the run ignored them', () => {
  const event = (type: string, f: string, error = ''): string =>
    `{"process":0,"type":"${type}","f":"${f}","key":0,"value":7${error}}\n`;
  const write = event('invoke', 'write') + event('ok', 'write');
  const text = write + event('invoke', 'read') + event('fail', 'read', ',"error":[20,"no key"]');
  const results = join(scratch, 'results.json');
  writeFileSync(results, JSON.stringify({ verdict: 'valid', strict: false }));
  assert.equal(check('history.jsonl', text).status, 1);
  rmSync(results);
});

test('check explains why a file is not a history', () => {
  const cases: readonly (readonly [content: string | Buffer, message: RegExp])[] = [
    ['{:stats {:valid? true},\n :valid? true}', /this is a results file/],
    ['{"format":"raftwright-trace","version":1}\n', /this is a trace/],
    ['{\n  "verdict": "valid"\n}\n', /this is a results file/],
    ['<!DOCTYPE html>\n<html>', /this is an HTML page/],
    ["{'process': 0, 'type': 'invoke'}\n", /a Python dict, not JSON/],
    ['PK\x03\x04\x14\0', /is not UTF-8 text/],
    [`\`\`\`clj\n${edn('7')}\`\`\`\n`, /line 1: unknown format/],
    ['Dear all,\nhere is the history.\n', /line 1: unknown format: expected EDN, JSON or/],
    [edn('7').replace(':type :ok', ':type :done'), /line 2: :type is :done/],
    [`[${jsonEvents('7').join(',')}`, /unterminated array of events/],
  ];
  for (const [content, message] of cases) {
    const { status, output } = check('strange', content);
    assert.equal(status, 254, output);
    assert.match(output, message);
  }
  const run = join(scratch, 'run');
  mkdirSync(run);
  writeFileSync(join(run, 'history.edn'), '');
  assert.match(
    runInProcess(checkCommand, run).output,
    /run cannot be read: EISDIR.*; its history is .*run\/history\.edn/,
  );
});

test('check rejects a history of another workload instead of treating it as empty', () => {
  const history = (value: string): string => `{:process 0, :type :invoke, :f :read, :value nil}
{:process 0, :type :ok, :f :read, :value ${value}}
`;
  const cases = [
    ['g-set', '7', /line 2: a read must return a list, not 7/],
    ['broadcast', '"7"', /line 2: a read must return a list, not "7"/],
    ['g-counter', '[7]', /line 2: a counter value must be a number, not \[7\]/],
    ['pn-counter', '"none"', /line 2: a counter value must be a number, not "none"/],
  ] as const;
  for (const [workload, value, pattern] of cases) {
    const { status, output } = check('other.edn', history(value), '-w', workload);
    assert.equal(status, 254);
    assert.match(output, pattern);
  }
});

test('the exit status of check reflects the verdict even if stdout is closed early', () => {
  const path = join(scratch, 'unread.edn');
  writeFileSync(path, edn('8'));
  const check = `"${process.execPath}" "${repositoryFile('bin/raftwright')}" check "${path}"`;
  // The reader closes the pipe before anything is written.
  const script = `{ sleep 1; ${check}; echo "status $?" >&2; } | true`;
  assert.equal(spawnSync('sh', ['-c', script], { encoding: 'utf8' }).stderr, 'status 1\n');
});

const staleRead = [
  '0 invoke write 1',
  '0 ok write 1',
  '0 invoke write 2',
  '0 ok write 2',
  '1 invoke read nil',
  '1 ok read 1',
].map((event) => event.replace(/ (\w+) (\w+) /, '\t:$1\t:$2\t'));

for (const prefix of [
  'INFO  jepsen.util - ',
  'INFO [2027-01-01 10:00:00,000] jepsen worker 0 - jepsen.util ',
  '[main] INFO jepsen.print: ',
]) {
  test(`check reads only the logged events of saved output, with the prefix "${prefix}"`, () => {
    const logged = staleRead.map((event) => prefix + event);
    const lines = [
      '[info] lein test',
      '',
      ...logged,
      'Before the failure:',
      staleRead[2],
      'Ran 1 tests',
    ];
    const { status, output } = check('saved.log', lines.join('\r\n'));
    assert.equal(status, 1, output);
    assert.match(output, / 3 operations/);

    const misspelt = lines.with(4, `${prefix}0\t:invok\t:write\t2`).join('\n');
    assert.match(check('misspelt.log', misspelt).output, /line 5: expected an event such as/);
    const twice = [...logged, 'INFO jepsen.core - Run complete, writing', ...logged].join('\n');
    assert.match(check('twice.log', twice).output, /line 8: a second test begins/);
  });
}

test('check names the first line of an unknown format, and the form that it needs', () => {
  assert.match(
    check('plain.txt', '\n\n0 invoke write 1').output,
    /line 3: .*"0 :invoke :read nil"/,
  );
});
