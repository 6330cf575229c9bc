/**
 * What a member takes from the others. They stop their puts when it is short of space: see gate.ts. But it may have
 * missed writes while it was away, and members of 0.3.0 or older do not stop. So it ignores what does not fit, and the
 * leader sends that again. It still votes.
 */

import type { Clock, ReplicaMessage } from '../../../replica/index.ts';
import type { Thresholds } from '../../tuning/thresholds.ts';
import type { MemberState } from '../state/member-state.ts';
import { type MemberSpace, tableFactor } from './member-space.ts';

/** What does not fit. */
export interface Lack {
  readonly kind: 'entries' | 'tables' | 'commands';
  /** How much more space it needs. */
  readonly bytes: number;
  readonly sinceMs: number;
}

type State = Pick<MemberState, 'missingBytes' | 'forgetReceiving' | 'unwrittenInMemoryBytes'>;

/** A compaction, and the entry that a snapshot needs, have at most this size. They always get to the leader's log. */
const tinyBytes = 64;

/** A lack has ended when nothing was ignored for this long, in milliseconds. */
const forgetMs = 15_000;

/** Steps that make room have this long, in milliseconds. */
const lastingMs = 3000;

export class Intake {
  readonly #space: MemberSpace;
  readonly #state: State;
  readonly #clock: Pick<Clock, 'now'>;
  readonly #thresholds: Thresholds;
  /** The snapshot that has last been arriving. */
  #snapshotIndex = 0;
  #lack: (Lack & { readonly lastMs: number }) | null = null;

  constructor(space: MemberSpace, state: State, clock: Pick<Clock, 'now'>, thresholds: Thresholds) {
    this.#space = space;
    this.#state = state;
    this.#clock = clock;
    this.#thresholds = thresholds;
  }

  get lack(): Lack | null {
    const isRecent = this.#lack !== null && this.#clock.now() - this.#lack.lastMs < forgetMs;
    return isRecent ? this.#lack : null;
  }

  /** The lack, if no step has ended it. */
  get lastingLack(): Lack | null {
    const { lack } = this;
    return lack !== null && this.#clock.now() - lack.sinceMs >= lastingMs ? lack : null;
  }

  /** How much of the leader's tables fits beside the member's own. They replace its changes in memory. */
  get tableRoomBytes(): number {
    const { availableBytes, margins } = this.#space.data;
    return availableBytes + this.#state.unwrittenInMemoryBytes - 2 * margins.floorBytes;
  }

  /** See `ReplicaOptions`. */
  hasRoomFor(message: ReplicaMessage<Uint8Array, Uint8Array>): boolean {
    const { data } = this.#space;
    switch (message.kind) {
      case 'appendRequest': {
        const bytes = message.entries.reduce((sum, entry) => sum + entry.bytes, 0);
        const isUpToDate = (message.entries.at(-1)?.index ?? 0) >= message.commitIndex;
        // Keys in memory can wait, and a compaction may be what lets them fit. A member that is behind keeps room for tables.
        const isSmall = bytes <= this.#thresholds.leastFileBytes && isUpToDate;
        const leftBytes = isSmall
          ? data.margins.floorBytes - this.#state.unwrittenInMemoryBytes
          : data.margins.deletionFloorBytes / 2;
        return this.#decide('entries', this.#lackFor(bytes, leftBytes));
      }
      case 'forwardRequest': {
        const { command } = message;
        const bytes = command.kind === 'command' ? command.command.length : 0;
        const lacking = this.#lackFor(bytes, data.margins.deletionFloorBytes / 2);
        return bytes <= tinyBytes || this.#decide('commands', lacking);
      }
      case 'snapshotRequest': {
        // The list of its tables comes first, in parts of its own.
        if (message.snapshot.index !== this.#snapshotIndex) this.#state.forgetReceiving();
        this.#snapshotIndex = message.snapshot.index;
        const { missingBytes } = this.#state;
        return missingBytes === 0 || this.#decide('tables', missingBytes - this.tableRoomBytes);
      }
      default:
        return true;
    }
  }

  /** @param leftBytes what must remain in the data directory */
  #lackFor(bytes: number, leftBytes: number): number {
    const { data, log } = this.#space;
    const ofTables = tableFactor * bytes + leftBytes - data.availableBytes;
    return Math.max(ofTables, bytes + log.margins.floorBytes - log.writableBytes);
  }

  #decide(kind: Lack['kind'], bytes: number): boolean {
    if (bytes <= 0) {
      this.#lack = null;
      return true;
    }
    this.#thresholds.onMode?.('a message finds no space');
    const lastMs = this.#clock.now();
    this.#lack = { kind, bytes, lastMs, sinceMs: this.lack?.sinceMs ?? lastMs };
    return false;
  }
}
