/**
 * Decides where everything stands in a bbolt file, before it is written. The first pages refer to
 * all others, so a file that is written from its beginning to its end needs this.
 */

import { elementBytes, pageHeaderBytes } from './format.ts';

export const pageBytes = 4096;

/** The pages before the first bucket: two metas, the list of free pages, and the root bucket. */
export const firstPages = 4;

export interface BucketPlan {
  readonly name: string;
  readonly firstPage: number;
  readonly rootPage: number;
  /** The branch pages, level by level. They stand behind all leaves; the last one is the root. */
  readonly branches: readonly Branch[];
}

export interface Branch {
  readonly page: number;
  readonly children: readonly Child[];
}

/** A page, and the first key below it. */
export interface Child {
  readonly page: number;
  readonly key: string;
}

export interface FilePlan {
  readonly buckets: readonly BucketPlan[];
  readonly pages: number;
}

export const pagesOf = (bytes: number): number => Math.ceil(bytes / pageBytes);

export const entryBytes = (key: string, valueBytes: number): number =>
  elementBytes + key.length + valueBytes;

/** Whether an entry begins a new leaf, because it does not fit behind `leafBytes`. */
export const beginsLeaf = (leafBytes: number, entry: number): boolean =>
  leafBytes > pageHeaderBytes && leafBytes + entry > pageBytes;

/** Call `bucket` for each bucket, and then `entry` for each of its entries, all in order. */
export class Planner {
  readonly #buckets: BucketPlan[] = [];
  #open: { readonly name: string; readonly firstPage: number } | null = null;
  #nextPage = firstPages;
  #leaves: Child[] = [];
  #leafBytes = 0;

  bucket(name: string): void {
    this.#endBucket();
    this.#open = { name, firstPage: this.#nextPage };
    this.#leaves = [{ page: this.#nextPage, key: '' }];
    this.#leafBytes = pageHeaderBytes;
  }

  entry(key: string, valueBytes: number): void {
    const bytes = entryBytes(key, valueBytes);
    if (beginsLeaf(this.#leafBytes, bytes)) {
      this.#endLeaf();
      this.#leaves.push({ page: this.#nextPage, key });
    } else if (this.#leafBytes === pageHeaderBytes) this.#leaves = [{ page: this.#nextPage, key }];
    this.#leafBytes += bytes;
  }

  finish(): FilePlan {
    this.#endBucket();
    return { buckets: this.#buckets, pages: this.#nextPage };
  }

  #endLeaf(): void {
    this.#nextPage += pagesOf(this.#leafBytes);
    this.#leafBytes = pageHeaderBytes;
  }

  #endBucket(): void {
    if (this.#open === null) return;
    this.#endLeaf();
    const branches: Branch[] = [];
    for (let level = this.#leaves; level.length > 1; ) {
      const above: Child[] = [];
      for (const children of grouped(level)) {
        const page = this.#nextPage;
        branches.push({ page, children });
        above.push({ page, key: children[0]?.key ?? '' });
        this.#nextPage += pagesOf(branchBytes(children));
      }
      level = above;
    }
    const rootPage = branches.at(-1)?.page ?? this.#open.firstPage;
    this.#buckets.push({ ...this.#open, rootPage, branches });
    this.#open = null;
  }
}

export function branchBytes(children: readonly Child[]): number {
  return children.reduce((sum, { key }) => sum + elementBytes + key.length, pageHeaderBytes);
}

/** Distributes pages evenly among as many branches as they need. Each has at least two. */
function grouped(level: readonly Child[]): (readonly Child[])[] {
  const longest = level.reduce((most, { key }) => Math.max(most, key.length), 0);
  const most = Math.max(4, Math.floor((pageBytes - pageHeaderBytes) / (elementBytes + longest)));
  const count = Math.ceil(level.length / most);
  return Array.from({ length: count }, (_, at) =>
    level.slice(
      Math.floor((at * level.length) / count),
      Math.floor(((at + 1) * level.length) / count),
    ),
  );
}
