/**
 * Simulates a power failure at any byte of a member's log and tables. The next start must recover every acknowledged
 * command, and the resulting state.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withFiles } from '../../../../src/cluster/replica/log-store-with-files.ts';
import { mountDisk } from '../../../../src/lab/model/disk/mounted-disk.ts';
import { SimulatedDisk } from '../../../../src/lab/model/disk/simulated-disk.ts';
import { nothingSurvives } from '../../../../src/lab/model/disk/survival.ts';
import { Rng } from '../../../../src/lab/model/rng.ts';
import { VirtualClock } from '../../../../src/lab/model/time/virtual-clock.ts';
import type { Disk } from '../../../../src/persistence/disk/disk.ts';
import { FileStore } from '../../../../src/persistence/index.ts';
import type { LogStore, SnapshotPart, StoreWrite } from '../../../../src/persistence/log-store.ts';
import { asLogIndex, asTerm, type SnapshotMeta } from '../../../../src/raft/index.ts';
import { load, openSnapshot, restoreParts } from '../../../../src/replica/restoring.ts';
import { putRequest } from '../../../../src/store/api/kv.ts';
import { readRange } from '../../../../src/store/mvcc/ranges.ts';
import { stepByStep } from '../../../../src/store/mvcc/steps.ts';
import { commandKinds, commandOf } from '../../../../src/store/server/machine/commands.ts';
import { StoreMachine } from '../../../../src/store/server/machine/store-machine.ts';
import { MemberState } from '../../../../src/store/server/state/member-state.ts';
import { defaultThresholds } from '../../../../src/store/tuning/thresholds.ts';
import { disksAfter } from '../../../persistence/crash-harness.ts';
import { type CrashPoint, recordDisk } from '../../../persistence/recorded-disk.ts';
import { isDeep } from '../../../support/tiers.ts';
import { keyspaceInMemory } from '../../mvcc/in-memory.ts';
import { putOf, rangeOf } from '../../mvcc/requests.ts';
import { raiseLevelCommand } from '../raise-level.ts';

const faults = { diskMs: 0, diskFailure: 0, syncFailure: 0, lostWrites: 0, looseSectors: 0.7 };
const format = { encode: (bytes: Uint8Array) => bytes, decode: (bytes: Uint8Array) => bytes };
const emptyWrite = { hardState: null, snapshotChunk: null, truncateFrom: null, entries: [] };

/** Every eighth value is large enough to be stored separately from its key. */
const valueAt = (index: number): string =>
  `value ${index}`.padEnd(index % 8 === 3 ? defaultThresholds.apartBytes : 0);

/** The command at a log index, starting at 1. */
const commandAt = (index: number): Uint8Array =>
  index === 1
    ? raiseLevelCommand
    : commandOf(commandKinds.put, putRequest.encode(putOf(`key ${index % 7}`, valueAt(index))));

const metaAt = (index: number): SnapshotMeta => ({
  index: asLogIndex(index),
  term: asTerm(1),
  membership: { index: asLogIndex(0), membership: { voters: [], outgoing: [], learners: [] } },
});

/** The two directories of a member. */
interface Disks<Kind = Disk> {
  readonly log: Kind;
  readonly state: Kind;
}

/** A log store and its state machine, combined as in a real member. */
class Node {
  readonly machine: StoreMachine;
  readonly #state: MemberState;
  readonly #files: FileStore<Uint8Array>;
  readonly #logStore: LogStore<Uint8Array>;
  index = 0;

  private constructor(disks: Disks) {
    const small = { memtableBytes: 1000, tableBytes: 1000 };
    this.#state = new MemberState(disks.state, small);
    this.machine = this.#state.machine;
    this.#files = new FileStore({ disk: disks.log, node: 'n1', format, segmentBytes: 2048 });
    this.#logStore = withFiles({ store: this.#files, machine: this.machine }).store;
  }

  static async start(disks: Disks): Promise<Node> {
    const node = new Node(disks);
    const { snapshot, entries } = await load({ store: node.#logStore, machine: node.machine });
    node.index = snapshot?.index ?? 0;
    for (const entry of entries) {
      if (entry.index > node.index && entry.kind === 'command') await node.apply(entry.command);
    }
    return node;
  }

  async apply(command: Uint8Array): Promise<void> {
    await this.machine.prepare();
    await this.machine.applyInSteps(command);
    this.index++;
  }

  async #write(write: Partial<StoreWrite<Uint8Array>>): Promise<void> {
    const failure = await new Promise<Error | null>((done) =>
      this.#logStore.write({ ...emptyWrite, ...write }, done),
    );
    assert.equal(failure, null);
  }

  async command(): Promise<void> {
    const [index, command] = [asLogIndex(this.index + 1), commandAt(this.index + 1)];
    const bytes = command.length;
    await this.#write({ entries: [{ kind: 'command', index, term: asTerm(1), command, bytes }] });
    await this.apply(command);
  }

  /** Takes a snapshot while commands continue. Returns the error if it fails. */
  async trySnapshot(): Promise<Error | null> {
    const { index } = this;
    const saved = new Promise<Error | null>((done) =>
      this.#logStore.saveSnapshotParts?.(metaAt(index), this.machine.snapshotParts(), done),
    );
    await this.command();
    const failure = await saved;
    if (failure === null) this.#logStore.compact(asLogIndex(index));
    return failure;
  }

  async snapshot(): Promise<void> {
    assert.equal(await this.trySnapshot(), null);
  }

  /** Installs a snapshot from another node, in small chunks. */
  async install(from: Node, index: number): Promise<void> {
    for (let offset = 0; ;) {
      const part = await new Promise<SnapshotPart | null>((done) =>
        from.#logStore.readSnapshot(asLogIndex(index), offset, 300, done),
      );
      assert.ok(part !== null);
      await this.#write({ snapshotChunk: { snapshot: metaAt(index), offset, ...part } });
      offset += part.data.length;
      if (part.isLast) break;
    }
    const snapshot = await openSnapshot(this.#logStore, this.machine, asLogIndex(index));
    assert.ok(snapshot !== null);
    await restoreParts(this.machine, snapshot);
    this.index = index;
  }

  async close(): Promise<void> {
    await this.#state.close();
    await this.#files.close();
  }
}

const createDisk = (): SimulatedDisk =>
  new SimulatedDisk({ clock: new VirtualClock(), rng: new Rng(1), faults });

const mounted = ({ log, state }: Disks<SimulatedDisk>): Disks => ({
  log: mountDisk(log),
  state: mountDisk(state),
});

interface NodePoint extends CrashPoint {
  readonly where: keyof Disks;
  /** The state of the member's other disk at the time of the crash. */
  readonly other: SimulatedDisk;
  /** The numbers of commands acknowledged and written, which bound how many may be recovered. */
  readonly acknowledged: number;
  readonly written: number;
}

async function recordPoints(): Promise<NodePoint[]> {
  const points: NodePoint[] = [];
  const leader = await Node.start(mounted({ log: createDisk(), state: createDisk() }));
  for (let at = 0; at < 60; at++) await leader.command();
  await leader.snapshot();
  let node: Node | null = null;
  let installing = 0;
  const disks = { log: createDisk(), state: createDisk() };
  const record = (where: keyof Disks, otherDisk: SimulatedDisk): Disk =>
    recordDisk(disks[where], (point) => {
      const acknowledged = node?.index ?? 0;
      const written = Math.max(acknowledged + 1, installing);
      points.push({ ...point, where, other: otherDisk.copy(), acknowledged, written });
    });
  node = await Node.start({ log: record('log', disks.state), state: record('state', disks.log) });
  for (let round = 0; round < 12; round++) {
    for (let at = 0; at < 3; at++) await node.command();
    await node.snapshot();
  }
  installing = 60;
  await node.install(leader, 60);
  for (let round = 0; round < 2; round++) {
    for (let at = 0; at < 3; at++) await node.command();
    await node.snapshot();
  }
  await node.close();
  await leader.close();
  return points;
}

/** Yields possible states of both disks after a crash at this point. */
function* crashesAt(point: NodePoint, rng: Rng) {
  for (const { disk, what } of disksAfter(point, rng, isDeep ? 53 : 997)) {
    const other = point.other.copy();
    other.crash(nothingSurvives);
    const isLog = point.where === 'log';
    yield { disks: isLog ? { log: disk, state: other } : { log: other, state: disk }, what };
  }
}

async function keysOf(machine: StoreMachine): Promise<unknown> {
  const { keyspace } = machine;
  const from = rangeOf('\0', '\0', { revision: Math.ceil(keyspace.revision / 2) });
  const run = (request: typeof from): Promise<unknown> =>
    stepByStep(readRange(keyspace.view(), request), () => null);
  return [await run(from), await run(rangeOf('\0', '\0'))];
}

test('a power failure at any byte of the WAL or SSTables loses no acknowledged command', async () => {
  const expected: unknown[] = [];
  const reference = new StoreMachine(keyspaceInMemory);
  for (let index = 0; index <= 70; index++) {
    if (index > 0) reference.apply(commandAt(index));
    expected.push(await keysOf(reference));
  }
  const points = await recordPoints();
  const rng = new Rng(3);
  let crashes = 0;
  for (const [at, point] of points.entries()) {
    if (!isDeep && at % 5 !== 0) continue;
    for (const { disks, what } of crashesAt(point, rng)) {
      crashes++;
      const node = await Node.start(mounted(disks)).catch((error) => {
        throw new Error(`a crash before "${what}"`, { cause: error });
      });
      const { index } = node;
      assert.ok(index >= point.acknowledged, `"${what}": ${index} of ${point.acknowledged}`);
      assert.ok(index <= point.written, `"${what}": ${index} of ${point.written}`);
      assert.deepEqual(await keysOf(node.machine), expected[index], what);
      await node.close();
    }
  }
  assert.ok(crashes > 500, `${crashes} crashes`);
});

test('a store halts when its disk is full, and recovers all data at the next start', async () => {
  const disks = { log: createDisk(), state: createDisk() };
  const node = await Node.start(mounted(disks));
  for (let at = 0; at < 5; at++) await node.command();
  await node.snapshot();
  disks.state.capacityBytes = 0;
  const writing = async (): Promise<void> => {
    for (;;) await node.command();
  };
  await assert.rejects(writing(), /ENOSPC/);
  disks.state.capacityBytes = Number.POSITIVE_INFINITY;
  const reference = new StoreMachine(keyspaceInMemory);
  for (let index = 1; index <= node.index + 1; index++) reference.apply(commandAt(index));
  await node.close();
  const again = await Node.start(mounted(disks));
  assert.equal(again.index, node.index + 1);
  assert.deepEqual(await keysOf(again.machine), await keysOf(reference));
  await again.close();
});

test('a store keeps running after a save fails with ENOSPC, if space is freed before the next command', async () => {
  const disks = { log: createDisk(), state: createDisk() };
  const node = await Node.start(mounted(disks));
  for (let at = 0; at < 5; at++) await node.command();
  disks.state.capacityBytes = 0;
  await assert.rejects(async () => node.machine.files?.save(), /ENOSPC/);
  disks.state.capacityBytes = Number.POSITIVE_INFINITY;
  for (let at = 0; at < 5; at++) await node.command();
  await node.snapshot();
  await node.close();
  const reference = new StoreMachine(keyspaceInMemory);
  for (let index = 1; index <= node.index; index++) reference.apply(commandAt(index));
  const again = await Node.start(mounted(disks));
  assert.deepEqual(await keysOf(again.machine), await keysOf(reference));
  await again.close();
});
