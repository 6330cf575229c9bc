/**
 * Backpressure for a full disk: a member drops entries and snapshot chunks that do not fit, and the leader resends
 * them. The member still votes.
 */

import { dataBytesIn } from '../../../cluster/replica/files-format.ts';
import type { SnapshotChunk } from '../../../raft/index.ts';
import type { ReplicaMessage, SessionCommand } from '../../../replica/index.ts';
import { commandKinds } from '../machine/commands.ts';
import type { Member } from '../member/member.ts';
import type { MemberState } from '../state/member-state.ts';
import { decide } from './pressure.ts';
import { requestCopies } from './size-estimate.ts';
import type { Volumes } from './volume.ts';

/** The kind of data that does not fit, and how many bytes are missing for it. */
export interface Shortfall {
  readonly kind: 'entries' | 'tables';
  readonly bytes: number;
}

export interface IntakeOptions {
  readonly member: Member;
  readonly volumes: Volumes;
  readonly state: Omit<MemberState, 'machine'>;
}

/** The number of manifest copies to leave space for: one each for a flush, a merge and a snapshot. */
export const manifestCopies = 3;

/**
 * The disk space that a command needs. Short commands that change no key count as zero, so that the commands that free
 * space are always accepted: compactions, and the empty entry that allows a new snapshot.
 */
function costOf(sent: SessionCommand<Uint8Array>): number {
  if (sent.kind !== 'command') return 0;
  const { length, 0: kind = 0 } = sent.command;
  return length <= 64 && kind > commandKinds.txn ? 0 : requestCopies * length;
}

export class Intake {
  readonly #options: IntakeOptions;
  /** The snapshot that most recently began to arrive, and its size without the tables. */
  #snapshot = { index: 0, bytes: 0 };
  /** The space needed by the last Raft message dropped for lack of space, and the last log index at that time. */
  #dropped: (Shortfall & { readonly lastIndex: number }) | null = null;

  constructor(options: IntakeOptions) {
    this.#options = options;
  }

  get shortfall(): Shortfall | null {
    const dropped = this.#dropped;
    if (dropped === null) return null;
    if (dropped.lastIndex !== this.#options.member.replica.status().lastIndex) return null;
    const bytes = dropped.bytes - this.availableBytesFor(dropped.kind);
    return bytes > 0 ? { kind: dropped.kind, bytes } : null;
  }

  /** The index of the snapshot that most recently began to arrive, or 0. */
  get snapshotIndex(): number {
    return this.#snapshot.index;
  }

  availableBytesFor(kind: Shortfall['kind']): number {
    const { data, log } = this.#options.volumes;
    if (kind === 'tables') return data.availableBytesFor('tables');
    return Math.min(data.availableBytesFor('entries'), log.availableBytesFor('entries'));
  }

  /** Whether there is enough disk space to accept this Raft message: see `ReplicaOptions`. */
  hasSpaceFor(message: ReplicaMessage<Uint8Array, Uint8Array>): boolean {
    // The sender has admitted the command on the basis of this member's last report, which may be outdated.
    if (message.kind === 'forwardRequest') return this.#fits('entries', costOf(message.command));
    if (message.kind === 'snapshotRequest')
      return this.#admit('tables', this.#remainingSnapshotBytes(message));
    if (message.kind !== 'appendRequest') return true;
    let bytes = 0;
    for (const entry of message.entries)
      if (entry.kind === 'command') bytes += costOf(entry.command);
    return this.#admit('entries', bytes);
  }

  /**
   * The disk space needed for the rest of a snapshot. A snapshot starts with the list of its tables, which stays in
   * memory until all tables have arrived.
   */
  #remainingSnapshotBytes({ snapshot: { index }, offset, data }: SnapshotChunk): number {
    const { state } = this.#options;
    if (index !== this.#snapshot.index) state.forgetReceiving();
    if (offset === 0) this.#snapshot = { index, bytes: dataBytesIn(data) ?? 0 };
    return state.missingBytes + manifestCopies * this.#snapshot.bytes + this.#learnerHeadroomBytes;
  }

  /**
   * The extra space that a learner needs to accept deletions once it has installed the arriving tables. Without that
   * space it must not catch up: it would be promoted, and a quorum that needs it could never free space again.
   */
  get #learnerHeadroomBytes(): number {
    const { member, state, volumes } = this.#options;
    const sizes = state.arrivingTables.map(({ bytes }) => bytes);
    const voters: readonly string[] = member.replica.status().membership.voters;
    if (sizes.length === 0 || voters.includes(member.node)) return 0;
    const { measurements, decision } = volumes.data;
    const dataBytes = sizes.reduce((sum, bytes) => sum + bytes);
    const installed = {
      ...measurements,
      // The tables that have arrived count neither as this member's files nor as free space yet.
      ownBytes: measurements.ownBytes + dataBytes - state.missingBytes,
      dataBytes,
      largestTableBytes: sizes.reduce((a, b) => Math.max(a, b)),
    };
    const { floors } = decide(installed, member.thresholds);
    return Math.max(0, floors.deletions - decision.floors.tables - state.diskBytes);
  }

  #fits(kind: Shortfall['kind'], bytes: number): boolean {
    const { data, log } = this.#options.volumes;
    return bytes === 0 ? !data.isStalled && !log.isStalled : bytes <= this.availableBytesFor(kind);
  }

  #admit(kind: Shortfall['kind'], bytes: number): boolean {
    if (this.#fits(kind, bytes)) return true;
    const { thresholds, replica } = this.#options.member;
    thresholds.onMode?.('a message is dropped for lack of space');
    this.#dropped = { kind, bytes, lastIndex: replica.status().lastIndex };
    return false;
  }
}
