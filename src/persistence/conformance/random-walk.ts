/**
 * A seeded randomized test of a log store. It mixes writes, snapshots, compactions, reads, restarts and crashes, in any
 * order that the Raft core could produce.
 */

import type { Entry } from '../../raft/index.ts';
import type { StoreWrite } from '../log-store.ts';
import { type StoreRule, storeRule } from './rule.ts';
import {
  bytes,
  chunk,
  command,
  createRng,
  hardState,
  membership,
  membershipEntry,
  metaAt,
  noop,
  truncate,
  unusualNames,
} from './samples.ts';
import { assertThat, type StoreTester } from './store-tester.ts';

const stepsPerWalk = 250;

class RandomWalk {
  readonly #tester: StoreTester;
  readonly #rng: (limit: number) => number;
  /** The last log index and the commit index, according to the writes submitted so far. */
  #lastIndex = 0;
  #committedIndex = 0;
  #term = 1;
  /** The snapshot that is being received, and how much of it has arrived. */
  #receiving: { readonly index: number; readonly content: Uint8Array; offset: number } | null =
    null;
  #outcomes: Promise<void>[] = [];

  constructor(tester: StoreTester, seed: number) {
    this.#tester = tester;
    this.#rng = createRng(seed);
  }

  async run(): Promise<void> {
    for (let step = 0; step < stepsPerWalk; step++) await this.#step();
    await this.#settle();
    await this.#reopen('close');
  }

  async #step(): Promise<void> {
    const roll = this.#rng(100);
    if (roll < 60) this.#write();
    else if (roll < 70) await this.#settle();
    else if (roll < 78) await this.#save();
    else if (roll < 84) this.#compact();
    else if (roll < 92) await this.#read();
    else if (roll < 96) await this.#reopen('crash');
    else if (roll < 98) {
      await this.#settle();
      await this.#reopen('close');
    } else this.#committedIndex = this.#between(this.#committedIndex, this.#lastIndex);
  }

  /** An integer from `from` to `to`, both included. */
  #between(from: number, to: number): number {
    return from + this.#rng(to - from + 1);
  }

  #write(): void {
    const write: Partial<StoreWrite<string>> = {
      ...(this.#rng(3) === 0 ? { hardState: this.#nextHardState() } : {}),
      ...(this.#rng(4) === 0 ? this.#nextChunk() : {}),
      ...(this.#rng(4) === 0 ? this.#nextTruncation() : {}),
      entries: Array.from({ length: this.#rng(4) }, () => this.#nextEntry()),
    };
    this.#outcomes.push(this.#tester.queue(write));
  }

  #nextHardState(): ReturnType<typeof hardState> {
    this.#term += this.#rng(3);
    return hardState(this.#term, unusualNames[this.#rng(unusualNames.length + 1)] ?? null);
  }

  #nextChunk(): ReturnType<typeof chunk> {
    if (this.#receiving === null || this.#rng(5) === 0) {
      const index = this.#between(this.#committedIndex + 1, this.#lastIndex + 5);
      const content = bytes(this.#rng(3000), this.#rng(1000));
      this.#receiving = { index, content, offset: 0 };
    }
    const { index, content, offset } = this.#receiving;
    const isLast = this.#rng(2) === 0;
    const end = isLast ? content.length : this.#between(offset, content.length);
    this.#receiving.offset = end;
    if (isLast) {
      this.#receiving = null;
      this.#lastIndex = index;
      this.#committedIndex = index;
    }
    return chunk(metaAt(index), offset, content.subarray(offset, end), isLast);
  }

  #nextTruncation(): Partial<ReturnType<typeof truncate>> {
    if (this.#lastIndex === this.#committedIndex) return {};
    const from = this.#between(this.#committedIndex + 1, this.#lastIndex);
    this.#lastIndex = from - 1;
    return truncate(from);
  }

  #nextEntry(): Entry<string> {
    this.#lastIndex++;
    const index = this.#lastIndex;
    const kind = this.#rng(10);
    if (kind === 0) return noop(index, this.#term);
    if (kind === 1) return membershipEntry(index, membership(['n1'], [], unusualNames), this.#term);
    return command(index, this.#term, 'x'.repeat(this.#rng(kind === 2 ? 2000 : 20)));
  }

  /** Saves a snapshot at a random index that is both committed and durable, as a real node would. */
  async #save(): Promise<void> {
    await this.#settle();
    const { acknowledged } = this.#tester;
    const durable = acknowledged.entries.filter(({ index }) => index <= this.#committedIndex);
    const last = durable[this.#rng(durable.length)];
    if (last === undefined || last.index <= (acknowledged.snapshot?.meta.index ?? 0)) return;
    const data = bytes(this.#rng(3000), last.index);
    this.#outcomes.push(this.#tester.queueSave(metaAt(last.index, last.term), data));
  }

  #compact(): void {
    const covered = this.#tester.acknowledged.snapshot?.meta.index ?? 0;
    if (covered > 0) this.#tester.compact(this.#between(Math.max(1, covered - 20), covered));
  }

  async #read(): Promise<void> {
    const { snapshot } = this.#tester.acknowledged;
    if (snapshot === null) return;
    const { length } = snapshot.data;
    const offset = this.#between(0, length);
    const maxBytes = this.#between(1, length + 1);
    const isReplaced = this.#tester.hasPending;
    const part = await this.#tester.read(snapshot.meta.index, offset, maxBytes);
    if (part === null && isReplaced) return;
    const end = Math.min(length, offset + maxBytes);
    const isCorrect =
      part !== null &&
      Buffer.compare(part.data, snapshot.data.subarray(offset, end)) === 0 &&
      part.isLast === (end === length);
    assertThat(
      isCorrect,
      () => `wrong result for a read of ${maxBytes} bytes at offset ${offset} of ${length}`,
    );
  }

  async #settle(): Promise<void> {
    await Promise.all(this.#outcomes.splice(0));
    this.#tester.assertNoViolation();
  }

  async #reopen(shutdown: 'crash' | 'close'): Promise<void> {
    this.#outcomes = [];
    await this.#tester.reopen(shutdown);
    const { acknowledged } = this.#tester;
    this.#receiving = null;
    this.#lastIndex = acknowledged.lastIndex;
    const covered = acknowledged.snapshot?.meta.index ?? 0;
    this.#committedIndex = Math.max(covered, Math.min(this.#committedIndex, this.#lastIndex));
    this.#term = Math.max(this.#term, acknowledged.hardState.currentTerm);
  }
}

export const randomWalkRules: readonly StoreRule[] = [1, 2, 3, 4, 5].map((seed) =>
  storeRule(`random walk ${seed}: each load returns all acknowledged writes`, (tester) =>
    new RandomWalk(tester, seed).run(),
  ),
);
