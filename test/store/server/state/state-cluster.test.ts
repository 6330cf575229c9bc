/**
 * Three members with their state on disk, on virtual time. Messages are lost, disks are slow and full, and
 * members restart. Writes go through the members' batches. In the end, all have the same state, and have it again after another restart.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { NodeClock } from '../../../../src/lab/simulation/node-clock.ts';
import { VirtualClock } from '../../../../src/lab/testbed/virtual-clock.ts';
import {
  asNodeId,
  createRandom,
  defaultSettings,
  membershipOf,
  nextFraction,
  nextInteger,
  type Random,
} from '../../../../src/raft/index.ts';
import { realLoop } from '../../../../src/replica/event-loop.ts';
import { Replica } from '../../../../src/replica/index.ts';
import type { Disk, DiskFile } from '../../../../src/storage/disk.ts';
import { FileStore } from '../../../../src/storage/index.ts';
import { type CommandKind, commandKinds } from '../../../../src/store/server/machine/commands.ts';
import { storedFormat, withSessions } from '../../../../src/store/server/machine/sessions.ts';
import type {
  StoreMachine,
  StoreQuery,
} from '../../../../src/store/server/machine/store-machine.ts';
import { Member } from '../../../../src/store/server/member.ts';
import { collectGarbage } from '../../../../src/store/server/state/garbage-collection.ts';
import { MemberState } from '../../../../src/store/server/state/member-state.ts';
import { isDeep } from '../../../deep.ts';
import { MemoryDisk } from '../../../storage/memory-disk.ts';
import { allAreNew } from '../all-are-new.ts';
import { drawWrite, visible } from '../store-commands.ts';

const names = ['n1', 'n2', 'n3'] as const;

/** A disk whose operations often end some turns later. */
function slow(disk: MemoryDisk, random: Random, share: number): Disk {
  const wait = async (): Promise<void> => {
    if (nextFraction(random) >= share) return;
    for (let turns = nextInteger(random, 1, 6); turns > 0; turns--) await setImmediate();
  };
  const slowFile = (file: DiskFile): DiskFile => ({
    ...file,
    write: (...data) => wait().then(() => file.write(...data)),
    sync: () => wait().then(() => file.sync()),
  });
  return {
    path: disk.path,
    acquire: () => disk.acquire(),
    release: () => disk.release(),
    list: () => disk.list(),
    read: (...where) => wait().then(() => disk.read(...where)),
    open: (name) => wait().then(async () => slowFile(await disk.open(name))),
    rename: (from, to) => wait().then(() => disk.rename(from, to)),
    remove: (name) => disk.remove(name),
    syncNames: () => disk.syncNames(),
  };
}

interface Disks {
  readonly log: MemoryDisk;
  readonly state: MemoryDisk;
}

interface Node {
  readonly disks: Disks;
  readonly machine: StoreMachine;
  readonly state: MemberState;
  readonly clock: NodeClock;
  replica: Replica<Uint8Array, StoreQuery, Uint8Array> | null;
  /** Null until the replica has started. */
  writer: Member | null;
  /** Why it has stopped by itself; null if it has not. */
  reason: string | null;
}

/** What has happened in all runs. */
const seen = { applied: 0, restarts: 0, stops: 0, received: 0, batches: 0 };

/** A failed assertion in an answer ends its call with an internal error. */
const failures = new Set<string>();

class Cluster {
  readonly #random: Random;
  readonly #clock = new VirtualClock();
  readonly #members = new Map<string, Node>();
  readonly #settings: typeof defaultSettings;
  readonly #slowShare: number;
  /** The revision of each acknowledged put, and the log index of its batch. */
  readonly #puts = new Map<number, number>();
  /** The share of messages that are lost. */
  loss = 0;

  constructor(random: Random) {
    this.#random = random;
    this.#slowShare = this.#oneOf([0, 0.3, 0.8]);
    this.#settings = {
      ...defaultSettings,
      snapshotEntries: this.#oneOf([10, 30, 100]),
      trailingEntries: this.#oneOf([2, 10]),
      maxSnapshotChunkBytes: this.#oneOf([300, 5000, 1e6]),
    };
  }

  #oneOf<Item>(items: readonly Item[]): Item {
    return items[nextInteger(this.#random, 0, items.length)] as Item;
  }

  get any(): Node {
    return this.#members.get(this.#oneOf(names)) as Node;
  }

  get all(): readonly Node[] {
    return [...this.#members.values()];
  }

  async start(name: string, disks: Disks): Promise<void> {
    const clock = new NodeClock({ clock: this.#clock, rate: 1, deferMs: 0 });
    const share = this.#slowShare;
    const state = new MemberState(slow(disks.state, this.#random, share), {
      ...{ memtableBytes: 3000, tableBytes: 3000, cacheBytes: 8000, shortKeys: 2 },
      keysBytes: this.#oneOf([0, 8000, 1e9]),
    });
    const machine = state.createMachine();
    const reclaim = async (): Promise<void> => {
      if (await state.reclaim(machine.keyspace)) member.replica?.snapshotSoon();
    };
    // It fails when the member stops.
    machine.onGarbage = () =>
      void collectGarbage(machine, realLoop)
        .then(reclaim)
        .catch(() => {});
    const member: Node = {
      disks,
      machine,
      state,
      clock,
      replica: null,
      writer: null,
      reason: null,
    };
    this.#members.set(name, member);
    member.replica = await Replica.start<Uint8Array, StoreQuery, Uint8Array>({
      id: asNodeId(name),
      membership: membershipOf(names.map(asNodeId)),
      seed: nextInteger(this.#random, 1, 2 ** 31),
      settings: this.#settings,
      machine: withSessions(machine),
      sizeOf: ({ length }) => length,
      store: new FileStore({
        disk: slow(disks.log, this.#random, share),
        ...{ node: name, format: storedFormat.command, segmentBytes: 8192 },
      }),
      clock,
      observer: {
        onHalted(reason) {
          member.reason = reason;
        },
      },
      transport: {
        send: (message) => {
          if (nextFraction(this.#random) < this.loss) return;
          if (message.kind === 'snapshotRequest' && message.isLast) seen.received++;
          const delayMs = nextInteger(this.#random, 1, 4);
          clock.after(delayMs, () => this.#members.get(message.to)?.replica?.receive(message));
        },
      },
    });
    member.writer = new Member({
      node: name,
      cluster: 'x',
      replica: member.replica,
      machine,
      clock,
    });
  }

  /** What was written is there again, as after the end of the process. */
  async restart(name: string): Promise<void> {
    const { disks, state, clock, replica, reason } = this.#members.get(name) as Node;
    clock.end();
    if (reason === null) replica?.stop();
    else seen.stops++;
    state.close().catch(() => {});
    seen.restarts++;
    await this.start(name, { log: disks.log.copy(), state: disks.state.copy() });
  }

  async advance(ms: number): Promise<void> {
    for (let passed = 0; passed < ms; passed += 5) {
      await this.#clock.advance(5);
      await setImmediate();
    }
  }

  submit(command: Uint8Array, timeoutMs: number): void {
    const kind = command[0] as CommandKind;
    const call = {
      timeoutMs,
      fail: ({ message }: { message: string }) => void failures.add(message),
    };
    this.any.writer?.command(kind, command.subarray(1), call, (_, revision, index) => {
      seen.applied++;
      if (kind !== commandKinds.put) return;
      assert.ok(!this.#puts.has(revision), 'each put has a revision of its own');
      if ([...this.#puts.values()].includes(index)) seen.batches++;
      this.#puts.set(revision, index);
    });
  }

  /** Waits until all have applied everything, and compares them. */
  async compare(): Promise<void> {
    const haveAll = (): boolean => {
      const all = this.all.map(({ replica }) => replica?.status());
      const last = all.find((status) => status?.role === 'leader')?.lastIndex;
      return all.every((status) => status?.appliedIndex === last);
    };
    let seconds = 0;
    do {
      assert.ok(++seconds < 1000, 'a member does not catch up');
      await this.advance(1000);
      // What a full disk has refused may end a member some time later.
      for (const [at, name] of names.entries()) {
        if (this.all[at]?.reason !== null) await this.restart(name);
      }
    } while (!haveAll());
    const states = [];
    for (const { machine } of this.all) {
      await collectGarbage(machine, realLoop);
      const { bytes, ...state } = (await visible(machine)) as { readonly bytes: number };
      assert.ok(bytes >= 0);
      states.push(state);
    }
    assert.deepEqual(states[1], states[0]);
    assert.deepEqual(states[2], states[0]);
  }
}

async function run(seed: number): Promise<void> {
  const random = createRandom(seed);
  const happens = (oneIn: number): boolean => nextInteger(random, 0, oneIn) === 0;
  const cluster = new Cluster(random);
  for (const name of names) {
    await cluster.start(name, { log: new MemoryDisk(), state: new MemoryDisk() });
  }
  await cluster.advance(1500);
  cluster.submit(allAreNew, 5000);
  await cluster.advance(500);
  const repair = (): void => {
    for (const { disks } of cluster.all) disks.state.onChange = () => {};
  };
  for (let step = 0; step < 60; step++) {
    if (happens(3)) cluster.loss = happens(2) ? 0 : nextFraction(random) / 2;
    for (let count = nextInteger(random, 0, 20); count > 0; count--) {
      cluster.submit(drawWrite(random, cluster.any.machine), happens(2) ? 300 : 5000);
    }
    await cluster.advance(nextInteger(random, 0, 300));
    if (happens(6)) {
      cluster.any.disks.state.onChange = () => {
        throw new Error('ENOSPC: no space left on device');
      };
    }
    if (happens(4)) repair();
    for (const [at, name] of names.entries()) {
      if (happens(cluster.all[at]?.reason === null ? 36 : 3)) await cluster.restart(name);
    }
  }
  cluster.loss = 0;
  repair();
  for (const { reason } of cluster.all) assert.match(reason ?? 'ENOSPC', /ENOSPC/);
  for (const [at, name] of names.entries()) {
    if (cluster.all[at]?.reason !== null) await cluster.restart(name);
  }
  for (const message of failures) assert.match(message, /^etcdserver: /);
  await cluster.compare();
  for (const name of names) await cluster.restart(name);
  await cluster.compare();
  for (const { replica, state } of cluster.all) {
    replica?.stop();
    await state.close();
  }
}

const seeds = isDeep ? 60 : 10;

for (let seed = 1; seed <= seeds; seed++) {
  test(`members with their state on disk agree after faults, seed ${seed}`, () => run(seed));
}

test('the runs had all faults', async () => {
  const isRare = (): boolean => Object.values(seen).some((count) => count < 5);
  // Background work pauses by real time, so a seed has different faults on different machines.
  for (let seed = seeds + 1; seed <= seeds + 100 && isRare(); seed++) await run(seed);
  assert.ok(!isRare(), JSON.stringify(seen));
});
