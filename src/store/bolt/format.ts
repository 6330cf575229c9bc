/**
 * The layout of a bbolt file, as far as this folder needs it. All numbers are little-endian.
 *
 * A file consists of fixed-size pages. Contents that do not fit continue in the following overflow pages.
 *
 * ```text
 * every page   number u64 · kind u16 · elements u16 · overflow pages u32
 * meta         magic u32 · version u32 · page size u32 · flags u32 · root bucket (16 bytes)
 *              · free list u64 · pages in use u64 · transaction u64 · FNV-1a of all before u64
 * branch page  per element: offset of the key u32 · its length u32 · page u64; then the keys
 * leaf page    per element: flags u32 · offset of the key u32 · its length u32 · the value's u32;
 *              then each key followed by its value
 * bucket       root page u64 · sequence u64. Root page 0: an inline page follows
 * ```
 *
 * Offsets are relative to the start of their element. The root bucket stores the other buckets as flagged values. Pages
 * 0 and 1 are meta pages; the valid one with the higher transaction ID is current.
 */

export const pageKinds = { branch: 1, leaf: 2, meta: 4, freeList: 16 } as const;

export const pageHeaderBytes = 16;
export const elementBytes = 16;
export const bucketBytes = 16;
export const bucketFlag = 1;

export const magic = 0xed0cdaed;
export const version = 2;

/** The offsets of the fields in a meta page. */
export const metaFields = {
  magic: 16,
  version: 20,
  pageSize: 24,
  root: 32,
  freeList: 48,
  pagesInUse: 56,
  transaction: 64,
  checksum: 72,
  end: 80,
} as const;

/** Computes the checksum of a meta page. */
export function metaChecksum(page: Uint8Array): bigint {
  let hash = 0xcbf29ce484222325n;
  for (let at = metaFields.magic; at < metaFields.checksum; at++) {
    hash = BigInt.asUintN(64, (hash ^ BigInt(page[at] ?? 0)) * 0x100000001b3n);
  }
  return hash;
}
