/** State machines whose code changes: versions in the log, and the nodes that they stop. */

import assert from 'node:assert/strict';
import { cp, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { VirtualClock } from '../../src/lab/model/time/virtual-clock.ts';
import {
  LocalNetwork,
  type LoggedCommand,
  type NodeOptions,
  type RaftNode,
  startNode,
} from '../../src/library/index.ts';
import { MemoryStore } from '../../src/persistence/index.ts';
import { repositoryFile } from '../support/process.ts';
import { advanceUntilSettled } from './cluster.ts';

/** Counts names. From version 3 on, a command may count by more than one: `anna*5`. */
class Tally {
  counts = new Map<string, number>();
  /** The command versions that were passed to `apply`. */
  readonly appliedVersions: (number | undefined)[] = [];

  apply(command: string, version?: number): number {
    this.appliedVersions.push(version);
    const [name = '', times = '1'] = (version ?? 0) >= 3 ? command.split('*') : [command];
    const count = this.query(name) + Number(times);
    this.counts.set(name, count);
    return count;
  }

  query(name: string): number {
    return this.counts.get(name) ?? 0;
  }

  snapshot(): [string, number][] {
    return [...this.counts];
  }

  restore(counts: [string, number][]): void {
    this.counts = new Map(counts);
  }
}

type TallyNode = RaftNode<string, string, number>;
type TallyOptions = NodeOptions<string, string, number, [string, number][]>;

interface Nodes {
  readonly clock: VirtualClock;
  /** Starts or restarts a node on its store. */
  readonly start: (
    id: string,
    machineVersion: number | null,
    overrides?: Partial<TallyOptions>,
  ) => Promise<TallyNode>;
  readonly machines: Map<string, Tally>;
}

function storedNodes(): Nodes {
  const clock = new VirtualClock();
  const network = new LocalNetwork({ delayMs: 1 });
  const machines = new Map<string, Tally>();
  const stores = new Map<string, MemoryStore<LoggedCommand>>();
  let seed = 1;
  const start: Nodes['start'] = (id, machineVersion, overrides = {}) => {
    const store = stores.get(id) ?? new MemoryStore<LoggedCommand>();
    stores.set(id, store);
    machines.delete(id);
    return startNode<string, string, number, [string, number][]>({
      id,
      nodes: ['a', 'b', 'c'],
      machine: () => {
        const machine = new Tally();
        // startNode creates a second machine, to test `restore`.
        if (!machines.has(id)) machines.set(id, machine);
        return machine;
      },
      storage: { store },
      network,
      clock,
      seed: seed++,
      ...(machineVersion === null ? {} : { machineVersion }),
      ...overrides,
    });
  };
  return { clock, start, machines };
}

const reject = (): Promise<never> => Promise.reject(new Error('node not found'));

test('apply receives a new state machine version only once every member runs that version', async () => {
  const { clock, start, machines } = storedNodes();
  const nodes = await Promise.all(['a', 'b', 'c'].map((id) => start(id, 2)));
  await advanceUntilSettled(clock, nodes[0]?.command('anna') ?? reject());
  await clock.advance(4000);
  assert.deepEqual(
    nodes.map((node) => node.commandVersion),
    [2, 2, 2],
  );
  await advanceUntilSettled(clock, nodes[0]?.command('ben') ?? reject());
  // Upgrade one node at a time, while the others keep serving.
  for (const [position, id] of ['a', 'b', 'c'].entries()) {
    assert.equal(nodes[0]?.commandVersion, 2);
    await advanceUntilSettled(clock, nodes[position]?.stop() ?? reject());
    nodes[position] = await start(id, 3);
    await advanceUntilSettled(clock, nodes[position]?.command('anna*5') ?? reject());
    await clock.advance(4000);
  }
  assert.equal(nodes[1]?.commandVersion, 3);
  assert.equal(await advanceUntilSettled(clock, nodes[1]?.command('anna*5') ?? reject()), 11);
  assert.equal(await advanceUntilSettled(clock, nodes[2]?.query('anna*5') ?? reject()), 2);
  assert.equal(machines.get('c')?.appliedVersions.at(-1), 3);
  assert.ok(machines.get('c')?.appliedVersions.includes(2), 'older commands keep their version');
});

test('a node with an outdated state machine version refuses to start, and leaves its log intact', async () => {
  const { clock, start } = storedNodes();
  const nodes = await Promise.all(['a', 'b', 'c'].map((id) => start(id, 3)));
  await clock.advance(4000);
  await advanceUntilSettled(clock, nodes[0]?.command('anna*5') ?? reject());
  await clock.advance(1000);
  await advanceUntilSettled(clock, nodes[2]?.stop() ?? reject());
  const message =
    /the log has commands of machine version 3, but this node \(c\) runs version 2: upgrade it/;
  await assert.rejects(start('c', 2), message);
  await assert.rejects(start('c', null), /runs a machine without a version: upgrade it/);
  const upgraded = await start('c', 3);
  assert.equal(await advanceUntilSettled(clock, upgraded.query('anna')), 5);
});

test('a running node with an outdated state machine version refuses commands of a newer version', async () => {
  const { clock, start } = storedNodes();
  const nodes = await Promise.all(['a', 'b', 'c'].map((id) => start(id, 3)));
  await clock.advance(4000);
  const [follower, other] = nodes.filter((node) => node.leader !== node.id);
  assert.ok(follower && other);
  await advanceUntilSettled(clock, follower.stop());
  const older = await start(follower.id, 2);
  await advanceUntilSettled(clock, other.command('anna*5'));
  await clock.advance(1000);
  assert.match(
    (await older.stopped) ?? '',
    /the log has commands of machine version 3, .* runs version 2/,
  );
  assert.equal(
    await advanceUntilSettled(clock, other.query('anna')),
    5,
    'the other nodes keep serving',
  );
});

test('a snapshot records the version of the state machine that wrote it', async () => {
  const { clock, start } = storedNodes();
  const settings = { snapshotEntries: 5, trailingEntries: 1 };
  const options = { nodes: ['a'], settings };
  const node = await start('a', 2, options);
  for (let count = 0; count < 20; count++) await advanceUntilSettled(clock, node.command('anna'));
  await clock.advance(1000);
  assert.ok(node.status().snapshotIndex > 0);
  await node.stop();
  await assert.rejects(
    start('a', 1, options),
    /has a snapshot of machine version 2, .* runs version 1/,
  );
  const again = await start('a', 2, options);
  assert.equal(await advanceUntilSettled(clock, again.query('anna')), 20);
});

test('a data directory written by 0.1.0 opens with or without machineVersion', async (t) => {
  const parent = await mkdtemp(join(tmpdir(), 'raftwright-released-'));
  t.after(() => rm(parent, { recursive: true }));
  for (const version of [{}, { machineVersion: 3 }]) {
    const directory = join(parent, `${version.machineVersion}`);
    await cp(repositoryFile('test/library/released-store'), directory, { recursive: true });
    const start = (): Promise<TallyNode> =>
      startNode<string, string, number, [string, number][]>({
        id: 'a',
        nodes: ['a'],
        machine: () => new Tally(),
        storage: { directory },
        timeoutMs: 60_000,
        ...version,
      });
    const node = await start();
    assert.equal(await node.query('anna'), 10);
    assert.equal(await node.command('ben'), 21);
    await node.stop();
    const again = await start();
    assert.equal(await again.query('ben'), 21);
    await again.stop();
  }
});

test('startNode rejects an invalid machineVersion', async () => {
  const { start } = storedNodes();
  for (const version of [0, 1.5, -1, Number.NaN, '2' as never]) {
    await assert.rejects(start('a', version), /machineVersion must be a positive integer/);
  }
});
