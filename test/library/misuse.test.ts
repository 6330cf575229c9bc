/** Misuse of the library is reported before it causes damage. */

import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { VirtualClock } from '../../src/lab/model/time/virtual-clock.ts';
import {
  bytesFormat,
  type Links,
  LocalNetwork,
  type NetworkPlace,
  startNode,
} from '../../src/library/index.ts';
import {
  advanceUntilSettled,
  Sum,
  type SumNode,
  type SumOptions,
  startSumCluster,
} from './cluster.ts';

function singleNodeOptions(overrides: Partial<SumOptions> = {}): SumOptions {
  const clock = new VirtualClock();
  return {
    id: 'a',
    nodes: ['a'],
    machine: () => new Sum(),
    storage: 'memory',
    clock,
    ...overrides,
  };
}

const cases: readonly [rule: string, changes: Partial<SumOptions>, message: RegExp][] = [
  ['an id that is not in nodes', { id: 'x' }, /does not include this node, x.*isJoining: true/],
  ['isJoining for an initial member', { isJoining: true }, /omit isJoining/],
  ['a duplicate node name', { nodes: ['a', 'b', 'a'] }, /lists a twice/],
  ['an empty list of nodes', { nodes: [] }, /nodes must list the initial nodes/],
  ['an empty name', { id: '', nodes: [''] }, /1 to 200 characters/],
  ['several nodes without a network', { nodes: ['a', 'b'] }, /requires a network/],
  ['a name with a lone surrogate', { id: '\ud800', nodes: ['\ud800'] }, /lone surrogate/],
  ['maxOpenRequests: 0', { maxOpenRequests: 0 }, /maxOpenRequests must be a positive number: 0/],
  ['maxOpenRequests: NaN', { maxOpenRequests: Number.NaN }, /maxOpenRequests must be/],
  ['timeoutMs: 0', { timeoutMs: 0 }, /timeoutMs must be/],
  ['an invalid storage option', { storage: {} as 'memory' }, /storage must be/],
  [
    'a maxCommandBytes that exceeds the message size limit',
    { network: new LocalNetwork(), maxCommandBytes: 2 ** 30 },
    /at most half of the network's maxMessageBytes/,
  ],
  [
    'a machine instance instead of a factory',
    { machine: new Sum() as never },
    /a function that creates a state machine/,
  ],
  [
    'a cluster name that is too long',
    {
      network: new LocalNetwork(),
      nodes: ['a', ...Array.from({ length: 999 }, (_, n) => `node-${n}`)],
    },
    /set the option cluster to a name of at most/,
  ],
  [
    'a machine class instead of a factory',
    { machine: Sum as never },
    /a function that creates a state machine/,
  ],
];

for (const [rule, overrides, message] of cases) {
  test(`startNode rejects ${rule}`, async () => {
    await assert.rejects(startNode(singleNodeOptions(overrides)), { name: 'TypeError', message });
  });
}

test('startNode, command and changeMembership reject missing or invalid arguments', async () => {
  await assert.rejects(startNode(undefined as never), /startNode needs options: { id, nodes/);
  const node = await startNode(singleNodeOptions());
  await assert.rejects(node.command(1, 100 as never), /options must be an object: { timeoutMs }/);
  await assert.rejects(
    node.changeMembership('ab' as never),
    /voters must be an array of names: ab/,
  );
  await assert.rejects(node.changeMembership(['a', 'a']), /voters lists a twice/);
});

test('a node whose data directory is rejected does not register with the network', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'raftwright-'));
  let opened = 0;
  class CountingNetwork extends LocalNetwork {
    override open(endpoint: NetworkPlace): Promise<Links> {
      opened++;
      return super.open(endpoint);
    }
  }
  const start = (id: string): Promise<SumNode> =>
    startNode(
      singleNodeOptions({
        id,
        nodes: [id],
        network: new CountingNetwork(),
        storage: { directory },
      }),
    );
  const a = await start('a');
  await assert.rejects(start('a'), { name: 'StoreRefusal', problem: 'inUse' });
  await a.stop();
  await assert.rejects(start('b'), { name: 'StoreRefusal', problem: 'otherNode' });
  assert.equal(opened, 1);
  await rm(directory, { recursive: true });
});

test('the error for an unusable data directory names the directory', async () => {
  const parent = await mkdtemp(join(tmpdir(), 'raftwright-'));
  const file = join(parent, 'file');
  await writeFile(file, '');
  const network = new LocalNetwork();
  await assert.rejects(startNode(singleNodeOptions({ network, storage: { directory: file } })), {
    message: new RegExp(`cannot use storage.directory ${file}: EEXIST`),
  });
  await rm(parent, { recursive: true });
});

test('startNode rejects a state machine instance that has already been used', async () => {
  const machine = new Sum();
  let next: Sum | null = machine;
  // Returns the reused instance for the node, and a new one for the startup checks.
  const create = (): Sum => {
    const made = next ?? new Sum();
    next = null;
    return made;
  };
  const node = await startNode(singleNodeOptions({ machine: create }));
  await node.stop();
  next = machine;
  await assert.rejects(
    startNode(singleNodeOptions({ machine: create })),
    /must return a new instance on each call/,
  );
  await assert.rejects(
    startNode(singleNodeOptions({ machine: () => machine })),
    /must return a new instance/,
  );
});

test('startNode rejects a state machine whose initial state is not deterministic', async () => {
  let count = 0;
  const machine = (): Sum => {
    const sum = new Sum();
    sum.total = count++;
    return sum;
  };
  await assert.rejects(startNode(singleNodeOptions({ machine })), /initial state must be the same/);
});

test('startNode rejects a state machine whose restore merges instead of replacing', async () => {
  class Adding extends Sum {
    override total = 1;
    override restore(total: number): void {
      this.total += total;
    }
  }
  await assert.rejects(
    startNode(singleNodeOptions({ machine: () => new Adding() })),
    /does not reproduce the state/,
  );
});

test('startNode rejects a snapshot whose contents JSON would drop, and suggests a fix', async () => {
  class Names {
    names = new Map<string, number>();
    apply(name: string): number {
      return this.names.set(name, 1).size;
    }
    query(): number {
      return this.names.size;
    }
    snapshot() {
      return { names: this.names };
    }
    restore({ names }: { names: Map<string, number> }): void {
      this.names = names;
    }
  }
  const { machine: _machine, ...rest } = singleNodeOptions();
  await assert.rejects(startNode({ ...rest, machine: () => new Names() } as never), {
    name: 'TypeError',
    message:
      'a snapshot cannot be written: JSON cannot represent this value: .names is a Map: use [...map], and ' +
      'new Map(pairs) to read it. (Or give a format: formats.snapshot)',
  });
});

test('a command that would not survive a JSON round trip is rejected without effect', async () => {
  const options = singleNodeOptions();
  const node = await startNode(options);
  const untypedNode = { command: (command: unknown) => node.command(command as number) };
  await assert.rejects(
    untypedNode.command(Number.NaN),
    /it is NaN: JSON supports only finite numbers/,
  );
  await assert.rejects(
    untypedNode.command({ when: new Date(0) }),
    /\.when is a Date: use date.getTime/,
  );
  await assert.rejects(untypedNode.command([1, undefined]), /\[1\] is undefined: leave it out/);
  await assert.rejects(untypedNode.command('x'.repeat(2 ** 20)), /maxCommandBytes is 1048576/);
  assert.equal(await advanceUntilSettled(options.clock as VirtualClock, node.query('sum')), 0);
});

test('a command that its format rejects is never appended to the log', async () => {
  const options = singleNodeOptions();
  const { jsonFormat } = await import('../../src/library/index.ts');
  const command = jsonFormat((value) => {
    if (typeof value !== 'number') throw new TypeError('a command is a number');
    return value;
  });
  const node = await startNode({ ...options, formats: { command } });
  await assert.rejects(node.command('five' as never), /a command is a number$/);
  assert.equal(await advanceUntilSettled(options.clock as VirtualClock, node.command(5)), 5);
});

test('bytesFormat supports a binary state machine, and copies the bytes', async () => {
  class Bytes {
    bytes: Uint8Array = new Uint8Array(2);
    apply(command: Uint8Array): Uint8Array {
      this.bytes = command;
      return this.bytes;
    }
    query(): Uint8Array {
      return this.bytes;
    }
    snapshot(): Uint8Array {
      return this.bytes;
    }
    restore(bytes: Uint8Array): void {
      this.bytes = bytes;
    }
  }
  const clock = new VirtualClock();
  const machine = () => new Bytes();
  const base = { id: 'a', nodes: ['a'], machine, storage: 'memory', clock } as const;
  await assert.rejects(startNode(base), /it is an instance of Uint8Array: .*bytesFormat/);
  const formats = { command: bytesFormat, result: bytesFormat, snapshot: bytesFormat };
  const node = await startNode({ ...base, formats });
  const sent = Uint8Array.of(255, 0, 128);
  const response = node.command(sent);
  sent[0] = 1;
  const result = await advanceUntilSettled(clock, response);
  assert.deepEqual([...result], [255, 0, 128]);
  result[0] = 1;
  assert.deepEqual([...node.queryStale()], [255, 0, 128]);
});

test("a state machine's apply may return undefined", async () => {
  class VoidMachine {
    words: string[] = [];
    apply(word: string): void {
      this.words.push(word);
    }
    query(): void {}
    snapshot() {
      return this.words;
    }
    restore(words: string[]): void {
      this.words = words;
    }
  }
  const clock = new VirtualClock();
  const machine = () => new VoidMachine();
  const node = await startNode({ id: 'a', nodes: ['a'], machine, storage: 'memory', clock });
  assert.equal(await advanceUntilSettled(clock, node.command('x')), undefined);
});

test('LocalNetwork rejects a second node with the same name', async () => {
  const { start } = await startSumCluster();
  await assert.rejects(start('a'), /node a already exists in this network/);
});

test('an in-memory node cannot restart under the same name', async () => {
  const { clock, nodes, start } = await startSumCluster();
  await advanceUntilSettled(clock, nodes[1]?.command(1) ?? Promise.reject());
  await advanceUntilSettled(clock, nodes[1]?.stop() ?? Promise.resolve());
  await assert.rejects(start('b'), /must not restart under the same name/);
});

test('a failed startNode can be retried under the same name', async () => {
  const network = new LocalNetwork();
  const options = singleNodeOptions({ network, nodes: ['a', 'b'] });
  await assert.rejects(
    startNode({ ...options, settings: { heartbeatTicks: 1000 } }),
    /heartbeatTicks/,
  );
  const node = await startNode(options);
  await node.stop();
});

test('a data directory can be used only by its own node, and by one process at a time', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'raftwright-test-'));
  t.after(() => rm(directory, { recursive: true }));
  const storage = { directory, segmentBytes: 4096 };
  const node = await startNode(singleNodeOptions({ storage }));
  await assert.rejects(
    startNode(singleNodeOptions({ storage })),
    /in use by process [0-9]+ \(this one\)/,
  );
  await node.stop();
  const other = singleNodeOptions({ storage, id: 'b', nodes: ['b'] });
  await assert.rejects(startNode(other), /directory belongs to node a.*but this is node b/);
  const again = await startNode(singleNodeOptions({ storage }));
  await again.stop();
  assert.equal(await again.stopped, null);
});
