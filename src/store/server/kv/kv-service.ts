/** etcd's key-value service. */

import { ownCopy } from '../../../common/own-copy.ts';
import { apiError } from '../../api/errors.ts';
import { compactionRequest, deleteRangeRequest, rangeRequest } from '../../api/kv.ts';
import { checkKey, checkPut, checkRange, checkTxn } from '../../mvcc/checks.ts';
import type { UnaryCall } from '../../rpc/grpc/server.ts';
import { type CommandKind, commandKinds } from '../machine/commands.ts';
import {
  hasPut,
  type ReceivedOperation,
  type ReceivedTxn,
  receivedPut,
  receivedTxn,
} from '../machine/writes.ts';
import type { Member } from '../member/member.ts';
import { attempt, grpcErrorOf, type Methods, unary } from '../net/unary.ts';
import type { GarbageCollection } from '../state/garbage-collection.ts';
import type { Admission } from './admission.ts';
import { checkRangesFit, mayBeTooLarge, returnedRanges } from './large-results.ts';
import { ReadBatches } from './read-batches.ts';
import { serveRange, serveTransaction } from './read-responses.ts';
import type { ReadScheduler } from './read-scheduler.ts';

export interface KvLimits {
  readonly maxRequestBytes: number;
  readonly maxTxnOps: number;
  readonly admission: Pick<Admission, 'admit'>;
  /** Throws if there is no memory for another lease or leased key. */
  readonly checkLeases: () => void;
}

/** The per-request overhead that etcd counts towards the maximum request size, in bytes. */
const overheadBytes = 20;

export function kvService(
  member: Member,
  reads: ReadScheduler,
  limits: KvLimits,
  garbageCollection: Pick<GarbageCollection, 'collect'>,
): Methods {
  const batches = new ReadBatches(member);
  const read = (
    request: Buffer,
    call: UnaryCall,
    isLocal: boolean,
    respond: () => void | Promise<void>,
  ): void => {
    const run = (): void => {
      if (call.isOver) return;
      attempt(call, () => void respond()?.catch((error: unknown) => call.fail(grpcErrorOf(error))));
    };
    if (isLocal) member.queryOwnWrites(run, call.timeoutMs, (error) => call.fail(error));
    else batches.add(run, call, request.length);
  };
  const write = (
    kind: CommandKind,
    request: Buffer,
    call: UnaryCall,
    operation: Partial<ReceivedOperation>,
  ): void => {
    const { maxRequestBytes } = limits;
    if (request.length + overheadBytes > maxRequestBytes) throw apiError('requestTooLarge');
    const ranges = returnedRanges(operation);
    if (!mayBeTooLarge(ranges, member, call, maxRequestBytes))
      return member.proposeAndReply(kind, request, call);
    member
      .rightsOf(call)
      ?.transact(receivedTxn.create({ success: [operation as ReceivedOperation] }));
    const { account } = call;
    if (!account.requests.take(request.length)) throw account.refuse();
    const copy = ownCopy(request);
    checkRangesFit(ranges, member, reads, call)
      .finally(() => account.requests.release(copy.length))
      .then(() => call.isOver || member.proposeAndReply(kind, copy, call))
      .catch((error: unknown) => call.fail(grpcErrorOf(error)));
  };
  return {
    '/etcdserverpb.KV/Range': unary((bytes, call) => {
      const request = rangeRequest.decode(bytes);
      checkRange(request);
      read(bytes, call, request.serializable, () => serveRange(member, reads, request, call));
    }),
    '/etcdserverpb.KV/Put': unary((bytes, call) => {
      const requestPut = receivedPut.decode(bytes);
      checkPut(requestPut);
      const operation = { requestPut };
      limits.admission.admit(bytes, call, { hasPut: true, operation }, (admitted) => {
        if (requestPut.lease !== 0n) limits.checkLeases();
        write(commandKinds.put, admitted, call, operation);
      });
    }),
    '/etcdserverpb.KV/DeleteRange': unary((bytes, call) => {
      const requestDeleteRange = deleteRangeRequest.decode(bytes);
      checkKey(requestDeleteRange);
      const operation = { requestDeleteRange };
      limits.admission.admit(bytes, call, { hasPut: false, operation }, (admitted) =>
        write(commandKinds.delete, admitted, call, operation),
      );
    }),
    '/etcdserverpb.KV/Txn': unary((bytes, call) => {
      const request = receivedTxn.decode(bytes);
      checkTxn(request, limits.maxTxnOps);
      const send = (admitted: Buffer): void => {
        if (hasPut(request, ({ lease }) => lease !== 0n)) limits.checkLeases();
        write(commandKinds.txn, admitted, call, { requestTxn: request });
      };
      if (!isReadOnly(request)) {
        const kind = { hasPut: hasPut(request, () => true), operation: { requestTxn: request } };
        return limits.admission.admit(bytes, call, kind, send);
      }
      read(bytes, call, isSerializable(request), () =>
        serveTransaction(member, reads, request, call),
      );
    }),
    '/etcdserverpb.KV/Compact': unary((bytes, call) => {
      const { physical } = compactionRequest.decode(bytes);
      member.command(commandKinds.compact, bytes, call, (_, revision) => {
        const reply = (): void => call.reply(member.header(revision));
        if (physical) void garbageCollection.collect().then(reply);
        else reply();
      });
    }),
  };
}

function isReadOnly({ success, failure }: ReceivedTxn): boolean {
  return [...success, ...failure].every(
    ({ requestPut, requestDeleteRange, requestTxn }) =>
      requestPut === undefined &&
      requestDeleteRange === undefined &&
      (requestTxn === undefined || isReadOnly(requestTxn)),
  );
}

/** Whether all operations of a transaction allow stale reads. Compares have no such flag. */
export function isSerializable({ success, failure }: ReceivedTxn): boolean {
  const operations = [...success, ...failure];
  return operations.length > 0 && operations.every((each) => each.requestRange?.serializable);
}
