/** Generates range requests that use all options, and checks the responses against the reference model. */

import type { Rng } from '../../../../src/lab/model/rng.ts';
import {
  type RangeRequest,
  type RangeResponse,
  rangeRequest,
  rangeResponse,
  type TxnResponse,
} from '../../../../src/store/api/kv.ts';
import type { Channel } from '../../../../src/store/client/channel.ts';
import { StoreError } from '../../../../src/store/client/index.ts';
import { codes } from '../../../../src/store/rpc/grpc/status.ts';
import { type RangeResult, readRange as readPlain, sortTargetCount } from './model.ts';
import { type Pair, type StoreEvent, showPair, Timeline } from './timeline.ts';

export interface RangeRead {
  readonly request: RangeRequest;
  readonly response: RangeResponse;
}

/** The range of revisions from which random reads and comparisons choose. */
export interface RevisionBounds {
  /** The highest revision for which a compaction was requested. */
  readonly compacted: number;
  readonly newest: number;
}

const filters = [
  'minModRevision',
  'maxModRevision',
  'minCreateRevision',
  'maxCreateRevision',
] as const;

const timeoutMs = 2000;

/**
 * Generates a Range request with random options.
 *
 * @param keys the two ends of the key range
 * @param isLong whether the range may have many keys. It is then sorted only by key, because etcd's sort is unstable
 */
export function randomRangeRequest(
  rng: Rng,
  keys: readonly [string, string],
  { compacted, newest }: RevisionBounds,
  isLong = false,
): RangeRequest {
  // Sometimes choose a compacted revision. The store may reject such a read, but must not return wrong data.
  const revision = (): number => rng.integer(Math.max(1, compacted - 3), newest + 1);
  const [key = '', last] = [...keys].sort();
  const isSorted = rng.below(3) === 0;
  const filter = filters[rng.below(12)];
  return rangeRequest.create({
    key,
    rangeEnd: key === last ? '' : `${last}\0`,
    // The compacted revision itself can still be read.
    revision: [0, 0, 0, compacted, revision()][rng.below(5)] ?? 0,
    limit: rng.below(6),
    ...(isSorted && {
      sortOrder: 1 + rng.below(2),
      sortTarget: isLong ? 0 : rng.below(sortTargetCount),
    }),
    serializable: rng.below(3) === 0,
    keysOnly: rng.below(6) === 0,
    countOnly: rng.below(6) === 0,
    ...(filter && { [filter]: revision() }),
  });
}

/**
 * Sends a Range request. Resolves to the response, to the error message if the revision is out of range, or to null on
 * any other error.
 */
export async function readRange(
  channel: Channel,
  request: RangeRequest,
): Promise<RangeResponse | string | null> {
  const options = { isRepeatable: true, timeoutMs };
  try {
    const bytes = rangeRequest.encode(request);
    return rangeResponse.decode(await channel.call('/etcdserverpb.KV/Range', bytes, options));
  } catch (error) {
    return error instanceof StoreError && error.code === codes.outOfRange ? error.message : null;
  }
}

/**
 * Checks a rejected read. The store may reject a read only if its revision is compacted, or if it is a serializable
 * read of a future revision.
 */
export function checkRejectedRange(
  request: RangeRequest,
  reason: string,
  compacted: number,
): string[] {
  const { revision, serializable } = request;
  if (revision < compacted || (serializable && !/compacted/.test(reason))) return [];
  return [
    `a range (${showRequest(request)}) was refused: ${reason}, but only revisions before ${compacted} were compacted`,
  ];
}

/** Checks each Range response against the store's expected state at the revision that it read. */
export function checkRanges(reads: readonly RangeRead[], events: readonly StoreEvent[]): string[] {
  const timeline = new Timeline(events);
  return reads.flatMap(({ request, response }) => {
    const revision = request.revision || (response.header?.revision ?? 0);
    const [actual, expected] = [response, readPlain(timeline.stateAt(revision), request)].map(
      showRangeResult,
    );
    if (actual === expected) return [];
    const label = `a range (${showRequest(request)}) of revision ${revision}`;
    return [`${label} returned ${actual}, expected ${expected}`];
  });
}

const showRequest = (request: RangeRequest): string =>
  Object.entries(request)
    .filter(([, value]) => value)
    .map(([name, value]) => `${name} ${value}`.replace('\0', '\\0'))
    .join(', ');

export function showRangeResult({ kvs, more, count }: RangeResult): string {
  return `[${kvs.map(showPair).join(', ')}${more ? ', and more' : ''}] of ${count}`;
}

/** Formats the parts of a transaction response, omitting member-specific fields. */
export const showOperations = (response: TxnResponse | undefined): readonly string[] =>
  response === undefined
    ? []
    : [
        `that its condition is ${response.succeeded}`,
        ...response.responses.flatMap((operation): readonly string[] => {
          const { responseRange, responsePut, responseDeleteRange, responseTxn } = operation;
          const deletedPairs = responseDeleteRange?.prevKvs.map(showPair).join(', ');
          return [
            ...(responseRange ? [showRangeResult(responseRange)] : []),
            ...(responsePut ? [`that it replaced ${showPairs(responsePut.prevKv)}`] : []),
            ...(responseDeleteRange
              ? [`that it deleted ${responseDeleteRange.deleted} keys: ${deletedPairs}`]
              : []),
            ...showOperations(responseTxn),
          ];
        }),
      ];

const showPairs = (pair: Pair | undefined): string => (pair ? showPair(pair) : 'nothing');
