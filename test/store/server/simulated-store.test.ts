/**
 * The store's machine in clusters with faults on virtual time. A plain store beside it judges every
 * answer. Watching clients move from node to node, and must see each event once and in order.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { simulate } from '../../../src/lab/simulator.ts';
import type { StateMachine } from '../../../src/machine/machine.ts';
import { createRandom, nextInteger, type Random } from '../../../src/raft/index.ts';
import {
  deleteRangeRequest,
  deleteRangeResponse,
  putRequest,
  putResponse,
  rangeRequest,
} from '../../../src/store/api/kv.ts';
import { type KeyEvent, readHistory } from '../../../src/store/mvcc/history.ts';
import { atOnce } from '../../../src/store/mvcc/steps.ts';
import { batchOf, resultsIn } from '../../../src/store/server/machine/batch.ts';
import { commandKinds, commandOf } from '../../../src/store/server/machine/commands.ts';
import { decodeResult } from '../../../src/store/server/machine/results.ts';
import { StoreMachine } from '../../../src/store/server/machine/store-machine.ts';
import { isDeep } from '../../deep.ts';
import { PlainKeyspace } from '../mvcc/plain-keyspace.ts';
import { createHub, turn, WatchingClient } from './watching-client.ts';

/** Puts or deletes; `value` is absent for a deletion up to `end`. */
interface Change {
  readonly key: string;
  readonly value?: string;
  readonly end?: string;
}

/** The writes of several clients. */
type Batch = readonly Change[];

interface Answer {
  readonly revision: number;
  readonly values: readonly string[];
}

const commandFor = ({ key, value, end = '' }: Change): Uint8Array =>
  value === undefined
    ? commandOf(
        commandKinds.delete,
        deleteRangeRequest.encode({ key, rangeEnd: end, prevKv: true }),
      )
    : commandOf(commandKinds.put, putRequest.encode({ key, value, prevKv: true }));

class JudgedStore implements StateMachine<Batch, { readonly from: string }, Answer, string> {
  readonly #machine = new StoreMachine();
  readonly hub = createHub(this.#machine);
  readonly #watching: Watching;
  #plain = new PlainKeyspace();
  /** The changes so far, from which the plain store is made again after a snapshot. */
  #history: readonly Change[] = [];

  constructor(watching: Watching) {
    this.#watching = watching;
  }

  /** All events until now. Nothing is compacted. */
  get events(): readonly KeyEvent[] {
    const { revisions } = atOnce(readHistory(this.#machine.keyspace.history, 2));
    return revisions.flatMap(({ events }) => events);
  }

  apply(batch: Batch): Answer {
    const results = resultsIn(this.#machine.apply(batchOf(batch.map(commandFor))), batch.length);
    const values = batch.flatMap((change, at) => this.#judge(change, results[at]));
    this.#watching.applied(this);
    return { revision: this.#plain.revision, values };
  }

  /** Returns the values that a change has replaced. */
  #judge(change: Change, result: Uint8Array | null | undefined): string[] {
    assert.ok(result);
    const { revision, body, refusal } = decodeResult(result);
    assert.equal(refusal, null);
    const before = this.#changePlain(change);
    assert.equal(revision, this.#plain.revision);
    const answered =
      change.value === undefined
        ? deleteRangeResponse.decode(body).prevKvs
        : [putResponse.decode(body).prevKv].filter((kv) => kv !== undefined);
    assert.deepEqual(answered, before);
    return before.map((kv) => kv.value);
  }

  #changePlain(change: Change) {
    const { key, value, end = '' } = change;
    const plain = this.#plain;
    const to = value === undefined && end !== '' ? end : `${key}\0`;
    const before = plain.range(plain.revision, key, to);
    if (value === undefined) plain.commit(before.map((kv) => ({ key: kv.key })));
    else
      plain.commit([
        { key, value, lease: 0n, prevKv: false, ignoreValue: false, ignoreLease: false },
      ]);
    this.#history = [...this.#history, change];
    return before;
  }

  query({ from }: { readonly from: string }): Answer {
    const { keyspace } = this.#machine;
    const { kvs, revision } = keyspace.range(rangeRequest.create({ key: from, rangeEnd: '\0' }));
    assert.deepEqual(kvs, this.#plain.range(revision, from, null));
    return { revision, values: kvs.map(({ value }) => value) };
  }

  snapshot(): string {
    const machine = Buffer.from(this.#machine.snapshot()).toString('base64');
    return JSON.stringify({ machine, history: this.#history });
  }

  restore(snapshot: string): void {
    const { machine, history } = JSON.parse(snapshot);
    this.#machine.restore(Buffer.from(machine, 'base64'));
    this.#plain = new PlainKeyspace();
    this.#history = [];
    for (const change of history) this.#changePlain(change);
  }
}

/** The watching clients of a run, and the node that has applied the most. */
class Watching {
  readonly #random: Random;
  readonly #clients = [
    new WatchingClient('a', 'c'),
    new WatchingClient('b', 'b\0'),
    new WatchingClient('a', null),
  ];
  #newest: JudgedStore | null = null;

  constructor(seed: number) {
    this.#random = createRandom(seed);
  }

  applied(keyspace: JudgedStore): void {
    if (keyspace.hub.revision >= (this.#newest?.hub.revision ?? 0)) this.#newest = keyspace;
    const client = this.#clients[nextInteger(this.#random, 0, this.#clients.length)];
    if (nextInteger(this.#random, 0, 5) === 0) client?.moveTo(keyspace.hub);
  }

  /** Returns how many events were seen. */
  async judge(): Promise<number> {
    const newest = this.#newest;
    if (newest === null) return 0;
    for (const client of this.#clients) client.moveTo(newest.hub);
    for (let turns = 0; turns < 10; turns++) await turn();
    let count = 0;
    for (const client of this.#clients) {
      const wanted: KeyEvent[] = newest.events.filter((event) => client.wants(event));
      assert.deepEqual(client.seen, wanted);
      count += wanted.length;
    }
    return count;
  }
}

const keys = ['a', 'b', 'c', 'd'];

test('through crashes, partitions and snapshots, every answer is right', async () => {
  let ok = 0;
  let seen = 0;
  for (let seed = 1; seed <= (isDeep ? 200 : 3); seed++) {
    const watching = new Watching(seed);
    const { violation, counts } = await simulate({
      seed,
      machine: () => new JudgedStore(watching),
      workload(random) {
        const anyKey = (): string => keys[Math.floor(random() * keys.length)] ?? 'a';
        if (random() < 0.3) return { kind: 'query', query: { from: anyKey() } };
        const change = (): Change =>
          random() < 0.2 ? { key: anyKey(), end: 'd' } : { key: anyKey(), value: String(random()) };
        const length = random() < 0.3 ? 3 : 1;
        return { kind: 'command', command: Array.from({ length }, change) };
      },
      plan: {
        faultyMs: 2500,
        // Snapshots have the whole history, and must arrive in time.
        settings: { snapshotEntries: 6, trailingEntries: 2, maxSnapshotChunkBytes: 2000 },
      },
    });
    assert.equal(violation, null, `seed ${seed}: ${JSON.stringify(violation)}`);
    ok += counts.ok;
    seen += await watching.judge();
  }
  assert.ok(seen > 50, `${seen} events were seen`);
  assert.ok(ok > 50, `${ok} operations were answered`);
});
