/**
 * Admission control for client writes. A write is admitted at once, unless the quota is exceeded or disk space is low.
 * In those cases its disk usage is estimated, and it waits as long as space may still be freed.
 */

import { formatSize } from '../../../common/format-size.ts';
import { ownCopy } from '../../../common/own-copy.ts';
import type { Clock } from '../../../replica/index.ts';
import { apiError } from '../../api/errors.ts';
import type { UnaryCall } from '../../rpc/grpc/server.ts';
import { GrpcError } from '../../rpc/grpc/status.ts';
import { callBytes } from '../../rpc/memory-shares.ts';
import type { Problems } from '../log/problems.ts';
import type { Member } from '../member/member.ts';
import { grpcErrorOf } from '../net/unary.ts';
import { type SpaceReports, verdicts } from '../space/reports.ts';
import {
  estimateSize,
  operationsIn,
  type SizeEstimate,
  type Write,
} from '../space/size-estimate.ts';
import type { Quota } from './quota.ts';
import { ReadScheduler } from './read-scheduler.ts';

export interface AdmissionOptions {
  readonly member: Member;
  readonly quota: Quota;
  readonly reports: SpaceReports;
  readonly problems: Pick<Problems, 'note'>;
  readonly clock: Pick<Clock, 'after' | 'now'>;
}

export class Admission {
  readonly #options: AdmissionOptions;
  /**
   * Runs the reads that estimate a write's disk usage. They have their own concurrency limit, so that writes never wait
   * for a client's long read.
   */
  readonly #reads: ReadScheduler;
  /** One callback for each waiting call, oldest first. Each checks whether its wait is over. */
  readonly #queue = new Set<() => void>();

  constructor(options: AdmissionOptions) {
    const { member, clock } = options;
    this.#options = options;
    this.#reads = new ReadScheduler(member.thresholds, clock, member.loop);
  }

  /** Calls `next` once there is space for the write, or fails the call. */
  admit(request: Buffer, call: UnaryCall, write: Write, next: (request: Buffer) => void): void {
    const { quota, reports } = this.#options;
    if (reports.hasAmpleSpace && !(write.hasPut && quota.isExceeded)) {
      if (write.hasPut) quota.alarm = null;
      return next(request);
    }
    const copy = ownCopy(request);
    const admitting = (): Promise<void> => this.#admit(call, write, copy.length);
    chargeWhileWaiting(call, copy.length, admitting, () => next(copy));
  }

  /** Calls `next` when the size of the database is exact, or after a timeout. */
  whenSizeExact(call: UnaryCall, next: () => void): void {
    const { member, quota } = this.#options;
    if (quota.isSettled) return next();
    const waiting = (): Promise<void> =>
      this.#wait(call, member.thresholds.sizeWaitMs, () => this.#settleSize());
    chargeWhileWaiting(call, 0, waiting, next);
  }

  /** Rechecks the waiting calls. Call it when the database size or a member's reported free space has changed. */
  readonly recheck = (): void => {
    for (const check of this.#queue) check();
  };

  async #admit(call: UnaryCall, write: Write, requestBytes: number): Promise<void> {
    const { member, quota, reports } = this.#options;
    const { hasPut } = write;
    const estimate = await this.#estimateSize(call, write, requestBytes);
    let verdict: number = verdicts.wait;
    await this.#wait(call, member.thresholds.spaceWaitMs, () => {
      if (hasPut && quota.isExceeded)
        verdict = this.#settleSize() ? verdicts.refuse : verdicts.wait;
      else verdict = reports.ask(estimate, hasPut, call);
      if (verdict === verdicts.refuse && quota.spaceCompaction?.reclaimSpace())
        verdict = verdicts.wait;
      if (verdict === verdicts.wait) member.thresholds.onMode?.('a write waits for space');
      return verdict !== verdicts.wait;
    });
    // The wait timed out, but space may still be freed, so report a transient error instead of NOSPACE. The application
    // must retry it: etcd's Go client does not. An inexact size may still include compacted data.
    const isFull = quota.areDisksFull || (quota.isUsedUp && member.machine.size.isSizeExact);
    if (verdict === verdicts.wait && !(hasPut && isFull)) {
      member.thresholds.onMode?.('a write times out waiting for space');
      throw apiError('tooManyRequests');
    }
    if (hasPut) quota.alarm = verdict === verdicts.pass ? null : 'raised';
    if (verdict === verdicts.pass) return;
    member.thresholds.onMode?.('a write is rejected for lack of space');
    if (!quota.isFull) {
      this.#options.problems.note('space:write', {
        what: 'a write is too large for the remaining disk space',
        cause: `the write may need ${formatSize(estimate.bytes + estimate.rangeBytes)} at a majority of the voters`,
        remedy: 'add space, compact the history, or split the write',
      });
    }
    const { code, message } = apiError('noSpace');
    // For puts, clients match etcd's exact message. etcd never refuses a deletion, so that message can include advice.
    throw new GrpcError(code, hasPut ? message : `${message}: ${deletionAdvice}`);
  }

  async #estimateSize(call: UnaryCall, write: Write, requestBytes: number): Promise<SizeEstimate> {
    const { member, reports } = this.#options;
    let estimate = { bytes: requestBytes, rangeBytes: 0 };
    if (reports.hasAmpleSpace) return estimate;
    const operations = operationsIn(write.operation);
    // Catch up first, because the local state may not have all keys of the range yet.
    if (operations.some(({ requestDeleteRange }) => requestDeleteRange?.rangeEnd))
      await new Promise((done, fail) => member.query(done, { timeoutMs: call.timeoutMs, fail }));
    const maxBytes = Math.max(0, ...Array.from(reports.known.values(), (it) => it.copyBytes));
    await this.#reads.run(call, operations.length, function* (slot) {
      estimate = yield* estimateSize(slot.view(member.machine.keys), write, requestBytes, maxBytes);
    });
    return estimate;
  }

  /** Returns whether the database size is final. If it is not final and exceeds the quota, starts a compaction. */
  #settleSize(): boolean {
    const { member, quota } = this.#options;
    if (quota.isSettled) return true;
    member.thresholds.onMode?.('a call waits for the size');
    if (quota.isExceeded) void quota.spaceCompaction?.reclaimSpace();
    return false;
  }

  #wait(call: UnaryCall, maxWaitMs: number, isDone: () => boolean): Promise<void> {
    return new Promise((resolve) => {
      if (call.isOver || isDone()) return resolve();
      const end = (): void => {
        this.#queue.delete(check);
        cancel();
        resolve();
      };
      const check = (): void => void ((call.isOver || isDone()) && end());
      const cancel = this.#options.clock.after(Math.min(maxWaitMs, call.timeoutMs / 2), end);
      this.#queue.add(check);
    });
  }
}

const deletionAdvice =
  'this deletion needs more disk space than is left. Compact the history. Then delete fewer keys at a time, and compact after each batch. Or add space';

/** Counts a call's memory against its client's limit while `wait` runs. If `wait` fails, the call fails. */
function chargeWhileWaiting(
  call: UnaryCall,
  bytes: number,
  wait: () => Promise<void>,
  next: () => void,
): void {
  const { account } = call;
  if (!account.requests.take(callBytes + bytes)) throw account.refuse();
  wait()
    .finally(() => account.requests.release(callBytes + bytes))
    .then(() => call.isOver || next())
    .catch((error: unknown) => call.fail(grpcErrorOf(error)));
}
