/**
 * A small write can have a large result: the values that a deletion returns, or a range in a transaction. Each member
 * builds that result in memory when it applies the write, and again after a restart. A write whose result would be too
 * large is therefore rejected before it reaches the log.
 */

import { rangeRequest } from '../../api/kv.ts';
import { readRange } from '../../mvcc/ranges.ts';
import { type Operation, type RangeRequest, RefusedRequest } from '../../mvcc/requests.ts';
import type { UnaryCall } from '../../rpc/grpc/server.ts';
import type { Member } from '../member/member.ts';
import { maxHeldBytes, viewFor } from './read-responses.ts';
import type { ReadScheduler } from './read-scheduler.ts';

/** The key ranges that an operation may return, in either branch of a transaction. */
export function returnedRanges(
  operation: Partial<Operation>,
  found: RangeRequest[] = [],
): RangeRequest[] {
  const { requestRange, requestPut, requestDeleteRange, requestTxn } = operation;
  if (requestRange !== undefined && !requestRange.countOnly) found.push(requestRange);
  if (requestPut?.prevKv) found.push(rangeRequest.create({ key: requestPut.key }));
  if (requestDeleteRange?.prevKv) {
    const { key, rangeEnd } = requestDeleteRange;
    found.push(rangeRequest.create({ key, rangeEnd }));
  }
  if (requestTxn === undefined) return found;
  for (const nested of requestTxn.success) returnedRanges(nested, found);
  for (const nested of requestTxn.failure) returnedRanges(nested, found);
  return found;
}

/**
 * Whether the result of reading these ranges could exceed the memory limit.
 *
 * @param maxPairBytes the size of the largest possible key-value pair
 */
export function mayBeTooLarge(
  ranges: readonly RangeRequest[],
  { machine }: Member,
  call: UnaryCall,
  maxPairBytes: number,
): boolean {
  const { bytes } = machine.size;
  let maxBytes = 0;
  for (const { rangeEnd } of ranges)
    maxBytes += rangeEnd === '' ? Math.min(maxPairBytes, bytes) : bytes;
  // A single key-value pair can always be returned.
  return maxBytes > Math.max(maxPairBytes, maxHeldBytes(call));
}

/** Reads the ranges from this member's local state, and rejects if they do not fit in memory. */
export async function checkRangesFit(
  ranges: readonly RangeRequest[],
  member: Member,
  reads: ReadScheduler,
  call: UnaryCall,
): Promise<void> {
  member.thresholds.onMode?.('a write checks the size of its ranges first');
  return reads.run(call, ranges.length, function* (slot) {
    const state = viewFor(member, call, slot);
    for (const range of ranges) {
      try {
        yield* readRange(state, range);
      } catch (error) {
        // Ignore a rejected read: the transaction may not take that branch.
        if (!(error instanceof RefusedRequest)) throw error;
      }
    }
  });
}
