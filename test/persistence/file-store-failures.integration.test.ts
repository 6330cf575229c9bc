/** After any disk failure, a file store has all acknowledged data. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Rng } from '../../src/lab/model/rng.ts';
import { VirtualClock } from '../../src/lab/model/time/virtual-clock.ts';
import { noFaults } from '../../src/lab/simulate/raft/faults.ts';
import type { FileFaults } from '../../src/lab/simulate/raft/node-log-store.ts';
import { SimulatedFileStore } from '../../src/lab/simulate/raft/simulated-file-store.ts';
import type { StoredState, StoreWrite } from '../../src/persistence/log-store.ts';
import {
  asLogIndex,
  asNodeId,
  asTerm,
  type Entry,
  membershipOf,
  type SnapshotMeta,
} from '../../src/raft/index.ts';
import { textFormat } from './text-commands.ts';

const nothing: StoreWrite<string> = {
  hardState: null,
  snapshotChunk: null,
  truncateFrom: null,
  entries: [],
};

/** One incarnation: issues random operations, as a node might, until the store or the process fails. */
class Incarnation {
  readonly #store: SimulatedFileStore<string>;
  readonly #rng: Rng;
  readonly #term: number;
  #snapshot: number;
  #last: number;
  acknowledged = 0;
  hasFailed = false;

  constructor(store: SimulatedFileStore<string>, rng: Rng, state: StoredState<string>) {
    this.#store = store;
    this.#rng = rng;
    this.#snapshot = state.snapshot?.meta.index ?? 0;
    this.#last = Math.max(this.#snapshot, state.entries.at(-1)?.index ?? 0);
    this.#term = Math.max(state.hardState.currentTerm, state.entries.at(-1)?.term ?? 0) + 1;
    const hardState = { currentTerm: asTerm(this.#term), votedFor: asNodeId('n1') };
    this.#write({ hardState });
  }

  step(): void {
    const roll = this.#rng.fraction();
    if (roll < 0.6) return this.#append();
    if (roll < 0.75) return this.#truncate();
    if (roll < 0.9) return this.#save();
    this.#install();
  }

  #write(part: Partial<StoreWrite<string>>): void {
    this.#store.write({ ...nothing, ...part }, (failure) => {
      if (failure === null) this.acknowledged++;
      else this.hasFailed = true;
    });
  }

  #entry(): Entry<string> {
    const command = 'x'.repeat(this.#rng.below(200));
    const index = asLogIndex(++this.#last);
    return { kind: 'command', index, term: asTerm(this.#term), command, bytes: command.length };
  }

  #append(): void {
    const count = this.#rng.integer(1, 4);
    this.#write({ entries: Array.from({ length: count }, () => this.#entry()) });
  }

  #truncate(): void {
    if (this.#last === this.#snapshot) return;
    const from = this.#rng.integer(this.#snapshot + 1, this.#last + 1);
    this.#last = from - 1;
    this.#write({ truncateFrom: asLogIndex(from), entries: [this.#entry()] });
  }

  #meta(index: number): SnapshotMeta {
    const membership = { index: asLogIndex(0), membership: membershipOf([asNodeId('n1')]) };
    return { index: asLogIndex(index), term: asTerm(this.#term), membership };
  }

  #save(): void {
    const meta = this.#meta(this.#last);
    if (this.#last === this.#snapshot) return;
    this.#snapshot = this.#last;
    this.#store.saveSnapshot(meta, textFormat.encode(`saved at ${meta.index}`), (failure) => {
      if (failure === null) this.#store.compact(meta.index);
    });
  }

  #install(): void {
    const snapshot = this.#meta(this.#last + this.#rng.integer(1, 9));
    this.#snapshot = snapshot.index;
    this.#last = snapshot.index;
    const data = textFormat.encode(`received at ${snapshot.index}`);
    const [first, second] = [data.subarray(0, 5), data.subarray(5)];
    this.#write({ snapshotChunk: { snapshot, offset: 0, data: first, isLast: false } });
    this.#write({ snapshotChunk: { snapshot, offset: 5, data: second, isLast: true } });
  }
}

/** Runs several incarnations of a store on one disk. Returns the violations found and operation counts. */
async function runSeed(seed: number, faults: Partial<FileFaults>) {
  const clock = new VirtualClock();
  const rng = new Rng(seed);
  const complaints: string[] = [];
  let [acknowledged, failures] = [0, 0];
  const store = new SimulatedFileStore<string>({
    node: 'n1',
    clock,
    rng: new Rng(seed + 1_000_000),
    faults: { ...noFaults, files: 1, segmentBytes: 700, ...faults },
    format: textFormat,
    observer: { onDurable() {}, onSnapshot() {} },
    onBroken: (rule, detail) => complaints.push(`${rule}: ${detail}`),
    onFailedStart: () => void failures++,
    onTurn() {},
  });
  for (let number = 0; number < 6; number++) {
    let [actions, hasCrashed] = [rng.below(200), false];
    const crash = (): void => {
      hasCrashed = true;
      store.crash();
    };
    const mayContinue = (): boolean => {
      if (hasCrashed || actions-- > 0) return !hasCrashed;
      crash();
      return false;
    };
    let incarnation: Incarnation | null = null;
    void store.load(mayContinue).then(
      (state) => {
        incarnation = new Incarnation(store, rng, state);
      },
      () => {},
    );
    for (let step = 0; step < 40 && !hasCrashed; step++) {
      // Some operations are issued concurrently.
      if (step === 0 || rng.chance(0.5)) await clock.advance(30);
      if (incarnation === null || hasCrashed) continue;
      const { hasFailed }: Incarnation = incarnation;
      if (hasFailed) break;
      (incarnation as Incarnation).step();
    }
    const { acknowledged: more = 0, hasFailed = false }: Partial<Incarnation> = incarnation ?? {};
    acknowledged += more;
    if (hasFailed) failures++;
    if (!hasCrashed) crash();
  }
  return { complaints, acknowledged, failures };
}

const seeds = Number(process.env['STORE_SEEDS'] ?? 60);

async function runSeeds(faults: Partial<FileFaults>) {
  let [acknowledged, failures] = [0, 0];
  for (let seed = 1; seed <= seeds; seed++) {
    const result = await runSeed(seed, { lostWrites: 0.3, looseSectors: 0.3, ...faults });
    assert.deepEqual(result.complaints, [], `seed ${seed}`);
    acknowledged += result.acknowledged;
    failures += result.failures;
  }
  assert.ok(acknowledged > 20 * seeds, `${acknowledged} writes`);
  return failures;
}

test('FileStore keeps acknowledged writes when crashes lose unsynced data', async () => {
  assert.equal(await runSeeds({}), 0);
});

test('FileStore keeps acknowledged writes on a slow disk', async () => {
  assert.equal(await runSeeds({ diskMs: 20 }), 0);
});

test('FileStore keeps acknowledged writes when disk writes fail', async () => {
  assert.ok((await runSeeds({ diskFailure: 0.02 })) > seeds / 4);
});

test('FileStore keeps acknowledged writes when fsyncs fail', async () => {
  assert.ok((await runSeeds({ syncFailure: 0.02 })) > seeds / 4);
});

test('FileStore keeps acknowledged writes when fsyncs fail on a slow disk', async () => {
  assert.ok((await runSeeds({ diskMs: 20, syncFailure: 0.02 })) > seeds / 4);
});

test('FileStore keeps acknowledged writes when fsyncs fail and the page cache survives', async () => {
  assert.ok((await runSeeds({ syncFailure: 0.02, kills: 0.7 })) > seeds / 4);
});

test('FileStore keeps acknowledged writes when the disk repeatedly fills up', async () => {
  assert.ok((await runSeeds({ diskRoomBytes: 3000 })) > seeds / 4);
});
