/**
 * Digests of results and states, which tell a different value from an equivalent one.
 *
 * Two correct nodes may list items in a different order, because a restore may reorder a Map. And a later program may
 * add a property. So a digest has one field for each property name, with the number of objects that have the property,
 * and a hash of its values that does not depend on their order. Equal digests prove nothing, so a weak hash is enough.
 *
 * Digests are stored in Raft logs and snapshots, so a changed algorithm needs new fields in internal-commands.ts.
 */

export type Digest = readonly (readonly [name: number, count: number, hash: number])[];

/** The names of two special fields: the root value, and all properties together. Other names are odd. */
export const rootName = 0;
export const totalName = 2;

/** Further names count only in the total. Only values that use data as property names have that many. */
export const maxDigestFields = 64;

/** Limits the work of traversing a value. An object with several references to it is visited once per reference. */
export const maxVisits = 5_000_000;

export interface Field {
  count: number;
  hash: number;
}

export class DigestBuilder {
  readonly #fields: Map<number, Field>;

  constructor(digest: Digest = []) {
    this.#fields = new Map(digest.map(([name, count, hash]) => [name, { count, hash }]));
  }

  get digest(): Digest {
    return [...this.#fields].map(([name, { count, hash }]) => [name, count, hash]);
  }

  /** Counts one occurrence of a property, and returns the field to which the hashes of its values must be added. */
  count(name: number): Field {
    const field = this.#fields.get(name) ?? { count: 0, hash: 0 };
    if (field.count++ === 0 && this.#fields.size < maxDigestFields) this.#fields.set(name, field);
    return field;
  }
}

/** Whether `extended` has the values of `base`, and perhaps further properties. */
export function isExtendedBy(base: Digest, extended: Digest): boolean {
  return base.every(([name, count, hash]) => {
    const field = extended.find(([other]) => other === name);
    if (field === undefined) return extended.length === maxDigestFields;
    return field[1] > count || (field[1] === count && field[2] === hash);
  });
}

/** Whether two digests show different values, apart from added properties. */
export function contradict(a: Digest, b: Digest): boolean {
  return !isExtendedBy(a, b) && !isExtendedBy(b, a);
}

export function hashOfSequence(text: string): number {
  let hash = 0;
  for (let at = 0; at < text.length; at++) hash = mix(hash + text.charCodeAt(at));
  return hash;
}

/** Hashes a string regardless of character order, because the string may be a list that was joined in any order. */
export function hashOfCharacters(text: string): number {
  let hash = 1;
  for (let at = 0; at < text.length; at++) hash = (hash + mix(text.charCodeAt(at))) | 0;
  return hash;
}

/** Spreads the bits of an integer, with the constants of MurmurHash3's finalizer. */
export function mix(input: number): number {
  const first = Math.imul(input ^ (input >>> 16), 0x85ebca6b);
  const second = Math.imul(first ^ (first >>> 13), 0xc2b2ae35);
  return second ^ (second >>> 16);
}
