/** Tests which requests an ideal protocol could have answered under given faults. Times are in milliseconds. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Operation } from '../../../../src/lab/check/workloads/lin-kv.ts';
import type { FaultEvent } from '../../../../src/lab/model/faults/nemesis.ts';
import {
  type AnswersAlone,
  type AvailabilityBound,
  availabilityBound,
  type ClassifiedOperation,
  classifyOperations,
} from '../../../../src/lab/model/history/availability-bound.ts';
import { History } from '../../../../src/lab/model/history/history.ts';
import type { Grudge } from '../../../../src/lab/model/network/maelstrom-network.ts';
import type { Completion } from '../../../../src/lab/model/workload/client-operation.ts';

const write: Operation = { f: 'write', key: 0, value: 1 };
const timedOut: Completion = { type: 'info', error: 'net-timeout' };
const three = ['n0', 'n1', 'n2'];
const five = ['n0', 'n1', 'n2', 'n3', 'n4'];

interface Scenario {
  readonly nodes?: readonly string[];
  readonly latencyMs?: number;
  readonly answersAlone?: AnswersAlone;
  readonly faults: readonly (readonly [ms: number, event: FaultEvent])[];
  /** The time and node of each write. A write without a completion times out after one second. */
  readonly writes: readonly (readonly [
    ms: number,
    node: number,
    end?: readonly [number, Completion],
  ])[];
}

function classify({
  nodes = three,
  latencyMs = 0,
  answersAlone = false,
  faults,
  writes,
}: Scenario): ClassifiedOperation[] {
  const timedEvents: [ms: number, happen: (history: History) => void][] = faults.map(
    ([ms, event]) => [ms, (history) => history.fault(ms, event)],
  );
  writes.forEach(([ms, node, [endMs, completion] = [ms + 1000, timedOut]], number) => {
    const client = number * nodes.length + node;
    timedEvents.push([ms, (history) => history.invoke(ms, client, write)]);
    timedEvents.push([endMs, (history) => history.complete(endMs, client, write, completion)]);
  });
  const history = new History();
  for (const [, happen] of timedEvents.sort(([a], [b]) => a - b)) happen(history);
  return classifyOperations(history.events, {
    nodes,
    clientTimeoutMs: 1000,
    latencyMs,
    answersAlone,
  });
}

const attainability = (scenario: Scenario): string[] =>
  classify(scenario).map((each) => each.attainability);
const bound = (scenario: Scenario): AvailabilityBound => availabilityBound(classify(scenario));

/** Creates a partition event from the senders that each receiver is cut off from. */
function cut(blockedSenders: { readonly [receiver: string]: readonly string[] }): FaultEvent {
  const grudge: Grudge = new Map(
    Object.entries(blockedSenders).map(([receiver, senders]) => [receiver, new Set(senders)]),
  );
  return { f: 'start-partition', shape: 'one', grudge };
}
const healed: FaultEvent = { f: 'stop-partition' };
const kill = (...nodes: string[]): FaultEvent => ({ f: 'kill', target: 'one', nodes });
const start = (...nodes: string[]): FaultEvent => ({ f: 'start', nodes });
const restarted = (node: string): FaultEvent => ({ f: 'restarted', node, tookMs: 1 });
const pause = (...nodes: string[]): FaultEvent => ({ f: 'pause', target: 'one', nodes });
const resume = (...nodes: string[]): FaultEvent => ({ f: 'resume', nodes });
/** The only working links are n0 → n1, n1 → n2 and n2 → n0. */
const oneWayRing = cut({ n0: ['n1'], n1: ['n2'], n2: ['n0'] });

test('without faults, the availability analysis counts every request as answerable', () => {
  assert.deepEqual(
    attainability({
      faults: [],
      writes: [
        [0, 0],
        [1, 1],
        [500, 2],
      ],
    }),
    ['attainable', 'attainable', 'attainable'],
  );
});

test('requests in a one-way ring partition count as answerable, because nodes could relay messages', () => {
  const writes = [
    [10, 0],
    [10, 1],
    [10, 2],
  ] as const;
  assert.deepEqual(attainability({ faults: [[0, oneWayRing]], writes }), [
    'attainable',
    'attainable',
    'attainable',
  ]);
});

test('a request in a one-way ring counts as answerable only with time for two three-hop round trips', () => {
  const ringFor = (ms: number): string[] =>
    attainability({
      latencyMs: 20,
      faults: [
        [0, cut({ n0: ['n1', 'n2'] })],
        [100, oneWayRing],
        [100 + ms, cut({ n0: ['n1', 'n2'] })],
      ],
      writes: [[50, 0]],
    });
  assert.deepEqual(ringFor(119), ['uncertain']);
  assert.deepEqual(ringFor(120), ['attainable']);
});

test('if one node cannot send or cannot receive, only requests to that node count as unanswerable', () => {
  const writes = [
    [10, 0],
    [10, 1],
    [10, 2],
  ] as const;
  const faults = (event: FaultEvent) => [[0, event]] as const;
  const cannotReceive = faults(cut({ n0: ['n1', 'n2'] }));
  const cannotSend = faults(cut({ n1: ['n0'], n2: ['n0'] }));
  const others = ['unattainable', 'attainable', 'attainable'];
  assert.deepEqual(attainability({ faults: cannotReceive, writes }), others);
  assert.deepEqual(attainability({ faults: cannotSend, writes }), others);
});

test('a request counts as answerable if its node can receive via one peer and send via another', () => {
  const faults = [[0, cut({ n0: ['n1'], n2: ['n0'] })]] as const;
  assert.deepEqual(attainability({ faults, writes: [[10, 0]] }), ['attainable']);
});

test('requests to the minority side of a five-node partition count as unanswerable, even with relaying', () => {
  const faults = [
    [0, cut({ n0: ['n2', 'n3', 'n4'], n1: ['n2', 'n3', 'n4'], n2: ['n0', 'n1'] })],
  ] as const;
  assert.deepEqual(
    attainability({
      nodes: five,
      faults,
      writes: [
        [10, 0],
        [10, 2],
      ],
    }),
    ['unattainable', 'attainable'],
  );
});

test('requests count as unanswerable while a majority of the nodes is down', () => {
  const faults = [
    [100, kill('n1', 'n2')],
    [1500, start('n1', 'n2')],
    [1600, restarted('n1')],
  ] as const;
  assert.deepEqual(
    attainability({
      faults,
      writes: [
        [50, 0],
        [200, 0],
        [700, 0],
        [1700, 0],
      ],
    }),
    ['attainable', 'unattainable', 'attainable', 'attainable'],
  );
});

test('the answerability of a request is uncertain if the quorum depends on a node that is still restarting', () => {
  const faults = [
    [100, kill('n1', 'n2')],
    [1150, start('n1', 'n2')],
    [1250, restarted('n1')],
  ] as const;
  assert.deepEqual(attainability({ faults, writes: [[200, 0]] }), ['uncertain']);
});

test('the availability analysis treats a request as lost if its node is killed or down', () => {
  const faults = [
    [100, kill('n0')],
    [200, start('n0')],
    [300, restarted('n0')],
  ] as const;
  const scenario = (ms: number): string[] =>
    attainability({ latencyMs: 20, faults, writes: [[ms, 0]] });
  assert.deepEqual(scenario(0), ['attainable'], 'a request needs five message delays');
  assert.deepEqual(scenario(1), ['uncertain'], 'the node is killed before it can reply');
  assert.deepEqual(
    scenario(150),
    ['uncertain'],
    'a few messages are buffered while a node is down',
  );
  assert.deepEqual(scenario(300), ['attainable']);
});

test('requests count as answerable during a pause that is shorter than the client timeout', () => {
  const faults = [
    [100, pause('n0')],
    [900, resume('n0')],
  ] as const;
  assert.deepEqual(
    attainability({
      faults,
      writes: [
        [150, 0],
        [150, 1],
      ],
    }),
    ['attainable', 'attainable'],
  );
});

test('requests count as unanswerable if their node is paused for longer than the client timeout', () => {
  const faults = [
    [100, pause('n0')],
    [1900, resume('n0')],
  ] as const;
  assert.deepEqual(
    attainability({
      faults,
      writes: [
        [150, 0],
        [150, 1],
      ],
    }),
    ['unattainable', 'attainable'],
  );
});

test('a request blocked by a partition counts as answerable only if two round trips remain after the partition heals', () => {
  const healedAt = (ms: number): string[] =>
    attainability({
      latencyMs: 20,
      faults: [
        [0, cut({ n0: ['n1', 'n2'], n1: ['n0'], n2: ['n0'] })],
        [ms, healed],
      ],
      writes: [[10, 0]],
    });
  assert.deepEqual(healedAt(929), ['attainable'], '80 ms remain before the deadline');
  assert.deepEqual(healedAt(931), ['uncertain']);
  assert.deepEqual(healedAt(1011), ['unattainable']);
});

test('a request does not count as answerable if no majority stays connected for long enough', () => {
  const faults: [number, FaultEvent][] = [];
  for (let ms = 0; ms < 2000; ms += 80) {
    faults.push([ms, cut({ n0: ['n1'], n1: ['n0'] })], [ms + 40, cut({ n0: ['n2'], n2: ['n0'] })]);
  }
  assert.deepEqual(attainability({ latencyMs: 20, faults, writes: [[0, 0]] }), ['uncertain']);
  assert.deepEqual(attainability({ latencyMs: 10, faults, writes: [[0, 0]] }), ['attainable']);
});

test('the availability analysis treats the node of a single-node cluster as a majority', () => {
  const faults = [[500, pause('n0')]] as const;
  const writes = [
    [10, 0],
    [510, 0],
  ] as const;
  assert.deepEqual(attainability({ nodes: ['n0'], faults, writes }), [
    'attainable',
    'unattainable',
  ]);
});

const answers: [what: string, isAnswer: boolean, completion: Completion][] = [
  ['an ok reply', true, { type: 'ok' }],
  ['a failed precondition', true, { type: 'fail', error: [22, 'it is 4'] }],
  ['a missing key', true, { type: 'fail', error: [20, 'no such key'] }],
  ['a temporarily-unavailable error', false, { type: 'fail', error: [11, 'no leader'] }],
  ['an indefinite error', false, { type: 'info', error: [13, 'no leader any more'] }],
  ['a timeout', false, timedOut],
];

for (const [what, isAnswer, completion] of answers) {
  test(`the availability analysis counts ${what} as ${isAnswer ? 'answered' : 'unanswered'}`, () => {
    const { attainable, attained } = bound({ faults: [], writes: [[0, 0, [5, completion]]] });
    assert.deepEqual([attainable, attained], [1, isAnswer ? 1 : 0]);
  });
}

test('availabilityBound counts answerable and unanswerable requests, and groups unanswered answerable ones into bursts', () => {
  const faults = [
    [100, cut({ n0: ['n1', 'n2'] })],
    [1500, healed],
  ] as const;
  const result = bound({
    faults,
    writes: [
      [10, 0, [12, { type: 'ok' }]],
      [150, 0, [160, { type: 'ok' }]],
      [200, 0],
      [300, 1, [310, { type: 'ok' }]],
      [400, 2],
      [410, 1],
      [420, 2],
      [430, 2, [440, { type: 'ok' }]],
      [450, 2],
    ],
  });
  assert.deepEqual(result, {
    attainable: 7,
    attained: 3,
    attainedShare: 0.4286,
    unattainable: { invoked: 2, answered: 1 },
    uncertain: { invoked: 0, answered: 0 },
    missed: [
      { node: 'n2', fromMs: 400, toMs: 420, requests: 2 },
      { node: 'n1', fromMs: 410, toMs: 410, requests: 1 },
      { node: 'n2', fromMs: 450, toMs: 450, requests: 1 },
    ],
  });
  assert.equal(bound({ faults: [], writes: [] }).attainedShare, 1);
});

test('requests to a partitioned node count as answerable if the workload needs no quorum', () => {
  const faults: Scenario['faults'] = [
    [0, cut({ n0: ['n1', 'n2'] })],
    [0, { f: 'pause', target: 'one', nodes: ['n1'] }],
    [100, { f: 'kill', target: 'one', nodes: ['n2'] }],
  ];
  const writes: Scenario['writes'] = [
    [10, 0],
    [20, 1],
    [30, 2],
    [200, 2],
  ];
  const scenario = { faults, writes };
  const alone = classify({ ...scenario, answersAlone: true }).map((each) => each.attainability);
  assert.deepEqual(alone, ['attainable', 'unattainable', 'attainable', 'unattainable']);
  assert.deepEqual(
    attainability(scenario),
    Array(4).fill('unattainable'),
    'no majority is reachable',
  );
});

test('requests to a partitioned node do not count as unanswerable if only some requests need a quorum', () => {
  const scenario: Scenario = {
    faults: [[0, cut({ n0: ['n1', 'n2'], n1: ['n0'], n2: ['n0'] })]],
    writes: [
      [10, 0],
      [20, 1],
    ],
  };
  const sometimes = classify({ ...scenario, answersAlone: 'sometimes' }).map(
    (it) => it.attainability,
  );
  assert.deepEqual(sometimes, ['uncertain', 'attainable']);
  assert.deepEqual(attainability(scenario), ['unattainable', 'attainable']);
});

test('the availability analysis maps clients to nodes round-robin, for any number of clients', () => {
  const history = new History();
  // With five clients, processes 4 and 9 are the same client, which sends its requests to n1.
  for (const process of [4, 9]) {
    history.invoke(process, process, write);
    history.complete(process + 1, process, write, timedOut);
  }
  const options = { nodes: three, concurrency: 5, clientTimeoutMs: 1000, latencyMs: 0 };
  assert.deepEqual(
    classifyOperations(history.events, options).map(({ node }) => node),
    ['n1', 'n1'],
  );
});
