/** Reads of ranges with all that a request can ask for. A plain list of pairs says what is right. */

import { nextInteger, type Random } from '../../../raft/index.ts';
import { codes } from '../../../rpc/grpc/status.ts';
import {
  type RangeRequest,
  type RangeResponse,
  rangeRequest,
  rangeResponse,
  type TxnResponse,
} from '../../../store/api/kv.ts';
import type { Channel } from '../../../store/client/channel.ts';
import { StoreError } from '../../../store/client/index.ts';
import { type Found, readRange as readPlain, sortTargetCount } from './model.ts';
import { type Pair, type StoreEvent, showPair, Timeline } from './timeline.ts';

export interface RangeRead {
  readonly request: RangeRequest;
  readonly response: RangeResponse;
}

/** The revisions of interest. */
export interface Known {
  /** The last one that was to be compacted. */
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
 * @param keys the ends of the range
 * @param isLong whether it may have many keys. Then etcd sorts those with equal numbers in any order
 */
export function drawRange(
  random: Random,
  keys: readonly [string, string],
  { compacted, newest }: Known,
  isLong = false,
): RangeRequest {
  const draw = (count: number): number => nextInteger(random, 0, count);
  // A read of a compacted revision may be refused, but an answer must be right.
  const revision = (): number => nextInteger(random, Math.max(1, compacted - 3), newest + 1);
  const [key = '', last] = [...keys].sort();
  const isSorted = draw(3) === 0;
  const filter = filters[draw(12)];
  return rangeRequest.create({
    key,
    rangeEnd: key === last ? '' : `${last}\0`,
    // The compacted revision itself can still be read.
    revision: [0, 0, 0, compacted, revision()][draw(5)] ?? 0,
    limit: draw(6),
    ...(isSorted && { sortOrder: 1 + draw(2), sortTarget: isLong ? 0 : draw(sortTargetCount) }),
    serializable: draw(3) === 0,
    keysOnly: draw(6) === 0,
    countOnly: draw(6) === 0,
    ...(filter && { [filter]: revision() }),
  });
}

/** Resolves to the reason when the revision is refused, and to null when there is no answer. */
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

/** Only what was to be compacted may be refused; and by a member that is behind, what is new to it. */
export function judgeRefusal(request: RangeRequest, reason: string, compacted: number): string[] {
  const { revision, serializable } = request;
  if (revision < compacted || (serializable && !/compacted/.test(reason))) return [];
  return [
    `a range (${showRequest(request)}) was refused: ${reason}, and only what is before ${compacted} was compacted`,
  ];
}

/** Each answer must be that of its revision. */
export function judgeRanges(reads: readonly RangeRead[], events: readonly StoreEvent[]): string[] {
  const timeline = new Timeline(events);
  return reads.flatMap(({ request, response }) => {
    const revision = request.revision || (response.header?.revision ?? 0);
    const [told, right] = [response, readPlain(timeline.stateAt(revision), request)].map(showFound);
    if (told === right) return [];
    const asked = `a range (${showRequest(request)}) of revision ${revision}`;
    return [`${asked} was answered with ${told}, and it was ${right}`];
  });
}

const showRequest = (request: RangeRequest): string =>
  Object.entries(request)
    .filter(([, value]) => value)
    .map(([name, value]) => `${name} ${value}`.replace('\0', '\\0'))
    .join(', ');

export function showFound({ kvs, more, count }: Found): string {
  return `[${kvs.map(showPair).join(', ')}${more ? ', and more' : ''}] of ${count}`;
}

/** The parts of an answer, without what is different at each member. */
export const showOperations = (response: TxnResponse | undefined): readonly string[] =>
  response === undefined
    ? []
    : [
        `that its condition is ${response.succeeded}`,
        ...response.responses.flatMap((operation): readonly string[] => {
          const { responseRange, responsePut, responseDeleteRange, responseTxn } = operation;
          const gone = responseDeleteRange?.prevKvs.map(showPair).join(', ');
          return [
            ...(responseRange ? [showFound(responseRange)] : []),
            ...(responsePut ? [`that it replaced ${showPairs(responsePut.prevKv)}`] : []),
            ...(responseDeleteRange
              ? [`that it deleted ${responseDeleteRange.deleted}: ${gone}`]
              : []),
            ...showOperations(responseTxn),
          ];
        }),
      ];

const showPairs = (pair: Pair | undefined): string => (pair ? showPair(pair) : 'nothing');
