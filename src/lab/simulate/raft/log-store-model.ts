/**
 * A reference model of what a log store must contain after a crash: a prefix of its writes that includes every
 * acknowledged write. The last write of the prefix may be partial.
 */

import type { StoredState, StoreWrite } from '../../../persistence/log-store.ts';
import { partsOf, StoredContents } from '../../../persistence/stored-contents.ts';
import type { Entry, HardState, LogIndex, SnapshotMeta } from '../../../raft/index.ts';
import { isSameValue } from '../../check/invariants/same-value.ts';

type Snapshot = NonNullable<StoredState<unknown>['snapshot']>;

interface Save {
  readonly snapshot: Snapshot;
  isAcknowledged: boolean;
}

/** The result of checking a loaded store: the unacknowledged writes that survived, or the mismatch. */
export type LoadCheckResult<Command> =
  | {
      readonly kind: 'held';
      /** The parts of unacknowledged writes that survived the crash, and were therefore loaded. */
      readonly parts: readonly StoreWrite<Command>[];
    }
  | { readonly kind: 'wrong'; readonly problem: string };

export class LogStoreModel<Command> {
  /** The state after all acknowledged writes, including the last snapshot received from a leader. */
  readonly #acknowledged: StoredContents<Command>;
  /** Writes that are not acknowledged yet. */
  readonly #pending: StoreWrite<Command>[] = [];
  #saves: Save[] = [];

  constructor(acknowledged: StoredContents<Command> = new StoredContents()) {
    this.#acknowledged = acknowledged;
  }

  /** A copy that later changes do not affect. */
  copy(): LogStoreModel<Command> {
    const copy = new LogStoreModel(this.#acknowledged.copy());
    copy.#pending.push(...this.#pending);
    copy.#saves = this.#saves.map((save) => ({ ...save }));
    return copy;
  }

  write(write: StoreWrite<Command>): void {
    this.#pending.push(write);
  }

  /** Acknowledges the oldest pending write, and returns it. */
  acknowledge(): StoreWrite<Command> | undefined {
    const write = this.#pending.shift();
    if (write !== undefined) this.#acknowledged.write(write);
    return write;
  }

  /** Records the start of a snapshot save. Returns a function to call when the store acknowledges the save. */
  saveSnapshot(meta: SnapshotMeta, data: Uint8Array): () => void {
    const save = { snapshot: { meta, data }, isAcknowledged: false };
    this.#saves.push(save);
    return () => {
      save.isAcknowledged = true;
    };
  }

  /** Records a log compaction: the store may now omit entries up to `index`, because a snapshot covers them. */
  compact(index: LogIndex): void {
    this.#acknowledged.compact(index);
  }

  /** Checks the data that a store has loaded after a crash. */
  checkLoaded(loaded: StoredState<Command>): LoadCheckResult<Command> {
    const state = this.#acknowledged.copy();
    const parts: StoreWrite<Command>[] = [];
    // Try each prefix of the unacknowledged writes. If none matches the loaded data, report how that data differs from
    // the acknowledged writes alone, which is the most useful comparison.
    const first = this.#findMismatch(state, loaded);
    let problem = first;
    for (const part of this.#pending.flatMap(partsOf)) {
      if (problem === null) break;
      state.write(part);
      parts.push(part);
      problem = this.#findMismatch(state, loaded);
    }
    if (first === null || problem === null) return { kind: 'held', parts };
    return { kind: 'wrong', problem: first };
  }

  /** Resets the model to the data that the store loaded after a restart. The store must not lose that data later. */
  restart(loaded: StoredState<Command>, parts: readonly StoreWrite<Command>[]): void {
    for (const part of parts) this.#acknowledged.write(part);
    this.#acknowledged.restart();
    this.#pending.length = 0;
    const { snapshot } = loaded;
    this.#saves = snapshot === null ? [] : [{ snapshot, isAcknowledged: true }];
  }

  #findMismatch(state: StoredContents<Command>, loaded: StoredState<Command>): string | null {
    const { hardState, snapshot: installed, entries } = state;
    if (!isSameValue(loaded.hardState, hardState)) {
      return `the loaded term and vote are ${formatHardState(loaded.hardState)}, expected ${formatHardState(hardState)}`;
    }
    const known = [installed, ...this.#saves.map(({ snapshot }) => snapshot)];
    if (!known.some((it) => isSameSnapshot(it, loaded.snapshot)) && loaded.snapshot !== null) {
      return `the log store loaded a snapshot at index ${loaded.snapshot.meta.index} that was never written`;
    }
    const saved = this.#saves.filter(({ isAcknowledged }) => isAcknowledged);
    const needed = Math.max(
      installed?.meta.index ?? 0,
      ...saved.map(({ snapshot }) => snapshot.meta.index),
    );
    const covered = loaded.snapshot?.meta.index ?? 0;
    if (covered < needed) return `the loaded snapshot is at index ${covered}, expected ${needed}`;
    return findEntryMismatch(loaded.entries, entries, covered);
  }
}

/**
 * Describes how the loaded entries differ from the expected ones, or returns null. Entries up to the snapshot index
 * `covered` may be missing, provided that the log has no gap.
 */
function findEntryMismatch<Command>(
  loaded: readonly Entry<Command>[],
  expected: readonly Entry<Command>[],
  covered: number,
): string | null {
  const last = Math.max(covered, expected.at(-1)?.index ?? 0);
  const lastLoaded = Math.max(covered, loaded.at(-1)?.index ?? 0);
  if (last !== lastLoaded) return `the loaded log ends at index ${lastLoaded}, expected ${last}`;
  const first = loaded[0]?.index ?? covered + 1;
  if (first > covered + 1)
    return `the loaded log begins at index ${first}, but the snapshot ends at ${covered}`;
  const firstExpected = expected[0]?.index ?? covered + 1;
  for (const [position, entry] of loaded.entries()) {
    const index = first + position;
    if (entry.index !== index) return `found entry ${entry.index}, expected entry ${index}`;
    // Compacted entries do not matter.
    if (index < firstExpected) continue;
    if (!isSameValue(entry, expected[index - firstExpected])) {
      return `loaded entry ${index} differs from the entry that was written`;
    }
  }
  return null;
}

function isSameSnapshot(a: Snapshot | null, b: Snapshot | null): boolean {
  if (a === null || b === null) return a === b;
  return isSameValue(a.meta, b.meta) && Buffer.compare(a.data, b.data) === 0;
}

function formatHardState({ currentTerm, votedFor }: HardState): string {
  return `${currentTerm}/${votedFor}`;
}
