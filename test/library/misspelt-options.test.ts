/** Misspelt options, kinds and methods, and values of the wrong type, are always reported. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../src/lab/model/time/virtual-clock.ts';
import { simulate } from '../../src/lab/simulator.ts';
import { jsonFormat, LocalNetwork, startNode, TcpNetwork } from '../../src/library/index.ts';
import { MaelstromNode } from '../../src/maelstrom/index.ts';
import { Registry, serveMetrics } from '../../src/observe/metrics/index.ts';
import { FileStore } from '../../src/persistence/index.ts';
import { connect } from '../../src/store/client/index.ts';
import { advanceUntilSettled, Sum, type SumNode } from './cluster.ts';

const singleNodeOptions = (overrides: object = {}): never => {
  const clock = new VirtualClock();
  return {
    id: 'a',
    nodes: ['a'],
    machine: () => new Sum(),
    storage: 'memory',
    clock,
    ...overrides,
  } as never;
};

const invalidOptions: readonly [more: object, message: RegExp][] = [
  [{ timeout: 100 }, /startNode: unknown option timeout: did you mean timeoutMs/],
  [{ leaseRead: true }, /did you mean leaseReads/],
  [{ maxOpenRequest: 5 }, /did you mean maxOpenRequests/],
  [{ timeoutMs: '100' }, /startNode: timeoutMs must be a number, not "100"/],
  [{ isJoining: 'no' }, /isJoining must be true or false/],
  [{ storage: { dir: 'x' } }, /storage must be/],
  [{ storage: { directroy: 'x' } }, /storage: unknown option directroy: did you mean directory/],
  [
    { settings: { snapshotEntrys: 5 } },
    /settings: unknown option snapshotEntrys: did you mean snapshotEntries/,
  ],
  [{ settings: { snapshotEntries: 0 } }, /settings: snapshotEntries must be a positive integer: 0/],
  [{ observer: { onHalt: () => {} } }, /observer: unknown option onHalt: did you mean onHalted/],
  [{ formats: { commands: jsonFormat((value) => value) } }, /did you mean command/],
  [{ formats: { command: {} } }, /formats.command must have the functions encode and decode/],
  [{ metrics: { registery: new Registry(), version: '1' } }, /did you mean registry/],
  [{ metrics: {} }, /metrics.registry must be a Registry of raftwright.metrics, got undefined/],
  [{ storage: { directory: '' } }, /storage.directory must be a non-empty path/],
  [
    { storage: { store: {} } },
    /storage.store must be a LogStore, got an object with no properties/,
  ],
  [{ network: { addresses: {} } }, /network must be a Network, such as new TcpNetwork/],
  [{ machine: async () => new Sum() }, /machine must not be async/],
];

for (const [overrides, message] of invalidOptions) {
  test(`startNode rejects the invalid options ${JSON.stringify(overrides)}`, async () => {
    await assert.rejects(startNode(singleNodeOptions(overrides)), { name: 'TypeError', message });
  });
}

test('startNode ignores unrelated properties in its options', async () => {
  const settings = { snapshotEntries: undefined };
  const others = { port: 80, name: 'x', server: {}, logLevel: 3, node: 'a' };
  const node = await startNode(singleNodeOptions({ ...others, settings }));
  await node.stop();
});

test('startNode rejects a state machine with a missing or async method', async () => {
  const { apply, query, snapshot, restore } = Sum.prototype;
  const machineOf = (methods: object): object => ({ machine: () => ({ ...methods }) });
  const cases: readonly [methods: object, message: RegExp][] = [
    [
      { apply, query, snapShot: snapshot, restore },
      /no method snapshot: did you misspell it as snapShot\?/,
    ],
    [{ aply: apply, query, snapshot, restore }, /no method apply: did you misspell it as aply\?/],
    [{ apply, query, snapshot }, /no method restore: see StateMachine/],
    [{ apply: async () => 1, query, snapshot, restore }, /machine's apply method is async/],
    [{ apply, query: async () => 1, snapshot, restore }, /machine's query method is async/],
  ];
  for (const [methods, message] of cases) {
    await assert.rejects(startNode(singleNodeOptions(machineOf(methods))), {
      name: 'TypeError',
      message,
    });
  }
  await assert.rejects(
    startNode(singleNodeOptions({ machine: () => undefined })),
    /must return a state machine/,
  );
});

test('submit rejects a misspelt operation kind instead of treating it as a query', async () => {
  const options = singleNodeOptions();
  const node: SumNode = await startNode(options);
  const submit = (operation: unknown): Promise<unknown> => node.submit(operation as never);
  await assert.rejects(
    submit({ kind: 'comand', command: 5 }),
    /operation kind must be 'command' or 'query', got "comand": did you mean command\?/,
  );
  await assert.rejects(submit({ kind: 'write', command: 5 }), /got "write"$/);
  await assert.rejects(submit({ command: 5 }), /got undefined/);
  await assert.rejects(submit(undefined), TypeError);
  await assert.rejects(submit({ kind: 'query', qeury: 'sum' }), /did you mean query/);
  await assert.rejects(
    submit({ kind: 'query', command: 5 }),
    /must have the field query instead of command/,
  );
  await assert.rejects(node.command(5, { timeout: 5 } as never), /did you mean timeoutMs/);
  const { clock } = options as { readonly clock: VirtualClock };
  assert.equal(await advanceUntilSettled(clock, node.query('sum')), 0);
});

test('public APIs other than startNode also report misspelt options', async () => {
  const addresses = { a: '127.0.0.1:7001' };
  const endpoints = [addresses.a];
  const syncCases: readonly [make: () => unknown, message: RegExp][] = [
    [() => new TcpNetwork(undefined as never), /TcpNetwork needs options: \{ addresses, listen/],
    [() => new TcpNetwork({} as never), /TcpNetwork requires the option addresses, such as/],
    [() => new TcpNetwork({ addresses: new Map() as never }), /not a Map: use Object.fromEntries/],
    [() => new TcpNetwork({ adresses: addresses } as never), /did you mean addresses/],
    [
      () => new TcpNetwork({ addresses, maxMessageByte: 5 } as never),
      /did you mean maxMessageBytes/,
    ],
    [() => new TcpNetwork({ addresses, observer: { onConnect() {} } } as never), /onConnected/],
    [
      () => new LocalNetwork({ delay: 5 } as never),
      /LocalNetwork: unknown option delay: did you mean delayMs/,
    ],
    [() => new LocalNetwork(5 as never), /LocalNetwork needs options/],
    [
      () => new FileStore({ dsik: {} } as never),
      /FileStore: unknown option dsik: did you mean disk/,
    ],
    [
      () => new MaelstromNode({ maxLineByte: 5 } as never),
      /MaelstromNode: unknown option maxLineByte/,
    ],
    [() => connect({ hosts: endpoints } as never), /endpoints: specify at least one server/],
    [
      () => connect({ endpoints, timeout: 5 } as never),
      /connect: unknown option timeout: did you mean/,
    ],
    [() => connect({ endpoints, timeoutMs: Number.NaN }), /timeoutMs must be above 0, got NaN/],
    [() => new Registry({ combinationMax: 5 } as never), /did you mean combinationsMax/],
  ];
  for (const [make, message] of syncCases) assert.throws(make, { name: 'TypeError', message });
  const asyncCases: readonly [promise: Promise<unknown>, message: RegExp][] = [
    [
      simulate({ seed: 1, plan: { node: 3 } } as never),
      /plan: unknown option node: did you mean nodes/,
    ],
    [simulate({ seed: 1, machin: () => new Sum() } as never), /did you mean machine/],
    [
      serveMetrics({ registry: new Registry(), port: 1 } as never),
      /the option basePort is required/,
    ],
    [serveMetrics({ registery: new Registry() } as never), /did you mean registry/],
  ];
  for (const [promise, message] of asyncCases) {
    await assert.rejects(promise, { name: 'TypeError', message });
  }
});
