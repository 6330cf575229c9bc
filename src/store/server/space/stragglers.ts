/**
 * A follower with a full disk may never get to the entries that free its space, because earlier ones do not fit. So it
 * tells its leader how much room it has. When the state has become small enough, the leader sends that instead.
 */

import { asNodeId } from '../../../raft/index.ts';
import type { Clock } from '../../../replica/index.ts';
import type { Member } from '../member/member.ts';
import type { MemberState } from '../state/member-state.ts';

export interface StragglersOptions {
  readonly member: Pick<Member, 'node' | 'machine' | 'replica' | 'thresholds' | 'renewSnapshot'>;
  readonly state: Pick<MemberState, 'diskBytes' | 'thin'>;
  readonly clock: Pick<Clock, 'now'>;
}

/** The pause after an attempt to make the snapshot smaller: at least this long, and this many times the attempt. */
const leastPauseMs = 5000;
const pauseFactor = 10;

export class Stragglers {
  readonly #options: StragglersOptions;
  #nextAttemptMs = 0;
  /** The size of the tables at the last snapshot that was taken for a follower. */
  #tableBytes = Number.POSITIVE_INFINITY;

  constructor(options: StragglersOptions) {
    this.#options = options;
  }

  /** A follower stays behind, and has this much room for tables. It repeats that as long as it does. */
  noteRoom(peer: string, roomBytes: number): void {
    const { member, clock } = this.#options;
    const { node, machine, replica } = member;
    if (replica.leader !== node || machine.keyspace.databaseBytes > roomBytes) return;
    if (this.#tableBytes <= roomBytes) {
      member.thresholds.onMode?.('a full follower gets a snapshot');
      replica.preferSnapshot(asNodeId(peer));
    }
    // The engine reports its failures to the next command.
    if (clock.now() >= this.#nextAttemptMs) this.#takeSmallSnapshot().catch(() => {});
  }

  async #takeSmallSnapshot(): Promise<void> {
    const { member, state, clock } = this.#options;
    const beganMs = clock.now();
    this.#nextAttemptMs = Number.POSITIVE_INFINITY;
    try {
      await state.thin();
      this.#tableBytes = state.diskBytes;
      member.renewSnapshot(true);
    } finally {
      const nowMs = clock.now();
      this.#nextAttemptMs = nowMs + Math.max(leastPauseMs, pauseFactor * (nowMs - beganMs));
    }
  }
}
