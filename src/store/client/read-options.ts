/** Validates read options, and sends a single Range request. */

import { onAbort } from '../../common/on-abort.ts';
import { type RangeRequest, type RangeResponse, rangeRequest, rangeResponse } from '../api/kv.ts';
import {
  booleanOf,
  type Fields,
  integerOf,
  optionsAt,
  type Signature,
  signalOf,
} from './arguments.ts';
import type { Channel } from './channel.ts';
import { signatures } from './signatures.ts';

/** The options of a read. */
export interface ReadOptions {
  /** Reads at this revision. Default: the latest. */
  readonly revision?: number;
  /** Allows a stale result (etcd's serializable read). This is faster, and works on a server without a leader. */
  readonly mayBeOld?: boolean;
  /** Cancels the read, which then throws the signal's reason. */
  readonly signal?: AbortSignal;
}

/** The options of a range read. */
export interface RangeOptions extends ReadOptions {
  /** The maximum number of entries. Default: no limit. */
  readonly limit?: number;
}

/** `RangeOptions` after validation, with defaults applied. */
export interface ResolvedReadOptions {
  readonly revision: number;
  readonly serializable: boolean;
  readonly limit: number;
  readonly signal: AbortSignal | undefined;
}

export const defaultReadOptions: ResolvedReadOptions = {
  revision: 0,
  serializable: false,
  limit: Number.POSITIVE_INFINITY,
  signal: undefined,
};

/** Validates the options among a read method's arguments, and applies the defaults. */
export function resolveReadOptions(
  signature: Signature,
  args: ArrayLike<unknown>,
): ResolvedReadOptions {
  if (args.length === 1) return defaultReadOptions;
  const options = optionsAt(signature, args, 1);
  return {
    revision: integerOf(signature, 'revision', options['revision'] ?? 0, 0),
    serializable: booleanOf(signature, 'mayBeOld', options['mayBeOld'] ?? false),
    limit: signature === signatures.range ? limitOf(signature, options) : defaultReadOptions.limit,
    signal: signalOf(signature, options),
  };
}

/** Validates and returns the `limit` option, or infinity if it is not set. */
export function limitOf(signature: Signature, { limit }: Fields): number {
  const all = Number.POSITIVE_INFINITY;
  return (limit ?? all) === all ? all : integerOf(signature, 'limit', limit, 1);
}

/**
 * Sends one Range request.
 *
 * @param store a signal that is aborted if the store was restored or replaced since the range's earlier pages were read
 */
export async function read(
  channel: Channel,
  request: Partial<RangeRequest>,
  { revision, serializable, signal }: ResolvedReadOptions,
  store?: AbortSignal,
): Promise<RangeResponse> {
  signal?.throwIfAborted();
  const encoded = rangeRequest.encode({ revision, serializable, ...request });
  const response = channel.call('/etcdserverpb.KV/Range', encoded, { isRepeatable: true, store });
  return rangeResponse.decode(await (signal ? unlessAborted(response, signal) : response));
}

function unlessAborted<Result>(promise: Promise<Result>, signal: AbortSignal): Promise<Result> {
  return new Promise((resolve, reject) => {
    const removeAbortListener = onAbort(signal, () => reject(signal.reason));
    void promise.then(resolve, reject).finally(removeAbortListener);
  });
}
