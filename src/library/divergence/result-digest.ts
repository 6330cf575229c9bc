/**
 * Digests of the results of a sequence of commands, which tell a different result from an equivalent one.
 *
 * Two correct nodes may list the items of a result in a different order, because a restore may reorder a Map. And a
 * later program may add a property to its results. So a digest has one field for each property name, with the number of
 * objects that have the property, and a hash of its values that does not depend on their order within a result.
 *
 * Digests are stored in Raft logs and snapshots, so a changed algorithm needs a new kind in internal-commands.ts.
 */

import { isDate, isMap, isSet } from '../../common/realm.ts';
import { maxJsonDepth } from '../../machine/json.ts';
import { hashOfCharacters, hashOfSequence, maxVisits, mix } from './fingerprint.ts';

export type ResultDigest = readonly (readonly [name: number, count: number, hash: number])[];

/** The names of two special fields: the results themselves, and all properties together. Other names are odd. */
const [resultsName, totalName] = [0, 2];

/** Further names count only in the total. Only results that use data as property names have that many. */
export const maxDigestFields = 64;

interface Field {
  count: number;
  hash: number;
}

/** Computes the digest of a sequence of results. */
export class ResultHasher {
  /** Null if a result is unknown, or cannot be hashed. */
  #fields: Map<number, Field> | null;
  #total: Field | undefined;
  #salt = 0;
  #visits = 0;

  /** @param digest that of the earlier results in the sequence */
  constructor(digest: ResultDigest | null = []) {
    this.#fields = digest && new Map(digest.map(([name, count, hash]) => [name, { count, hash }]));
  }

  get digest(): ResultDigest | null {
    return this.#fields && [...this.#fields].map(([name, { count, hash }]) => [name, count, hash]);
  }

  /** Adds the decoded result of the command at a log index. */
  add(result: unknown, index: number): void {
    this.#salt = mix(index);
    this.#visits = 0;
    this.#total = this.#countField(totalName);
    if (!this.#visitProperty(result, resultsName, 0)) this.#fields = null;
  }

  #countField(name: number): Field | undefined {
    const fields = this.#fields;
    if (fields?.has(name) === false && fields.size < maxDigestFields) {
      fields.set(name, { count: 0, hash: 0 });
    }
    const field = fields?.get(name);
    if (field !== undefined) field.count++;
    return field;
  }

  #visitProperty(value: unknown, name: number, depth: number): boolean {
    if (this.#total !== undefined) this.#total.count++;
    return this.#visit(value, name, this.#countField(name), depth);
  }

  /** Returns false if the value is circular. */
  #visit(value: unknown, name: number, field: Field | undefined, depth: number): boolean {
    if (depth > maxJsonDepth || ++this.#visits > maxVisits) return false;
    if (value === null || value === undefined) return true;
    const hash = mix(this.#salt ^ name ^ hashOf(value));
    if (field !== undefined) field.hash = (field.hash + hash) | 0;
    if (this.#total !== undefined) this.#total.hash = (this.#total.hash + hash) | 0;
    if (typeof value !== 'object' || ArrayBuffer.isView(value)) return true;
    if (Array.isArray(value) || isMap(value) || isSet(value)) {
      for (const item of value) if (!this.#visit(item, name, field, depth + 1)) return false;
      return true;
    }
    return Object.keys(value).every((key) =>
      this.#visitProperty(Reflect.get(value, key), hashOfSequence(key) | 1, depth + 1),
    );
  }
}

/** Hashes a value without its members. */
function hashOf(value: unknown): number {
  if (typeof value === 'string') return hashOfCharacters(value);
  if (typeof value !== 'object') return hashOfSequence(String(value));
  if (isDate(value)) return hashOf(value.getTime());
  if (!ArrayBuffer.isView(value)) return -1;
  const bytes = Buffer.from(value.buffer, value.byteOffset, value.byteLength);
  return hashOfCharacters(bytes.toString('latin1'));
}

/** Whether two digests show different results for the same commands, apart from added properties. */
export function contradict(a: ResultDigest, b: ResultDigest): boolean {
  return !isExtendedBy(a, b) && !isExtendedBy(b, a);
}

function isExtendedBy(base: ResultDigest, extended: ResultDigest): boolean {
  return base.every(([name, count, hash]) => {
    const field = extended.find(([other]) => other === name);
    if (field === undefined) return extended.length === maxDigestFields;
    return field[1] > count || (field[1] === count && field[2] === hash);
  });
}
