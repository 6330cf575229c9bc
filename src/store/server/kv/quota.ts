/**
 * Compares the database size with the quota, and asks the disks for space.
 *
 * Only garbage collection finds out how much a compaction has freed. Until it has ended, the size at this member is too
 * high. So a call that would report that size, or be refused because of it, waits briefly. All members then answer
 * alike. With a `SpaceCompaction`, such a put also waits while the history is compacted.
 */

import type { Clock } from '../../../replica/index.ts';
import type { UnaryCall } from '../../../rpc/grpc/server.ts';
import { callBytes } from '../../../rpc/shares.ts';
import { apiError } from '../../api/errors.ts';
import type { Member } from '../member/member.ts';
import { attempt } from '../net/unary.ts';
import type { SpaceGate, WriteKind } from '../space/gate.ts';
import { collectGarbage } from '../state/garbage-collection.ts';
import type { SpaceCompaction } from './space-compaction.ts';

/** The longest wait for the size, in milliseconds. */
export const sizeWaitMs = 2000;

export class Quota {
  /** How large the database may become. */
  readonly bytes: number;
  /** What has last happened to the alarm NOSPACE: a refused write has raised it, or a client has disarmed it. */
  alarm: 'raised' | 'disarmed' | null = null;
  /** Null if the member does not compact for space. */
  readonly history: SpaceCompaction | null;
  readonly #member: Pick<Member, 'machine' | 'loop'>;
  readonly #clock: Pick<Clock, 'after'>;
  readonly #disks: SpaceGate | null;
  /** The calls that wait for the size. */
  readonly #waiting = new Set<() => void>();
  #isCollecting = false;

  constructor(
    member: Pick<Member, 'machine' | 'loop'>,
    bytes: number,
    clock: Pick<Clock, 'after'>,
    disks: SpaceGate | null = null,
    history: SpaceCompaction | null = null,
  ) {
    this.#disks = disks;
    this.history = history;
    if (disks !== null) {
      disks.onRefused = () => this.#raise();
      disks.makeRoom = () => Boolean(history?.makeRoom());
    }
    this.#member = member;
    this.bytes = bytes;
    this.#clock = clock;
  }

  get isExceeded(): boolean {
    const { databaseBytes, deferred } = this.#member.machine.keyspace;
    // Such a deletion waits for a compaction, which needs a new revision.
    return databaseBytes > this.bytes && !deferred.isPostponed;
  }

  /** Whether it is exceeded, and stays so until a person acts. */
  get isUsedUp(): boolean {
    return this.isExceeded && !this.history?.mayHelp;
  }

  /** Whether puts are refused, because of the quota or of a disk. */
  get isFull(): boolean {
    return this.isUsedUp || (this.#disks?.shortMembers.length ?? 0) > 0;
  }

  #raise(): void {
    this.alarm = 'raised';
  }

  /** Goes on with a write, unless there is no space for it. The quota stops only puts. */
  admit(request: Buffer, call: UnaryCall, kind: WriteKind, next: (request: Buffer) => void): void {
    const toDisks = (bytes: Buffer, then: typeof next): void =>
      this.#disks === null ? then(bytes) : this.#disks.admit(bytes, call, kind, then);
    if (!kind.hasPut) return toDisks(request, next);
    const decide = (bytes: Buffer): void => {
      if (this.isUsedUp) {
        this.#raise();
        throw apiError('noSpace');
      }
      // Compactions still make room, and clients repeat a request with this answer.
      if (this.isExceeded) throw apiError('tooManyRequests');
      toDisks(bytes, (admitted) => {
        this.alarm = null;
        next(admitted);
      });
    };
    if (!this.isExceeded || this.#isSettled) return decide(request);
    const kept = Buffer.from(request);
    this.whenExact(call, () => decide(kept), kept.length);
  }

  /** Whether a wait would change nothing about the size. */
  get #isSettled(): boolean {
    return this.#member.machine.keyspace.isSizeExact && this.isExceeded === this.isUsedUp;
  }

  /** Calls `next` when the size is exact, or the wait is over. Its errors end the call. */
  whenExact(call: UnaryCall, next: () => void, requestBytes = 0): void {
    const { machine } = this.#member;
    if (this.#isSettled) return next();
    machine.keyspace.thresholds.onMode?.('a call waits for the size');
    const { account } = call;
    if (!account.requests.take(callBytes + requestBytes)) throw account.refuse();
    const goOn = (): void => {
      this.#waiting.delete(goOn);
      cancel();
      account.requests.giveBack(callBytes + requestBytes);
      if (!call.isOver) attempt(call, next);
    };
    const cancel = this.#clock.after(Math.min(sizeWaitMs, call.timeoutMs / 2), goOn);
    this.#waiting.add(goOn);
    if (this.#isCollecting) return;
    this.#isCollecting = true;
    void this.#settle().then(() => {
      this.#isCollecting = false;
      for (const waiting of [...this.#waiting]) waiting();
    });
  }

  async #settle(): Promise<void> {
    const { machine, loop } = this.#member;
    await collectGarbage(machine, loop);
    while (this.isExceeded && this.#waiting.size > 0) {
      const { compactRevision } = machine.keyspace;
      await this.history?.makeRoom();
      if (machine.keyspace.compactRevision === compactRevision) return;
    }
  }
}
