/**
 * Lets a client's write pass if the disks of all members have room for it. If space is about to come back, the write
 * waits for that. Otherwise it is refused with NOSPACE, and so are all puts until there is room again.
 */

import type { Cancel, Clock } from '../../../replica/index.ts';
import type { UnaryCall } from '../../../rpc/grpc/server.ts';
import { callBytes } from '../../../rpc/shares.ts';
import { apiError } from '../../api/errors.ts';
import type { Member } from '../member/member.ts';
import { attempt } from '../net/unary.ts';
import { tableFactor } from './member-space.ts';
import type { SpaceReport, SpaceReports } from './reports.ts';

/** What a write does, as far as its request shows. */
export interface WriteKind {
  readonly hasPut: boolean;
  /** How many of its deletions may have many keys. */
  readonly ranges: number;
}

export const onePut: WriteKind = { hasPut: true, ranges: 0 };

interface Write extends WriteKind {
  readonly bytes: number;
  readonly call: UnaryCall;
}

interface Waiting extends Write {
  readonly untilMs: number;
  readonly go: () => void;
}

type Decision = 'pass' | 'refuse' | 'waitForSpace' | 'waitForOthers';

/** The longest wait of a write, and how often it is decided again. In milliseconds. */
const longestWaitMs = 4000;
const retryMs = 5;

/** A transaction of tiny puts takes this many times its size in a memtable. */
const worstFactor = 8;

export class SpaceGate {
  /** Called when a write is refused. */
  onRefused: () => void = () => {};
  /** Called when a disk has no room, and is freeing none. Returns whether a compaction may bring some. */
  makeRoom: () => boolean = () => false;
  readonly #member: Pick<Member, 'machine' | 'thresholds'>;
  readonly #reports: SpaceReports;
  readonly #clock: Pick<Clock, 'now' | 'after'>;
  /** Null, or the space that each member must have for puts to pass again. */
  #wantedBytes: number | null = null;
  /** The writes that have passed. Some may have ended. */
  #open: Write[] = [];
  /** The most space that they may need. */
  #openBytes = 0;
  #members = 1;
  #waiting: Waiting[] = [];
  #retry: Cancel | null = null;

  constructor(
    member: Pick<Member, 'machine' | 'thresholds'>,
    reports: SpaceReports,
    clock: Pick<Clock, 'now' | 'after'>,
  ) {
    this.#member = member;
    this.#reports = reports;
    this.#clock = clock;
    reports.onRefusal = (bytes) => {
      this.#wantedBytes ??= bytes;
    };
  }

  /** The members for whose sake puts are refused. */
  get shortMembers(): string[] {
    if (this.#wantedBytes === null) return [];
    const short = this.#reports.all.filter(([, report]) => this.#isShort(report));
    if (short.length === 0) this.#wantedBytes = null;
    return short.map(([node]) => node);
  }

  #isShort({ putBytes, reserveBytes }: SpaceReport): boolean {
    if (this.#wantedBytes === null) return false;
    // The first margin keeps the alarm from coming and going. The second ends it although a huge write never fits.
    return putBytes < Math.min(Math.max(this.#wantedBytes, reserveBytes / 16), reserveBytes / 2);
  }

  /** Raises the alarm if a member lacks space for good, also without a put. Call it after each look at the disk. */
  check(): void {
    this.#forgetEnded();
    if (this.#reports.isEmpty) return;
    this.#members = 1 + this.#reports.peers.length;
    const isShort = this.#reports.all.some(([, it]) => it.putBytes < 0 && !it.isFreeing);
    if (isShort && !this.makeRoom()) this.#wantedBytes ??= 0;
  }

  /** For small puts that cannot wait here. */
  readonly refuseIfShort = (): void => {
    if (this.shortMembers.length > 0) throw apiError('noSpace');
  };

  /** Calls `next` with the request, now or later, or ends the call. */
  admit(request: Buffer, call: UnaryCall, kind: WriteKind, next: (request: Buffer) => void): void {
    if (this.#reports.isEmpty) return next(request);
    const write = { ...kind, bytes: request.length, call };
    const decision = this.#decide(write);
    const isBehind = decision === 'pass' && this.#waiting.some((it) => it.hasPut === kind.hasPut);
    if (decision === 'refuse') return this.#refuse(write);
    if (decision === 'pass' && !isBehind) return this.#pass(write, () => next(request));
    const { account } = call;
    if (!account.requests.take(callBytes + write.bytes)) throw account.refuse();
    this.#member.thresholds.onMode?.('a write waits for space');
    const kept = Buffer.from(request);
    const untilMs = this.#clock.now() + Math.min(longestWaitMs, call.timeoutMs / 2);
    this.#waiting.push({ ...write, untilMs, go: () => next(kept) });
    this.#retrySoon();
  }

  #retrySoon(): void {
    this.#retry ??= this.#clock.after(retryMs, () => {
      this.#retry = null;
      this.#forgetEnded();
      /** Once a put or a deletion has to wait, later ones do, too. */
      const held = new Map<boolean, Decision>();
      this.#waiting = this.#waiting.filter((write) => {
        const decision = held.get(write.hasPut) ?? this.#decide(write);
        const waits = decision === 'waitForSpace' || decision === 'waitForOthers';
        if (waits) held.set(write.hasPut, decision);
        if (waits && this.#clock.now() < write.untilMs) return true;
        this.#endWait(write, decision);
        return false;
      });
      if (this.#waiting.length > 0) this.#retrySoon();
    });
  }

  #endWait(write: Waiting, decision: Decision): void {
    const { call, bytes, go } = write;
    call.account.requests.giveBack(callBytes + bytes);
    if (call.isOver) return;
    attempt(call, () => {
      if (decision === 'pass') this.#pass(write, go);
      else if (decision === 'waitForOthers') throw apiError('tooManyRequests');
      else this.#refuse(write);
    });
  }

  #decide(write: Write): Decision {
    const { databaseBytes } = this.#member.machine.keyspace;
    const neededBytes = tableFactor * write.bytes;
    const isAlarmed = write.hasPut && this.shortMembers.length > 0;
    let decision: Decision = 'pass';
    for (const [, report] of this.#reports.all) {
      const copyBytes = write.ranges > 0 ? report.copyBytes : 0;
      const roomBytes = (write.hasPut ? report.putBytes : report.deletionBytes) - copyBytes;
      if (roomBytes < neededBytes || (isAlarmed && this.#isShort(report))) {
        // Open writes may need less than the report counts for them.
        const isFull = !report.isFreeing && (isAlarmed || this.#openFits(0));
        if (isFull && !this.makeRoom()) return 'refuse';
        decision = 'waitForSpace';
      }
      const unseenBytes = tableFactor * Math.max(0, databaseBytes - report.databaseBytes);
      if (decision === 'pass' && !this.#openFits(roomBytes - unseenBytes - neededBytes))
        decision = 'waitForOthers';
    }
    return decision;
  }

  /** Whether the open writes fit into this space, if each member has as many. */
  #openFits(bytes: number): boolean {
    if (this.#members * this.#openBytes > bytes) this.#forgetEnded();
    return this.#members * this.#openBytes <= bytes;
  }

  #worstBytes({ bytes, ranges }: Write): number {
    const { shortKeys, apartBytes } = this.#member.thresholds;
    // A version that is replaced or deleted is copied, with its value if that is small.
    return worstFactor * bytes + apartBytes * (1 + ranges * shortKeys);
  }

  #forgetEnded(): void {
    this.#open = this.#open.filter(({ call }) => !call.isOver);
    this.#openBytes = this.#open.reduce((sum, write) => sum + this.#worstBytes(write), 0);
  }

  #pass(write: Write, go: () => void): void {
    this.#open.push(write);
    this.#openBytes += this.#worstBytes(write);
    go();
  }

  #refuse({ hasPut, bytes }: Write): never {
    this.#member.thresholds.onMode?.('a write finds no space');
    if (this.#wantedBytes === null) {
      this.#wantedBytes = hasPut ? tableFactor * bytes : 0;
      this.#reports.tellRefusal(this.#wantedBytes);
    }
    this.onRefused();
    throw apiError('noSpace');
  }
}
