/**
 * What a member takes from the others. They stop their puts when it is short of space: see gate.ts. But it may have
 * missed writes while it was away, and members of 0.3.0 or older do not stop. So it ignores what does not fit, and the
 * leader sends that again. It still votes.
 */

import type { AppendRequest, SnapshotChunk } from '../../../raft/index.ts';
import { dataBytesIn } from '../../../replica/files-format.ts';
import type { Clock, ReplicaMessage } from '../../../replica/index.ts';
import type { Thresholds } from '../../tuning/thresholds.ts';
import type { MemberState } from '../state/member-state.ts';
import { type MemberSpace, manifestCopies, tableFactor } from './member-space.ts';

/** What does not fit. */
export interface Lack {
  readonly kind: 'entries' | 'tables' | 'commands';
  /** How much more space it needs. */
  readonly bytes: number;
  readonly sinceMs: number;
}

type State = Pick<
  MemberState,
  | 'arrivingManifestBytes'
  | 'copyBytes'
  | 'diskBytes'
  | 'missingBytes'
  | 'forgetReceiving'
  | 'unwrittenBytes'
>;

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
  /** Its size without the tables. */
  #snapshotBytes = 0;
  /** Of the last append that was decided. */
  #prevIndex = 0;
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

  /** How much of the leader's tables fits beside the member's own. They replace its entries. */
  get tableRoomBytes(): number {
    const { data, entryDebtBytes } = this.#space;
    return data.availableBytes + entryDebtBytes - 2 * data.margins.floorBytes;
  }

  /** See `ReplicaOptions`. */
  hasRoomFor(message: ReplicaMessage<Uint8Array, Uint8Array>): boolean {
    const { data } = this.#space;
    switch (message.kind) {
      case 'appendRequest': {
        const lacking = this.#lackForEntries(message);
        // It follows entries that did not fit. So it is refused for that gap, and says nothing about the lack.
        if (this.lack?.kind === 'entries' && message.prevIndex > this.#prevIndex)
          return lacking <= 0;
        this.#prevIndex = message.prevIndex;
        return this.#decide('entries', lacking);
      }
      case 'forwardRequest': {
        const { command } = message;
        const bytes = command.kind === 'command' ? command.command.length : 0;
        const lacking = this.#lackFor(bytes, data.margins.deletionFloorBytes / 2);
        return bytes <= tinyBytes || this.#decide('commands', lacking);
      }
      case 'snapshotRequest':
        return this.#hasRoomForSnapshot(message);
      default:
        return true;
    }
  }

  /** The list of its tables comes first, with the results of sessions. Both are written after the tables. */
  #hasRoomForSnapshot({ snapshot, offset, data }: SnapshotChunk): boolean {
    if (snapshot.index !== this.#snapshotIndex) this.#state.forgetReceiving();
    this.#snapshotIndex = snapshot.index;
    if (offset === 0) this.#snapshotBytes = dataBytesIn(data) ?? 0;
    const { missingBytes, arrivingManifestBytes } = this.#state;
    const { margins, isAtFloor } = this.#space.data;
    const bytes = missingBytes + this.#snapshotBytes;
    // An earlier snapshot may have filled the disk. A tiny one must still fit, because it replaces those tables.
    if (bytes <= margins.floorBytes && (missingBytes === 0 || !isAtFloor)) return true;
    // The engine keeps the manifest. Without room for its copies, the member could never remove garbage.
    const lacking = bytes + (1 + manifestCopies) * arrivingManifestBytes - this.tableRoomBytes;
    return (missingBytes === 0 && lacking <= 0) || this.#decide('tables', lacking);
  }

  #lackForEntries({ entries, commitIndex }: AppendRequest<unknown>): number {
    const { floorBytes, deletionFloorBytes } = this.#space.data.margins;
    const { leastFileBytes, shortKeys, apartBytes } = this.#thresholds;
    const { copyBytes, diskBytes, unwrittenBytes } = this.#state;
    const bytes = entries.reduce((sum, entry) => sum + entry.bytes, 0);
    const missed = entries.filter(({ index }) => index <= commitIndex).length;
    // These may be the compaction that makes room.
    if (bytes <= leastFileBytes && missed < entries.length) return this.#lackFor(bytes, floorBytes);
    if (missed === 0) return this.#lackFor(bytes, deletionFloorBytes / 2);
    // No gate has counted missed entries for this disk. Each may copy the versions that it deletes or replaces.
    const deletedBytes = Math.min(
      missed * shortKeys * apartBytes + copyBytes,
      diskBytes + unwrittenBytes,
    );
    return this.#lackFor(bytes, deletionFloorBytes / 2 + deletedBytes + tableFactor * bytes);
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
