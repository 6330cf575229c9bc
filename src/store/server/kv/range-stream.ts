/** etcd 3.7's `RangeStream`: sends the response of `Range` as a stream of parts. */

import {
  type KeyValue,
  type RangeRequest,
  type RangeResponse,
  type RangeStreamResponse,
  rangeRequest,
  rangeStreamResponse,
  responseHeader,
} from '../../api/kv.ts';
import { checkRange } from '../../mvcc/checks.ts';
import { isInOrder, streamResponse } from '../../mvcc/ranges.ts';
import { sortOrders, sortTargets } from '../../mvcc/requests.ts';
import type { Steps } from '../../mvcc/steps.ts';
import type { StreamCall } from '../../rpc/grpc/server.ts';
import { codes, GrpcError } from '../../rpc/grpc/status.ts';
import type { Member } from '../member/member.ts';
import { grpcErrorOf, type Methods, streaming } from '../net/unary.ts';
import type { ReadScheduler, ReadSlot } from './read-scheduler.ts';

/** The number of key-value pairs in the stream's first message. The number doubles with each message. */
const initialPairsPerMessage = 10;

export function rangeStream(member: Member, reads: ReadScheduler): Methods {
  const handle = (bytes: Buffer, call: StreamCall): void => {
    const request = checked(rangeRequest.decode(bytes));
    const parts = request.rangeEnd === '' ? 'oneKey' : 1;
    const run = async (): Promise<void> =>
      reads.run(call, parts, (slot) => send(member, request, call, slot));
    const read = (): void => void run().catch((error: unknown) => call.fail(grpcErrorOf(error)));
    if (request.serializable)
      member.queryOwnWrites(read, call.timeoutMs, (error) => call.fail(error));
    else member.query(read, call);
  };
  return { '/etcdserverpb.KV/RangeStream': streaming(handle) };
}

/**
 * Returns the request to execute. Like etcd, it accepts any sort target without a sort order. etcd then sorts each
 * message separately, which can skip or repeat keys, so the target is ignored here.
 */
function checked(given: RangeRequest): RangeRequest {
  checkRange(given);
  const request =
    given.sortOrder === sortOrders.none ? { ...given, sortTarget: sortTargets.key } : given;
  if (isInOrder(request)) return request;
  const isByKey =
    request.sortTarget === sortTargets.key && request.sortOrder !== sortOrders.descend;
  const unsupported = isByKey ? 'revision filters' : 'custom sort orders';
  throw new GrpcError(codes.unimplemented, `RangeStream does not support ${unsupported}`);
}

/**
 * Streams key-value pairs no faster than the client receives them. A small response is buffered until it is complete,
 * so it does not count towards the limit on concurrent streaming reads.
 */
function* send(
  member: Member,
  request: RangeRequest,
  call: StreamCall,
  slot: ReadSlot,
): Steps<void> {
  member.rightsOf(call)?.read(request);
  let part: KeyValue[] = [];
  let bytes = 0;
  let pairs = initialPairsPerMessage;
  const unsent: Uint8Array[] = [];
  let totalBytes = 0;
  const flush = (): void => {
    slot.release();
    for (const message of unsent.splice(0)) call.send(message);
  };
  /** Sends or buffers one response message. Returns true if it was sent. */
  const respond = (rangeResponse: Partial<RangeResponse>): boolean => {
    const message = rangeStreamResponse.encode({ rangeResponse } as RangeStreamResponse);
    unsent.push(message);
    totalBytes += message.length;
    if (totalBytes <= member.thresholds.smallAnswerBytes && slot.hold(message.length)) return false;
    if (!slot.beginStreaming()) return false;
    flush();
    return true;
  };
  const onPairs = async (kvs: readonly KeyValue[]): Promise<void> => {
    for (const kv of kvs) {
      if (part.length >= pairs || bytes >= member.thresholds.streamPartBytes) {
        const isSent = respond({ kvs: part });
        if (slot.awaitedSlot !== null) return;
        part = [];
        bytes = 0;
        pairs *= 2;
        if (isSent) await slot.waitForDrain();
      }
      // As in etcd 3.7, which reads such keys from an index that has no leases.
      part.push(request.keysOnly ? { ...kv, lease: 0n } : kv);
      bytes += kv.key.length + kv.value.length;
    }
  };
  const state = { onLong: slot.onLong, ...slot.view(member.machine.keys) };
  const reading = streamResponse(state, request, onPairs);
  const { more, count, revision } = yield* reading;
  // The header without its tag and its length.
  const header = responseHeader.decode(member.header(revision).subarray(2));
  respond({ header, kvs: part, more, count });
  if (slot.awaitedSlot !== null) return;
  flush();
  call.end();
}
