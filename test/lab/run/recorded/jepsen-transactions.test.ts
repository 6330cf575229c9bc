/** Reads and checks transactions that Jepsen and the real Maelstrom have recorded. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MalformedHistory } from '../../../../src/lab/check/checker/index.ts';
import { txnListAppend } from '../../../../src/lab/check/workloads/txn-list-append.ts';
import { txnRwRegister } from '../../../../src/lab/check/workloads/txn-rw-register.ts';
import type { WorkloadDefinition } from '../../../../src/lab/check/workloads/workload-definition.ts';
import type { HistoryEvent } from '../../../../src/lab/model/history/history.ts';
import { checkWorkloadHistory } from '../../../../src/lab/run/harness/check-run.ts';
import { readHistoryEvents } from '../../../../src/lab/run/recorded/history-events.ts';

/** Events in Jepsen's format, with and without a record tag, interleaved with faults. */
const staleRead = `{:type :invoke, :f :txn, :value [[:append 1 5] [:r 2 nil]], :process 0, :time 1, :index 0}
{:type :ok, :f :txn, :value [[:append 1 5] [:r 2 nil]], :process 0, :time 2, :index 1}
{:type :info, :f :start-partition, :value :majority, :process :nemesis, :time 3, :index 2}
#jepsen.history.Op{:index 3, :time 4, :type :invoke, :process 1, :f :txn, :value [[:r 1 nil]]}
#jepsen.history.Op{:index 4, :time 5, :type :ok, :process 1, :f :txn, :value [[:r 1 nil]]}
`;

function eventsOf(text: string): readonly HistoryEvent[] {
  return readHistoryEvents(text, txnListAppend.functions).events;
}

function verdictOn(
  text: string,
  workload: WorkloadDefinition = txnListAppend,
): { readonly verdict: string; readonly reasons: string } {
  const context = { nodes: [], concurrency: 2, consistencyModels: [] };
  const { events, lines } = readHistoryEvents(text, workload.functions);
  const { verdict, reasons } = checkWorkloadHistory(workload, events, context, lines);
  return { verdict, reasons: reasons.join('\n') };
}

test("Jepsen micro-operations are converted to the harness's format, and faults are skipped", () => {
  const [invocation, ...others] = eventsOf(staleRead);
  assert.deepEqual(invocation, {
    time: 1,
    process: 0,
    type: 'invoke',
    f: 'txn',
    key: null,
    value: [
      ['append', 1, 5],
      ['r', 2, null],
    ],
  });
  assert.equal(others.length, 3);
});

test('a stale read in a Maelstrom history is detected, and a current read passes', () => {
  const { verdict, reasons } = verdictOn(staleRead);
  assert.equal(verdict, 'invalid');
  assert.match(reasons, /G-single-realtime: a stale read/);
  assert.match(reasons, /lines 4–5/, 'line numbers include nemesis events');
  const right = staleRead.replace(
    ':ok, :process 1, :f :txn, :value [[:r 1 nil]]',
    ':ok, :process 1, :f :txn, :value [[:r 1 [5]]]',
  );
  assert.notEqual(right, staleRead);
  assert.equal(verdictOn(right).verdict, 'valid');
});

test('a read of an unwritten value is detected in any notation of :process, :type and :f', () => {
  const clients = [...['0', '"0"', '"client-a"', ':a', 'nil', '']].map((process) =>
    process === '' ? '' : `:process ${process}, `,
  );
  for (const process of clients) {
    for (const f of [':f :txn, ', ':f :read, ', ':f "txn", ', '']) {
      const event = (type: string, value: string): string =>
        `{${process}:type ${type}, ${f}:value [[${value}]]}\n`;
      for (const [invoke, ok] of [
        [':invoke', ':ok'],
        ['"invoke"', '"ok"'],
      ] as const) {
        const text = event(invoke, ':r 5 nil') + event(ok, ':r 5 [9]');
        const { verdict, reasons } = verdictOn(text);
        assert.equal(verdict, 'invalid', text);
        assert.match(reasons, /no transaction appended 9/);
      }
    }
  }
});

test('the history parser accepts :read and :write as transaction operations, as Knossos writes them', () => {
  const text = (read: string): string => `
    {:process 0, :type :invoke, :f :write, :value [[:write :x 1]]}
    {:process 0, :type :ok, :f :write, :value [[:write :x 1]]}
    {:process 0, :type :invoke, :f :read, :value [[:read :x nil]]}
    {:process 0, :type :ok, :f :read, :value [[:read :x ${read}]]}`;
  assert.equal(verdictOn(text('1'), txnRwRegister).verdict, 'valid');
  assert.equal(verdictOn(text('2'), txnRwRegister).verdict, 'invalid');
});

test('EDN keywords and strings are distinct, as values and as keys', () => {
  const text = (written: string, read: string): string => `
    {:process 0, :type :invoke, :f :txn, :value [[:w 1 ${written}]]}
    {:process 0, :type :ok, :f :txn, :value [[:w 1 ${written}]]}
    {:process 0, :type :invoke, :f :txn, :value ([:r 1 nil])}
    {:process 0, :type :ok, :f :txn, :value ([:r 1 ${read}])}`;
  assert.equal(verdictOn(text(':a', ':a'), txnRwRegister).verdict, 'valid');
  assert.equal(verdictOn(text('"a"', ':a'), txnRwRegister).verdict, 'invalid');
});

test('a transaction history with only completions is checked without real-time order', () => {
  const ends = (read: string): string => `
    {:type :ok, :value [[:append :x 1] [:r :y ${read}]]}
    {:type :ok, :value [[:append :y 1] [:r :x [1]]]}`;
  assert.equal(verdictOn(ends('nil')).verdict, 'valid');
  assert.match(verdictOn(ends('[1]')).reasons, /G1c/);
  const begins = '{:type :invoke, :value [[:r :x nil]]}';
  assert.throws(() => eventsOf(ends('nil') + begins), /line 2: .* without invoking it/);
});

test('a transaction whose completion has different steps than its invocation is rejected', () => {
  const text = (completedSteps: string): string => `
    {:process 0, :type :invoke, :f :txn, :value [[:append 1 5] [:r 2 nil]]}
    {:process 0, :type :ok, :f :txn, :value [${completedSteps}]}`;
  assert.equal(verdictOn(text('[:append 1 5] [:r 2 []]')).verdict, 'valid');
  for (const other of ['[:append 1 6] [:r 2 []]', '[:append 1 5] [:r 3 []]', '[:append 1 5]']) {
    assert.throws(
      () => verdictOn(text(other)),
      /line 3: the steps of the response do not match the request/,
    );
  }
});

test('an EDN history may be a single list of events', () => {
  assert.equal(eventsOf(`[${staleRead}]`).length, 4);
});

test('invalid EDN and values that are not transactions are rejected', () => {
  assert.throws(() => eventsOf('{:type'), MalformedHistory);
  assert.throws(
    () => verdictOn('\n{:type :invoke, :f :create-table, :value nil, :process 0}'),
    /line 2: a transaction must be an array of steps/,
  );
});
