/** Sends a test's requests through the raw gRPC API, so that all response fields can be checked. */

import {
  type Compare,
  compare,
  deleteRangeRequest,
  putRequest,
  putResponse,
  type RequestOp,
  rangeRequest,
  requestOp,
  type TxnRequest,
  txnRequest,
  txnResponse,
} from '../../../src/store/api/kv.ts';
import type { Channel } from '../../../src/store/client/channel.ts';
import { StoreError } from '../../../src/store/client/index.ts';
import type { Call, CallResult, Condition } from './checker/checker.ts';
import type { Write } from './checker/timeline.ts';
import { isNoSpace } from './gateway.ts';

export type Transaction = Pick<Call, 'condition' | 'reads' | 'writes'>;

/** A short timeout, so that clients retry soon while there is no leader. */
const timeoutMs = 2000;

/** Sends a transaction. Deletions must come last and have consecutive keys, because they are sent as one range. */
export function send(channel: Channel, transaction: Transaction): Promise<CallResult> {
  return (isOnePut(transaction) ? put : transact)(channel, transaction).catch(failure);
}

function failure(error: unknown): CallResult {
  const isRefused = error instanceof StoreError && (!error.mayHaveHappened || isNoSpace(error));
  return { kind: isRefused ? 'refused' : 'unknown' };
}

export async function sendTxn(channel: Channel, request: TxnRequest): Promise<CallResult> {
  const options = { isRepeatable: false, timeoutMs };
  const sending = channel.call('/etcdserverpb.KV/Txn', txnRequest.encode(request), options);
  return sending.then((bytes) => {
    const response = txnResponse.decode(bytes);
    const { header, succeeded } = response;
    return { kind: 'ok', revision: header?.revision ?? 0, succeeded, values: [], response };
  }, failure);
}

/** Whether a request is a single unconditional put, which is sent with the Put RPC instead of Txn. */
const isOnePut = ({ condition, reads, writes }: Transaction): boolean =>
  condition === null && reads.length === 0 && writes.length === 1;

async function put(channel: Channel, { writes }: Transaction): Promise<CallResult> {
  const [request] = writes.map(putOf);
  const options = { isRepeatable: false, timeoutMs };
  const bytes = await channel.call(
    '/etcdserverpb.KV/Put',
    putRequest.encode(request ?? {}),
    options,
  );
  const { header, prevKv } = putResponse.decode(bytes);
  const values = [prevKv?.value ?? null];
  return { kind: 'ok', revision: header?.revision ?? 0, succeeded: true, values };
}

async function transact(
  channel: Channel,
  { condition, reads, writes }: Transaction,
): Promise<CallResult> {
  const gets = reads.map((key) => requestOp.create({ requestRange: rangeRequest.create({ key }) }));
  const puts = writes.filter(({ value }) => value !== null);
  const request = txnRequest.encode({
    compare: condition === null ? [] : comparisonsOf(condition),
    success: [
      ...gets,
      ...puts.map((write) => requestOp.create({ requestPut: putRequest.create(putOf(write)) })),
      ...deletionOf(writes.slice(puts.length)),
    ],
    failure: gets,
  });
  const options = { isRepeatable: writes.length === 0, timeoutMs };
  const response = txnResponse.decode(await channel.call('/etcdserverpb.KV/Txn', request, options));
  const { header, succeeded, responses } = response;
  const deletion = responses.at(-1)?.responseDeleteRange;
  const values = responses.flatMap(({ responseRange, responsePut }) => {
    const kv = responseRange?.kvs[0] ?? responsePut?.prevKv;
    return responseRange || responsePut ? [kv?.value ?? null] : [];
  });
  for (const { key } of succeeded ? writes.slice(puts.length) : []) {
    values.push(deletion?.prevKvs.find((kv) => kv.key === key)?.value ?? null);
  }
  const revision = header?.revision ?? 0;
  return { kind: 'ok', revision, succeeded, values, deleted: deletion?.deleted ?? 0 };
}

const putOf = ({ key, value }: Write) => ({ key, value: value ?? '', prevKv: true });

function deletionOf(deletions: readonly Write[]): RequestOp[] {
  const [first, last] = [deletions[0], deletions.at(-1)];
  if (first === undefined || last === undefined) return [];
  const rangeEnd = first === last ? '' : `${last.key}\0`;
  const request = deleteRangeRequest.create({ key: first.key, rangeEnd, prevKv: true });
  return [requestOp.create({ requestDeleteRange: request })];
}

const targets = { version: 0, modRevision: 2, value: 3 } as const;
const greater = 1;

function comparisonsOf({ key, value, revision }: Condition): Compare[] {
  if (value === null) return [compare.create({ key, target: targets.version, version: 0 })];
  if (revision !== undefined) {
    return [compare.create({ key, target: targets.modRevision, modRevision: revision })];
  }
  return [
    compare.create({ key, target: targets.value, value }),
    compare.create({ key, target: targets.version, result: greater, version: 0 }),
  ];
}
