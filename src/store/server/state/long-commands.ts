/**
 * Commands that delete or read many keys are applied in steps, because a single one would block the
 * member for seconds.
 */

import type { Keyspace } from '../../mvcc/keyspace.ts';
import type { Touched } from '../../mvcc/needs.ts';
import { type Keys, rangeOf } from '../../mvcc/requests.ts';
import type { Outline } from './outline.ts';

/**
 * How many keys a command deletes or reads in ranges and by leases. It is a promise if they must be counted on a
 * disk.
 */
export function countKeys(keyspace: Keyspace, outline: Outline): number | Promise<number> {
  const requests = requestsIn(outline);
  // A key may have any number of earlier versions.
  if (requests.some(({ revision = 0 }) => revision > 0)) return Number.POSITIVE_INFINITY;
  const leased = (outline.endedLeases ?? []).map((id) => keyspace.leases.get(id)?.keys.size ?? 0);
  const ranges = requests.filter(({ rangeEnd }) => rangeEnd !== '').map(rangeOf);
  if (ranges.length === 0) return sum(leased);
  // The maps still have deleted keys there. Only a command in steps reads views, which hide them.
  if (ranges.some((range) => keyspace.deferred.meets(range))) return Number.POSITIVE_INFINITY;
  const view = keyspace.isOnDisk ? keyspace.view() : null;
  const { live } = view ?? keyspace.versions;
  const counts = [...leased, ...ranges.map((range) => live.count(range))];
  view?.release();
  return counts.every((count) => typeof count === 'number')
    ? sum(counts)
    : Promise.all(counts).then(sum);
}

const sum = (counts: readonly number[]): number => counts.reduce((all, count) => all + count, 0);

/** A part of a command that may have a range. */
type Request = Keys & { readonly revision?: number };

function requestsIn({ requestRange, requestDeleteRange, requestTxn }: Touched): Request[] {
  const request = requestRange ?? requestDeleteRange;
  const found: Request[] = request === undefined ? [] : [request];
  if (requestTxn === undefined) return found;
  const { compare, success, failure } = requestTxn;
  return found.concat(compare, ...success.map(requestsIn), ...failure.map(requestsIn));
}
