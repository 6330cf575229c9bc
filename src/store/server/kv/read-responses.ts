/**
 * Builds the responses to ranges and read-only transactions, in memory if they fit. Otherwise a range in key order is
 * read twice: once to compute its length, which gRPC sends first, and once to stream it to the client.
 */

import { type KeyValue, type RangeRequest, rangeResponse } from '../../api/kv.ts';
import { readTransaction } from '../../mvcc/paths.ts';
import {
  isInOrder,
  isPointRead,
  type RangeState,
  readRange,
  streamResponse,
} from '../../mvcc/ranges.ts';
import type { TxnRequest } from '../../mvcc/requests.ts';
import type { StepEnd, Steps } from '../../mvcc/steps.ts';
import { releaseBlock } from '../../rpc/block-pool.ts';
import type { UnaryCall } from '../../rpc/grpc/server.ts';
import { codes, GrpcError } from '../../rpc/grpc/status.ts';
import { encodeKvs, encodeRange, encodeTxn, maxEncodedBytes } from '../machine/responses.ts';
import type { Member } from '../member/member.ts';
import type { ReadScheduler, ReadSlot } from './read-scheduler.ts';

/** The maximum size of a message that etcd sends, in bytes. */
const maxResponseBytes = 2 ** 31 - 1;

/** Serves a range request. Returns a promise only if the read must wait. */
export function serveRange(
  member: Member,
  reads: ReadScheduler,
  request: RangeRequest,
  call: UnaryCall,
): void | Promise<void> {
  member.rightsOf(call)?.read(request);
  member.machine.counts.ranges++;
  if (isPointRead(request))
    return reads.run(call, 'oneKey', (slot) => sendKey(member, request, call, slot));
  const parts = request.rangeEnd === '' ? 'oneKey' : 1;
  return reads.run(call, parts, (slot) => sendRange(member, request, call, slot));
}

function* sendKey(
  member: Member,
  request: RangeRequest,
  call: UnaryCall,
  slot: ReadSlot,
): Steps<void> {
  const result = yield* readRange(slot.view(member.machine.keys), request);
  const [kv] = result.kvs;
  if (kv !== undefined && !slot.hold(maxEncodedBytes(kv)))
    return yield* sendRange(member, request, call, slot);
  call.reply(member.header(result.revision), encodeRange(result));
}

function* sendRange(
  member: Member,
  request: RangeRequest,
  call: UnaryCall,
  slot: ReadSlot,
): Steps<void> {
  const state = viewFor(member, call, slot);
  const header = member.header(state.revision);
  // Streaming saves nothing for a sorted or filtered range, which has all its results in memory anyway.
  const mayStream = isInOrder(request);
  /** The encoded parts. Null once they no longer fit in memory. */
  let parts = [] as Uint8Array[] | null;
  let bytes = header.length;
  const add = (kvs: readonly KeyValue[]): StepEnd => {
    for (const part of encodeKvs(kvs)) {
      bytes += part.length;
      if (parts !== null && mayStream && !slot.hold(part.length)) {
        for (const buffered of parts) releaseBlock(buffered);
        parts = null;
        slot.release();
        if (!slot.beginStreaming()) return null;
      }
      if (parts === null) releaseBlock(part);
      else parts.push(part);
    }
    if (bytes > maxResponseBytes) throw messageTooLargeError(bytes);
  };
  const { more, count } = yield* streamResponse(state, request, add);
  const last = rangeResponse.encode({ more, count });
  if (parts !== null) return call.reply(header, ...parts, last);
  slot.release();
  const { stepBytes, onMode } = state.thresholds;
  onMode?.('a response is read twice');
  const reply = call.beginReply(bytes + last.length);
  reply.add(header);
  const send = async (kvs: readonly KeyValue[]): Promise<void> => {
    for (let at = 0; at < kvs.length;) {
      const from = at;
      for (let size = 0; at < kvs.length && size < stepBytes; at++) {
        size += maxEncodedBytes(kvs[at] as KeyValue);
      }
      for (const part of encodeKvs(kvs.slice(from, at))) reply.add(part);
      await slot.waitForDrain();
    }
  };
  yield* streamResponse(state, request, send);
  reply.add(last);
  reply.end();
}

/** Runs a read-only transaction on a view of the keyspace. */
export function serveTransaction(
  member: Member,
  reads: ReadScheduler,
  request: TxnRequest,
  call: UnaryCall,
): void | Promise<void> {
  member.rightsOf(call)?.transact(request);
  return reads.run(call, partsOf(request), function* (slot) {
    const state = viewFor(member, call, slot);
    const result = yield* readTransaction(state, request);
    const parts = yield* encodeTxn(result, state.thresholds.stepEntries);
    member.machine.counts.recordTransaction(result);
    call.reply(member.header(state.revision), ...parts);
  });
}

/** The maximum number of comparisons and ranges that a transaction reads, including its nested transactions. */
function partsOf({ compare, success, failure }: TxnRequest): number {
  const partsIn = (branch: TxnRequest['success']): number =>
    branch.reduce((sum, { requestTxn }) => sum + (requestTxn ? partsOf(requestTxn) : 1), 0);
  return compare.length + Math.max(partsIn(success), partsIn(failure));
}

/** The maximum memory for one read, in bytes. */
export const maxHeldBytes = ({ account }: UnaryCall): number =>
  Math.floor(account.answers.pool.limitBytes / 2);

/**
 * A view of the keyspace that enforces the memory limit, for reads that buffer their results (sorting, transactions).
 */
export function viewFor(member: Member, call: UnaryCall, slot: ReadSlot): RangeState {
  let heldBytes = 0;
  const hold = (bytes: number): void => {
    heldBytes += bytes;
    if (slot.hold(bytes)) return;
    const maxBytes = maxHeldBytes(call);
    throw heldBytes > maxBytes ? memoryLimitError(maxBytes) : call.account.refuse();
  };
  return { hold, onLong: slot.onLong, ...slot.view(member.machine.keys) };
}

const messageTooLargeError = (bytes: number): GrpcError =>
  new GrpcError(
    codes.resourceExhausted,
    `grpc: trying to send message larger than max (${bytes} vs. ${maxResponseBytes})`,
  );

const memoryLimitError = (maxBytes: number): GrpcError =>
  new GrpcError(
    codes.resourceExhausted,
    `the answer needs more than ${maxBytes} bytes of this member's memory: ` +
      'ask for fewer keys, or for the range in a separate request, without sorting or filters',
  );
