/**
 * `Maintenance/Snapshot`: streams the state at one revision as a backup in etcd's format. The backup is produced
 * incrementally while writes continue, with backpressure from the client.
 *
 * A backup holds memory and pins the engine's files, so only a few may run concurrently. Further calls wait for a slot,
 * and a client that stops reading loses its slot.
 */

import { realLoop } from '../../../replica/event-loop.ts';
import type { Clock } from '../../../replica/index.ts';
import { apiError } from '../../api/errors.ts';
import { type SnapshotResponse, snapshotMethod, snapshotResponse } from '../../api/maintenance.ts';
import { acquireBlock } from '../../rpc/block-pool.ts';
import type { StreamCall } from '../../rpc/grpc/server.ts';
import { codes, GrpcError } from '../../rpc/grpc/status.ts';
import { view } from '../../rpc/protobuf/fields.ts';
import type { Problems } from '../log/problems.ts';
import { hasCompleteLocalState, incompleteStateMessage } from '../member/local-state.ts';
import type { Member } from '../member/member.ts';
import { grpcErrorOf, type Methods } from '../net/unary.ts';
import { sharedPauses, wait } from '../pauses.ts';
import { maxConcurrentBackups } from './limits.ts';
import { storageVersion } from './schema.ts';
import type { SendBlob } from './send-file.ts';
import { type TakeBackupOptions, takeBackup } from './take-backup.ts';
import { TempFileError } from './temp-file.ts';

export interface SnapshotOptions extends TakeBackupOptions {
  readonly clock: Clock;
  readonly problems: Pick<Problems, 'note'>;
}

/** Encodes a blob from a buffer, without converting it to a string. */
const sentResponse = snapshotResponse.with<
  Omit<SnapshotResponse, 'blob'> & { readonly blob: Uint8Array }
>({ blob: view(3) });

/** The maximum number of backup requests that may be queued behind the running ones. */
const maxQueuedBackups = 8;

/** How many bytes may be queued for a client. */
const maxQueuedBytes = 256 * 1024;

/**
 * How long a client may go without reading before its backup is aborted, in milliseconds. The shorter timeout applies
 * while another backup is waiting.
 */
const idleTimeoutMs = { alone: 300_000, withOthers: 10_000 } as const;

export function snapshotService(member: Member, options: SnapshotOptions): Methods {
  const backups = new BackupQueue(member, options);
  const handle = (call: StreamCall) => {
    let hasRequest = false;
    return {
      onMessage() {
        if (hasRequest) return;
        hasRequest = true;
        const begin = (): void => backups.add(call);
        // Without a leader, back up the local state: it may be stale, but it is the only copy available.
        if (member.replica.leader === null) begin();
        else member.query(begin, { timeoutMs: call.timeoutMs, fail: begin });
      },
      onEnd() {},
    };
  };
  return { [snapshotMethod]: { kind: 'stream', handle } };
}

class BackupQueue {
  readonly #member: Member;
  readonly #options: SnapshotOptions;
  #freeSlots: number;
  #waiting: StreamCall[] = [];

  constructor(member: Member, options: SnapshotOptions) {
    this.#member = member;
    this.#options = options;
    this.#freeSlots = maxConcurrentBackups(options.budgetBytes);
  }

  /** The waiting calls that have not been cancelled. */
  get #queue(): StreamCall[] {
    this.#waiting = this.#waiting.filter(({ isOver }) => !isOver);
    return this.#waiting;
  }

  add(call: StreamCall): void {
    if (!hasCompleteLocalState(this.#member))
      call.fail(new GrpcError(codes.failedPrecondition, incompleteStateMessage));
    else if (this.#freeSlots > 0) void this.#sendAll(call);
    else if (this.#queue.length < maxQueuedBackups) this.#queue.push(call);
    else call.fail(apiError('tooManyRequests'));
  }

  async #sendAll(first: StreamCall): Promise<void> {
    this.#freeSlots--;
    for (let call: StreamCall | undefined = first; call !== undefined; call = this.#queue.shift()) {
      try {
        await this.#send(call);
        call.end();
      } catch (error) {
        call.fail(error instanceof TempFileError ? this.#reportNoSpace(error) : grpcErrorOf(error));
      }
    }
    this.#freeSlots++;
  }

  async #send(call: StreamCall): Promise<void> {
    const pause = sharedPauses(realLoop);
    const pauseOrAbort = (): Promise<void> | null => {
      if (call.isOver) throw new GrpcError(codes.cancelled, 'the client has disconnected');
      return pause();
    };
    const send: SendBlob = (blob, remainingBytes) => {
      const fields = { remainingBytes: BigInt(remainingBytes), blob, version: storageVersion };
      call.send(sentResponse.encode(fields, acquireBlock()));
      return call.waitingBytes > maxQueuedBytes ? this.#waitForDrain(call) : null;
    };
    await takeBackup(this.#member, this.#options, send, pauseOrAbort);
  }

  /** @throws GrpcError when the client reads nothing for too long */
  async #waitForDrain(call: StreamCall): Promise<void> {
    const { clock, problems } = this.#options;
    let [minBytes, sinceMs] = [call.waitingBytes, clock.now()];
    while (call.waitingBytes > maxQueuedBytes && !call.isOver) {
      if (call.waitingBytes < minBytes) [minBytes, sinceMs] = [call.waitingBytes, clock.now()];
      const idleMs = clock.now() - sinceMs;
      const limitMs = this.#queue.length > 0 ? idleTimeoutMs.withOthers : idleTimeoutMs.alone;
      if (idleMs > limitMs) {
        const cause = `the client has read nothing for ${Math.round(idleMs / 1000)} seconds`;
        problems.note('backup-unread', {
          what: 'a backup was aborted before it was complete',
          cause,
          remedy:
            'check the program that takes backups, its disk and its network, and take the backup again',
          details: { user: call.identity?.user },
        });
        throw new GrpcError(codes.aborted, `the backup was aborted: ${cause}`);
      }
      await wait(clock, Math.min(100, 1 + idleMs / 4));
    }
  }

  #reportNoSpace({ message: cause }: TempFileError): GrpcError {
    const what = 'cannot take a backup';
    const remedy = 'free up space on this disk, or take the backup from another member';
    this.#options.problems.note('backup-room', { what, cause, remedy });
    return new GrpcError(codes.resourceExhausted, `${what}: ${cause}; ${remedy}`);
  }
}
