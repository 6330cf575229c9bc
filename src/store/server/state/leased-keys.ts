/** The index of keys that have a lease. An index key is the lease id in 8 bytes, followed by the key. */

import type { Entries, OrderedMap } from '../../mvcc/ordered-map.ts';

export type LeasedKey = readonly [key: string, lease: bigint];

/** Moves a key from one lease to another. 0 means no lease. */
export function moveKey(map: OrderedMap<true>, key: string, before: bigint, after: bigint): void {
  if (before !== 0n) map.delete(prefixOf(before) + key);
  if (after !== 0n) map.set(prefixOf(after) + key, true);
}

export function decodeLeasedKeys(entries: Entries<true>): LeasedKey[] {
  return entries.map(([at]) => [
    at.slice(8),
    Buffer.from(at.slice(0, 8), 'latin1').readBigInt64BE(),
  ]);
}

/** The last prefix that was encoded. A revocation needs the same one for every key of its lease. */
let last = { lease: 0n, prefix: '\0'.repeat(8) };

function prefixOf(lease: bigint): string {
  if (lease !== last.lease) {
    const bytes = Buffer.alloc(8);
    bytes.writeBigInt64BE(lease);
    last = { lease, prefix: bytes.toString('latin1') };
  }
  return last.prefix;
}
