/** Reads a bbolt file. If the file is corrupt, the error gives the location. */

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

/** Random access to the bytes of a bbolt file. */
export interface BoltSource {
  /** The size of the file. */
  readonly bytes: number;
  /** Reads a byte range, which must lie within the file. Later reads do not overwrite the returned buffer. */
  read(offset: number, bytes: number): Buffer;
}

/** A bbolt file cannot be read. The message gives the location of the problem. */
export class BoltError extends Error {
  override readonly name: string = 'BoltError';
}

interface Meta {
  readonly pageSize: number;
  readonly rootPage: number;
  readonly pagesInUse: number;
  readonly transaction: bigint;
}

interface Page {
  /** The page's name in error messages. */
  readonly name: string;
  readonly data: Buffer;
  /** Where the data begins in the file. */
  readonly offset: number;
  readonly kind: number;
  readonly elements: number;
}

/** An entry with its offset in the file. */
export interface EntryWithOffset {
  readonly key: string;
  readonly value: Buffer;
  /** Where the value begins in the file. */
  readonly offset: number;
}

interface Element extends EntryWithOffset {
  readonly flags: number;
  /** The child page. Only set in branch elements. */
  readonly page: number;
}

/** The smallest and the largest size of pages that bbolt uses. */
const pageSizes = { min: 1024, max: 65_536 };

/** The interface shared by `BoltReader` and `ChangingReader`. */
export type BoltContents = Pick<
  BoltReader,
  'buckets' | 'transaction' | 'entries' | 'placedEntries'
>;

/** Returns the ID of the last transaction committed to a bbolt file. @throws BoltError */
export const transactionOf = (source: BoltSource): bigint => newestMeta(source).transaction;

export class BoltReader {
  readonly #source: BoltSource;
  readonly #meta: Meta;
  readonly #buckets: ReadonlyMap<string, EntryWithOffset>;
  /** The pages already visited, to detect a page that is referenced twice. */
  readonly #seen: Uint8Array;

  /** @throws BoltError if the source is not a bbolt file, or is truncated */
  constructor(source: BoltSource) {
    this.#source = source;
    this.#meta = newestMeta(source);
    const { pageSize, pagesInUse, rootPage } = this.#meta;
    const bytes = pageSize * pagesInUse;
    if (source.bytes < bytes) {
      throw new BoltError(`it is truncated: it has ${source.bytes} of ${bytes} bytes`);
    }
    this.#seen = new Uint8Array(pagesInUse);
    const buckets = new Map<string, EntryWithOffset>();
    for (const { flags, key, value, offset } of this.#walk(this.#page(rootPage))) {
      if (flags !== bucketFlag || value.length < bucketBytes) {
        throw new BoltError(`page ${rootPage} contains an entry that is not a bucket`);
      }
      buckets.set(key, { key, value, offset });
    }
    this.#buckets = buckets;
  }

  /** The id of the newest transaction: 1 in a new file, and one more after each commit. */
  get transaction(): bigint {
    return this.#meta.transaction;
  }

  get buckets(): readonly string[] {
    return [...this.#buckets.keys()];
  }

  /**
   * The entries of a bucket in the order of their keys; none when there is no such bucket. Each
   * bucket can be read once.
   *
   * @throws BoltError
   */
  *entries(bucket: string): Iterable<readonly [key: string, value: Buffer]> {
    for (const { key, value } of this.placedEntries(bucket)) yield [key, value];
  }

  /**
   * Like `entries`, but also returns each value's file offset, so that the caller can read the value again later.
   *
   * @param after returns only keys greater than this one
   */
  placedEntries(bucket: string, after = ''): Iterable<EntryWithOffset> {
    const root = this.#rootOf(bucket);
    return root === null ? [] : this.#walk(root, after);
  }

  /**
   * Returns the highest key in a bucket, or null if the bucket is empty. A reader can traverse each bucket only once,
   * so the bucket cannot be read after this call.
   */
  lastKey(bucket: string): string | null {
    for (let page = this.#rootOf(bucket); page !== null;) {
      const last: Element | undefined = [...elementsOf(page)].at(-1);
      if (last === undefined || page.kind === pageKinds.leaf) return last?.key ?? null;
      page = this.#page(last.page);
    }
    return null;
  }

  #rootOf(bucket: string): Page | null {
    const header = this.#buckets.get(bucket);
    if (header === undefined) return null;
    const { value, offset } = header;
    const rootPage = pageNumber(value, 0);
    if (rootPage !== 0) return this.#page(rootPage);
    const name = `the inline page of bucket ${bucket}`;
    return parsePage(value.subarray(bucketBytes), offset + bucketBytes, name);
  }

  *#walk(root: Page, after = ''): Iterable<Element> {
    const stack: Iterator<Element>[] = [];
    let previous = '';
    for (let page: Page | null = root; page !== null;) {
      let next: Page | null = null;
      if (page.kind === pageKinds.branch) {
        const children = [...elementsOf(page)];
        const first = children.findLastIndex(({ key }) => key <= after);
        stack.push(children.slice(Math.max(0, first)).values());
      } else {
        for (const element of elementsOf(page)) {
          const { key } = element;
          if (key <= previous) throw new BoltError(`${page.name}: its keys are out of order`);
          previous = key;
          if (key > after) yield element;
        }
      }
      while (stack.length > 0 && next === null) {
        const child = stack.at(-1)?.next();
        if (child === undefined || child.done === true) stack.pop();
        else next = this.#page(child.value.page);
      }
      page = next;
    }
  }

  #page(number: number): Page {
    const { pageSize, pagesInUse } = this.#meta;
    const name = `page ${number}`;
    if (number < 2 || number >= pagesInUse) {
      throw new BoltError(`invalid reference to ${name}: the file has ${pagesInUse} pages`);
    }
    if (this.#seen[number] === 1) throw new BoltError(`${name} is used twice`);
    this.#seen[number] = 1;
    const first = this.#source.read(number * pageSize, pageSize);
    const overflow = first.readUInt32LE(12);
    if (pageNumber(first, 0) !== number || number + overflow >= pagesInUse) {
      throw new BoltError(`${name} is damaged: invalid header`);
    }
    const offset = number * pageSize;
    const data = overflow === 0 ? first : this.#source.read(offset, (1 + overflow) * pageSize);
    return parsePage(data, offset, name);
  }
}

function newestMeta(source: BoltSource): Meta {
  if (source.bytes === 0) throw new BoltError('it is empty');
  const first = metaAt(source, 0);
  const found = first === null ? [] : [first];
  for (let size = pageSizes.min; size <= pageSizes.max; size *= 2) {
    const second = first === null || first.pageSize === size ? metaAt(source, size) : null;
    if (second !== null) found.push(second);
  }
  const [newest] = found.sort((a, b) => (a.transaction < b.transaction ? 1 : -1));
  if (newest === undefined) {
    throw new BoltError('it is not a bbolt file, or its first two pages are damaged');
  }
  return newest;
}

function metaAt(source: BoltSource, offset: number): Meta | null {
  if (source.bytes < offset + metaFields.end) return null;
  const page = source.read(offset, metaFields.end);
  const isMeta =
    page.readUInt32LE(metaFields.magic) === magic &&
    page.readUInt32LE(metaFields.version) === version &&
    page.readBigUInt64LE(metaFields.checksum) === metaChecksum(page);
  const pageSize = page.readUInt32LE(metaFields.pageSize);
  const isPowerOfTwo = (pageSize & (pageSize - 1)) === 0;
  if (!isMeta || !isPowerOfTwo || pageSize < pageSizes.min || pageSize > pageSizes.max) {
    return null;
  }
  return {
    pageSize,
    rootPage: pageNumber(page, metaFields.root),
    pagesInUse: pageNumber(page, metaFields.pagesInUse),
    transaction: page.readBigUInt64LE(metaFields.transaction),
  };
}

function pageNumber(data: Buffer, offset: number): number {
  return Number(data.readBigUInt64LE(offset));
}

function parsePage(data: Buffer, offset: number, name: string): Page {
  const kind = data.length < pageHeaderBytes ? 0 : data.readUInt16LE(8);
  if (kind !== pageKinds.leaf && kind !== pageKinds.branch) {
    throw new BoltError(`${name} is damaged: it is neither a branch nor a leaf`);
  }
  const elements = data.readUInt16LE(10);
  if (pageHeaderBytes + elements * elementBytes > data.length) {
    throw new BoltError(`${name} is damaged: it is too short for ${elements} elements`);
  }
  return { name, data, offset, kind, elements };
}

function* elementsOf({ name, data, offset: pageOffset, kind, elements }: Page): Generator<Element> {
  const isLeaf = kind === pageKinds.leaf;
  for (let at = 0; at < elements; at++) {
    const start = pageHeaderBytes + at * elementBytes;
    const offset = start + data.readUInt32LE(isLeaf ? start + 4 : start);
    const keyEnd = offset + data.readUInt32LE(isLeaf ? start + 8 : start + 4);
    const end = keyEnd + (isLeaf ? data.readUInt32LE(start + 12) : 0);
    if (end > data.length || keyEnd === offset) {
      throw new BoltError(`${name} is damaged: element ${at} is out of bounds`);
    }
    yield {
      flags: isLeaf ? data.readUInt32LE(start) : 0,
      key: data.toString('latin1', offset, keyEnd),
      value: data.subarray(keyEnd, end),
      offset: pageOffset + keyEnd,
      page: isLeaf ? 0 : pageNumber(data, start + 8),
    };
  }
}
