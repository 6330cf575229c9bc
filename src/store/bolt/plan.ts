/**
 * Computes the page layout of a bbolt file in advance. The first pages refer to all others, so the layout must be known
 * before the file can be written sequentially.
 *
 * A branch page is placed between the leaves as soon as it is full. Only one open page per tree level is therefore in
 * memory, however large the file is.
 */

import { elementBytes, pageHeaderBytes } from './format.ts';

export const pageBytes = 4096;

/** The number of pages before the first bucket: two meta pages, the free list and the root bucket. */
export const firstPages = 4;

export interface BucketPlan {
  readonly name: string;
  readonly rootPage: number;
}

/** A branch page's reference to a child: the child's page number and the smallest key in its subtree. */
export interface Child {
  readonly page: number;
  readonly key: string;
}

export interface FilePlan {
  readonly buckets: readonly BucketPlan[];
  readonly pages: number;
}

/** Receives each page when it is complete, in file order. */
export interface PageObserver {
  /**
   * Called when a leaf page is complete. The page holds all entries added since the previous leaf, except for the entry
   * that is currently being added.
   */
  onLeaf(page: number): void;
  onBranch(page: number, children: readonly Child[]): void;
}

export const pagesOf = (bytes: number): number => Math.ceil(bytes / pageBytes);

export const entryBytes = (key: string, valueBytes: number): number =>
  elementBytes + key.length + valueBytes;

export function branchBytes(children: readonly Child[]): number {
  return children.reduce((sum, { key }) => sum + entryBytes(key, 0), pageHeaderBytes);
}

/** bbolt needs at least this many children in each branch. */
const minChildren = 2;

/** Computes a file's page layout. Call `bucket` for each bucket, then `entry` for each of its entries, in key order. */
export class Planner {
  readonly #observer: PageObserver | undefined;
  readonly #buckets: BucketPlan[] = [];
  #name: string | null = null;
  #nextPage = firstPages;
  #firstKey = '';
  #leafBytes = pageHeaderBytes;
  /** For each tree level, the pages that have no parent branch page yet, and the size of that parent. Level 0 holds the leaves. */
  #levels: { readonly children: Child[]; bytes: number }[] = [];

  constructor(observer?: PageObserver) {
    this.#observer = observer;
  }

  bucket(name: string): void {
    this.#endBucket();
    this.#name = name;
  }

  entry(key: string, valueBytes: number): void {
    const bytes = entryBytes(key, valueBytes);
    if (this.#leafBytes > pageHeaderBytes && this.#leafBytes + bytes > pageBytes) this.#endLeaf();
    if (this.#leafBytes === pageHeaderBytes) this.#firstKey = key;
    this.#leafBytes += bytes;
  }

  finish(): FilePlan {
    this.#endBucket();
    return { buckets: this.#buckets, pages: this.#nextPage };
  }

  #endLeaf(): void {
    const page = this.#nextPage;
    this.#nextPage += pagesOf(this.#leafBytes);
    this.#leafBytes = pageHeaderBytes;
    this.#observer?.onLeaf(page);
    this.#addChild(0, { page, key: this.#firstKey });
  }

  #addChild(level: number, child: Child): void {
    this.#levels[level] ??= { children: [], bytes: pageHeaderBytes };
    const open = this.#levels[level];
    const { children } = open;
    children.push(child);
    open.bytes += entryBytes(child.key, 0);
    if (children.length < 2 * minChildren || open.bytes <= pageBytes) return;
    // Hold back `minChildren` children for the next branch page, so that it is valid even if no more children are
    // added.
    this.#endBranch(level, children.splice(0, children.length - minChildren));
    open.bytes = branchBytes(children);
  }

  #endBranch(level: number, children: readonly Child[]): void {
    const page = this.#nextPage;
    this.#nextPage += pagesOf(branchBytes(children));
    this.#observer?.onBranch(page, children);
    this.#addChild(level + 1, { page, key: children[0]?.key ?? '' });
  }

  #endBucket(): void {
    if (this.#name === null) return;
    this.#endLeaf();
    // Finish the tree bottom-up. The loop appends levels until a level has a single page, which is the root.
    for (const [level, { children }] of this.#levels.entries()) {
      if (children.length > 1) this.#endBranch(level, children);
      else this.#buckets.push({ name: this.#name, rootPage: children[0]?.page ?? 0 });
    }
    this.#levels = [];
    this.#name = null;
  }
}
