/** etcd's key-value service. */

import type { Method, UnaryCall } from '../../../rpc/grpc/server.ts';
import { apiError } from '../../api/errors.ts';
import {
  compactionRequest,
  deleteRangeRequest,
  type KeyValue,
  putRequest,
  type RangeRequest,
  rangeRequest,
  rangeResponse,
  type TxnRequest,
  txnRequest,
} from '../../api/kv.ts';
import { checkKey, checkPut, checkRange, checkTxn } from '../../mvcc/checks.ts';
import { readTransaction } from '../../mvcc/paths.ts';
import { takeAnswer } from '../../mvcc/ranges.ts';
import { rangeOf } from '../../mvcc/requests.ts';
import { type Steps, stepByStep } from '../../mvcc/steps.ts';
import { encodeKvs, encodeRange, encodeTxn } from '../machine/answers.ts';
import { type CommandKind, commandKinds } from '../machine/commands.ts';
import type { Member } from '../member.ts';
import { attempt, grpcErrorOf, unary } from '../net/unary.ts';
import { collectGarbage } from '../state/garbage-collection.ts';
import { pauses } from '../state/pauses.ts';
import { ReadBatches } from './read-batches.ts';

export interface KvLimits {
  readonly maxRequestBytes: number;
  readonly maxTxnOps: number;
  readonly quotaBytes: number;
}

/** The size that a request has in the log besides its own bytes, as etcd counts it. */
const overheadBytes = 20;

/** Longer ranges are read in steps. */
const shortRange = 1000;

export function kvService(member: Member, limits: KvLimits): [path: string, method: Method][] {
  const { machine } = member;
  const reads = new ReadBatches(member);
  const write = (kind: CommandKind, request: Buffer, call: UnaryCall): void => {
    if (request.length + overheadBytes > limits.maxRequestBytes) throw apiError('requestTooLarge');
    member.answer(kind, request, call);
  };
  return [
    [
      '/etcdserverpb.KV/Range',
      unary((bytes, call) => {
        const request = rangeRequest.decode(bytes);
        checkRange(request);
        const read = (): void => attempt(call, () => range(member, request, call));
        if (request.serializable) member.queryOwn(read, call.timeoutMs);
        else reads.add(read, call);
      }),
    ],
    [
      '/etcdserverpb.KV/Put',
      unary((bytes, call) => {
        checkPut(putRequest.decode(bytes));
        member.checkSpace(limits.quotaBytes);
        write(commandKinds.put, bytes, call);
      }),
    ],
    [
      '/etcdserverpb.KV/DeleteRange',
      unary((bytes, call) => {
        checkKey(deleteRangeRequest.decode(bytes));
        write(commandKinds.delete, bytes, call);
      }),
    ],
    [
      '/etcdserverpb.KV/Txn',
      unary((bytes, call) => {
        const request = txnRequest.decode(bytes);
        checkTxn(request, limits.maxTxnOps);
        if (!isReadOnly(request)) {
          if (hasPut(request)) member.checkSpace(limits.quotaBytes);
          return write(commandKinds.txn, bytes, call);
        }
        const fail = (error: unknown): void => call.fail(grpcErrorOf(error));
        const read = (): void => void readOnly(member, request, call).catch(fail);
        if (isSerializable(request)) member.queryOwn(read, call.timeoutMs);
        else reads.add(read, call);
      }),
    ],
    [
      '/etcdserverpb.KV/Compact',
      unary((bytes, call) => {
        const { physical } = compactionRequest.decode(bytes);
        member.command(commandKinds.compact, bytes, call, (_, revision) => {
          const reply = (): void => call.reply(member.header(revision));
          if (physical) void collectGarbage(machine).then(reply);
          else reply();
        });
      }),
    ],
  ];
}

function hasPut({ success, failure }: TxnRequest): boolean {
  return [...success, ...failure].some(
    ({ requestPut, requestTxn }) =>
      requestPut !== undefined || (requestTxn !== undefined && hasPut(requestTxn)),
  );
}

function isReadOnly({ success, failure }: TxnRequest): boolean {
  return [...success, ...failure].every(
    ({ requestPut, requestDeleteRange, requestTxn }) =>
      requestPut === undefined &&
      requestDeleteRange === undefined &&
      (requestTxn === undefined || isReadOnly(requestTxn)),
  );
}

/** Whether all operations of a transaction allow stale reads. Compares have no such flag. */
function isSerializable({ success, failure }: TxnRequest): boolean {
  const operations = [...success, ...failure];
  return operations.length > 0 && operations.every((each) => each.requestRange?.serializable);
}

/** Runs a read-only transaction on a view of the keyspace, in steps. */
async function readOnly(member: Member, request: TxnRequest, call: UnaryCall): Promise<void> {
  member.rightsOf(call)?.transact(request);
  const state = member.machine.keyspace.view();
  const answer = function* (): Steps<readonly Uint8Array[]> {
    const result = yield* readTransaction(state, request);
    member.machine.counts.noteTransaction(result);
    return yield* encodeTxn(result);
  };
  const parts = await stepByStep(answer(), pauses());
  call.reply(member.header(state.revision), ...parts);
}

function range(member: Member, request: RangeRequest, call: UnaryCall): void {
  const { keyspace, counts } = member.machine;
  member.rightsOf(call)?.read(request);
  counts.ranges++;
  const isAtHand = !keyspace.isOnDisk && !keyspace.isChanging;
  const isNewest = isAtHand && (request.revision <= 0 || request.revision === keyspace.revision);
  const most = request.limit > 0 ? request.limit : Number.POSITIVE_INFINITY;
  const isShort =
    isNewest &&
    (request.rangeEnd === '' || Math.min(most, keyspace.count(rangeOf(request))) <= shortRange);
  if (isShort || (isNewest && request.countOnly)) {
    const result = keyspace.range(request);
    return call.reply(member.header(result.revision), ...encodeRange(result));
  }
  longRange(member, request, call).catch((error: unknown) => call.fail(grpcErrorOf(error)));
}

/** Reads a range from a view of the keyspace in steps, and encodes it along the way. */
async function longRange(member: Member, request: RangeRequest, call: UnaryCall): Promise<void> {
  const state = member.machine.keyspace.view();
  const parts: Uint8Array[] = [];
  const add = (kvs: readonly KeyValue[]): void => {
    for (const part of encodeKvs(kvs)) parts.push(part);
  };
  const { more, count } = await stepByStep(takeAnswer(state, request, add), pauses());
  call.reply(member.header(state.revision), ...parts, rangeResponse.encode({ more, count }));
}
