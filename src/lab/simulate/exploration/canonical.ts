/**
 * Normalizes states, so that equivalent states serialize to the same string.
 *
 * Lists that represent sets are sorted. Node names may be permuted, because two states that
 * differ only in the names of nodes are equivalent. (Clarke and others, "Exploiting symmetry in
 * temporal logic model checking", 1996)
 */

import type { NodeId } from '../../../raft/index.ts';

/** The new name of each node. */
export type Renaming = ReadonlyMap<string, string>;

/** The names of fields that hold an unordered list of node IDs. */
const nodeSetFields: ReadonlySet<string> = new Set([
  'voters',
  'outgoing',
  'learners',
  'granted',
  'refused',
]);

/** The names of fields that hold a list with one record per peer. */
const perPeerFields: ReadonlySet<string> = new Set(['progress', 'catchUps', 'matchHints']);

/** Returns a deep copy of `value` in which node IDs are renamed and unordered lists are sorted. */
export function canonicalize(value: unknown, renaming: Renaming | null, name = ''): unknown {
  if (typeof value === 'string') return renaming?.get(value) ?? value;
  if (typeof value !== 'object' || value === null) return value;
  if (!Array.isArray(value)) {
    const copy: { [key: string]: unknown } = {};
    for (const [key, part] of Object.entries(value)) copy[key] = canonicalize(part, renaming, key);
    return copy;
  }
  const items = value.map((item) => canonicalize(item, renaming));
  if (nodeSetFields.has(name)) return items.sort();
  if (perPeerFields.has(name)) return (items as { peer: string }[]).sort(byPeer);
  return items;
}

function byPeer(x: { readonly peer: string }, y: { readonly peer: string }): number {
  return x.peer < y.peer ? -1 : 1;
}

/** All permutations of the names, the identity first. */
export function renamingsOf(ids: readonly NodeId[]): readonly Renaming[] {
  return permutations(ids).map((names) => new Map(ids.map((id, i) => [id, names[i] ?? id])));
}

function permutations(ids: readonly NodeId[]): readonly (readonly NodeId[])[] {
  if (ids.length <= 1) return [ids];
  return ids.flatMap((first) =>
    permutations(ids.filter((id) => id !== first)).map((rest) => [first, ...rest]),
  );
}

/** Interns strings: numbers each distinct string in order of appearance. */
export class Interner {
  readonly #numbers = new Map<string, number>();
  readonly #strings: string[] = [];

  get size(): number {
    return this.#strings.length;
  }

  numberOf(text: string): number {
    const known = this.#numbers.get(text);
    if (known !== undefined) return known;
    const number = this.#strings.length;
    this.#numbers.set(text, number);
    this.#strings.push(text);
    return number;
  }

  textOf(number: number): string {
    const text = this.#strings[number];
    if (text === undefined) throw new RangeError(`no string is interned as ${number}`);
    return text;
  }
}
