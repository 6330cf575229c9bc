/**
 * Drives a store under test through several restarts. It records submitted and acknowledged writes, and checks each
 * load against them.
 */

import type { LogIndex, SnapshotMeta } from '../../raft/index.ts';
import type { LogStore, SnapshotPart, StoredState, StoreWrite } from '../log-store.ts';
import type { StoredContents } from '../stored-contents.ts';
import { ExpectedWrites } from './expected-writes.ts';
import { firstDifference } from './format.ts';

/** Opens stores for the conformance tests, all on one storage medium, such as a directory, bucket or object. */
export interface StoreHarness {
  /** Opens a store on the medium, which is empty at first. Only one store is open at a time. */
  open(): Promise<LogStore<string>>;
  /** Closes the open store gracefully. It is never called while a write is in progress. */
  close(): Promise<void>;
  /**
   * Stops the open store abruptly, like a process crash or a power failure. Unacknowledged writes may be lost.
   */
  crash(): Promise<void>;
  /** Closes the store if it is open, and deletes its underlying storage. */
  destroy(): Promise<void>;
}

export type ShutdownKind = 'close' | 'crash';

export const emptyWrite: StoreWrite<string> = {
  hardState: null,
  snapshotChunk: null,
  truncateFrom: null,
  entries: [],
};

export class StoreTester<Harness extends StoreHarness = StoreHarness> {
  readonly harness: Harness;
  readonly #expected = new ExpectedWrites();
  #store: LogStore<string>;
  #incarnation = 1;
  /** A contract violation that was detected in a callback. It is thrown later. */
  #violation: string | null = null;

  private constructor(harness: Harness, store: LogStore<string>) {
    this.harness = harness;
    this.#store = store;
  }

  /** Opens the store for the first time. */
  static async begin<Harness extends StoreHarness>(
    harness: Harness,
  ): Promise<StoreTester<Harness>> {
    const store = await harness.open();
    const tester = new StoreTester(harness, store);
    tester.#compare(await store.load(), 'a new store');
    return tester;
  }

  get acknowledged(): StoredContents<string> {
    return this.#expected.acknowledged;
  }

  get store(): LogStore<string> {
    return this.#store;
  }

  get hasPending(): boolean {
    return this.#expected.hasPending;
  }

  /**
   * Closes or crashes the store, and reopens it. It must load all acknowledged writes. After a crash, it may also load
   * a prefix of the unacknowledged ones.
   */
  async reopen(shutdown: ShutdownKind = 'crash'): Promise<StoredState<string>> {
    this.assertNoViolation();
    this.#incarnation++;
    if (shutdown === 'close') await this.harness.close();
    else await this.harness.crash();
    const store = await this.harness.open();
    this.#store = store;
    const state = await store.load();
    this.#compare(state, shutdown === 'close' ? 'after a restart' : 'after a crash');
    return state;
  }

  /** Writes, and waits for the acknowledgement. Omitted fields are left unchanged. */
  async write(parts: Partial<StoreWrite<string>>): Promise<void> {
    await this.queue(parts);
    this.assertNoViolation();
  }

  /**
   * Submits a write to the store. The promise resolves when it is acknowledged, and rejects when it fails.
   *
   * @param onAcknowledged called synchronously from the store's callback
   */
  queue(parts: Partial<StoreWrite<string>>, onAcknowledged: () => void = () => {}): Promise<void> {
    const write = { ...emptyWrite, ...parts };
    const pending = this.#expected.submit(write);
    return this.#trackCompletion(
      'a write',
      (done) => this.#store.write(write, done),
      () => {
        if (!this.#expected.acknowledge(pending)) {
          this.#violation ??= 'writes were acknowledged out of order';
        }
        onAcknowledged();
      },
    );
  }

  /** Saves a local snapshot, and waits for the acknowledgement. */
  async save(meta: SnapshotMeta, data: Uint8Array): Promise<void> {
    await this.queueSave(meta, data);
    this.assertNoViolation();
  }

  queueSave(meta: SnapshotMeta, data: Uint8Array): Promise<void> {
    const snapshot = this.#expected.submitSnapshot(meta, data);
    return this.#trackCompletion(
      'saving a snapshot',
      (done) => this.#store.saveSnapshot(meta, data, done),
      () => this.#expected.acknowledgeSnapshot(snapshot),
    );
  }

  #trackCompletion(
    what: string,
    start: (done: (failure: Error | null) => void) => void,
    onAcknowledged: () => void,
  ): Promise<void> {
    const incarnation = this.#incarnation;
    let reports = 0;
    const outcome = new Promise<void>((resolve, reject) => {
      start((failure) => {
        // Ignore callbacks from a store that has crashed.
        if (incarnation !== this.#incarnation) return;
        reports++;
        if (reports > 1) this.#violation ??= `${what} was acknowledged twice`;
        else if (failure !== null) reject(new Error(`${what} failed: ${failure.message}`));
        else {
          onAcknowledged();
          resolve();
        }
      });
    });
    outcome.catch(() => {});
    return outcome;
  }

  read(
    index: number,
    offset = 0,
    maxBytes: number = Number.POSITIVE_INFINITY,
  ): Promise<SnapshotPart | null> {
    return new Promise((resolve) => {
      this.#store.readSnapshot(index as LogIndex, offset, maxBytes, resolve);
    });
  }

  /** Reads a range of a snapshot, and asserts the returned bytes and the `isLast` flag. */
  async assertRead(
    [index, offset, maxBytes]: readonly [index: number, offset: number, maxBytes: number],
    expected: Uint8Array | null,
    isLast = true,
  ): Promise<void> {
    const what = `${maxBytes} bytes at offset ${offset} of the snapshot at ${index}`;
    const part = await this.read(index, offset, maxBytes);
    if (part === null || expected === null) {
      assertThat(part === expected, () => `${what}: ${part === null ? 'null' : 'a part'} was read`);
      return;
    }
    const difference = firstDifference(expected, part.data);
    assertThat(difference === null, () => `${what}: ${difference}`);
    assertThat(part.isLast === isLast, () => `${what}: isLast is ${part.isLast}`);
  }

  compact(index: number): void {
    this.#store.compact(index as LogIndex);
  }

  assertNoViolation(): void {
    assertThat(this.#violation === null, () => this.#violation ?? '');
  }

  #compare(state: StoredState<string>, when: string): void {
    const mismatch = this.#expected.checkLoaded(state);
    assertThat(mismatch === null, () => `${when}: ${mismatch}`);
  }
}

/** @throws Error when the condition does not hold */
export function assertThat(holds: boolean, problem: () => string): void {
  if (!holds) throw new Error(problem());
}
