/** Large range deletions, compared against an in-memory state machine that deletes immediately. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createRandom, nextInteger } from '../../../../src/raft/index.ts';
import { compactionRequest, deleteRangeRequest, txnRequest } from '../../../../src/store/api/kv.ts';
import { everything } from '../../../../src/store/mvcc/ordered-map.ts';
import { stepByStep } from '../../../../src/store/mvcc/steps.ts';
import { commandKinds, commandOf } from '../../../../src/store/server/machine/commands.ts';
import { StoreMachine } from '../../../../src/store/server/machine/store-machine.ts';
import { MemberState } from '../../../../src/store/server/state/member-state.ts';
import { MemoryDisk } from '../../../persistence/memory-disk.ts';
import { isDeep } from '../../../support/tiers.ts';
import { keyspaceInMemory } from '../../mvcc/in-memory.ts';
import { compareOf, operationOf, putOf, rangeOf, txnOf } from '../../mvcc/requests.ts';
import { visibleState } from '../store-commands.ts';

type Operation = ReturnType<typeof operationOf>;

const put = (key: string, value = 'v'): Operation =>
  operationOf({ requestPut: putOf(key, value, { prevKv: true }) });
const remove = (key: string, rangeEnd: string, prevKv = false): Operation =>
  operationOf({ requestDeleteRange: { key, rangeEnd, prevKv } });
const txn = (success: Operation[], compare: ReturnType<typeof compareOf>[] = []): Uint8Array =>
  commandOf(commandKinds.txn, txnRequest.encode(txnOf({ compare, success }) as never));
const deletion = (key: string, rangeEnd: string, prevKv = false): Uint8Array =>
  commandOf(commandKinds.delete, deleteRangeRequest.encode({ key, rangeEnd, prevKv }));

const compaction = (revision: number): Uint8Array =>
  commandOf(commandKinds.compact, compactionRequest.encode({ revision }));

const options = { memtableBytes: 100_000, cacheBytes: 50_000, shortKeys: 2 };

class MachinePair {
  readonly #disk = new MemoryDisk();
  readonly events: string[] = [];
  #state = new MemberState(this.#disk, {
    ...options,
    announce: ({ kind }) => this.events.push(kind),
  });
  machine = this.#state.machine;
  readonly reference = new StoreMachine(keyspaceInMemory);

  /** Starts an on-disk and an in-memory state machine, both with the keys k100 to k199. */
  static async start(): Promise<MachinePair> {
    const pair = new MachinePair();
    await pair.#state.open(null);
    await pair.apply(txn(Array.from({ length: 100 }, (_, at) => put(`k${100 + at}`))));
    return pair;
  }

  async apply(command: Uint8Array): Promise<void> {
    await this.machine.prepare();
    const result = await this.machine.applyInSteps(command);
    assert.deepEqual(Buffer.from(result), Buffer.from(this.reference.apply(command)));
  }

  async restart(): Promise<void> {
    const [snapshot, files] = [this.machine.snapshot(), await this.#state.save()];
    await this.#state.close();
    this.#state = new MemberState(this.#disk, options);
    this.machine = this.#state.machine;
    await this.#state.open(files.manifest);
    this.machine.restore(snapshot);
  }

  /**
   * Asserts that both state machines have the same contents. Sizes are ignored: they differ until garbage is collected.
   */
  async assertSame(): Promise<void> {
    const contentsOf = async (machine: StoreMachine): Promise<object> => ({
      ...((await visibleState(machine)) as object),
      bytes: 0,
    });
    assert.deepEqual(await contentsOf(this.machine), await contentsOf(this.reference));
  }

  async collect(): Promise<void> {
    for (const { keyspace } of [this.machine, this.reference]) {
      while (await stepByStep(keyspace.collect(), () => null));
    }
  }

  async finish(): Promise<void> {
    await this.collect();
    assert.deepEqual(await visibleState(this.machine), await visibleState(this.reference));
    await this.#state.close();
  }
}

const cases = {
  'returns its pairs': [deletion('k', 'l', true)],
  'runs between other writes': [txn([put('z'), remove('k15', 'l'), remove('k', 'k15'), put('a')])],
  'has a key that its transaction reads': [
    txn([remove('k', 'l'), operationOf({ requestRange: rangeOf('k150') })]),
  ],
  'is repeated': [deletion('k', 'l'), txn([put('k150')]), deletion('k', 'l')],
  'covers an unfinished one': [deletion('k12', 'k17'), deletion('\0', '\0')],
  'is compared by a later transaction': [
    deletion('k', 'l'),
    txn([put('a')], [compareOf('k', { rangeEnd: 'l', target: 0, version: 0 })]),
  ],
};

for (const [description, commands] of Object.entries(cases)) {
  test(`keys are removed in the background for a range deletion that ${description}`, async () => {
    const pair = await MachinePair.start();
    pair.events.length = 0;
    for (const command of commands) await pair.apply(command);
    const remaining = await pair.machine.keyspace.versions.view().live.count(everything);
    assert.ok(
      remaining >= 99 && pair.events.includes('garbage'),
      `${remaining} keys are left for the background`,
    );
    await pair.restart();
    await pair.assertSame();
    await pair.finish();
    assert.ok(pair.machine.keyspace.collectedBytes > 0, 'the moved values count as collected');
  });
}

test('a very large deletion is deferred until its revision is compacted, even across a restart', async () => {
  const pair = await MachinePair.start();
  await pair.apply(txn(Array.from({ length: 10_000 }, (_, at) => put(`m${at}`))));
  await pair.apply(deletion('m', 'n'));
  await pair.apply(deletion('k', 'l'));
  await pair.restart();
  await pair.collect();
  const { deferred, versions, revision } = pair.machine.keyspace;
  assert.equal(await versions.view().old.count(everything), 200, 'only the small deletion has run');
  await pair.apply(compaction(revision));
  await pair.finish();
  assert.ok(deferred.isEmpty);
});

test('a very large range deletion can still be deferred while many small ones are pending', async () => {
  const pair = await MachinePair.start();
  await pair.apply(txn(Array.from({ length: 10_000 }, (_, at) => put(`m${at}`))));
  const puts = Array.from({ length: 100 }, (_, at) => put(`k${100 + at}x`));
  await pair.apply(txn([...puts, remove('k', 'n')]));
  const { versions, revision } = pair.machine.keyspace;
  assert.equal(await versions.view().live.count({ from: 'm', to: 'n' }), 10_000);
  await pair.apply(compaction(revision));
  await pair.finish();
});

test('the database size stays correct when a transaction deletes a key twice', async () => {
  const pair = await MachinePair.start();
  await pair.apply(txn([remove('k199', '\0'), put('k199'), remove('k199', '\0')]));
  await pair.apply(txn([put('a')]));
  await pair.apply(compaction(pair.reference.keyspace.revision));
  await pair.finish();
});

for (let seed = 1; seed <= (isDeep ? 12 : 3); seed++) {
  test(`overlapping deferred deletions match the in-memory model across restarts, seed ${seed}`, async () => {
    const random = createRandom(seed);
    const randomBelow = (below: number): number => nextInteger(random, 0, below);
    const randomKey = (): string => `k${100 + randomBelow(100)}`;
    const randomRange = (key = randomKey()): [string, string] => [
      key,
      ['', '\0', `${key}\0`][randomBelow(12)] ?? randomKey(),
    ];
    const pair = await MachinePair.start();
    const randomRevision = (): number =>
      Math.max(1, pair.reference.keyspace.revision - randomBelow(4));
    const randomOperation = (key: string): Operation => {
      const kind = randomBelow(12);
      if (kind === 0) return remove(...randomRange(), randomBelow(3) === 0);
      if (kind > 1) return put(key, 'v'.repeat(randomBelow(1200)));
      const options = {
        revision: randomBelow(2) * randomRevision(),
        countOnly: randomBelow(3) === 0,
      };
      return operationOf({ requestRange: rangeOf(...randomRange(), options) });
    };
    for (let step = 0; step < 60; step++) {
      const { keyspace } = pair.machine;
      keyspace.deferred.shouldAwait = () => randomBelow(2) === 0;
      const background = stepByStep(keyspace.collect(1 + randomBelow(5)), () => null);
      // A transaction may put each key once.
      const keys = new Set(Array.from({ length: 1 + randomBelow(30) }, randomKey));
      await pair.apply(txn([...keys].map(randomOperation)));
      await background;
      if (randomBelow(6) === 0) await pair.apply(compaction(randomRevision()));
      if (randomBelow(10) === 0) await pair.restart();
      await pair.assertSame();
    }
    await pair.apply(compaction(pair.reference.keyspace.revision));
    await pair.finish();
  });
}
