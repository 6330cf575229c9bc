/** Writes a bbolt file sequentially according to a plan, keeping only the current page in memory. */

import {
  bucketBytes,
  bucketFlag,
  elementBytes,
  magic,
  metaChecksum,
  metaFields,
  pageHeaderBytes,
  pageKinds,
  version,
} from './format.ts';
import {
  branchBytes,
  type Child,
  entryBytes,
  type FilePlan,
  Planner,
  pageBytes,
  pagesOf,
} from './plan.ts';

/** A key and its value. Keys are byte strings: one character per byte. */
export interface Entry {
  readonly key: string;
  readonly value: Uint8Array;
}

/**
 * Writes a bbolt file. The caller must supply the same entries, in the same order, as when the layout was planned. Each
 * method returns the pages that the call has completed.
 */
export class BoltWriter {
  readonly #plan: FilePlan;
  /** Recomputes the planned layout during the write, to determine where each page ends. */
  readonly #planner = new Planner({
    onLeaf: (page) => this.#complete.push(leafPage(page, this.#leaf.splice(0), 0)),
    onBranch: (page, children) => this.#complete.push(branchPage(page, children)),
  });
  readonly #leaf: Entry[] = [];
  readonly #complete: Buffer[] = [];

  constructor(plan: FilePlan) {
    this.#plan = plan;
  }

  /** The size of the whole file. */
  get bytes(): number {
    return this.#plan.pages * pageBytes;
  }

  /** Returns the first pages of the file: the two meta pages, the free list and the root bucket. */
  headerPages(): Uint8Array {
    const buckets = this.#plan.buckets.map(({ name, rootPage }) => {
      const value = Buffer.alloc(bucketBytes);
      value.writeBigUInt64LE(BigInt(rootPage));
      return { key: name, value };
    });
    const root = leafPage(3, buckets, bucketFlag);
    if (root.length > pageBytes) throw new Error('a bbolt file has too many buckets');
    const freeList = Buffer.alloc(pageBytes);
    writeHeader(freeList, 2, pageKinds.freeList, 0);
    return Buffer.concat([this.#meta(0), this.#meta(1), freeList, root]);
  }

  #meta(number: 0 | 1): Buffer {
    const page = Buffer.alloc(pageBytes);
    writeHeader(page, number, pageKinds.meta, 0);
    page.writeUInt32LE(magic, metaFields.magic);
    page.writeUInt32LE(version, metaFields.version);
    page.writeUInt32LE(pageBytes, metaFields.pageSize);
    page.writeBigUInt64LE(3n, metaFields.root);
    page.writeBigUInt64LE(2n, metaFields.freeList);
    page.writeBigUInt64LE(BigInt(this.#plan.pages), metaFields.pagesInUse);
    page.writeBigUInt64LE(BigInt(number), metaFields.transaction);
    page.writeBigUInt64LE(metaChecksum(page), metaFields.checksum);
    return page;
  }

  /** Begins the next bucket. Buckets must be written in the same order as when the page layout was computed. */
  bucket(name: string): Uint8Array {
    this.#planner.bucket(name);
    return this.#takePages();
  }

  entry(entry: Entry): Uint8Array | null {
    this.#planner.entry(entry.key, entry.value.length);
    this.#leaf.push(entry);
    return this.#complete.length === 0 ? null : this.#takePages();
  }

  finish(): Uint8Array {
    if (JSON.stringify(this.#planner.finish()) !== JSON.stringify(this.#plan)) {
      throw new Error('the contents of a bbolt file differ from its precomputed page layout');
    }
    return this.#takePages();
  }

  #takePages(): Uint8Array {
    const pages = this.#complete.splice(0);
    return pages.length === 1 ? (pages[0] as Buffer) : Buffer.concat(pages);
  }
}

function writeHeader(page: Buffer, number: number, kind: number, elements: number): void {
  page.writeBigUInt64LE(BigInt(number), 0);
  page.writeUInt16LE(kind, 8);
  page.writeUInt16LE(elements, 10);
  page.writeUInt32LE(page.length / pageBytes - 1, 12);
}

function leafPage(number: number, entries: readonly Entry[], flags: number): Buffer {
  const bytes = entries.reduce(
    (sum, { key, value }) => sum + entryBytes(key, value.length),
    pageHeaderBytes,
  );
  const page = Buffer.alloc(pagesOf(bytes) * pageBytes);
  writeHeader(page, number, pageKinds.leaf, entries.length);
  let element = pageHeaderBytes;
  let at = pageHeaderBytes + entries.length * elementBytes;
  for (const { key, value } of entries) {
    page.writeUInt32LE(flags, element);
    page.writeUInt32LE(at - element, element + 4);
    page.writeUInt32LE(key.length, element + 8);
    page.writeUInt32LE(value.length, element + 12);
    page.write(key, at, 'latin1');
    page.set(value, at + key.length);
    at += key.length + value.length;
    element += elementBytes;
  }
  return page;
}

function branchPage(number: number, children: readonly Child[]): Buffer {
  const page = Buffer.alloc(pagesOf(branchBytes(children)) * pageBytes);
  writeHeader(page, number, pageKinds.branch, children.length);
  let element = pageHeaderBytes;
  let at = pageHeaderBytes + children.length * elementBytes;
  for (const child of children) {
    page.writeUInt32LE(at - element, element);
    page.writeUInt32LE(child.key.length, element + 4);
    page.writeBigUInt64LE(BigInt(child.page), element + 8);
    page.write(child.key, at, 'latin1');
    at += child.key.length;
    element += elementBytes;
  }
  return page;
}
