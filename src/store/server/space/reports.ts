/**
 * Each write goes to all disks, whichever member takes it. So a member with little space tells the others how much it
 * has. A member with much space is silent, and so is one that has stopped.
 */

import type { Clock } from '../../../replica/index.ts';
import type { Member } from '../member/member.ts';
import type { Intake } from './intake.ts';
import type { MemberSpace } from './member-space.ts';

/** Sent as JSON. Sizes are in bytes. */
export interface SpaceReport {
  /** The space for puts, and for deletions. Negative if it lacks. */
  readonly putBytes: number;
  readonly deletionBytes: number;
  /** What the deletion of a range may need besides: see `DeferredDeletion.copyBytes`. */
  readonly copyBytes: number;
  readonly reserveBytes: number;
  /** The size of its state. It shows which writes the report does not count yet. */
  readonly databaseBytes: number;
  /** Whether space may come back in a moment. */
  readonly isFreeing: boolean;
}

export interface ReportsOptions {
  readonly member: Pick<Member, 'node' | 'machine' | 'replica' | 'thresholds'>;
  readonly space: MemberSpace;
  readonly intake: Pick<Intake, 'lastingLack'>;
  readonly isFreeing: () => boolean;
  readonly tell: (member: string, bytes: Uint8Array) => void;
  readonly clock: Pick<Clock, 'now'>;
}

/** A report is repeated after the first time, and forgotten after the second. In milliseconds. */
const repeatMs = 1000;
const validMs = 5000;

/** With room for this many of the largest reserves, no burst of writes can fill a disk between two looks. */
const plentyReserves = 16;

export class SpaceReports {
  /** Called when another member has refused a put that needs this many bytes. */
  onRefusal: (wantedBytes: number) => void = () => {};
  /** Called when another member stays behind for lack of space. */
  onRoom: (member: string, roomBytes: number) => void = () => {};
  readonly #options: ReportsOptions;
  readonly #others = new Map<string, { readonly report: SpaceReport; readonly atMs: number }>();
  #told = { text: '', atMs: Number.NEGATIVE_INFINITY };
  #hasPlenty = false;

  constructor(options: ReportsOptions) {
    this.#options = options;
  }

  /** Whether no member has little space. */
  get isEmpty(): boolean {
    return this.#hasPlenty && this.#others.size === 0;
  }

  /** The members with little space, and their reports. */
  get all(): (readonly [node: string, report: SpaceReport])[] {
    const others = Array.from(this.#others, ([node, { report }]) => [node, report] as const);
    return this.#hasPlenty ? others : [[this.#options.member.node, this.#own], ...others];
  }

  /** The other members. */
  get peers(): readonly string[] {
    const { node, replica } = this.#options.member;
    const { voters, outgoing, learners } = replica.status().membership;
    return [...new Set([...voters, ...(outgoing ?? []), ...learners])].filter((it) => it !== node);
  }

  get #own(): SpaceReport {
    const { member, space, isFreeing } = this.#options;
    const { databaseBytes, deferred, revision, compactRevision } = member.machine.keyspace;
    const least = (of: (account: MemberSpace['data']) => number): number =>
      Math.floor(Math.min(Number.MAX_SAFE_INTEGER, ...space.accounts.map(of)));
    // A large deletion that cannot wait for its compaction would copy all its keys.
    const hasPlace = !deferred.isFull || !space.data.isTight;
    const roomBytes = least((it) => it.availableBytes - it.margins.deletionFloorBytes);
    // The compacted revision keeps its tombstones. Only a new revision lets the next compaction drop them.
    const mayBeEmpty = deferred.isPostponed || databaseBytes === 0;
    const needsPut = mayBeEmpty && revision === compactRevision;
    return {
      putBytes: needsPut ? roomBytes : least(({ spareBytes }) => spareBytes),
      deletionBytes: hasPlace ? roomBytes : -1,
      copyBytes: deferred.copyBytes,
      reserveBytes: least(({ margins }) => margins.reserveBytes),
      databaseBytes,
      get isFreeing() {
        return isFreeing();
      },
    };
  }

  /** Tells the others what has changed, and forgets old reports. Call it after each look at the disk. */
  renew(): void {
    const { member, space, intake, tell, clock } = this.#options;
    const nowMs = clock.now();
    for (const [node, { atMs }] of this.#others)
      if (nowMs - atMs > validMs) this.#others.delete(node);
    const plentyBytes = plentyReserves * member.thresholds.reserveBytes;
    this.#hasPlenty = space.accounts.every(({ spareBytes }) => spareBytes >= plentyBytes);
    // Deletions cannot help a member that has no reserve, or stays behind. So it does not hold the others back.
    const isBehind = intake.lastingLack !== null && intake.lastingLack.kind !== 'commands';
    const isLost = isBehind || space.accounts.some(({ isAtFloor }) => isAtFloor);
    const text = this.#hasPlenty || isLost ? '' : JSON.stringify(this.#own);
    const isRepeated = text !== '' && nowMs - this.#told.atMs >= repeatMs;
    if (text === this.#told.text && !isRepeated) return;
    this.#told = { text, atMs: nowMs };
    for (const peer of this.peers) tell(peer, Buffer.from(text));
  }

  /** Tells the others of a put that was refused, so that all members have the alarm. */
  tellRefusal(wantedBytes: number): void {
    for (const peer of this.peers) this.#options.tell(peer, Buffer.from(String(wantedBytes)));
  }

  /** Tells the leader that this member stays behind, and how much room it has for tables. */
  tellRoom(leader: string, roomBytes: number): void {
    this.#options.tell(leader, Buffer.from(`room ${Math.max(0, Math.floor(roomBytes))}`));
  }

  /** A message is a report, the number of a refusal, a follower's room, or empty. Then it withdraws the last report. */
  receive(from: string, bytes: Uint8Array): void {
    const text = Buffer.from(bytes).toString();
    if (/^\d+$/.test(text)) return this.onRefusal(Number(text));
    if (/^room \d+$/.test(text)) return this.onRoom(from, Number(text.slice('room '.length)));
    const report = parseReport(text);
    if (report === null || !this.peers.includes(from)) this.#others.delete(from);
    else this.#others.set(from, { report, atMs: this.#options.clock.now() });
  }
}

function parseReport(text: string): SpaceReport | null {
  try {
    const report = JSON.parse(text) as SpaceReport;
    const { putBytes, deletionBytes, copyBytes, reserveBytes, databaseBytes } = report;
    const numbers = [putBytes, deletionBytes, copyBytes, reserveBytes, databaseBytes];
    return numbers.every(Number.isFinite) ? report : null;
  } catch {
    return null;
  }
}
