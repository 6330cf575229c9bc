/**
 * Commands that delete or read many keys are applied in steps, because a single one would block the
 * member for seconds.
 */

import type { Keyspace } from '../../mvcc/keyspace.ts';
import type { Touched } from '../../mvcc/needs.ts';
import { type Keys, rangeOf } from '../../mvcc/requests.ts';
import type { Outline } from './outline.ts';

/**
 * Whether a command deletes or reads more than `shortKeys` keys. It is a promise if they must be counted
 * on a disk.
 */
export function isLong(
  keyspace: Keyspace,
  outline: Outline,
  shortKeys: number,
): boolean | Promise<boolean> {
  let keys = 0;
  for (const id of outline.endedLeases ?? []) keys += keyspace.leases.get(id)?.keys.size ?? 0;
  const requests = requestsIn(outline);
  // A key may have any number of earlier versions.
  const isEarlier = requests.some(({ revision = 0 }) => revision > 0);
  const ranges = requests.filter(({ rangeEnd }) => rangeEnd !== '').map(rangeOf);
  if (keys > shortKeys || isEarlier || ranges.length === 0) return keys > shortKeys || isEarlier;
  const { live } = keyspace.isOnDisk ? keyspace.view() : keyspace.versions;
  const counts = ranges.map((range) => live.count(range));
  const areMany = (known: readonly number[]): boolean =>
    known.reduce((sum, count) => sum + count, 0) > shortKeys;
  const isKnown = counts.every((count): count is number => typeof count === 'number');
  return isKnown ? areMany(counts as number[]) : Promise.all(counts).then(areMany);
}

/** A part of a command that may have a range. */
type Request = Keys & { readonly revision?: number };

function requestsIn({ requestRange, requestDeleteRange, requestTxn }: Touched): Request[] {
  const request = requestRange ?? requestDeleteRange;
  const found: Request[] = request === undefined ? [] : [request];
  if (requestTxn === undefined) return found;
  const { compare, success, failure } = requestTxn;
  return found.concat(compare, ...success.map(requestsIn), ...failure.map(requestsIn));
}
