import type { Effect, Entry } from '../raft/index.ts';

/** Tracks the log index of each command that the machine applies, using the core's `apply` effects. */
export class LogPosition {
  /** The batches of entries that the core has emitted and that are not fully applied yet. */
  readonly #batches: (readonly Entry<unknown>[])[] = [];
  /** The position of the next entry in the first of `#batches`. */
  #next = 0;
  #index = 0;

  /** The index of the command that was applied last; 0 before the first one. */
  get index(): number {
    return this.#index;
  }

  /** Queues the entries of `apply` effects. Call this before the effects are executed. */
  expect(effects: readonly Effect<unknown>[]): void {
    for (const effect of effects) {
      if (effect.kind === 'apply') this.#batches.push(effect.entries);
    }
  }

  /** Advances to the next command, and returns its index. */
  advance(): number {
    for (let [batch] = this.#batches; batch !== undefined; [batch] = this.#batches) {
      const entry = batch[this.#next++];
      if (this.#next >= batch.length) {
        this.#batches.shift();
        this.#next = 0;
      }
      if (entry?.kind !== 'command') continue;
      this.#index = entry.index;
      break;
    }
    return this.#index;
  }
}
