/**
 * The layout of a bbolt file, as far as this folder needs it. All numbers are little-endian.
 *
 * A file consists of pages of one size. A page that needs more room goes on over those behind it.
 *
 * ```text
 * every page   number u64 · kind u16 · elements u16 · further pages u32
 * meta         magic u32 · version u32 · page size u32 · flags u32 · root bucket (16 bytes)
 *              · free list u64 · pages in use u64 · transaction u64 · FNV-1a of all before u64
 * branch page  per element: offset of the key u32 · its length u32 · page u64; then the keys
 * leaf page    per element: flags u32 · offset of the key u32 · its length u32 · the value's u32;
 *              then each key with its value behind it
 * bucket       root page u64 · sequence u64. Root page 0: the page itself stands behind this
 * ```
 *
 * An offset counts from the beginning of its element. The root bucket contains the others as
 * values, with a flag. Pages 0 and 1 are metas. The valid one with the later transaction counts.
 */

export const pageKinds = { branch: 1, leaf: 2, meta: 4, freeList: 16 } as const;

export const pageHeaderBytes = 16;
export const elementBytes = 16;
export const bucketBytes = 16;
export const bucketFlag = 1;

export const magic = 0xed0cdaed;
export const version = 2;

/** Where the fields of a meta are, from the beginning of its page. */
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

/** The checksum of a meta in this page. */
export function metaChecksum(page: Uint8Array): bigint {
  let hash = 0xcbf29ce484222325n;
  for (let at = metaFields.magic; at < metaFields.checksum; at++) {
    hash = BigInt.asUintN(64, (hash ^ BigInt(page[at] ?? 0)) * 0x100000001b3n);
  }
  return hash;
}
