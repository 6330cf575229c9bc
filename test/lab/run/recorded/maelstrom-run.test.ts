/** Tests reading Maelstrom runs, with a history in Maelstrom's own format for each workload. */

import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { RunFiles } from '../../../../src/lab/run/recorded/files.ts';
import { readMaelstromRun } from '../../../../src/lab/run/recorded/maelstrom-run.ts';

const scratch = mkdtempSync(join(tmpdir(), 'raftwright-maelstrom-run-'));
after(() => rmSync(scratch, { recursive: true }));

/**
 * Creates a run from operations such as `0 :read nil, :final? true -> [0 1], :final? true`: the process, the function,
 * the invocation value and, after the arrow, the completion value. An operation without an arrow ends as `:info`.
 */
function runOf(directory: string, ...operations: readonly string[]) {
  const path = join(scratch, directory);
  mkdirSync(path, { recursive: true });
  let time = 0;
  const events = operations.flatMap((line) => {
    const [, process, f, before, type = 'ok', after] =
      /^(\d+) (:\S+) (.*?)(?: (fail)?-> (.*))?$/.exec(line) ?? [];
    const ended = after === undefined ? 'info' : type;
    const event = (type: string, value: string | undefined): string =>
      `{:index ${time}, :time ${++time}000000, :type :${type}, :process ${process}, :f ${f}, :value ${value}}\n`;
    return [event('invoke', before), event(ended, after ?? before)];
  });
  writeFileSync(join(path, 'history.edn'), events.join(''));
  writeFileSync(join(path, 'results.edn'), '{:workload {:valid? true}, :valid? true}\n');
  return readMaelstromRun(new RunFiles(path));
}

const cases: readonly (readonly [
  workload: string,
  good: readonly string[],
  bad: readonly string[],
])[] = [
  ['echo', ['0 :echo "a" -> {:echo "a", :type "echo_ok"}'], ['0 :echo "a" -> {:echo "b"}']],
  [
    'unique-ids',
    ['0 :generate nil -> "n0-1"', '1 :generate nil -> "n1-1"'],
    ['0 :generate nil -> 1', '1 :generate nil -> 1'],
  ],
  [
    'broadcast',
    ['0 :broadcast 0 -> 0', '0 :read nil, :final? true -> [0], :final? true'],
    ['0 :broadcast 0 -> 0', '0 :read nil, :final? true -> [], :final? true'],
  ],
  ['g-set', ['0 :add 0 -> 0', '0 :read nil -> [0]'], ['0 :add 0 -> 0', '0 :read nil -> []']],
  [
    'g-counter',
    ['0 :add 2 -> 2', '0 :read nil, :final? true -> 2, :final? true'],
    ['0 :add 2 -> 2', '0 :read nil, :final? true -> 3, :final? true'],
  ],
  [
    'pn-counter',
    ['0 :add -2 -> -2', '0 :read nil, :final? true -> -2, :final? true'],
    ['0 :add -2 -> -2', '0 :read nil, :final? true -> 0, :final? true'],
  ],
  [
    'txn-list-append',
    ['0 :txn [[:append 5 1]] -> [[:append 5 1]]', '1 :txn [[:r 5 nil]] -> [[:r 5 [1]]]'],
    ['0 :txn [[:append 5 1]] -> [[:append 5 1]]', '1 :txn [[:r 5 nil]] -> [[:r 5 []]]'],
  ],
  [
    'txn-rw-register',
    ['0 :txn [[:w 5 1]] -> [[:w 5 1]]', '1 :txn [[:r 5 nil]] -> [[:r 5 1]]'],
    ['0 :txn [[:w 5 1]] -> [[:w 5 1]]', '1 :txn [[:r 5 nil]] -> [[:r 5 2]]'],
  ],
  [
    'lin-kv',
    ['0 :write [0 1] -> [0 1]', '1 :read [0 nil] -> [0 1]'],
    ['0 :write [0 1] -> [0 1]', '1 :read [0 nil] -> [0 2]'],
  ],
  [
    'kafka',
    [
      '0 :poll [[:poll]] -> [[:poll {}]]',
      '0 :send [[:send "9" 1]] -> [[:send "9" [0 1]]]',
      '0 :send [[:send "9" 2]] -> [[:send "9" [1 2]]]',
      '0 :crash nil',
      '2 :assign ["9"] -> ["9"]',
      '2 :poll [[:poll]] -> [[:poll {"9" [[0 1]]}]]',
      '2 :poll [[:poll]] -> [[:poll {"9" [[1 2]]}]]',
    ],
    [
      '0 :send [[:send "9" 1]] -> [[:send "9" [0 1]]]',
      '0 :send [[:send "9" 2]] -> [[:send "9" [1 2]]]',
      '0 :assign ["9"] -> ["9"]',
      '0 :poll [[:poll]] -> [[:poll {"9" [[1 2]]}]]',
    ],
  ],
];

for (const [workload, good, bad] of cases) {
  test(`a Maelstrom ${workload} history is detected and rechecked without jepsen.log`, () => {
    const run = runOf(`by-content/${workload}-run`, ...good);
    assert.equal(run.title, `${workload} under Maelstrom`);
    assert.deepEqual([run.verdict, run.warnings], ['valid', []], run.reasons.join('\n'));
    assert.equal(run.statistics.all.ok, good.filter((line) => line.includes('->')).length);
    const other = runOf(`store/${workload}/20261221T02`, ...bad);
    assert.equal(other.verdict, 'invalid');
    assert.match(other.warnings[0] ?? '', /The two checkers differ/);
  });
}
