/**
 * Locks and elections, with the recipe of all etcd clients: the owner is the client whose key under `NAME/` has the
 * lowest create revision. Every other client waits for the deletion of its predecessor's key.
 */

import { onAbort } from '../../common/on-abort.ts';
import {
  compare,
  type RangeRequest,
  type RangeResponse,
  rangeRequest,
  rangeResponse,
  txnRequest,
  txnResponse,
} from '../api/kv.ts';
import { afterPrefix } from '../api/prefix.ts';
import { eventTypes } from '../api/watch.ts';
import { codes } from '../rpc/grpc/status.ts';
import { toByteString } from './byte-strings.ts';
import type { CallOptions } from './call.ts';
import type { Channel } from './channel.ts';
import { bytes } from './codecs.ts';
import { compareTargets, getOperation, putOperation } from './commit.ts';
import { StoreError } from './errors.ts';
import { prefixSpan, type Span } from './keys.ts';
import type { Hold } from './lease.ts';
import type { WatchMultiplexer } from './watch-multiplexer.ts';

export interface OwnershipOptions {
  readonly channel: Channel;
  readonly multiplexer: WatchMultiplexer;
  readonly name: string;
  /** The value to store in the lock or election key. */
  readonly value: Uint8Array;
  readonly hold: Hold;
  readonly signal: AbortSignal;
}

/** Range options that sort keys by create revision, newest first. */
const newestFirst = { sortOrder: 2, sortTarget: 2 } as const;

/**
 * Creates a key under `NAME/`, and waits until it is the oldest one there. Returns its create revision.
 *
 * @throws StoreError if the lease has ended
 * @throws the signal's reason if the signal is aborted
 */
export async function waitForOwnership(options: OwnershipOptions): Promise<number> {
  const { name, hold, signal } = options;
  const prefix = toByteString(`${name}/`);
  const key = toByteString(hold.key);
  const revision = await createLockKey(options, { key, rangeEnd: '' });
  for (;;) {
    signal.throwIfAborted();
    const { kvs, header } = await read(options, {
      key: prefix,
      rangeEnd: afterPrefix(prefix) ?? '\0',
      limit: 1,
      ...newestFirst,
      maxCreateRevision: revision - 1,
    });
    const [predecessor] = kvs;
    if (predecessor === undefined) break;
    await waitForDeletion(
      options.multiplexer,
      predecessor.key,
      (header?.revision ?? 0) + 1,
      signal,
    );
  }
  const { kvs } = await read(options, { key });
  signal.throwIfAborted();
  if (kvs[0]?.createRevision === revision) return revision;
  throw new StoreError(codes.notFound, 'the lease has ended', false);
}

export class LockHeldError extends Error {}

/**
 * Creates a key under `NAME/` only if no other key exists there, so that a failed attempt blocks no other client.
 * Returns the key's create revision.
 *
 * @throws LockHeldError
 */
export async function tryOwnership(options: OwnershipOptions): Promise<number> {
  const revision = await createLockKey(options, prefixSpan(toByteString(`${options.name}/`)));
  if (revision === 0) throw new LockHeldError();
  return revision;
}

/**
 * Creates the lock key, and returns its create revision, or 0 if the key could not be created. The request is
 * idempotent: a retry does not modify the existing key.
 *
 * @param emptyRange the key is created only if this range is empty
 */
async function createLockKey(
  { channel, hold, value }: OwnershipOptions,
  emptyRange: Span,
): Promise<number> {
  const key = toByteString(hold.key);
  const request = txnRequest.encode({
    compare: [
      compare.create({ ...emptyRange, target: compareTargets.createRevision, createRevision: 0 }),
    ],
    success: [putOperation(bytes, key, value, { lease: hold.id, ttlSeconds: undefined })],
    failure: [getOperation(key)],
  });
  const options: CallOptions = { isRepeatable: true, isChange: true };
  const response = await channel.call('/etcdserverpb.KV/Txn', request, options);
  const { succeeded, header, responses } = txnResponse.decode(response);
  return (succeeded ? header?.revision : responses[0]?.responseRange?.kvs[0]?.createRevision) ?? 0;
}

async function read(
  { channel }: OwnershipOptions,
  request: Partial<RangeRequest>,
): Promise<RangeResponse> {
  const encoded = rangeRequest.encode(request);
  const response = channel.call('/etcdserverpb.KV/Range', encoded, { isRepeatable: true });
  return rangeResponse.decode(await response);
}

function waitForDeletion(
  multiplexer: WatchMultiplexer,
  key: string,
  next: number,
  signal: AbortSignal,
): Promise<void> {
  return new Promise((resolve, reject) => {
    const end = (action: () => void): void => {
      multiplexer.delete(id);
      removeAbortListener();
      action();
    };
    const removeAbortListener = onAbort(signal, () => end(() => reject(signal.reason)));
    const id = multiplexer.add({
      key,
      rangeEnd: '',
      next,
      ready() {},
      deliver(events) {
        if (events.some(({ type }) => type === eventTypes.delete)) end(resolve);
      },
      // If the watch fails, for example because its revision was compacted, resolve so that the caller reads the keys
      // again.
      fail: () => end(resolve),
    });
    if (signal.aborted) end(() => reject(signal.reason));
  });
}
