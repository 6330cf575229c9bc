/** A small store with all its earlier states, for corruption and repair tests. */

import assert from 'node:assert/strict';
import { FileStore } from '../../src/persistence/file-store.ts';
import type { StoredState, StoreWrite } from '../../src/persistence/log-store.ts';
import { MemoryStore } from '../../src/persistence/memory.ts';
import {
  asLogIndex,
  asNodeId,
  asTerm,
  type Entry,
  type HardState,
  type SnapshotMeta,
} from '../../src/raft/index.ts';
import type { MemoryDisk } from './memory-disk.ts';
import { nothing, textFormat } from './text-commands.ts';

export function storeOn(disk: MemoryDisk, segmentBytes: number = 4096): FileStore<string> {
  const createId = (): string => 'c0ffee';
  return new FileStore({ disk, node: 'n1', format: textFormat, segmentBytes, createId });
}

export function entry(index: number, term: number): Entry<string> {
  const command = `e${index}.${term}`;
  const position = { index: asLogIndex(index), term: asTerm(term) };
  return { kind: 'command', ...position, command, bytes: command.length };
}

export function vote(term: number, node: string): HardState {
  return { currentTerm: asTerm(term), votedFor: asNodeId(node) };
}

export function metaAt(index: number, term: number): SnapshotMeta {
  const voters = ['n1', 'n2', 'n3'].map(asNodeId);
  const membership = { voters, outgoing: [], learners: [] };
  return {
    index: asLogIndex(index),
    term: asTerm(term),
    membership: { index: asLogIndex(0), membership },
  };
}

/** Writes to a store, and records its expected state after each write. */
export class RecordingWriter {
  readonly states: StoredState<string>[] = [];
  readonly #store: FileStore<string>;
  readonly #memory = new MemoryStore<string>();

  private constructor(store: FileStore<string>) {
    this.#store = store;
  }

  static async begin(disk: MemoryDisk, segmentBytes: number): Promise<RecordingWriter> {
    const store = storeOn(disk, segmentBytes);
    await store.load();
    const writer = new RecordingWriter(store);
    await writer.#recordState();
    return writer;
  }

  async write(write: Partial<StoreWrite<string>>): Promise<void> {
    await awaitCallback((callback) => this.#store.write({ ...nothing, ...write }, callback));
    await awaitCallback((callback) => this.#memory.write({ ...nothing, ...write }, callback));
    await this.#recordState();
  }

  async entries(from: number, to: number, term: number): Promise<void> {
    for (let index = from; index <= to; index++) {
      await this.write({ entries: [entry(index, term)] });
    }
  }

  async snapshot(index: number, term: number): Promise<void> {
    const data = Buffer.from(`state at ${index}`);
    const meta = metaAt(index, term);
    await awaitCallback((callback) => this.#store.saveSnapshot(meta, data, callback));
    await awaitCallback((callback) => this.#memory.saveSnapshot(meta, data, callback));
    await this.#recordState();
  }

  /** Compacts the log up to `index`. */
  compact(index: number): void {
    this.#store.compact(asLogIndex(index));
  }

  async end(): Promise<StoredState<string>> {
    await this.#store.close();
    const last = this.states.at(-1);
    assert.ok(last !== undefined);
    return last;
  }

  async #recordState(): Promise<void> {
    this.states.push(await this.#memory.load());
  }
}

function awaitCallback(call: (callback: (failure: Error | null) => void) => void): Promise<void> {
  return new Promise((resolve, reject) => {
    call((failure) => (failure === null ? resolve() : reject(failure)));
  });
}

/** The entries that the store's snapshot does not cover. */
export function afterSnapshot({ snapshot, entries }: StoredState<string>): Entry<string>[] {
  return entries.filter(({ index }) => index > (snapshot?.meta.index ?? 0));
}

/**
 * Asserts that a recovered state contains only entries and a snapshot that were actually written, and that its term and
 * vote are not older than its entries.
 */
export function assertWasWritten(
  states: readonly StoredState<string>[],
  state: StoredState<string>,
  what: string,
): void {
  const rest = textOf(afterSnapshot(state));
  const index = state.snapshot?.meta.index ?? 0;
  const entriesAt = states.findIndex(({ entries }) => {
    return textOf(entries.filter((entry) => entry.index > index)) === rest;
  });
  assert.notEqual(entriesAt, -1, `${what}: the entries match no earlier state of the log`);
  const withSnapshot = states.filter(({ snapshot }) => textOf(snapshot) === textOf(state.snapshot));
  assert.notEqual(withSnapshot.length, 0, `${what}: the snapshot was never written`);
  const coveredEntries = new Set(withSnapshot.flatMap(({ entries }) => entries.map(textOf)));
  for (const entry of state.entries.filter((entry) => entry.index <= index)) {
    assert.ok(
      coveredEntries.has(textOf(entry)),
      `${what}: ${textOf(entry)} is not in the snapshot`,
    );
  }
  const { currentTerm, votedFor } = state.hardState;
  const votedAt = states.findLastIndex(
    // After a repair, the snapshot's term may be the only term that could be recovered.
    ({ hardState }) =>
      hardState.currentTerm === currentTerm &&
      (hardState.votedFor === votedFor ||
        (votedFor === null && state.snapshot?.meta.term === currentTerm)),
  );
  assert.ok(votedAt >= entriesAt, `${what}: the term and vote are older than the entries`);
}

function textOf(value: unknown): string {
  return JSON.stringify(value, (key, each) =>
    key === 'data' ? Buffer.from(each.data ?? Object.values(each)).toString() : each,
  );
}
