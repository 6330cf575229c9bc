/** Tests how a node's timeline is derived from a trace, or from the faults in a history. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { History } from '../../../../src/lab/model/history/history.ts';
import { TraceSummarizer } from '../../../../src/lab/show/pages/report/from-trace.ts';
import { conditionsIn } from '../../../../src/lab/show/runs/from-history.ts';
import type { TraceEvent } from '../../../../src/observe/trace/format.ts';

const nodes = ['n0', 'n1', 'n2'];

function summarize(events: readonly TraceEvent[], durationMs = 100) {
  const summarizer = new TraceSummarizer(nodes);
  for (const event of events) summarizer.record(event);
  return summarizer.finish(durationMs);
}

function role(timeMs: number, node: string, name: string, term: number): TraceEvent {
  const leader = name === 'leader' ? node : null;
  return { timeMs, kind: 'role', node, role: name, term, leader, reason: 'why' };
}

test('in a report, a role starts no earlier than time 0, and lasts until the next role, a crash or the end of the run', () => {
  const { roles } = summarize([
    role(-5, 'n0', 'follower', 1),
    role(10, 'n0', 'preCandidate', 1),
    role(12, 'n0', 'leader', 2),
    role(12, 'n0', 'leader', 2),
    role(20, 'n1', 'follower', 2),
    { timeMs: 30, kind: 'crash', node: 'n0' },
    role(50, 'n0', 'follower', 2),
  ]);
  const spansOf = (node: string) =>
    roles.get(node)?.map(({ fromMs, toMs, role: name, term }) => [fromMs, toMs, name, term]);
  assert.deepEqual(spansOf('n0'), [
    [0, 10, 'follower', 1],
    [10, 12, 'pre-candidate', 1],
    [12, 30, 'leader', 2],
    [50, 100, 'follower', 2],
  ]);
  assert.deepEqual(spansOf('n1'), [[20, 100, 'follower', 2]]);
  assert.equal(spansOf('n2'), undefined);
});

test('in a report, a partition lasts until the next one, kills and pauses end per node, and instant faults have no duration', () => {
  const fault = (timeMs: number, name: string, phase: 'begin' | 'end' | 'moment', of: string[]) =>
    ({ timeMs, kind: 'fault', fault: name, phase, nodes: of, text: of.join(' ') }) as const;
  const { faults, conditions } = summarize([
    fault(10, 'partition', 'begin', ['n0']),
    fault(20, 'kill', 'begin', ['n1']),
    fault(25, 'kill', 'begin', ['n2']),
    fault(30, 'partition', 'begin', ['n2']),
    fault(40, 'kill', 'end', ['n1']),
    fault(50, 'transferLeadership', 'moment', ['n0']),
    fault(60, 'pause', 'begin', ['n0']),
    fault(70, 'partition', 'end', nodes),
    fault(75, 'kill', 'begin', ['n0']),
    fault(78, 'kill', 'end', ['n0']),
    { timeMs: 80, kind: 'broken', rule: 'a rule', node: 'n1', detail: '' },
  ]);
  assert.deepEqual(
    faults.map(({ kind, fromMs, toMs, text }) => [kind, fromMs, toMs, text]),
    [
      ['partition', 10, 30, 'n0'],
      ['kill', 20, 40, 'n1'],
      ['kill', 25, 100, 'n2'],
      ['partition', 30, 70, 'n2'],
      ['transferLeadership', 50, 50, 'n0'],
      ['pause', 60, 100, 'n0'],
      ['kill', 75, 78, 'n0'],
      ['broken rule', 80, 80, 'a rule (n1)'],
    ],
  );
  const spansOf = (node: string) =>
    conditions.get(node)?.map(({ condition, fromMs, toMs }) => [condition, fromMs, toMs]);
  assert.deepEqual(spansOf('n0'), [
    ['cut-off', 10, 30],
    ['paused', 60, 75],
    ['down', 75, 78],
  ]);
  assert.deepEqual(spansOf('n1'), [['down', 20, 40]]);
  assert.deepEqual(spansOf('n2'), [
    ['cut-off', 30, 70],
    ['down', 25, 100],
  ]);
});

test('the report marks a node as cut off only if a partition separates it from every majority', () => {
  const five = ['n0', 'n1', 'n2', 'n3', 'n4'];
  const cutOff = (groups: readonly (readonly string[])[]): string[] => {
    const history = new History();
    const groupOf = (node: string) => groups.find((group) => group.includes(node)) ?? [];
    const grudge = new Map(
      five.map((node) => [node, new Set(five.filter((other) => !groupOf(node).includes(other)))]),
    );
    history.fault(10, { f: 'start-partition', shape: 'one', grudge });
    const conditions = conditionsIn(history.events, five, 100);
    return five.filter((node) => conditions.get(node)?.length !== 0);
  };
  assert.deepEqual(cutOff([['n3'], ['n0', 'n1', 'n2', 'n4']]), ['n3']);
  assert.deepEqual(
    cutOff([
      ['n0', 'n4'],
      ['n1', 'n2', 'n3'],
    ]),
    ['n0', 'n4'],
  );
  assert.deepEqual(cutOff([['n0', 'n1'], ['n2', 'n3'], ['n4']]), five);

  const isolated = ['n2'];
  const { conditions } = summarize([
    {
      timeMs: 10,
      kind: 'fault',
      phase: 'begin',
      fault: 'partition',
      nodes,
      isolated,
      text: '',
    },
  ]);
  assert.deepEqual([...conditions.keys()], isolated, 'a trace lists the isolated nodes itself');
});

test('the report counts server messages by type, and ignores client messages and lost duplicates', () => {
  const send = (id: number, from: string, type: string): TraceEvent => ({
    timeMs: id,
    kind: 'send',
    id,
    from,
    to: 'n1',
    body: { type },
  });
  const { sends, lost } = summarize([
    send(1, 'n0', 'vote'),
    send(2, 'c7', 'read'),
    send(3, 'n2', 'vote'),
    send(4, 'n2', 'append'),
    { timeMs: 5, kind: 'lose', id: 1 },
    { timeMs: 5, kind: 'lose', id: 2 },
    { timeMs: 6, kind: 'receive', id: 3 },
    { timeMs: 7, kind: 'lose', id: 3 },
  ]);
  assert.deepEqual(sends, {
    timesMs: [1, 3, 4],
    byType: [
      ['vote', 2],
      ['append', 1],
    ],
  });
  assert.equal(lost, 1);
});

test('conditionsIn derives from a history when each node was down, starting, paused or cut off', () => {
  const history = new History();
  const grudge = new Map([
    ['n0', new Set(['n1', 'n2'])],
    ['n1', new Set(['n0'])],
  ]);
  history.fault(10, { f: 'start-partition', shape: 'one', grudge });
  history.fault(20, { f: 'kill', target: 'one', nodes: ['n1'] });
  history.fault(30, { f: 'start', nodes: ['n1'] });
  history.fault(45, { f: 'restarted', node: 'n1', tookMs: 15 });
  history.fault(50, { f: 'stop-partition' });
  history.fault(60, { f: 'pause', target: 'one', nodes: ['n2'] });
  const conditions = conditionsIn(history.events, nodes, 100);
  const spansOf = (node: string) =>
    conditions
      .get(node)
      ?.map(({ condition, fromMs, toMs, text }) => [condition, fromMs, toMs, text]);
  assert.deepEqual(spansOf('n0'), [['cut-off', 10, 50, 'cut off: receives from no node']]);
  assert.deepEqual(spansOf('n1'), [
    ['down', 20, 30, 'killed, and not restarted yet'],
    ['starting', 30, 45, 'restarted, has not answered init yet'],
  ]);
  assert.deepEqual(spansOf('n2'), [['paused', 60, 100, 'paused']]);
});
