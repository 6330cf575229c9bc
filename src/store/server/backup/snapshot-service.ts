/**
 * `Maintenance/Snapshot`: a backup in etcd's format. It is the state at one revision. It is read and
 * written in steps, while writes go on, and no faster than the client takes it.
 */

import { createHash } from 'node:crypto';
import type { Clock } from '../../../replica/index.ts';
import type { Method, StreamCall } from '../../../rpc/grpc/server.ts';
import { codes, GrpcError } from '../../../rpc/grpc/status.ts';
import { keyValue } from '../../api/kv.ts';
import { snapshotResponse } from '../../api/maintenance.ts';
import { BoltWriter, Planner } from '../../bolt/index.ts';
import { membersOf } from '../cluster/cluster-service.ts';
import type { Member } from '../member.ts';
import { grpcErrorOf } from '../net/unary.ts';
import { pauses, untilRead } from '../state/pauses.ts';
import { BackupContents, type BucketEntries, type EntryOf } from './contents.ts';
import { sizeOf, storageVersion } from './schema.ts';

/** The size of a message, as in etcd. */
const blobBytes = 32 * 1024;

export const snapshotPath = '/etcdserverpb.Maintenance/Snapshot';

/**
 * Whether a member's copy is worth saving without a majority. After a start, it is the last snapshot: only
 * a leader can tell which entries of the log are committed.
 */
export const hasOwnCopy = ({ hasCaughtUp, machine }: Member): boolean =>
  hasCaughtUp && !machine.isRestorePending;

export const noOwnCopy: string =
  'this member has not reached a majority since its start, so a backup would be incomplete. ' +
  'If the majority is lost, stop the member and run "raftwright restore" on its data directory';

export function snapshotService(member: Member, clock: Clock): [path: string, method: Method] {
  const send = (call: StreamCall): void => {
    if (!hasOwnCopy(member)) return call.fail(new GrpcError(codes.failedPrecondition, noOwnCopy));
    const { appliedIndex, currentTerm: term } = member.replica.status();
    const contents = new BackupContents({
      keyspace: member.machine.keyspace,
      access: member.machine.access.save(),
      members: membersOf(member),
      appliedIndex,
      term,
      pause: pauses(),
    });
    sendFile(contents, new Blobs(call, clock)).then(
      () => call.end(),
      (error: unknown) => call.fail(grpcErrorOf(error)),
    );
  };
  return [
    snapshotPath,
    {
      kind: 'stream',
      handle: (call) => ({
        onMessage() {
          // Without a leader, this member's copy is the only one available, and may have to be saved.
          const isAlone = member.replica.leader === null;
          if (isAlone) send(call);
          else
            member.query(() => send(call), { timeoutMs: call.timeoutMs, fail: () => send(call) });
        },
        onEnd() {},
      }),
    },
  ];
}

async function sendFile(contents: BackupContents, blobs: Blobs): Promise<void> {
  const planner = new Planner();
  await forEachEntry(contents.entries(sizeOf), blobs, {
    bucket(name) {
      planner.bucket(name);
      return null;
    },
    entry({ key, value }) {
      planner.entry(key, value.length);
      return null;
    },
  });
  const writer = new BoltWriter(planner.finish());
  blobs.begin(writer.bytes);
  await blobs.add(writer.beginning());
  await forEachEntry(
    contents.entries((kv) => keyValue.encode(kv)),
    blobs,
    writer,
  );
  await blobs.add(writer.finish());
  blobs.finish();
}

interface Visitor<Value> {
  /** Called before the entries of a bucket. May return a part of the file, as `entry` may. */
  bucket(name: string): Uint8Array | null;
  entry(entry: EntryOf<Value>): Uint8Array | null;
}

async function forEachEntry<Value>(
  contents: AsyncIterable<BucketEntries<Value>>,
  blobs: Blobs,
  visitor: Visitor<Value>,
): Promise<void> {
  const pause = pauses();
  let open = '';
  for await (const { bucket, entries } of contents) {
    if (bucket !== open) {
      const pages = visitor.bucket(bucket);
      if (pages) await blobs.add(pages);
    }
    open = bucket;
    for (const entry of entries) {
      const pages = visitor.entry(entry);
      if (pages) await blobs.add(pages);
      const waiting = pause();
      if (waiting !== null) await waiting;
    }
    if (blobs.isOver) throw new GrpcError(codes.cancelled, 'the client is gone');
  }
}

/** Sends a file in messages of one size, and then its SHA-256. */
class Blobs {
  readonly #call: StreamCall;
  readonly #clock: Clock;
  readonly #hash = createHash('sha256');
  #parts: Uint8Array[] = [];
  #bytes = 0;
  #remaining = 0;

  constructor(call: StreamCall, clock: Clock) {
    this.#call = call;
    this.#clock = clock;
  }

  get isOver(): boolean {
    return this.#call.isOver;
  }

  begin(bytes: number): void {
    this.#remaining = bytes;
  }

  async add(part: Uint8Array): Promise<void> {
    this.#parts.push(part);
    this.#bytes += part.length;
    if (this.#bytes < blobBytes) return;
    const whole = Buffer.concat(this.#parts);
    let at = 0;
    for (; at + blobBytes <= whole.length; at += blobBytes) {
      await this.#send(whole.subarray(at, at + blobBytes));
    }
    this.#parts = [whole.subarray(at)];
    this.#bytes = whole.length - at;
  }

  finish(): void {
    if (this.isOver) return;
    const rest = Buffer.concat(this.#parts);
    this.#hash.update(rest);
    this.#remaining = 0;
    if (rest.length > 0) this.#write(rest);
    this.#write(this.#hash.digest());
  }

  async #send(blob: Buffer): Promise<void> {
    this.#hash.update(blob);
    this.#remaining -= blob.length;
    this.#write(blob);
    await untilRead(this.#call, this.#clock);
  }

  #write(blob: Buffer): void {
    const remainingBytes = BigInt(this.#remaining);
    const response = { remainingBytes, blob: blob.toString('latin1'), version: storageVersion };
    this.#call.send(snapshotResponse.encode(response));
  }
}
