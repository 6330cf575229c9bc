/** A map of the keys that end with a lease: 8 bytes for the lease, and the key. */

import type { Entries, OrderedMap } from '../../mvcc/ordered-map.ts';

export type LeasedKey = readonly [key: string, lease: bigint];

/** Notes that a key now ends with another lease than before. 0 stands for none. */
export function moveKey(map: OrderedMap<true>, key: string, before: bigint, after: bigint): void {
  if (before !== 0n) map.write([[placeOf(before) + key, undefined]]);
  if (after !== 0n) map.write([[placeOf(after) + key, true]]);
}

export function leasedIn(entries: Entries<true>): LeasedKey[] {
  return entries.map(([at]) => [
    at.slice(8),
    Buffer.from(at.slice(0, 8), 'latin1').readBigInt64BE(),
  ]);
}

function placeOf(lease: bigint): string {
  const bytes = Buffer.alloc(8);
  bytes.writeBigInt64BE(lease);
  return bytes.toString('latin1');
}
