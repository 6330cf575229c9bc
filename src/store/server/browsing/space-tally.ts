/**
 * Finds the key prefixes that use the most space, in one pass over sorted keys. Keys with a common prefix are adjacent,
 * so only the totals for the current key's prefixes can still grow (they are *open*). All other totals are final.
 *
 *     app/logs/1   app/logs/2   app/users/1      open: '', 'app/', the key      final: 'app/logs/' and its keys
 */

import type { Usage } from '../../api/browsing.ts';
import { copyString } from './pair-cursor.ts';

/** The maximum number of prefixes and keys in a result. */
const maxNames = 25;

/** Keys are truncated to this length. Keys that differ only beyond this length are therefore reported as one prefix. */
const maxNameBytes = 512;

/**
 * A key or prefix that uses less than this fraction of the space is omitted, unless it is a prefix that ends in `/`.
 */
const minFraction = 0.01;

/** The running totals for one prefix: the first `length` bytes of the most recently added key. */
interface Group {
  /** The prefix length. For a group of exactly one key, the key's length plus one. */
  readonly length: number;
  keys: number;
  bytes: number;
  historyBytes: number;
}

const emptyGroup = (length: number): Group => ({ length, keys: 0, bytes: 0, historyBytes: 0 });

export class SpaceTally {
  readonly #all = emptyGroup(0);
  /** The totals for the current key's prefixes: `#inner` for the longest, `#outer` for the rest, shortest first. */
  #inner = this.#all;
  readonly #outer: Group[] = [];
  #last: string | null = null;
  #largest: Usage[] = [];
  /** The total size of all key versions added so far. */
  bytes = 0;

  /** Counts a version of a key. Keys must be added in sorted order. */
  add(fullKey: string, bytes: number, isHistory: boolean): void {
    const key = fullKey.slice(0, maxNameBytes);
    if (key !== this.#last) {
      this.#closeTo(commonPrefixLength(key, this.#last ?? ''));
      this.#last = key;
      this.#outer.push(this.#inner);
      this.#inner = emptyGroup(key.length + 1);
    }
    this.bytes += bytes;
    this.#inner.bytes += bytes;
    if (isHistory) this.#inner.historyBytes += bytes;
    else this.#inner.keys++;
  }

  /** Finishes counting, and returns the total usage and the largest prefixes and keys. */
  result(): { readonly total: Usage; readonly largest: readonly Usage[] } {
    this.#closeTo(0);
    this.#prune();
    const { keys, bytes, historyBytes } = this.#all;
    const largest = this.#largest.sort((a, b) =>
      a.name === b.name ? Number(a.isKey) - Number(b.isKey) : a.name < b.name ? -1 : 1,
    );
    return { total: { name: '', isKey: false, keys, bytes, historyBytes }, largest };
  }

  /** Finalizes the totals of all prefixes longer than `length`, and adds them to the prefix of that length. */
  #closeTo(length: number): void {
    while (this.#inner.length > length) {
      const closed = this.#inner;
      const isNew = (this.#outer.at(-1)?.length ?? 0) < length;
      this.#inner = isNew ? emptyGroup(length) : (this.#outer.pop() ?? this.#all);
      this.#inner.keys += closed.keys;
      this.#inner.bytes += closed.bytes;
      this.#inner.historyBytes += closed.historyBytes;
      this.#consider(closed, this.#inner.length);
    }
  }

  #consider({ length, keys, bytes, historyBytes }: Group, outerLength: number): void {
    const key = this.#last ?? '';
    const isKey = length > key.length && key.length < maxNameBytes;
    const name = isKey ? key : displayPrefixOf(key.slice(0, length), outerLength);
    if (name === null || !this.#isLarge({ name, isKey, bytes })) return;
    this.#largest.push({ name: copyString(name), isKey, keys, bytes, historyBytes });
    if (this.#largest.length >= 2 * maxNames) this.#prune();
  }

  #isLarge({ name, isKey, bytes }: Pick<Usage, 'name' | 'isKey' | 'bytes'>): boolean {
    return bytes >= minFraction * this.bytes || (!isKey && name.endsWith('/'));
  }

  #prune(): void {
    const large = this.#largest.filter((usage) => this.#isLarge(usage));
    this.#largest = large.sort((a, b) => b.bytes - a.bytes).slice(0, maxNames);
  }
}

function commonPrefixLength(a: string, b: string): number {
  let length = 0;
  while (length < a.length && a.charCodeAt(length) === b.charCodeAt(length)) length++;
  return length;
}

/**
 * Chooses the prefix to display for a group of keys. Every prefix of `common` that is longer than `outerLength` selects
 * the same keys, so this picks the most readable: one that ends at a slash, at another separator, or before a number.
 * Returns null if `common` adds only digits or a single character to the parent prefix.
 */
function displayPrefixOf(common: string, outerLength: number): string | null {
  const suffix = common.slice(outerLength);
  const end =
    suffix.lastIndexOf('/') + 1 ||
    suffix.search(/[:._|#-][^:._|#-]*$/) + 1 ||
    (suffix.length > 1 ? suffix.replace(/\d+$/, '').length : 0);
  const name = common.slice(0, outerLength + end);
  return end === 0 || name === '/' ? null : name;
}
